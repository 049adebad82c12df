"""A `load` that rebuilds plain values is accepted, and one that does not is noticed."""

import dataclasses
import enum
import queue
from collections import Counter, defaultdict

import pytest
from stored_entity import (
    Refused,
    assigning,
    changes,
    loaded,
    logging_once,
    moved,
    record,
    recovered,
    saved,
)


class Stage(str, enum.Enum):
    PAID = "paid"


class Cell:
    __slots__ = ("value",)

    def __init__(self, value=None):
        self.value = value

    def put(self, value):
        self.value = value


def merging(initial):
    class Merging(assigning()):
        def __init__(self, ctx):
            self.state = initial.copy()

        def load(self, state):
            self.state.update(state)

    return Merging


def pay(entity):
    entity.state.update({Stage.PAID: 1})


@pytest.mark.parametrize("initial", [{}, set(), Counter(), defaultdict(int)])
def test_a_load_that_merges_into_an_empty_container_is_warned_of_its_keys(initial, caplog):
    with logging_once(caplog, "has the type Stage"):
        changes(merging(initial), pay)


def test_a_load_may_merge_into_the_keys_of_a_new_entity():
    cls = merging({Stage.PAID: 0})
    assert repr(loaded(cls, changes(cls, pay).state).state) == repr({Stage.PAID: 1})


def test_a_load_may_give_a_defaultdict_its_factory():
    class Rebuilding(assigning()):
        def load(self, state):
            self.state = defaultdict(lambda: 0, state)

    for restore in (recovered, moved):
        assert restore(Rebuilding, state=defaultdict(int, a=1)).state["b"] == 0
    with pytest.raises(Refused, match="would lose its default_factory"):
        saved(assigning(defaultdict[str, int]), state=defaultdict(lambda: 5))


@pytest.mark.parametrize("value", [Stage.PAID, (1, 2)])
def test_a_load_is_followed_into_an_object_that_holds_the_state(value, caplog):
    class Delegating(assigning()):
        def save(self):
            return self.state.value

        def load(self, state):
            self.name = "order " + self.ctx.id
            self.state.put(state)

    with logging_once(caplog, "self.state.value has the type"):
        saved(Delegating, state=Cell(value))


def test_a_record_that_load_leaves_plain_may_have_other_attributes(caplog):
    @dataclasses.dataclass
    class Square:
        side: int

        def __post_init__(self):
            self.cache = {}

    class Copying(assigning()):
        def load(self, state):
            self.state = list(state)

    class Rebuilding(assigning()):
        def load(self, state):
            self.state = [Square(**one) for one in state]

    with logging_once(caplog, "would come back as dict"):
        assert recovered(Copying, state=[Square(2)]).state == [{"side": 2}]
    filled = Square(2)
    filled.cache["area"] = 4
    with pytest.raises(Refused, match="cache is not a field"):
        saved(Rebuilding, state=[filled])


def test_a_trial_neither_uses_a_resource_nor_waits_for_one():
    sent = []

    class Client(Cell):
        put = sent.append

    class Draining(assigning()):
        def load(self, state):
            self.client.put(state)
            while self.jobs.qsize():
                self.jobs.get()
            self.state = set(state)

    assert saved(Draining, state={1}, client=Client("address"), jobs=queue.Queue())
    assert not sent


def test_a_move_may_rebuild_a_record_that_the_annotation_leaves_open():
    line = record(qty=int)

    class ByHand(assigning()):
        def save(self):
            return self.state, 1

        def load(self, state: tuple):
            self.state = line(**state[0])

    assert moved(ByHand, state=line(7)).state == line(7)
