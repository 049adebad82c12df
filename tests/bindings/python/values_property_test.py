"""Random nested values come back equal in content and type, or are refused."""

import dataclasses
import enum
import fractions
import pathlib
import random
import types
import typing
from collections import Counter, OrderedDict, defaultdict, deque
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest
from shardbus.values.codec import Declaration, Unstorable
from shardbus.values.events import EventCodec
from shardbus.values.packing import UNNAMED, unpack
from shardbus.worker.durability import Durability
from shardbus.worker.state_access import state_access
from stored_entity import assigning, declaring, record

PARIS = ZoneInfo("Europe/Paris")
Stage = enum.Enum("Stage", {"OPEN": "open", "PAID": "paid"}, type=str)
Level = enum.IntEnum("Level", "LOW HIGH")
Rights = enum.Flag("Rights", "READ WRITE")
Odd = enum.Enum("Odd", {"PAIR": (1, 2), "RATE": Decimal("0.2"), "NOTHING": None})
Line = record("Line", qty=int)


@dataclasses.dataclass
class Growing:
    size: int

    def __post_init__(self):
        self.size += 1


def with_attribute(value):
    value.hidden = 1
    return value


def subclass(cls):
    return type("Sub", (cls,), {})


SUPPORTED = [
    (int, [0, -2**63, 2**64 - 1]), (float, [2.0, -0.0, 3, float("nan"), float("inf"), 1e-320]),
    (bool, [True, False]), (str, ["", "größer", "12.50"]), (bytes, [b"", b"\0\xff"]),
    (datetime, [datetime.min, datetime.max.replace(tzinfo=UTC),
                datetime(1969, 1, 1, 0, 0, 0, 1, UTC),
                datetime(2027, 10, 31, 2, 30, tzinfo=PARIS, fold=1),
                datetime(2027, 3, 28, 2, 30, tzinfo=PARIS),
                datetime(2027, 1, 1, tzinfo=timezone(timedelta(hours=-3.5)))]),
    (date, [date.min, date(2027, 3, 1)]), (time, [time(1, 2, 3, 4), time(tzinfo=UTC)]),
    (timedelta, [timedelta(microseconds=-1), timedelta(100_000, 0, 1)]),
    (Decimal, list(map(Decimal, ["12.50", "-0", "1E+3", "0E-9", "1." + "1" * 40, "-Infinity"]))),
    (UUID, [UUID(int=0), UUID(int=2**127)]), (Stage, list(Stage)), (Level, list(Level)),
    (Rights, [Rights(0), Rights(3)]), (Odd, [Odd.PAIR, Odd.RATE]),
    (typing.Literal["a", Level.LOW], ["a", Level.LOW]),
    (typing.Union[int, date, datetime, None], [1, date.max, datetime.max, None])]
UNSUPPORTED = [
    (int, [2**64, Level.LOW, subclass(int)(1), True]), (float, [Decimal(1), subclass(float)(1)]),
    (str, ["\ud800", Stage.PAID, UUID(int=1)]), (bytes, [bytearray(1), memoryview(b"a")]),
    (date, [datetime.min, subclass(date)(1, 1, 1)]), (time, [time(tzinfo=PARIS)]),
    (timedelta, [timedelta.max, 5000]), (Decimal, ["1", 1.5]), (Stage, ["paid"]),
    (typing.Union[str, Decimal], [Decimal(1)]), (typing.Optional[Odd], [Odd.NOTHING]),
    (Line, [subclass(Line)(1), {"qty": 1}]), (Line, [with_attribute(Line(1))]),
    (list[tuple[int]], [[(1,)] * 40 + [last] for last in ((1,), [1], (Level.LOW,))]),
    (dict, [OrderedDict({Rights.READ: "a", 1: "b"})]),
    (Growing, [Growing(1)]), (list, [(1,), {1}, deque(), subclass(list)()]),
    (dict, [Counter(), OrderedDict(), {Stage.PAID: 1}]), (set[int], [{Level.LOW}, frozenset()]),
    (deque, [deque(maxlen=2)]), (defaultdict[str, int], [defaultdict(list), {}]),
    (typing.Any, [1j, fractions.Fraction(1, 3), pathlib.Path(), range(2), types.SimpleNamespace(),
                  Line(1), datetime.min])]


def draw(chance, leaves, depth, hashable=False):
    """Returns an annotation, and a function that makes values for it."""
    if depth == 0:
        hint, values = chance.choice(SUPPORTED if hashable else leaves)
        return hint, lambda: chance.choice(values)
    shape = chance.choice([tuple, frozenset, frozendict, "named", "record", "variant", "optional"]
                          + ([] if hashable else [list, set, deque, dict, OrderedDict, "typed"]))
    hint, make = draw(chance, leaves, depth - 1, hashable or shape in (set, frozenset))
    count = range(chance.randint(0, 3))
    if shape in (list, set, frozenset, deque):
        return shape[hint], lambda: shape(make() for _ in count)
    if shape in (dict, OrderedDict, frozendict, tuple):
        key, make_key = draw(chance, leaves, chance.randrange(depth), True)
        return shape[key, hint], lambda: (
            (make_key(), make()) if shape is tuple else shape((make_key(), make()) for _ in count))
    if shape == "optional":
        return typing.Optional[hint], lambda: chance.choice([None, make()])
    if shape == "named":
        classes = [typing.NamedTuple("Named", [("it", hint)])]
    elif shape == "typed":
        classes = [typing.TypedDict("Typed", {"it": hint})]
    else:
        classes = [dataclasses.make_dataclass(name, [("it", hint)], frozen=True)
                   for name in ("AB" if shape == "variant" else "A")]
    return typing.Union[tuple(classes)], lambda: chance.choice(classes)(it=make())


def portrait(value):
    """Shows all content and types, without the package's own comparison."""
    if dataclasses.is_dataclass(value):
        content = portrait(vars(value))
    elif isinstance(value, (dict, frozendict)):
        content = portrait(list(value.items())), getattr(value, "default_factory", None)
    elif isinstance(value, (list, tuple, deque)):
        content = list(map(portrait, value)), getattr(value, "maxlen", None)
    elif isinstance(value, (set, frozenset)):
        content = sorted(map(portrait, value), key=repr)
    else:
        content = repr(value)
    return type(value), content


def through_state(cls, value):
    writer, reader = (state_access(cls, {}, Durability("state")) for _ in range(2))
    old, new = writer.construct(None), reader.construct(None)
    old.state = value
    reader.take_over(new, writer.codec(old).encode(old, writer.save(old)))
    return new.state


def through_event(hint, value):
    codec = EventCodec(Declaration(hint, {}, "apply"), strict=True)
    return codec.restore(unpack(codec.encode(value)[0]))


ROUTES = {
    "declared": lambda hint, value: through_state(declaring(list[hint]), [value])[0],
    "annotated": lambda hint, value: through_state(assigning(hint), value),
    "unannotated": lambda hint, value: through_state(assigning(), value),
    "event": through_event}


@pytest.mark.parametrize("seeds", [100, pytest.param(10_000, marks=pytest.mark.full)])
def test_a_value_is_recovered_exactly_or_refused_or_converted_with_a_warning(seeds, caplog):
    for seed in range(seeds):
        chance, leaves = random.Random(seed), UNSUPPORTED if seed % 2 else SUPPORTED
        hint, make = draw(chance, leaves, chance.randint(0, 3))
        value = make()
        for name, route in ROUTES.items():
            caplog.clear()
            try:
                back = route(hint, value)
                if portrait(back) == portrait(value):
                    continue
                assert name in ("annotated", "unannotated"), (seed, name, value)
                assert "would come back as" in caplog.text, (seed, name, value)
                assert UNNAMED.pack(back) == UNNAMED.pack(value), (seed, name, value)
            except Unstorable:
                pass
            assert leaves is UNSUPPORTED or name == "unannotated", (seed, name, value)
