"""A worker with a defined type that takes and gives every kind of value: kinds.py NODE.

With a second argument, it hosts only the type that needs no store.
"""

import dataclasses
import datetime
import decimal
import enum
import sys
import threading
import uuid

import shardbus


class Colour(enum.Enum):
    RED = "red"
    BLUE = "blue"


@dataclasses.dataclass
class Tree:
    name: str
    children: list[Tree] = dataclasses.field(default_factory=list)


@dataclasses.dataclass
class Card:
    last_four: str


@dataclasses.dataclass
class Cash:
    change: int = 0


@dataclasses.dataclass
class Everything:
    yes: bool = False
    count: int = 0
    share: float = 0.0
    text: str = ""
    price: decimal.Decimal = decimal.Decimal(0)
    data: bytes = b""
    at: datetime.datetime | None = None
    day: datetime.date | None = None
    key: uuid.UUID | None = None
    colour: Colour = Colour.RED
    pair: tuple[int, str] = (0, "")
    sizes: dict[int, int] = dataclasses.field(default_factory=dict)
    tags: set[str] = dataclasses.field(default_factory=set)
    tree: Tree | None = None
    paid: Card | Cash | None = None


@dataclasses.dataclass
class Row:
    text: str = ""
    count: int = 0


@shardbus.define("kinds", shards=2, view=True)
class Kinds:
    state: Row

    def echo(self, value: Everything) -> Everything:
        return value

    def put(self, text: str, count: int = 0) -> None:
        self.state = Row(text, count)

    @shardbus.read_only
    def get(self) -> Row:
        return self.state

    @shardbus.read_only
    def fail(self) -> int:
        raise ConnectionError("postgresql://shop:hunter2@db/orders")

    def view(self) -> Row:
        return self.state


@shardbus.define("scratch", shards=2, persistence="none")
class Scratch:
    def fail(self) -> int:
        raise ConnectionError("postgresql://shop:hunter2@db/orders")


if __name__ == "__main__":
    with shardbus.Worker(sys.argv[1], [Scratch] if sys.argv[2:] else [Kinds, Scratch]):
        print("serving", flush=True)
        threading.Event().wait()
