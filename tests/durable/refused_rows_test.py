"""A value that the database refuses fails its own call, and no other entity's."""

import asyncio
import contextlib
import random
import sqlite3
from dataclasses import dataclass, field

import pytest
import shardbus
from cluster import PATIENT
from daemons import PATIENCE
from several import sql
from waiting import wait_until

HUGE = random.Random(1).randbytes(2048).hex()  # too large for an index, even if compressed
INDEX = "CREATE INDEX by_city ON shardbus.view_rows ((shardbus.view_json(document)->>'city'))"
TRIGGER = """CREATE TRIGGER short_{0} BEFORE {0} ON view_rows WHEN length(NEW.document) > 2000
             BEGIN SELECT RAISE(ABORT, 'by_city is too long'); END;"""


@dataclass
class Tour:
    cities: list[str] = field(default_factory=list)


@shardbus.host("show", shards=2, persistence="state", view=True)
class Show:
    state: Tour

    def __init__(self, ctx):
        self.ctx, self.last_city = ctx, None

    def visit(self, city):
        self.state.cities.append(city)
        return len(self.state.cities)

    async def linger(self):
        await asyncio.sleep(0.5)

    def plan(self, cities):
        for city in cities:
            self.ctx.entity("show", self.ctx.id).tell("visit", city)

    def end_in(self, city):
        self.last_city = city

    @shardbus.on_deactivate
    def close(self, reason):
        if self.last_city:
            self.visit(self.last_city)

    @shardbus.read_only
    def cities(self):
        return self.state.cities

    def view(self):
        return {"city": max(self.state.cities, key=len, default="")}


@pytest.fixture(params=["postgresql", pytest.param("sqlite", marks=pytest.mark.full)])
def node(request, cluster, database, tmp_path):
    path = tmp_path / "store.db"
    node = cluster.add("a", *PATIENT, "--builtin-types=false", "--store-timeout=60s",
                       "--lease-time=10m", "--ping-interval=15s", "--store",
                       database.url if request.param == "postgresql" else f"sqlite:{path}")
    cluster.worker(node, [Show])
    cluster.wait(types=["show"])
    node.client.entity("show", "first").ask("visit", "Bonn", PATIENCE)
    if request.param == "postgresql":
        sql(database, INDEX)
    else:
        with contextlib.closing(sqlite3.connect(path, timeout=PATIENCE)) as file:
            file.executescript(TRIGGER.format("INSERT") + TRIGGER.format("UPDATE"))
    yield node
    assert node.counter("leases_lost") == 0


def cities_of(show):
    return show.ask("cities", timeout=PATIENCE, retry=shardbus.RetryPolicy())


@pytest.mark.parametrize("count", [300, pytest.param(3000, marks=pytest.mark.full)])
def test_only_the_refused_calls_fail(node, count):
    bad = {7, 8, 9, 10, *range(149, count, 150)}
    shows = [node.client.entity("show", str(number)) for number in range(count)]
    for visits in (1, 2):
        asks = [show.ask_future("visit", HUGE if number in bad else "Oslo", PATIENCE)
                for number, show in enumerate(shows)]
        assert {number for number, ask in enumerate(asks) if ask.exception()} == bad
        assert {ask.result() for ask in asks if not ask.exception()} == {visits}
    for number in bad:
        error = asks[number].exception()
        assert isinstance(error, shardbus.InvalidArgument) and "by_city" in str(error)
        assert error.cause == "row_refused"
        assert shows[number].ask("visit", "Rome", PATIENCE) == 1
    assert "store.failed" not in node.log()


def test_a_call_that_is_running_at_the_refusal_gets_its_cause(node):
    show = node.client.entity("show", "x")

    def error_of_the_second():
        show.ask_future("visit", HUGE, PATIENCE)
        return show.ask_future("linger", timeout=PATIENCE).exception()

    assert wait_until(error_of_the_second, "it has begun before the refusal").cause == "row_refused"


def test_retries_find_the_culprit_among_the_calls_of_one_entity(node):
    show, cities = node.client.entity("show", "hot"), [*"abcdefgh", HUGE, *"ijklmnop"]
    asks = [show.ask_future("visit", city, PATIENCE, retry=shardbus.RetryPolicy(backoff_max=0.1))
            for city in cities]
    assert isinstance(asks.pop(8).exception(), shardbus.InvalidArgument)
    assert sorted(ask.result() for ask in asks) == list(range(1, 17))
    assert "".join(sorted(cities_of(show))) == "abcdefghijklmnop"


@pytest.mark.parametrize("sender", ["client", "itself"])
def test_a_refused_stored_message_becomes_one_dead_letter(node, sender):
    show, cities = node.client.entity("show", "x"), [*"abcd", HUGE, *"efgh"]

    async def enqueue():
        await asyncio.gather(*(show.enqueue_async("visit", city, PATIENCE) for city in cities))

    asyncio.run(enqueue()) if sender == "client" else show.ask("plan", cities, PATIENCE)
    wait_until(lambda: cities_of(show) == [*"abcdefgh"], "the others are applied in order")
    wait_until(lambda: "by_city" in node.ctl("dead-letters").stdout, "the dead letter is stored")
    assert node.counter("dead_letters") == 1


def test_a_refused_plain_tell_becomes_a_dead_letter(node):
    show = node.client.entity("show", "first")
    show.tell("visit", HUGE)
    wait_until(lambda: "visit" in node.ctl("dead-letters").stdout, "the dead letter is stored")
    assert cities_of(show) == ["Bonn"]


def test_a_refused_hook_leaves_the_stored_state(node):
    show = node.client.entity("show", "first")
    show.ask("end_in", HUGE, PATIENCE)
    show.tell("$passivate")
    node.daemon.wait_for_log("store.row_refused")
    assert cities_of(show) == ["Bonn"]


@pytest.mark.parametrize("node", ["postgresql"], indirect=True)
def test_no_call_is_blamed_while_the_database_refuses_everything(node, database):
    sql(database, """CREATE FUNCTION public.halt() RETURNS trigger LANGUAGE plpgsql AS
                       $$BEGIN RAISE USING ERRCODE = '54000'; END$$;
                     CREATE TRIGGER halt BEFORE INSERT OR UPDATE ON shardbus.writers
                       EXECUTE FUNCTION public.halt()""")
    ask = node.client.entity("show", "first").ask_future("visit", "Oslo", PATIENCE)
    wait_until(lambda: ask.done() or node.counter("commit_retries"), "the commit has failed")
    sql(database, "DROP TRIGGER halt ON shardbus.writers")
    assert ask.result() == 2
