"""What a worker says about the state, events and methods of its types."""

import dataclasses
import enum
import functools
import json
import pathlib
import subprocess
import sys
import time
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from decimal import Decimal
from typing import Any, Literal, NamedTuple, Optional, TypedDict, Union

import pytest
import shardbus
from daemons import SOURCE, environment
from described import STRICT, described, kind_of
from fake_broker import FakeBroker
from shardbus.values.packing import unpack
from shardbus.worker import declaration
from stored_entity import declaring, record

LIMIT = 3 * 60
ALL_BUT_MAPS = ["bool", "bytes", "float", "str", "time", ["list", "any"]]


class Stage(enum.Enum):
    OPEN = "open"
    PAID = "paid"


@dataclass
class Tree:
    children: "list[Tree]" = field(default_factory=list)


class Point(NamedTuple):
    x: int
    y: float


class Note(TypedDict, total=False):
    text: str
    replies: "list[Note]"


@dataclass
class WalletState:
    balance: int = 0
    owner: Optional[str] = None


class Wallet:
    state: WalletState

    def deposit(self, amount: int) -> int: ...

    @shardbus.read_only(coalesce=True)
    def balance(self) -> int: ...

    @shardbus.batch
    def add_all(self, amounts: list[Decimal]) -> list[bool]: ...

    def later(self, reply: shardbus.ReplyPort, *, after: timedelta = timedelta(seconds=1)): ...

    def view(self) -> WalletState: ...


def item_shape(hint):
    return described(declaring(list[hint]), **STRICT)["state"][1]


def same_members(shape, expected):
    return shape[0] == "union" and sorted(shape[1:], key=repr) == sorted(expected, key=repr)


def test_a_worker_sends_the_description_of_a_wallet():
    cls = shardbus.host("wallet", validate=True)(type("InMemory", (Wallet,), {}))
    with FakeBroker() as node, shardbus.Worker(node.address, [
            shardbus.host("plain")(type("Plain", (), {"get": lambda self: 1}))]):
        sent = unpack(node.greetings[0]["behaviours"]["plain"]["description"])
    assert sent["methods"] == {"get": {"parameters": ["optional", ["record", "", []]],
                                       "reply": "any", "flags": []}}
    assert described(cls)["persistence"] == "none"
    written = ["record", "WalletState", [["balance", "int", False],
                                         ["owner", ["optional", "str"], False]]]
    nothing = ["optional", ["record", "", []]]
    assert described(Wallet, **STRICT, view=True, version=3) == {
        "version": 3, "persistence": "state", "defined": False, "open": False, "events": "any",
        "state": ["record", "WalletState", [["balance", "int", True, 0],
                                            ["owner", ["optional", "str"], True, None]]],
        "view": written,
        "methods": {
            "add_all": {"parameters": ["union", "float", "decimal"], "reply": "bool",
                        "flags": ["batch"]},
            "balance": {"parameters": nothing, "reply": "int", "flags": ["coalesce", "read_only"]},
            "deposit": {"parameters": ["union", ["record", "", [["amount", "int", False]]], "int"],
                        "reply": "int", "flags": []},
            "later": {"parameters": ["optional", [
                "union", ["record", "", [["after", "duration", True, 10**9]]], "duration"]],
                "reply": "any", "flags": []},
            "view": {"parameters": nothing, "reply": written, "flags": []}}}


@pytest.mark.parametrize("hint, shape", [
    (Stage, ["enum", "open", "paid"]), (enum.Flag("Rights", "READ WRITE"), "int"),
    (Literal["b", "a", None], ["optional", ["enum", "a", "b"]]), (Literal[True], "any"),
    (shardbus.Map[str, datetime], ["map", "str", "time"]), (frozenset[bytes], ["set", "bytes"]),
    (frozendict[str, Decimal], ["map", "str", "decimal"]),
    (tuple[int, ...], ["list", "int"]), (Point, ["tuple", "int", "float"]),
    (dict, ["map", "any", "any"]), (Union[int, object], "any"), ("Missing", "any"),
    (Tree, ["record", "Tree", [["children", ["list", ["ref", "Tree"]], True, []]]]),
    (Note, ["record", "Note", [["text", "str", True], ["replies", ["list", ["ref", "Note"]], True]]]
     ),
    (Union[shardbus.variant("b")(record(n=int)), record("A"), None],
     ["optional", ["union", ["record", "A", []], ["record", "b", [["n", "int", False]]]]])])
def test_the_shape_of(hint, shape):
    assert item_shape(hint) == shape


def test_only_a_constant_is_given_as_a_default():
    @dataclass
    class Item:
        name: str = "new"
        limit: int = LIMIT
        price: Decimal = field(default=Decimal("1.50"))
        stage: Stage = Stage.PAID
        tags: set[str] = field(default_factory=set)
        imported_at: float = time.time()
        has_arguments: bool = len(sys.argv) > 99
        made_at: float = field(default_factory=time.time)
        comes_back_as_a_list: object = (1, 2)

    assert {name: default for name, _, _, *default in item_shape(Item)[2] if default} == {
        "name": ["new"], "limit": [180], "price": ["1.50"], "stage": ["paid"], "tags": [[]]}


def test_a_frozendict_is_given_as_a_default():
    @dataclass
    class Item:
        rates: frozendict[str, int] = frozendict(tea=2)
        tags: frozendict[str, str] = field(default_factory=frozendict)
        drawn: frozendict[str, float] = frozendict(at=time.time())

    assert [default for _, _, _, *default in item_shape(Item)[2]] == [[{"tea": 2}], [{}], []]


def test_a_field_that_a_new_entity_supplies_is_optional():
    inner = record("Inner", size=int)
    outer = record("Outer", inner=inner, others=list[inner])

    class Constructed:
        state: outer

        def __init__(self):
            self.state = outer(inner(5), [])

    assert described(Constructed, **STRICT)["state"][2] == [
        ["inner", ["record", "Inner", [["size", "int", True]]], True],
        ["others", ["list", ["record", "Inner", [["size", "int", False]]]], True]]


def test_the_events_are_those_that_apply_takes():
    class Event:
        pass

    opened = dataclasses.make_dataclass("Opened", [("by", str)], bases=(Event,))

    class Account:
        state: WalletState

        def apply(self, event: Event): ...

    assert described(Account, persistence="events")["events"] == [
        "union", ["record", opened.__name__, [["by", "str", False]]]]
    assert described(Account, persistence="state")["events"] == "any"


def test_a_declared_state_is_described_without_periodic_snapshots():
    class Account:
        state: WalletState

        def apply(self, event: Point): ...

    options = {"persistence": "events", "strict_state": True}
    never, often = (described(Account, **options, snapshot_every=count)["state"]
                    for count in (0, 3))
    assert never == often != "any"


def test_a_host_that_checks_nothing_lists_the_names_that_it_accepts():
    def passing(method):
        return functools.wraps(method)(lambda *given, **named: method(*given, **named))

    class Old:
        def __init__(self, ctx): ...
        def add(self, amount: int, note="none"): ...
        def as_dict(self, state: WalletState): return state["balance"]
        def anything(self, **named): ...
        @passing
        def decorated(self, amount: int) -> int: ...

    methods = described(Old, shards=1)["methods"]
    assert same_members(methods["add"]["parameters"], [
        ["record", "", [["amount", "any", False], ["note", "any", True, "none"]]], *ALL_BUT_MAPS])
    assert same_members(methods["as_dict"]["parameters"],
                        [["record", "", [["state", "any", False]]], *ALL_BUT_MAPS])
    assert methods["anything"]["parameters"] == methods["decorated"]["parameters"] == "any"


def test_an_object_that_fails_when_it_is_examined_is_any():
    class Hostile:
        def __eq__(self, other): raise RuntimeError("compared")
        def __get__(self, *_): raise RuntimeError("read")

    class Old:
        lazy = Hostile()

        def odd(self, value: Hostile()) -> int: ...

    methods = described(Old, validate=True)["methods"]
    assert methods["odd"] == {"parameters": "any", "reply": "any", "flags": []}
    assert methods["lazy"]["parameters"] == "any"


def test_a_description_that_would_be_too_large_keeps_the_state():
    wide = int
    for level in range(12):
        wide = record(f"Level{level}", **dict.fromkeys("abcd", wide))

    class Large:
        state: WalletState

        def take(self, it: wide): ...

    kind = kind_of(Large, **STRICT)
    packed = declaration.description_of(kind)
    assert len(packed) <= 64 << 10
    assert unpack(packed)["state"] == described(Wallet, **STRICT)["state"]


def test_the_descriptions_of_many_old_types_leave_room_in_the_greeting():
    wide = record("Wide", **{f"{'field' * 20}{number}": int for number in range(400)})
    kind = kind_of(declaring(wide), **STRICT)
    behaviours = declaration.behaviours(dict.fromkeys(map(str, range(30)), kind))
    assert 0 < sum(len(one.get("description", b"")) for one in behaviours.values()) <= 512 << 10


def test_each_process_gives_the_same_description(tmp_path):
    (tmp_path / "app.py").write_text('''
import dataclasses, os, random, sys, time, typing, uuid, shardbus
from shardbus.worker import declaration
if sys.argv[1] == "1":
    typing.List[typing.Union[str, int]]  # which `typing` hands out again for the other order
START = time.time()
@dataclasses.dataclass
class Item:
    mixed: typing.List[typing.Union[int, str]]
    tags: frozenset[str] = frozenset({"a", "b", "c", "d"})
    at: float = START
    key: str = uuid.uuid4().hex
    odd: int = int(sys.argv[1]) % 2
@shardbus.host("app", validate=True)
class App:
    def put(self, item: Item, process: int = os.getpid(), draw: float = random.random()): ...
(kind,) = shardbus.Worker("tcp://127.0.0.1:1", [App])._classes.values()
print(declaration.description_of(kind))
''')
    first, second = (subprocess.check_output(
        [sys.executable, "app.py", seed], cwd=tmp_path, timeout=60,
        env=environment(PYTHONPATH=str(SOURCE / "bindings/python"), PYTHONHASHSEED=seed))
        for seed in "12")
    assert first == second and b"tags" in first


@pytest.mark.parametrize("declare", [shardbus.define, shardbus.host])
@pytest.mark.parametrize(("indexes", "expected"), [
    ([("owner", "created"), "address.city"], [["owner", "created"], ["address.city"]]),
    (["owner", "created"], [["owner"], ["created"]]),
    ((["owner", "created"], "total"), [["owner", "created"], ["total"]]),
    (("owner",), [["owner"]]), ([], "absent")])
def test_indexes_are_described_in_their_order(declare: Any, indexes: Any, expected: Any) -> None:
    @declare("indexed", persistence="state", view=True, indexes=indexes)
    class Indexed:
        state: WalletState

        def view(self) -> Any: ...

    assert described(Indexed).get("indexes", "absent") == expected


@pytest.mark.parametrize(("indexes", "advice"), [
    ("owner", "use a list"), ({"owner", "created"}, "use a list"),
    (("owner", "created"), "write [('owner', 'created')] for one index"),
    ([{"owner", "created"}], "a tuple of them"), ([("owner", 1)], "a tuple of them")])
def test_indexes_in_another_form_are_refused(indexes: Any, advice: str) -> None:
    with pytest.raises(TypeError) as refusal:
        shardbus.define("indexed", indexes=indexes)(declaring(WalletState))
    assert advice in str(refusal.value)


def test_the_description_in_json_has_the_indexes(tmp_path: pathlib.Path) -> None:
    (tmp_path / "app.py").write_text('''
import shardbus
@shardbus.define("order", view=True, indexes=[("owner", "created")])
class Order:
    state: int = 0
    def view(self): ...
''')
    text = subprocess.check_output(
        [sys.executable, "-m", "shardbus", "describe", "app.py"], cwd=tmp_path, timeout=60,
        env=environment(PYTHONPATH=str(SOURCE / "bindings/python")))
    assert json.loads(text)["order"]["indexes"] == [["owner", "created"]]
