"""On a production node, a recovered entity equals the live one, or the worker says why not."""

import contextlib
import random
import time
import types
import uuid
from collections import defaultdict
from dataclasses import dataclass, field, make_dataclass
from typing import NamedTuple

import pytest
import shardbus
from fake_broker import FakeBroker
from msgpack import packb, unpackb
from stored_entity import NEW, Refused, changes, declaring, hosted, loaded, logging_once, moved

SAMPLE = 16  # the first calls of each method
SHARED = []


@dataclass
class Basket:
    items: list[str] = field(default_factory=list)
    counts: defaultdict[str, int] = field(default_factory=lambda: defaultdict(int))


class Plain:
    def __init__(self, ctx):
        self.ctx, self.state = ctx, Basket()

    def apply(self, event):
        self.state.items.append(event)


class Declared(Plain):
    state: Basket

    def __init__(self, ctx):
        self.ctx = ctx


class Saved(Plain):
    saves = 0

    def save(self):
        type(self).saves += 1
        return self.state

    def load(self, state: Basket):
        self.state = state


def reject(entity):
    raise shardbus.Rejected("no")


@pytest.mark.parametrize("base, keep, use", [
    *((base, *way) for base in (Declared, Saved) for way in [
        (lambda state: state.items, lambda kept: kept.append),
        (lambda state: state, lambda kept: kept.items.append),
        (lambda state: types.SimpleNamespace(it=state.items), lambda kept: kept.it.append)]),
    (Declared, lambda state: state.items.append, lambda kept: kept)])
def test_a_reference_from_the_constructor_stays_part_of_the_state(base, keep, use):
    class Keeping(base):
        def __init__(self, ctx):
            super().__init__(ctx)
            self.kept = keep(self.state)

    first = changes(Keeping, lambda entity: use(entity.kept)("a")).state
    for entity in (loaded(Keeping, first), moved(Keeping, state=Basket(["a"]))):
        use(entity.kept)("b")
        assert entity.state.items == ["a", "b"]


def test_defaults_that_a_handler_parts_from_the_state_are_not_loaded():
    class Resetting(Saved):
        def __init__(self, ctx):
            self.defaults = self.state = Basket()

        def choose(self, items):
            self.state = Basket(items)

    assert loaded(Resetting, packb({"items": ["a"]})).defaults == Basket()


class FromFactory(Declared):
    state: make_dataclass("State", [("items", list, field(default_factory=lambda: SHARED))])


class FromConstructor(Declared):
    def __init__(self, ctx):
        self.state.items = SHARED


class FromClass(Saved):
    state = Basket(SHARED)

    def __init__(self, ctx):
        pass


@pytest.mark.parametrize("cls", [FromFactory, FromConstructor, FromClass])
def test_entities_do_not_share_their_initial_state(cls):
    for item in "ab":
        state = changes(cls, lambda entity, item=item: entity.apply(item)).state
        assert loaded(cls, state).state.items == [item]
    assert SHARED == []


@dataclass
class Shelves:
    rows: frozendict[str, list[int]] = frozendict(top=[])


class Shelved:
    state: Shelves


def test_entities_do_not_share_a_list_in_a_default_frozendict():
    for _ in range(2):
        state = changes(Shelved, lambda entity: entity.state.rows["top"].append(1)).state
        assert unpackb(state) == {"rows": {"top": [1]}}
    assert Shelves().rows == {"top": []}


def test_entities_do_not_share_the_default_list_of_a_named_tuple():
    class Shelf(NamedTuple):
        books: list[int] = []

    class Single:
        state: make_dataclass("State", [("top", Shelf, field(default_factory=Shelf))])

    for _ in range(2):
        state = changes(Single, lambda entity: entity.state.top.books.append(1)).state
        assert unpackb(state) == {"top": [[1]]}
    assert Shelf().books == []


def test_a_constructor_may_turn_a_frozendict_into_a_subclass():
    class Rows(frozendict):
        pass

    default = Rows(top=[])

    class Converted(Shelves):
        def __post_init__(self):
            self.rows = Rows(self.rows)

    class Keeping:
        state: dataclass(Converted)

        def __init__(self, ctx):
            self.state.rows = default
            self.kept = self.state

    entity = loaded(Keeping, packb({"rows": {"top": [1]}}))
    assert type(entity.kept.rows) is Rows and entity.kept.rows == {"top": [1]}
    assert default == {"top": []} and not vars(default)


def test_a_reference_into_a_frozendict_stays_part_of_the_state():
    class Keeping(Shelved):
        def __init__(self, ctx):
            self.top = self.state.rows["top"]

    entity = loaded(Keeping, packb({"rows": {"top": [1], "low": []}}))
    entity.top.append(2)
    assert repr(entity.state) == repr(Shelves(frozendict(top=[1, 2], low=[])))


@pytest.mark.parametrize("hint", [dict, shardbus.Map])
def test_a_change_inside_a_frozendict_before_a_rejection_is_found(hint):
    with hosted(declaring(hint[str, Shelves])) as host:
        host.start([1, 1, 1, packb({"a": {"rows": {"top": []}}}), []])
        host.run(lambda entity: entity.state["a"].rows["top"].append(1))
        host.run(reject)
        assert type(host.entity().state["a"].rows) is frozendict
        with pytest.raises(Refused):
            host.run(lambda entity: (entity.state["a"].rows["top"].append(2), reject(entity)))


@pytest.mark.parametrize("snapshot_every", [0, 100])
@pytest.mark.parametrize("hint, default, varies", [
    (uuid.UUID, {"default_factory": uuid.uuid4}, True), (str, {"default": "EUR"}, False),
    (int, {"default_factory": lambda: int(time.time())}, True),
    (float, {"default_factory": random.random}, True)])
def test_an_initial_state_that_may_vary_is_stored(hint, default, varies, snapshot_every):
    class Drawn(Declared):
        state: make_dataclass("State", [("token", hint, field(**default))], bases=(Basket,))

    options = {"persistence": "events", "snapshot_every": snapshot_every}
    with hosted(Drawn, **options) as host:
        host.start(NEW)
        first, second = (host.broker.changes(host.run(lambda e: e.ctx.emit("a"))) for _ in "12")
        live = host.entity().state
    assert (first.state is not None, second.state) == (varies, None)
    events = second.events if varies else first.events + second.events
    assert loaded(Drawn, first.state, events, **options).state == live


def test_the_first_events_are_stored_even_if_their_snapshot_fails():
    class Unready(Saved):
        def save(self):
            raise NotImplementedError

    assert changes(Unready, lambda e: e.ctx.emit("a"), persistence="events").events == [packb("a")]


@pytest.mark.parametrize("cls, size", [(Declared, 1), (Declared, 1000), (Plain, 1)])
def test_a_change_before_a_rejection_is_found_beyond_the_sample(cls, size):
    with hosted(cls, "events", snapshot_every=0) as host:
        host.start(NEW)
        for _ in range(SAMPLE + 2):
            host.run(lambda entity: entity.ctx.emit("x" * size))
        if size == 1:
            host.run(reject)
        with pytest.raises(Refused):
            host.run(lambda entity: (entity.state.items.pop(), reject(entity)))


@pytest.mark.parametrize("persistence, method, text", [
    ("state", "look", "look is read_only, but it changed state.counts"),
    ("events", "act", "act changed state.counts.* outside `apply`")])
def test_a_lost_write_is_logged_once_and_the_call_goes_on(persistence, method, text, caplog):
    with logging_once(caplog, text), hosted(Declared, persistence) as host:
        host.start(NEW)
        for key in "abc":
            host.run(lambda entity, key=key: entity.state.counts[key], method)


def test_a_large_state_is_packed_only_for_the_sample():
    with hosted(Saved, "events", snapshot_every=0) as host:
        host.start(NEW)
        saves = []
        for _ in range(SAMPLE + 5):
            host.run(lambda entity: entity.ctx.emit("x" * 1000))
            host.run(lambda entity: saves.append(entity.saves), "look")
    assert len(set(saves[SAMPLE:])) == 1


def test_a_refusal_before_any_change_keeps_a_map():
    class Hall:
        state: shardbus.Map[str, int]

    def refuse(entity):
        raise shardbus.Refusal(shardbus.RevisionConflict())

    with hosted(Hall) as host:
        host.start([1, 1, 1, packb({"a": 1}), []])
        host.run(refuse)
        written = host.broker.changes(host.run(lambda entity: entity.state.update(b=2)))
        assert unpackb(written.state) == {"a": 1, "b": 2}
        with pytest.raises(Refused):
            host.run(lambda entity: (entity.state.pop("a"), refuse(entity)))


def test_a_handler_or_hook_with_yield_is_logged(caplog):
    @shardbus.host("lazy", 1)
    class Lazy:
        def plain(self):
            yield

        async def awaited(self):
            yield

    with FakeBroker() as broker, shardbus.Worker(broker.address, [Lazy]) as worker:
        for method in ("plain", "awaited"):
            worker.entity("lazy", "l").tell(method)
            with contextlib.suppress(shardbus.NoSuchMethod):
                worker.entity("lazy", "l").ask("behind_it")
            assert f"{method} contains `yield`" in caplog.text
    Lazy.hook = shardbus.on_activate(lambda self: (yield))
    with logging_once(caplog, "Lazy.hook contains `yield`"):
        shardbus.Worker(broker.address, [Lazy])
