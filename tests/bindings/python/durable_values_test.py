"""Mistakes in a durable class show at decoration or in the handler, not at recovery."""

from __future__ import annotations

import collections
import dataclasses
import enum
from typing import Any

import msgpack
import pytest
import shardbus
from stored_entity import Refused, emitted, recovered, replayed


class Colour(enum.Enum):
    RED = 1


class Event:
    pass


@dataclasses.dataclass
class Paid(Event):
    amount: int


@dataclasses.dataclass
class Refunded(Event):
    amount: int


@dataclasses.dataclass
class Order:
    lines: dict[int, Paid]
    tags: set[str]
    colour: Colour = Colour.RED
    last: Paid | Refunded | None = None
    extra: Any = None


class Readers:
    def __init__(self, ctx):
        self.ctx, self.value = ctx, None

    def plain(self, value):
        self.value = value

    def order(self, value: Order):
        self.value = value

    def numbers(self, value: set[int]):
        self.value = value

    def rebuilds(self, value):
        self.value = Paid(**value)

    def as_dict(self, value: Paid):
        self.value = value["amount"]

    def union(self, value: Paid | Refunded):
        self.value = value

    def base(self, value: Event):
        self.value = value


def entity(reader):
    method = getattr(Readers, reader)
    return type("Entity", (Readers,), {"load": method, "apply": method,
                                       "save": lambda self: self.value})


def reloaded(reader, state):
    return recovered(entity(reader), value=state).value


@pytest.mark.parametrize("reader, state", [
    ("plain", {1: {b"\xff": [None, 2.5, "é"]}}), ("plain", None), ("numbers", {3, 1}),
    ("order", Order({7: Paid(1)}, {"a", "b"}, last=Paid(2))), ("rebuilds", Paid(1)),
    ("plain", {(1, 2): 3}), ("order", Order({}, set(), last=Refunded(1)))])
def test_a_state_loads_as_it_was_saved(reader, state):
    assert reloaded(reader, state) == state


@pytest.mark.parametrize("reader, state, text", [
    ("plain", object(), "can not serialize"),
    ("plain", Paid(1), "parameter of `load`"), ("plain", {"tags": {1}}, "tags.*type set"),
    ("plain", collections.Counter("a"), "self.value has the type Counter"),
    ("order", Paid(1), "no field 'amount'"),
    ("order", Order({}, set(), extra=Paid(1)), "state.extra has the type Paid")])
def test_any_other_state_is_refused(reader, state, text):
    with pytest.raises(Refused, match=text):
        reloaded(reader, state)


@pytest.mark.parametrize("reader, event, stored, applied", [
    ("plain", {1: (2, 3)}, {1: [2, 3]}, {1: [2, 3]}),
    ("as_dict", Paid(1), {"amount": 1}, 1),
    ("rebuilds", Paid(1), {"amount": 1}, Paid(1)),
    ("union", Refunded(1), {"$type": "Refunded", "amount": 1}, Refunded(1)),
    ("base", Refunded(1), {"$type": "Refunded", "amount": 1}, Refunded(1))])
def test_an_event_is_applied_as_it_is_replayed(reader, event, stored, applied):
    assert emitted(entity(reader), event) == [msgpack.packb(stored)]
    assert replayed(entity(reader), [msgpack.packb(stored)]).value == applied


def test_an_event_must_not_lose_its_class():
    with pytest.raises(Refused, match="value: Paid"):
        emitted(entity("plain"), Paid(1))
    with pytest.raises(Refused, match="is a Gone"):
        replayed(entity("union"), [msgpack.packb({"$type": "Gone", "amount": 1})])


async def awaits(self, event):
    pass


@pytest.mark.parametrize("options, members, text", [
    ({"persistence": "state"}, {"save": None}, "no save"),
    ({"persistence": "state"}, {"load": None}, "no load"),
    ({}, {"load": lambda self: None}, r"def load\(self, state\)"),
    ({}, {"save": None}, "snapshot_every=0"),
    ({}, {"apply": None}, "no apply"),
    ({}, {"apply": lambda self, event: (yield)}, "would never run"),
    ({"validate": 1}, {}, "True or False"), ({"strict_state": "no"}, {}, "True or False"),
    ({}, {"apply": awaits}, "cannot be async"),
    ({}, {"upgrade_state": lambda self, state: state}, "self, version, state"),
    ({}, {"poke": shardbus.reentrant(lambda self: None)}, "poke cannot be reentrant"),
    ({"persistence": "event"}, {}, "'events'"), ({"persistence": True}, {}, "persistence=True"),
    ({"reads": "fast"}, {}, "'leased'"), ({"remember": "no"}, {}, "True or False"),
    ({"snapshot_every": -1}, {}, "snapshot_every=-1"), ({"version": 0}, {}, "version=0"),
    ({"keep_events": 1.5}, {}, "keep_events=1.5"),
    ({"persistence": None, "version": 2}, {}, "for durable types")])
def test_errors_at_decoration(options, members, text):
    complete = {"save": lambda self: 0, "load": Readers.plain, "apply": Readers.plain}
    with pytest.raises(shardbus.InvalidArgument, match=text):
        shardbus.host("t", **{"persistence": "events", **options})(
            type("Wrong", (), {**complete, **members}))
