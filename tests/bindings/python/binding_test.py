"""Handlers under decorators and annotations. Every annotation here is a string."""

from __future__ import annotations

import asyncio
import enum
import functools
import json
from dataclasses import asdict, dataclass, field
from typing import Annotated

import pytest
import shardbus
from fake_broker import FakeBroker
from shardbus import ReplyPort as Port
from shardbus.values.packing import unpack


class Size(enum.Enum):
    SMALL = "s"
    LARGE = "l"


@dataclass(frozen=True)
class Item:
    name: str
    size: Size = Size.SMALL


@dataclass
class Order:
    items: list[Item]
    place: tuple[int, int] = (0, 0)
    tags: set[str] = field(default_factory=set)
    previous: Order | None = None
    visits: int = field(default=0, init=False)


@dataclass
class Amount:
    amount: int


def supplies_first(function):
    @functools.wraps(function)
    def wrapper(self, *arguments, **named):
        return function(self, "db", *arguments, **named)
    return wrapper


def consumes_token(function):
    @functools.wraps(function)
    async def wrapper(self, token, **named):
        return await function(self, user=token.upper(), **named)
    return wrapper


def runs_own_loop(function):
    @functools.wraps(function)
    def wrapper(self):
        return asyncio.run(function(self))
    return wrapper


@shardbus.host("typed", shards=1)
class Typed:
    load_fails = False

    def __init__(self, ctx):
        self.order = Order([])

    def put(self, order: Order):
        self.order = order

    def get(self):
        return self.order

    def count(self):
        return len(self.order.items)

    def name(self, item: Annotated[Item, "note"], times: int = 1):
        return item.name * times

    def names(self, items: dict[str, list[Item | None]]):
        return [item and item.name for item in items["all"]]

    def pay(self, amount: Amount):
        return amount.amount

    def plain(self, item: dict | Item, size: Size, pair: tuple[int, int]):
        return [type(value).__name__ for value in (item, size, pair)]

    def undefined(self, other: Undefined, item: Item):  # noqa: F821
        return [other, item.name]

    def dict_style(self, a: Item, b: Item, c: Item, many: list[Item]):
        b = Item(**b)
        return [a["name"], b.name, c.get("name"), *(item["name"] for item in many)]

    def container_style(self, a: Item, b: Item, c: Item):
        return ["name" in a, dict(b), json.dumps(c)]

    def one_or_many(self, items: Item | list[Item]):
        return [item.name for item in items] if isinstance(items, list) else items.name

    def to_dict(self, item: Item):
        item = asdict(item)
        return item["name"]

    def later(self, reply: Port, item: Item):
        reply.send(item.name)

    @supplies_first
    def supplied(self, db, item: Item):
        return [db, item.name]

    @supplies_first
    async def supplied_async(self, db, value):
        return [db, value + 1]

    @consumes_token
    async def guarded(self, user, value):
        return [user, value]

    @runs_own_loop
    async def own_loop(self):
        return 1

    @staticmethod
    @functools.cache
    def cached(item: Item):
        return item.name

    @functools.singledispatchmethod
    def dispatched(self, value):
        return value

    twice = functools.partialmethod(name, times=2)

    async def save(self):
        return self.order

    async def load(self, state: Order):
        self.order = Order([Item("partial")] * 9)
        if self.load_fails:
            raise KeyError("second field")
        self.order = state


@pytest.fixture(name="broker", scope="module")
def fixture_broker():
    with FakeBroker() as broker, shardbus.Worker(broker.address, [Typed]):
        yield broker


@pytest.fixture(name="entity", scope="module")
def fixture_entity(broker):
    with shardbus.connect(broker.address) as bus:
        yield bus.entity("typed", "t")


def move(broker):
    broker.release("typed", 0, 1)
    broker.wait_until(lambda: ("typed", 0) in broker.released)
    broker.restore("typed", 0)


@pytest.mark.parametrize("method, payload, expected", [
    ("name", Item("tea"), "tea"),
    ("name", {"item": Item("a"), "times": 3}, "aaa"),
    ("names", {"items": {"all": [Item("a"), None]}}, ["a", None]),
    ("pay", Amount(3), 3),
    ("pay", {"amount": Amount(3)}, 3),
    ("plain", {"item": Item("a"), "size": "s", "pair": (1, 2)}, ["dict", "str", "list"]),
    ("undefined", {"other": 1, "item": Item("a")}, [1, "a"]),
    ("dict_style", {"a": Item("a"), "b": Item("b"), "c": Item("c"), "many": [Item("d")]},
     ["a", "b", "c", "d"]),
    ("container_style", {"a": {"name": "a"}, "b": {"name": "b"}, "c": {"name": "c"}},
     [True, {"name": "b"}, '{"name": "c"}']),
    ("one_or_many", [Item("a")], ["a"]),
    ("to_dict", Item("a"), "a"),
    ("later", Item("a"), "a"),
    ("supplied", Item("a"), ["db", "a"]),
    ("supplied", {"item": Item("a")}, ["db", "a"]),
    ("supplied_async", 1, ["db", 2]),
    ("guarded", {"token": "ann", "value": 1}, ["ANN", 1]),
    ("own_loop", None, 1),
    ("cached", Item("a"), "a"),
    ("dispatched", 5, 5),
    ("twice", Item("a"), "aa"),
])
def test_the_result_is_that_of_a_direct_call(entity, method, payload, expected):
    assert entity.ask(method, payload) == expected


@pytest.mark.parametrize("method, payload, text", [
    ("put", {"items": [{"nmae": "a"}]}, r"order.items\[0\]: Item has no field 'nmae'.*name, size"),
    ("put", {"items": 5}, "order.items is 5; send a list"),
    ("put", {}, "missing.*'items'"),
    ("name", {"name": "a", "size": "xl"}, "item.size: 'xl'"),
    ("supplied_async", {"wrong": 1}, "wrong"),
    ("guarded", {"value": 1}, "token"),
])
def test_a_payload_that_does_not_fit_is_explained(entity, method, payload, text):
    with pytest.raises(shardbus.DecodeFailed, match=text):
        entity.ask(method, payload)


def test_json_in_place_of_messagepack_is_explained():
    with pytest.raises(shardbus.DecodeFailed, match="not one MessagePack value; pack it first"):
        unpack(b'"json"')


def test_a_type_error_inside_a_decorated_handler_is_a_handler_failure(entity):
    with pytest.raises(shardbus.HandlerFailed, match="TypeError"):
        entity.ask("supplied_async", "text")


def test_a_dataclass_as_payload_state_and_reply(broker, entity):
    order = Order([Item("tea", Size.LARGE)], (1, 2), {"gift"}, Order([]))
    order.visits = 3
    entity.ask("put", order)
    move(broker)
    assert entity.ask("count") == 1
    assert entity.ask("get", reply_type=Order) == order
    assert asyncio.run(entity.ask_async("get", reply_type=Order)) == order
    assert entity.ask("get")["items"] == [{"name": "tea", "size": "l"}]
    with pytest.raises(shardbus.DecodeFailed) as caught:
        entity.ask("get", reply_type=Item)
    assert caught.value.may_have_happened


def test_a_failed_load_serves_nothing_and_keeps_the_state(broker, entity, monkeypatch):
    entity.ask("put", Order([Item("tea")]))
    monkeypatch.setattr(Typed, "load_fails", True)
    for _ in range(2):
        move(broker)
        with pytest.raises(shardbus.HandlerFailed, match="typed 't' could not load.*second field"):
            entity.ask("count")
    monkeypatch.undo()
    assert entity.ask("count") == 1


def test_an_annotation_may_name_a_local_class(broker):
    @dataclass
    class Point:
        x: int

    @shardbus.host("local")
    class Local:
        def __init__(self, ctx):
            pass

        def x(self, point: Point):
            return point.x

    with shardbus.Worker(broker.address, [Local]) as worker:
        assert worker.entity("local", "l").ask("x", Point(4)) == 4
