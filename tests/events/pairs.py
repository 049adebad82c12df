"""Two nodes on a database in which a test can delay or refuse the cluster's own records."""

import concurrent.futures
import contextlib

import shardbus
from archives import kept, operate
from rooms import TIMEOUT, Brief, Room, post
from waiting import wait_until


def expect_refusal(node, subscriber, reason):
    """The worker keeps trying, and the first answers may have no reason yet."""
    worker = shardbus.Worker(node.address, [subscriber])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        started = pool.submit(worker.start, TIMEOUT)
        wait_until(lambda: started.done() or reason in str(worker.link.session.rejection),
                   f"it is refused with: {reason}", TIMEOUT)
        worker.link.stop_waiting()
    worker.stop()
    assert isinstance(started.exception(), shardbus.NotReady)


class Database:
    """The test sets its clock, and can hold back or refuse the lease of a reserved type."""

    def __init__(self, postgres, url):
        self.postgres, self.url = postgres, url
        self.sql("""
            BEGIN;
            CREATE TABLE public.controls AS
              SELECT 0 AS ahead_ms, false AS held, false AS refused, '' AS affected;
            CREATE OR REPLACE FUNCTION shardbus.now_ms() RETURNS bigint LANGUAGE sql AS $$
              SELECT floor(date_part('epoch', clock_timestamp()) * 1000)::bigint + ahead_ms
              FROM public.controls $$;
            ALTER PROCEDURE shardbus.acquire_mapped RENAME TO acquire_at_once;
            CREATE PROCEDURE shardbus.acquire_mapped(
              a bigint, b bigint, c bytea, d bigint, e bigint, asked shardbus.mapped_request[],
              INOUT o_now bigint, INOUT o_epochs bytea) LANGUAGE plpgsql AS $$ BEGIN
              IF EXISTS (SELECT FROM shardbus.types, public.controls
                         WHERE type = asked[1].type AND encode(name, 'escape') = affected) THEN
                WHILE (SELECT held FROM public.controls) LOOP
                  PERFORM pg_sleep(0.01);
                END LOOP;
                IF (SELECT refused FROM public.controls) THEN RAISE 'out of order'; END IF;
              END IF;
              CALL shardbus.acquire_at_once(a, b, c, d, e, asked, o_now, o_epochs);
            END $$;
            COMMIT""")

    def sql(self, text):
        return self.postgres.sql(text, self.url)

    def step(self, milliseconds):
        self.sql(f"UPDATE public.controls SET ahead_ms = ahead_ms + {milliseconds}")

    @contextlib.contextmanager
    def list_is(self, fault, of="$subscriptions"):
        self.sql(f"UPDATE public.controls SET {fault} = true, affected = '{of}'")
        try:
            yield
        finally:
            self.sql(f"UPDATE public.controls SET {fault} = false")

    def await_held_call(self):
        wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' "
                                    "AND datname = current_database()"), "a call waits", TIMEOUT)


class Pair:
    """The subscriber attaches to one node. The sources are on the other, which writes without
    marks until it has read the list."""

    def __init__(self, cluster, postgres, url):
        self.cluster = cluster
        self.node, self.other = cluster.start("a", "b")
        cluster.worker(self.other, [Room, Brief])
        cluster.wait(types=["room", "brief"])
        self.room, self.brief = (self.other.client.entity(name, "a") for name in ("room", "brief"))
        post(self.room, "unwanted")
        self.first = Database(postgres, url)

    def start(self, subscriber, node=None, timeout=TIMEOUT):
        worker = shardbus.Worker((node or self.node).address, [subscriber]).start(timeout)
        self.cluster.callback(worker.stop)
        return worker

    def expect_refusal(self, subscriber, reason, node=None):
        expect_refusal(node or self.node, subscriber, reason)

    def add_database(self):
        postgres = self.first.postgres
        url = postgres.new_database()
        self.order("add", "second", url.replace(f":{postgres.password}", ""))
        self.node.daemon.wait_for_line("database=second")
        return Database(postgres, url)

    def order(self, *words):
        wait_until(lambda: self.node.ctl("store", *words, "--store", self.first.url)
                   .returncode == 0, f"store {words} succeeds", TIMEOUT)

    def delivered(self, source="room"):
        operate(self.node, "wait", "late", source)
        return kept(self.node, "late", "a")
