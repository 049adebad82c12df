"""Where after="now" begins if the list of subscriptions is slow, or the clocks are wrong."""

import contextlib

import pytest
import shardbus
from archives import archive, kept, operate
from cluster import PATIENT, Cluster
from rooms import TIMEOUT, Brief, Room, post, serving
from waiting import wait_until

Late = archive("late", "room", after="now")


class Database:
    """The test sets its clock, and can keep it from granting leases."""

    def __init__(self, postgres, url):
        self.postgres, self.url = postgres, url
        self.sql("""
            BEGIN;
            CREATE TABLE public.controls AS SELECT 0 AS ahead_ms, '' AS held;
            CREATE OR REPLACE FUNCTION shardbus.now_ms() RETURNS bigint LANGUAGE sql AS $$
              SELECT floor(date_part('epoch', clock_timestamp()) * 1000)::bigint + ahead_ms
              FROM public.controls $$;
            ALTER PROCEDURE shardbus.acquire_mapped RENAME TO acquire_at_once;
            CREATE PROCEDURE shardbus.acquire_mapped(
              a bigint, b bigint, c bytea, d bigint, e bigint, asked shardbus.mapped_request[],
              INOUT o_now bigint, INOUT o_epochs bytea) LANGUAGE plpgsql AS $$ BEGIN
              WHILE EXISTS (SELECT FROM public.controls, shardbus.types
                            WHERE type = asked[1].type AND encode(name, 'escape') LIKE held) LOOP
                PERFORM pg_sleep(0.01);
              END LOOP;
              CALL shardbus.acquire_at_once(a, b, c, d, e, asked, o_now, o_epochs);
            END $$;
            COMMIT""")

    def sql(self, text):
        return self.postgres.sql(text, self.url)

    def step(self, milliseconds):
        self.sql(f"UPDATE public.controls SET ahead_ms = ahead_ms + {milliseconds}")

    def hold_leases(self, types):
        """`types` is a pattern for LIKE."""
        self.sql(f"UPDATE public.controls SET held = '{types}'")

    def await_held_call(self):
        wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' "
                                    "AND datname = current_database()"), "a call waits", TIMEOUT)


class Pair:
    """The subscriber attaches to one node. The rooms are on the other, which therefore writes
    without marks until the list is stored."""

    def __init__(self, cluster, postgres, url):
        self.cluster = cluster
        self.node, other = cluster.start("a", "b")
        cluster.worker(self.node, [Brief])
        cluster.worker(other, [Room])
        cluster.wait(types=["room", "brief"])
        post(self.node.client.entity("brief", "a"), "its lease shows this node the clock")
        self.room = other.client.entity("room", "a")
        self.first = Database(postgres, url)

    @contextlib.contextmanager
    def attaching(self, held="$subscriptions"):
        self.first.hold_leases(held)
        self.cluster.worker(self.node, [Late])
        self.first.await_held_call()
        yield
        self.first.hold_leases("")
        operate(self.node, "wait", "late", "room")

    def add_database(self):
        postgres = self.first.postgres
        url = postgres.new_database()
        self.order("add", "second", url.replace(f":{postgres.password}", ""))
        return url

    def order(self, *words):
        wait_until(lambda: self.node.ctl("store", *words, "--store", self.first.url)
                   .returncode == 0, f"store {words} succeeds", TIMEOUT)

    def delivered(self):
        return kept(self.node, "late", "a")


@pytest.fixture(name="pair")
def fixture_pair(postgres, monkeypatch, request):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    url = postgres.new_database()
    lease_time = getattr(request, "param", "60s")  # leases outlast the steps of the clocks
    with Cluster(*PATIENT, "--store", url, "--lease-time", lease_time) as cluster:
        yield Pair(cluster, postgres, url)


def test_now_does_not_reach_back_by_a_slow_write_of_the_list(postgres):
    url = postgres.new_database()
    with serving(url) as node:
        room = node.client.entity("room", "a")
        post(room, "unwanted")
        postgres.sql("""
            CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              PERFORM pg_sleep(1.5) FROM shardbus.types
              WHERE type = NEW.type AND name = '$subscriptions';
              RETURN NULL;
            END $$;
            CREATE TRIGGER linger AFTER UPDATE ON shardbus.leases FOR EACH ROW
            WHEN (NEW.epoch > OLD.epoch) EXECUTE FUNCTION linger();
            SELECT pg_sleep(0.5);  -- the age of the event""", url)
        with shardbus.Worker(node.address, [Late]):
            post(room, "wanted")
            operate(node, "wait", "late", "room")
            assert kept(node, "late", "a") == ["wanted"]


def test_a_database_whose_clock_is_behind_loses_no_event(pair, postgres):
    url = pair.add_database()
    pair.order("move", "room", "--to", "second")
    second = Database(postgres, url)
    second.step(-15_000)
    post(pair.room, "unwanted")
    second.step(5_000)
    with pair.attaching():
        post(pair.room, "wanted")
    assert pair.delivered() == ["wanted"]


def test_a_clock_that_was_just_set_back_loses_no_event(pair):
    pair.first.step(-1_000)
    with pair.attaching(held="%"):  # any other lease would show the node the new time
        post(pair.room, "wanted")
        pair.first.sql("SELECT pg_sleep(1.2)")  # the write takes longer than the clock went back
    assert pair.delivered() == ["wanted"]


def test_a_clock_that_jumps_ahead_before_the_list_is_stored_loses_no_event(pair):
    with pair.attaching():
        post(pair.room, "wanted")
        pair.first.step(10_000)
    assert pair.delivered() == ["wanted"]


@pytest.mark.parametrize("pair", ["5s"], indirect=True)
def test_a_database_that_does_not_tell_its_time_does_not_keep_a_subscription_back(pair, postgres):
    url = pair.add_database()
    pair.node.daemon.wait_for_line("database=second")
    with postgres.transaction("LOCK TABLE shardbus.writers", url):
        pair.cluster.worker(pair.node, [Late])
        # The sweep needs both databases, so only an event with a mark can begin the delivery.
        wait_until(lambda: post(pair.room, "wanted") and pair.delivered(), "it has begun", TIMEOUT)
