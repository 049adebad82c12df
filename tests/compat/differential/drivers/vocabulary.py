"""The names that generated Python types and values may use, and the description of a value."""

import collections
import dataclasses
import datetime
import decimal
import enum
import typing
import uuid

import msgpack

Level = enum.IntEnum("Level", {"LOW": 1, "HIGH": 2})
Stage = enum.Enum("Stage", {"OPEN": "open"}, type=str)
Colour = enum.Enum("Colour", {"RED": "red"})
Access = enum.IntFlag("Access", ["READ", "WRITE"])
Card = dataclasses.make_dataclass("Card", [("last4", str)])
GoldCard = dataclasses.make_dataclass("GoldCard", [], bases=(Card,))
Cash = dataclasses.make_dataclass("Cash", [("amount", int)])
Refund = dataclasses.make_dataclass("Refund", [("amount", int)])
_classes: dict[str, type] = {}  # by text, because unions in different orders are equal


class Name(str):
    pass


class Point(typing.NamedTuple):
    x: int
    y: int


class Row(typing.TypedDict, total=False):
    name: str
    amount: int


@dataclasses.dataclass
class Derived:
    side: int
    area: int = dataclasses.field(init=False)

    def __post_init__(self) -> None:
        self.area, self.cache = self.side**2, {}


def record(hint: object, frozen: bool = False) -> type:
    name = f"Record[{hint}, {frozen}]"
    if name not in _classes:
        _classes[name] = dataclasses.make_dataclass("Record", [("value", hint)], frozen=frozen)
        _classes[name].__qualname__ = name
    return _classes[name]


def typed_dict(hint: object) -> type:
    class Typed(typing.TypedDict):
        value: hint

    Typed.__qualname__ = f"Typed[{hint}]"
    return Typed


def evaluate(source: str) -> typing.Any:
    return eval(source, NAMES)


def show(value: typing.Any) -> list:
    name = type(value).__name__
    if isinstance(value, enum.Enum):
        return [f"enum {name}", str(value.value)]
    if dataclasses.is_dataclass(value):
        fields = {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
        return [f"record {name}", show(fields)[1]]
    if isinstance(value, dict) and "$type" in value:
        fields = {key: item for key, item in value.items() if key != "$type"}
        return [f"variant {value['$type']}", show(fields)[1]]
    if isinstance(value, dict):
        return [name, [["entry", [show(key), show(item)]] for key, item in value.items()]]
    if isinstance(value, (list, tuple, set, frozenset, collections.deque)):
        return [f"tuple {name}" if hasattr(value, "_fields") else name, list(map(show, value))]
    if isinstance(value, (bytes, bytearray)):
        return [name, value.hex()]
    if isinstance(value, datetime.timedelta):
        return [name, str(value // datetime.timedelta(microseconds=1) * 1000)]
    if isinstance(value, msgpack.Timestamp):
        value = value.to_datetime()
    return [name, value.isoformat() if hasattr(value, "isoformat") else str(value)]


NAMES = {**globals(), **vars(typing), **vars(collections), **vars(datetime),
         "Decimal": decimal.Decimal, "UUID": uuid.UUID}
