"""Watches, views and the read cache on a real broker."""

import asyncio
import dataclasses
import re
from datetime import UTC, datetime, timedelta

import pytest
import shardbus
from daemons import PATIENCE, SOURCE
from durable_cluster import Cluster
from waiting import wait_until

START = datetime(2030, 1, 1, tzinfo=UTC)


@dataclasses.dataclass
class Loan:
    days: int = 0
    due: datetime = START


@shardbus.host("loan", shards=4, persistence="state", view=True)
class Lending:
    state: Loan

    def __init__(self, ctx):
        self.ctx = ctx

    def extend(self, days: int):
        self.state = Loan(self.state.days + days, self.state.due + timedelta(days))

    @shardbus.read_only
    def view(self) -> Loan:
        return self.state if self.state.days >= 0 else "no map"

    def peek(self, other):
        with self.ctx.entity("loan", other).watch("view") as watch:
            return watch.next(PATIENCE)["days"]


@pytest.fixture(scope="module", name="world")
def fixture_world(tmp_path_factory):
    store = f"sqlite:{tmp_path_factory.mktemp('live')}/db"
    with Cluster(["--builtin-types", "false", "--store", store], [Lending]) as world:
        world.start().wait(types=["loan"])
        yield world


def loan(bus, name):
    return bus.entity(Lending, name).with_options(timeout=PATIENCE)


def test_the_readme(world, capsys):
    section = (SOURCE / "bindings/python/README.md").read_text().split("## Watch and query")[1]
    host, client, *_ = re.findall(r"```python\n(.*?)```", section, re.S)
    names = {"__name__": __name__, "bus": world.bus}
    exec(host, names)
    with shardbus.Worker(world.address, [names["Show"]]):
        world.ask("show", "hamlet", "map")  # with more patience than the example has
        exec(client, names)
    assert capsys.readouterr().out == "['A1']\n['A1', 'A2']\nhamlet 2\n"
    assert [row.id for row in names["best"]] == ["hamlet"]


def test_dataclass_views_are_compared_sorted_and_paged(world, monkeypatch):
    monkeypatch.setattr(shardbus.client.queries, "MAX_PAGE", 2)
    names = ["a", "ü", b"\xff", "", "e"]
    for days, name in enumerate(names, 1000):
        loan(world.bus, name).call.extend(days)
    with pytest.raises(shardbus.ShardbusError, match="view"):
        loan(world.bus, "e").call.extend(-5000)
    rows = list(world.bus.query(Lending, [("due", ">", START + timedelta(1000))], order_by="days",
                                descending=True, view_type=Loan, timeout=PATIENCE))
    assert rows == [(name, loan(world.bus, name).call.view()) for name in names[:0:-1]]
    assert set(world.bus.stored_ids(Lending, timeout=PATIENCE)) >= set(names)


def test_reindex_fills_the_views_of_an_earlier_release(world):
    old, new = (shardbus.host("lease", shards=1, persistence="state", view=view)(
        type("Lease", (Lending,), {})) for view in (False, True))
    with shardbus.Worker(world.address, [old]):
        world.ask("lease", "a", "extend", 2)
    with shardbus.Worker(world.address, [new]):
        assert not list(world.bus.query(new, timeout=PATIENCE))
        world.ctl("reindex", "lease")
        assert [row.id for row in world.bus.query(new, {"days": 2}, timeout=PATIENCE)] == ["a"]


def test_a_handler_may_watch(world):
    loan(world.bus, "seen").call.extend(3)
    assert loan(world.bus, "reader").call.peek("seen") == 3


@pytest.mark.parametrize(("count", "route"), [
    (1500, "owners"), pytest.param(10_000, "any", marks=pytest.mark.full)])
def test_open_watches_do_not_block_asks(world, count, route):
    async def main():
        async with await shardbus.connect_async(world.address, timeout=PATIENCE, route=route,
                                                max_waiting=256) as bus:
            entity = loan(bus, route)
            watches = [entity.watch("view", reply_type=Loan) for _ in range(count)]
            assert await asyncio.gather(*(one.next() for one in watches)) == [Loan()] * count
            changes = asyncio.gather(*(one.next() for one in watches))
            while sum(len(one.outbox.asks.sent) for one in bus.link.session.sessions) < count:
                await entity.call.view()
            await entity.call.extend(1)
            assert {value.days for value in await changes} == {1}

    asyncio.run(asyncio.wait_for(main(), 8 * PATIENCE))


def test_a_watched_cache_sees_every_write_and_never_goes_backwards(world):
    cache, plain = shardbus.ReadCache(watch=True), loan(world.bus, "cached")
    cached = cache.wrap(plain, ["view", "peek"])
    other = shardbus.ReadCache(watch=True).wrap(plain, ["view"])  # the node shares their watch
    assert cached.call.view() == other.call.view() == Loan()
    plain.call.extend(1)
    wait_until(lambda: cached.call.view().days == 1)
    assert cache.stats().asks == 1
    for days in range(2, 30):
        cached.tell("extend", 1)
        assert {cached.call.view().days for _ in range(50)} == {days}
    assert asyncio.run(cached.call_async.view()).days == 29
    with pytest.raises(shardbus.InvalidArgument, match="not read-only"):
        cached.call.peek("a")
