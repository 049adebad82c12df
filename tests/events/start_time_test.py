"""Where after="now" begins if the list of subscriptions is slow, or the clocks are wrong."""

import contextlib

import pytest
import shardbus
from archives import archive, kept, operate
from cluster import PATIENT, Cluster
from rooms import TIMEOUT, Brief, Posts, Room, post, serving
from waiting import wait_until

Late = archive("late", "room", after="now")


class Database:
    """The test sets its clock, and can hold back its answers about leases."""

    def __init__(self, postgres, url):
        self.postgres, self.url = postgres, url
        self.sql("""
            BEGIN;
            CREATE TABLE public.controls AS
              SELECT 0 AS ahead_ms, '' AS held, '' AS refused, false AS silent, false AS failing;
            CREATE SEQUENCE public.failures;
            CREATE OR REPLACE FUNCTION shardbus.now_ms() RETURNS bigint LANGUAGE plpgsql AS $$ BEGIN
              WHILE current_query() LIKE 'CALL shardbus.renew(%'
                    AND (SELECT silent FROM public.controls) LOOP
                PERFORM pg_sleep(0.01);
              END LOOP;
              IF current_query() LIKE 'CALL shardbus.renew(%'
                 AND (SELECT failing FROM public.controls) THEN
                RAISE 'failure %', nextval('public.failures');
              END IF;
              RETURN floor(date_part('epoch', clock_timestamp()) * 1000)::bigint
                     + (SELECT ahead_ms FROM public.controls);
            END $$;
            ALTER PROCEDURE shardbus.acquire_mapped RENAME TO acquire_at_once;
            CREATE PROCEDURE shardbus.acquire_mapped(
              a bigint, b bigint, c bytea, d bigint, e bigint, asked shardbus.mapped_request[],
              INOUT o_now bigint, INOUT o_epochs bytea) LANGUAGE plpgsql AS $$ BEGIN
              WHILE EXISTS (SELECT FROM public.controls, shardbus.types
                            WHERE type = asked[1].type AND encode(name, 'escape') LIKE held) LOOP
                PERFORM pg_sleep(0.01);
              END LOOP;
              IF EXISTS (SELECT FROM public.controls, shardbus.types
                         WHERE type = asked[1].type AND encode(name, 'escape') = refused) THEN
                RAISE 'failure %', nextval('public.failures');
              END IF;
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

    def refuse_leases(self, name):
        self.sql(f"UPDATE public.controls SET refused = '{name}'")

    @contextlib.contextmanager
    def silent(self):
        """Renewals wait, and with them the requests for the time."""
        self.sql("UPDATE public.controls SET silent = true")
        try:
            yield
        finally:
            self.sql("UPDATE public.controls SET silent = false")

    @contextlib.contextmanager
    def failing(self):
        """Renewals fail at once, and with them the requests for the time."""
        self.sql("UPDATE public.controls SET failing = true")
        yield
        self.sql("UPDATE public.controls SET failing = false")

    def failures(self):
        return int(self.sql("SELECT last_value * is_called::int FROM public.failures")[0][0])

    def await_failures(self, total):
        wait_until(lambda: self.failures() >= total, "calls have failed", TIMEOUT)

    def await_held_call(self):
        wait_until(lambda: self.sql("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep' "
                                    "AND datname = current_database()"), "a call waits", TIMEOUT)

    def await_list_written(self):
        """Until the lease of the list has been taken and given back."""
        wait_until(lambda: self.sql("""
            SELECT epoch FROM shardbus.leases JOIN shardbus.types USING (type)
            WHERE name = '$subscriptions' AND epoch > 0 AND expires_ms < shardbus.now_ms()"""),
                   "the write of the list has ended", TIMEOUT)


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
        post(self.room)  # it gets its lease before a test holds any back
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
        self.node.daemon.wait_for_line("database=second")
        return Database(postgres, url)

    def order(self, *words):
        wait_until(lambda: self.node.ctl("store", *words, "--store", self.first.url)
                   .returncode == 0, f"store {words} succeeds", TIMEOUT)

    def delivered(self):
        return kept(self.node, "late", "a")


@pytest.fixture(name="pair")
def fixture_pair(postgres, monkeypatch, request):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    url = postgres.new_database()
    # A database counts as silent after a quarter of the lease time.
    times = ("--lease-time", getattr(request, "param", "600s"), "--store-timeout", "600s")
    with Cluster(*PATIENT, "--store", url, *times) as cluster:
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


def test_a_database_whose_clock_is_behind_loses_no_event(pair):
    second = pair.add_database()
    pair.order("move", "room", "--to", "second")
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


def move_to_a_clock_that_is_behind(pair):
    second = pair.add_database()
    pair.order("move", "room", "--to", "second")
    second.step(-10_000)
    post(pair.room)
    return second


def test_another_write_of_the_list_does_not_store_the_start_too_soon(pair):
    second = move_to_a_clock_that_is_behind(pair)
    pair.first.hold_leases("$subscriptions")
    pair.cluster.worker(pair.node, [archive("copy", "brief")])
    pair.first.await_held_call()
    with second.silent():
        pair.cluster.worker(pair.node, [Late])
        second.await_held_call()
        post(pair.room, "wanted")
        pair.first.hold_leases("")
        pair.first.await_list_written()
    operate(pair.node, "wait", "late", "room")
    assert pair.delivered() == ["wanted"]


def test_a_database_that_fails_to_tell_its_time_is_asked_again(pair):
    second = move_to_a_clock_that_is_behind(pair)
    pair.first.hold_leases("$subscriptions")
    with second.failing():
        pair.cluster.worker(pair.node, [Late])
        second.await_failures(1)
        post(pair.room, "wanted")
    pair.first.hold_leases("")
    operate(pair.node, "wait", "late", "room")
    assert pair.delivered() == ["wanted"]


@pytest.mark.parametrize("pair", ["8s"], indirect=True)
def test_the_clocks_are_read_after_an_outage_that_outlasts_the_wait(pair):
    second = move_to_a_clock_that_is_behind(pair)
    pair.first.refuse_leases("$subscriptions")
    with second.failing():
        pair.cluster.worker(pair.node, [Late])
        post(pair.room, "wanted")
        pair.first.await_failures(1)  # the node has given up on the second clock
    pair.first.await_failures(pair.first.failures() + 2)
    pair.first.refuse_leases("")
    operate(pair.node, "wait", "late", "room")
    assert pair.delivered() == ["wanted"]


def test_other_types_do_not_wait_for_the_clocks(pair):
    @shardbus.define("other", shards=1)
    class Other(Posts):
        pass

    second = pair.add_database()
    with second.silent():
        pair.cluster.worker(pair.node, [Late])
        second.await_held_call()
        pair.cluster.worker(pair.node, [Other])
        assert post(pair.node.client.entity("other", "a"), "served") == 1


@pytest.mark.parametrize("pair", ["8s"], indirect=True)
@pytest.mark.parametrize("fault", [Database.silent, Database.failing])
def test_a_subscription_begins_without_the_clock_of_a_faulty_database(pair, fault):
    with fault(pair.add_database()):
        pair.cluster.worker(pair.node, [Late])
        # A sweep may need both databases, but an event with a mark needs none.
        wait_until(lambda: post(pair.room, "wanted") and pair.delivered(), "it has begun", TIMEOUT)
