"""What a worker reports as a view, and how a client pages, against scripted nodes."""

import asyncio
import contextlib
import dataclasses

import msgpack
import pytest
import shardbus
from daemons import PATIENCE
from durable_broker import DurableBroker
from fake_broker import pack
from turn_broker import FAILED
from watch_broker import WatchBroker


@dataclasses.dataclass
class Hall:
    seats: shardbus.Map[str, int] = dataclasses.field(default_factory=shardbus.Map)


@dataclasses.dataclass
class Sales:
    sold: int


class Declared:
    state: Hall

    def __init__(self, ctx):
        self.ctx, self.state = ctx, Hall()

    def sell(self, seat):
        self.ctx.emit(seat)

    def apply(self, event):
        self.state.seats[event] = 1

    def idle(self):
        pass

    def erase(self):
        self.sell("last")
        self.ctx.erase()

    def view(self):
        if "bad" in self.state.seats:
            raise shardbus.Rejected("no_view")
        return None if "hidden" in self.state.seats else Sales(len(self.state.seats))


class Saved(Declared):
    async def save(self):
        return {"seats": dict(self.state.seats)}

    def load(self, state):
        self.state = Hall(shardbus.Map(state["seats"]))


def probe(base=Declared, persistence="state", view=True):
    return shardbus.host("probe", persistence=persistence, view=view)(type("P", (base,), {}))


@contextlib.contextmanager
def running(cls, state):
    with DurableBroker() as node:
        node.features += ["views", "patches"]
        with shardbus.Worker(node.address, [cls]) as worker:
            node.outcome(node.activate([1, 1, 1, state and pack(state), []]))
            yield node
            worker.stop(0)


def view_of(node, turn):
    return [msgpack.unpackb(view) for view in (node.state(turn) or [])[7:]]


@pytest.mark.parametrize(("base", "persistence"),
                         [(Declared, "state"), (Declared, "events"), (Saved, "state")])
def test_each_change_is_reported_with_its_view(base, persistence):
    seats = {str(number): 1 for number in range(500)}
    with running(probe(base, persistence), {"seats": seats}) as node:
        assert "views" in node.greetings[0]["features"]
        assert node.greetings[0]["behaviours"]["probe"]["view"] is True
        turn = node.invoke("$view")
        assert (view_of(node, turn), node.replies(turn)) == ([{"sold": 500}], [None])
        turn = node.invoke("sell", "a")
        assert view_of(node, turn) == [{"sold": 501}]
        assert bool(node.state(turn)[2]) == (base is Declared)  # a patch or an event
        assert view_of(node, node.invoke("idle")) == []
        assert view_of(node, node.invoke("sell", "hidden")) == [None]
        assert view_of(node, node.invoke("erase")) == []


def test_a_view_that_raises_fails_the_turn():
    with running(probe(), {"seats": {}}) as node:
        turn = node.invoke("sell", "bad")
        assert node.outcome(turn) == FAILED and b"view() failed" in node.reports[turn][1]
        assert node.replies(turn) == [("error", shardbus.HandlerFailed.code)]


def test_reindexing_does_not_bring_back_an_erased_entity():
    with running(probe(), None) as node:
        turn = node.invoke("$view")
        assert (node.state(turn), node.replies(turn)) == (None, [None])


def test_a_method_called_view_is_not_enough():
    with running(probe(view=False), None) as node:
        assert "views" not in node.greetings[0]["features"]
        assert len(node.state(node.invoke("sell", "a"))) == 7
        assert node.replies(node.invoke("view")) == [{"sold": 1}]


def test_a_view_that_could_not_be_stored_is_refused():
    with DurableBroker() as old, pytest.raises(shardbus.ConfigMismatch, match="views feature"):
        shardbus.Worker(old.address, [probe()]).start(PATIENCE)
    with pytest.raises(shardbus.InvalidArgument, match="for durable types"):
        probe(persistence=None)
    for view in (None, Saved.save, Declared.sell):
        with pytest.raises(shardbus.InvalidArgument, match=r"`def view\(self\)`"):
            probe(type("Wrong", (Declared,), {"view": view}))


def test_a_query_pages_lazily_and_continues_after_an_error():
    with WatchBroker() as node, shardbus.connect(node.address, timeout=PATIENCE) as bus:
        node.pages = [{"rows": [[b"a", {"sold": 1}]], "next": b"1"}, {"rows": [], "next": b"2"},
                      shardbus.Overloaded.code, {"rows": [[b"\xff", {"sold": 2}]], "next": b"3"}]
        rows = bus.query(probe(), [("sold", ">", 0)], order_by="sold", limit=2, view_type=Sales,
                         timeout=PATIENCE)
        assert next(rows) == shardbus.Row("a", Sales(1))
        assert node.queries == [{"type": "probe", "where": [["sold", ">", 0]], "order_by": "sold",
                                 "descending": False, "limit": 2}]
        with pytest.raises(shardbus.Overloaded):
            next(rows)
        assert list(rows) == [(b"\xff", Sales(2))]
        assert [query["after"] for query in node.queries[1:]] == [b"1", b"2", b"2"]

        node.pages = [shardbus.NoSuchMethod.code]
        with pytest.raises(shardbus.VersionMismatch):
            next(bus.query("show", timeout=PATIENCE))
        for where in ("sold > 1", ("sold", ">", 1), 5):
            with pytest.raises(shardbus.InvalidArgument, match="use a dict"):
                bus.query("show", where)


def test_stored_ids_with_asyncio():
    async def main():
        async with await shardbus.connect_async(node.address, timeout=PATIENCE) as bus:
            return [one async for one in bus.stored_ids("show", timeout=PATIENCE)]

    with WatchBroker() as node:
        node.pages = [{"ids": [b"a"], "next": b""}, {"ids": [b"b"], "next": None}]
        assert asyncio.run(main()) == ["a", "b"]
