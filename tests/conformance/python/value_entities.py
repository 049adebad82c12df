"""The types with which the suite checks the value model."""

from __future__ import annotations

import enum
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from uuid import UUID

import shardbus


class Stage(enum.Enum):
    OPEN = "OPEN"
    PAID = "PAID"


class Level(enum.IntEnum):
    LOW = 1
    HIGH = 2


@dataclass
class Line:
    qty: int


@dataclass
class Card:
    last4: str


@dataclass
class Cash:
    amount: int


@dataclass
class Values:
    smallest: int = 0
    largest: int = 0
    ratio: float = 0.0
    whole: float = 0.0
    flag: bool = False
    text: str = ""
    blob: bytes = b""
    at: datetime = datetime(1970, 1, 1, tzinfo=UTC)
    day: date = date(1970, 1, 1)
    wait: timedelta = timedelta(0)
    price: Decimal = Decimal(0)
    key: UUID = UUID(int=0)
    stage: Stage = Stage.OPEN
    level: Level = Level.LOW
    seats: set[str] = field(default_factory=set)
    pair: tuple[int, str] = (0, "")
    lines: dict[int, Line] = field(default_factory=dict)
    note: str | None = None
    coupon: str | None = None
    payments: list[Card | Cash] = field(default_factory=list)


def sample():
    return Values(
        -2**63, 2**64 - 1, 2.5, 2.0, True, "größer", b"\x00\xff",
        datetime(2027, 3, 1, 18, 30, 0, 123_000, UTC), date(2027, 3, 1),
        timedelta(seconds=90.5), Decimal("12.50"), UUID("123e4567-e89b-12d3-a456-426614174000"),
        Stage.PAID, Level.HIGH, {"A1", "B2"}, (7, "x"), {3: Line(7)}, None, "c",
        [Card("4242"), Cash(5)])


def content_and_type(value):
    return type(value), value if isinstance(value, set) else repr(value)


@shardbus.host("showcase", shards=16, persistence="state")
class Showcase:
    state: Values

    def fill(self):
        self.state = sample()

    @shardbus.read_only
    def check(self):
        state = self.state
        if type(state.whole) is int:  # JavaScript writes 2.0 as 2, which is valid for a float
            state = replace(state, whole=float(state.whole))
        return [name for name, value in vars(sample()).items()
                if content_and_type(getattr(state, name)) != content_and_type(value)]

    def put(self, values: Values):
        self.state = values

    @shardbus.read_only
    def get(self):
        return self.state


@dataclass
class Deposited:
    amount: int


@dataclass
class Withdrawn:
    amount: int


@shardbus.host("account", shards=16, persistence="events", snapshot_every=0)
class Account:
    def __init__(self, ctx):
        self.ctx, self.balance = ctx, 0

    def deposit(self, amount):
        self.ctx.emit(Deposited(amount))
        return self.balance

    def withdraw(self, amount):
        self.ctx.emit(Withdrawn(amount))
        return self.balance

    @shardbus.read_only
    def get(self):
        return self.balance

    def apply(self, event: Deposited | Withdrawn):
        self.balance += event.amount if isinstance(event, Deposited) else -event.amount
