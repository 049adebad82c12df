"""shardbus.Map: it acts as a dict, loses no change, and costs only what has changed."""

import copy
import json
import pickle
import random
import sys
import weakref
from collections import OrderedDict, deque
from dataclasses import asdict, dataclass, field
from decimal import Decimal
from typing import Any, Optional, Union

import msgpack
import pytest
from patched_entity import Patched
from shardbus import Map
from shardbus.values.packing import pack
from stored_entity import declaring, loaded, moved, saved


@dataclass
class Seat:
    owner: str = ""
    notes: list[int] = field(default_factory=list)


@dataclass(frozen=True)
class Blocked:
    why: str = ""


@dataclass
class Wing:
    seats: Optional[Map[Any, Seat]] = field(default_factory=Map)


@dataclass
class Hall:
    seats: Map[Any, Seat] = field(default_factory=Map)
    wing: Wing = field(default_factory=Wing)
    extra: Any = 0


def hall(size=100):
    host = Patched(Hall)
    host.state.seats = {key: Seat() for key in range(size)}
    host.turn()
    return host


def test_it_acts_as_a_dict():
    made, plain = Map[str, list]({"b": [1]}, self=[]), {"b": [1], "self": []}
    for other in (made.copy(), copy.copy(made), copy.deepcopy(made), made | {},
                  pickle.loads(pickle.dumps(made)), pickle.loads(pickle.dumps(made, 0))):
        assert type(other) is Map and other == plain and list(other) == list(plain)
    for use in (repr, json.dumps, pack, lambda one: asdict(Wing(one)), lambda one: {0: 1} | one,
                lambda one: [*reversed(one.items()), *reversed(one.values()), *reversed(one)],
                lambda one: (one.keys() & {"b"}, ("b", [1]) in one.items(), [] in one.values()),
                lambda one: (one.get(0), one.pop(0, 1), one.setdefault(0), one.fromkeys("ab"))):
        assert use(made) == use(plain)


def test_its_whole_form_is_that_of_a_dict():
    old, new = declaring(dict[str, int]), declaring(Map[str, int])
    moving = type("Moving", (), {"__annotations__": {"state": Hall}})
    data = saved(old, state={"a": 1})
    assert data == saved(new, state=Map(a=1))
    for state in (loaded(new, data).state, moved(moving, state=Hall({"a": Seat()})).state.seats):
        assert type(state) is Map and list(state) == ["a"]


STEPS = """m[k] = Seat(str(n))
m[k] = Seat(str(n))
m[k] = m.pop(k)
m[k] = m[n]
m[k] = kept["seat"]
m[k] = Seat("", kept["notes"])
del m[k]
m.popitem()
m.update([m.popitem()])
m |= {k: Seat(), n: Seat()}
m[k].owner = str(n)
m.get(k, Seat()).notes.append(n)
m.setdefault(k, Seat()).notes.append(n)
for one in m.values(): one.owner = str(n)
for _, one in reversed(m.items()): one.owner = str(n)
dict(m)[k].notes.clear()
{**m}[k].notes.append(n)
({} | m)[k].notes.append(n)
copy.copy(m)[k].notes.append(n)
kept["seat"] = m[k]
kept["notes"] = m[k].notes
kept["vars"] = vars(m[k])
kept["map"] = m
kept["seat"].owner = str(n)
kept["notes"].append(n)
kept.pop("notes").append(n)
kept["vars"]["owner"] = str(n)
kept["map"][k] = Seat()
s.extra = n""".splitlines() * 3 + """m.clear()
s.seats = m
s.seats = dict(m)
s.seats = kept["map"] = dict(m)
s.seats = kept["map"]
s.wing = Wing(m.copy())
s.wing.seats = None
s.seats, s.wing.seats = m, s.seats""".splitlines()
CODE = [compile(step, step, "exec") for step in STEPS]


@pytest.mark.parametrize("seeds", [range(6), pytest.param(range(6, 150), marks=pytest.mark.full)])
def test_the_store_follows_a_model_with_dicts(seeds):
    for seed in seeds:
        follow_model(seed)


def follow_model(seed):
    """Only the model is ever packed, because reading a Map would make it look again."""
    dice, kept = random.Random(seed), ({}, {})
    hosts = [Patched(Hall, patches=seed % 6 > 0) for _ in range(2)]
    models = [Hall({}, Wing({})) for _ in hosts]

    def job():
        for code in dice.choices(CODE, k=dice.randrange(3)):
            names = {"k": dice.choice([0, -0.0, 1, 1.0, True, 2, 3, "a"]), "n": dice.randrange(4)}
            inner = dice.random() < 0.3 and models[at].wing.seats is not None
            for state, own in zip((host.state, models[at]), kept):
                try:
                    exec(code, globals(), dict(
                        names, s=state, kept=own, m=(state.wing if inner else state).seats))
                except KeyError:
                    pass

    for _ in range(200):
        host = hosts[(at := dice.randrange(2))]
        before, jobs = host.stored, dice.choice([1, 1, 1, 3])
        if before and dice.random() < 0.05:
            job()
            assert host.journal.matches_store() == (pack(models[at]) == before), seed
            if pack(models[at]) != before:
                host.recover()
                back = Patched(Hall, before).state
                wing = None if back.wing.seats is None else dict(back.wing.seats)
                models[at] = Hall(dict(back.seats), Wing(wing), back.extra)
        size = host.turn(*[job] * jobs)
        assert host.stored == pack(models[at]), seed
        assert jobs > 1 or bool(size) == (host.stored != before), seed


@pytest.mark.parametrize("keep", [
    lambda seats: weakref.ref(seats[0]), lambda seats: iter(seats.values()).__next__,
    lambda seats: (seat for _, seat in seats.items()).__next__])
def test_a_value_is_reached_in_a_later_turn(keep):
    host = hall()
    reach = keep(host.state.seats)
    assert host.turn() == host.turn() == 0
    reach().notes.append(1)
    assert 0 < host.turn() < 80 and host.stored == host.packed()


@dataclass
class Slotted:
    __slots__ = ("notes",)
    notes: list[int]


@pytest.mark.parametrize("hint, value, part, change", [
    (Slotted, "Slotted([])", ".notes", ".append(1)"), (bytearray, "bytearray()", "", ".append(1)"),
    (tuple[set[int]], "(set(),)", "[0]", ".add(1)"), (deque[int], "deque([1, 2])", "", ".rotate()"),
    (OrderedDict[str, int], "OrderedDict(a=1, b=1)", "", ".move_to_end('a')"),
    (frozendict[str, list[int]], "frozendict(a=[])", "['a']", ".append(1)"),
    (frozendict[str, list[int]], "frozendict(a=[])", "", "['a'].append(1)"),
    (Map[str, list], "Map(a=[1])", "['a']", "[0] = True")])
def test_a_kept_part_of_any_kind_is_followed(hint, value, part, change):
    host = Patched(Map[int, hint])
    names = {"seats": host.state}
    exec(f"seats[0] = {value}; kept = seats[0]{part}", globals(), names)
    assert host.turn() and not host.turn()
    exec(f"kept{change}; del kept", globals(), names)
    assert host.turn() and not host.state._notes.touched and host.stored == host.packed()


def calls_of(action):
    calls = []
    sys.setprofile(lambda frame, *_: calls.append(1) if "shardbus" in frame.f_globals["__name__"]
                   else None)
    try:
        action()
    finally:
        sys.setprofile(None)
    return len(calls)


def test_the_work_does_not_grow_with_the_map():
    def work(size):
        host = hall(size)
        assert not any(seat.owner for seat in host.state.seats.values())
        assert host.turn() == 0
        host.state.seats[1].owner = "ann"
        host.state.seats["new"] = host.state.seats.pop(2)
        return calls_of(host.turn) + calls_of(host.journal.matches_store)

    assert work(1000) < 1.2 * work(10)


@pytest.mark.parametrize("change, text", [
    ("seats[1] = 5", r"state.seats\[1\] is 5"), ("seats[1].notes = ()", r"seats\[1\].notes has"),
    ("seats[1].other = 1", "other is not a field"), ("seats[Decimal(-1)] = Seat()", "Decimal"),
    ("seats[1].notes.append(seats[1])", "contains it"), ("state.extra = ()", "state.extra has"),
    ("state.other = 1", "other is not a field")])
def test_changes_are_checked(change, text):
    host = hall(3)
    exec(change, globals(), {"seats": host.state.seats, "state": host.state})
    with pytest.raises(TypeError, match=text):
        host.turn()
    assert not host.journal.matches_store()


def test_a_constructor_judges_all_entries():
    @dataclass
    class Limited:
        seats: Map[int, int] = field(default_factory=Map)

        def __post_init__(self):
            assert sum(self.seats.values()) < 3, "too many"

    host = Patched(Limited)
    host.turn(lambda: host.state.seats.update({1: 2}))
    with pytest.raises(TypeError, match="too many"):
        host.turn(lambda: host.state.seats.update({2: 1}))


@pytest.mark.parametrize("hint, keys, value", [
    (Map[Decimal, Union[Seat, Blocked]], [Decimal("1.0"), Decimal("1.00")], Blocked()),
    (Map[Blocked, Map[str, int]], [Blocked("a"), Blocked("b")], Map(a=1)),
    (Map[frozendict[str, int], int], [frozendict(a=1), frozendict(a=2)], 1),
    (Map[float, int], [float("nan"), float("nan"), 1.5], 1),
    (Map, [1, 2], msgpack.ExtType(80, b"\x90"))])
def test_the_state_itself_is_a_map(hint, keys, value):
    host = Patched(hint)
    host.entity.state = {}
    host.turn()
    assert type(host.state) is Map
    for key in keys:
        host.state.pop(key, None)
        host.state[key] = value
        assert host.turn() and not host.turn() and host.stored == host.packed()


def test_patches_follow_only_the_bytes_that_it_would_write():
    wide = Patched(Map[int, int], b"\x81\xcc\x01\x02")
    wide.turn(lambda: wide.state.update({1: 3}))
    upgraded = Patched(Map[int, int], b"\x81\x01\x03", version=2, upgrade_state=lambda *a: a[-1])
    assert upgraded.turn() == 3 and wide.stored == upgraded.stored
