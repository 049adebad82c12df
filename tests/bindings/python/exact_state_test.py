"""A state or event comes back equal in content and type, or is refused."""

import asyncio
import enum
import threading
import types
import typing
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import asdict, dataclass, field
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import partial
from typing import Any, Optional, Union
from uuid import UUID

import pytest
import shardbus
from msgpack import Timestamp, packb, unpackb
from stored_entity import (
    NEW,
    Refused,
    assigning,
    changes,
    declaring,
    emitted,
    hosted,
    loaded,
    logging_once,
    moved,
    record,
    recovered,
    replayed,
    saved,
)

NOON = datetime(2027, 3, 1, 12, tzinfo=UTC)
Item = typing.TypeVar("Item")
Line = record("Line", qty=int)
Twin = record("Twin", qty=int)


class Stage(str, enum.Enum):
    PAID = "paid"


class Level(enum.IntEnum):
    LOW = 1


@dataclass
class Box(typing.Generic[Item]):
    items: list[Item]


@dataclass
class Wallet:
    total: int = 0
    notes: list[Any] = field(default_factory=list)


@dataclass
class Doubling:
    amount: int

    def __post_init__(self):
        self.amount *= 2


class Declared:
    state: Wallet


def test_two_events_with_one_name_are_refused_at_declaration():
    sale, refund = record("Booked", amount=int), record("Booked", amount=int)
    with pytest.raises(shardbus.InvalidArgument, match="both be stored as 'Booked'"):
        shardbus.host("books", persistence="events")(assigning(Union[sale, refund]))


def test_a_variant_name_tells_such_events_apart():
    sale, refund = record("Booked", n=int), shardbus.variant("Refund")(record("Booked", n=int))
    both = assigning(Union[refund, sale])
    assert replayed(both, emitted(assigning(sale), sale(50))).state == sale(50)
    assert replayed(both, emitted(both, refund(50))).state == refund(50)


def test_a_map_keeps_the_event_class_that_it_was_applied_as():
    stored = emitted(assigning(Line), {"qty": 1})
    assert replayed(assigning(Union[Twin, Line]), stored).state == Line(1)


@pytest.mark.parametrize("hint, event, text", [
    (Line, Twin(1), "does not take a Twin"), (Line, None, "does not take a NoneType"),
    (Line, record("Line", qty=int)(1), "does not take a Line"),
    (Doubling, Doubling(1), "event.amount is 2, but would come back as 4"),
    (None, frozendict(price=Decimal(1)), r"event\['price'\] has the type Decimal"),
    (None, {"price": Decimal(1)}, r"event\['price'\] has the type Decimal")])
def test_an_event_that_apply_would_not_get_is_refused(hint, event, text):
    with pytest.raises(Refused, match=text):
        emitted(assigning(hint), event)


@pytest.mark.parametrize("value, plain", [
    (Stage.PAID, "paid"), (Level.LOW, 1), (("deposit", 2), ["deposit", 2]),
    (OrderedDict(a=1), {"a": 1}), (bytearray(1), bytes(1))])
def test_a_documented_conversion_warns_once_unless_the_type_is_strict(value, plain, caplog):
    text = rf"state\[0\] has the type {type(value).__name__}"
    with logging_once(caplog, "has the type"), hosted(assigning()) as host:
        host.start([1, 1, 1, packb([]), []])
        for _ in range(3):
            state = host.broker.changes(host.run(lambda entity: entity.state.append(value))).state
    assert repr(loaded(assigning(), state).state) == repr([plain] * 3)
    with pytest.raises(Refused, match=text):
        changes(assigning(), lambda entity: setattr(entity, "state", [value]), strict_state=True)


@pytest.mark.parametrize("value", [{1}, Line(1), defaultdict(int), Decimal(1), NOON])
def test_a_load_that_only_assigns_cannot_lose_a_type(value):
    with pytest.raises(Refused, match=rf"state\['it'\]\[0\] has the type {type(value).__name__}"):
        saved(assigning(), state={"it": [value]})


def test_a_load_that_assigns_to_another_object_is_noticed(caplog):
    class Holder(assigning()):
        def save(self):
            return self.state.stage

        def load(self, stage):
            self.state.stage = stage

    with logging_once(caplog, "self.state.stage has the type Stage"):
        saved(Holder, state=types.SimpleNamespace(stage=Stage.PAID))


def test_a_load_may_rebuild_values_and_is_tried_once_without_the_entitys_resources(caplog):
    loads = []

    class Rebuilding:
        def __init__(self, ctx):
            self.ctx, self.lock, self.stages, self.other = ctx, threading.Lock(), [], []

        def save(self):
            return self.stages, self.other

        async def load(self, state):
            loads.append(state)
            await asyncio.sleep(0)
            with self.lock:
                self.ctx.entity("echo", "e").tell("loaded")
                self.stages.extend(map(Stage, state[0]))
                self.other.extend(state[1])

    with hosted(Rebuilding) as host:
        host.start(NEW)
        for _ in range(3):
            assert not host.broker.changes(host.run(lambda e: e.stages.append(Stage.PAID))).tells
        assert (len(loads), len(host.entity().stages)) == (1, 3)
        with logging_once(caplog, r"self.other\[0\] has the type Stage"):
            host.run(lambda entity: entity.other.append(Stage.PAID))


def test_a_load_that_rebuilds_too_little_is_noticed(caplog):
    def rebuilding(save, load):
        class Partial(assigning()):
            def save(self):
                return save(self.state)

            def load(self, plain):
                self.state = load(plain)

        return Partial

    with logging_once(caplog, r"self.state.items\[0\]"):
        saved(rebuilding(asdict, lambda plain: Box(**plain)), state=Box([Stage.PAID]))
    with pytest.raises(Refused, match="self.state has the type Counter"):
        saved(rebuilding(dict, dict), state=Counter("a"))


@pytest.mark.parametrize("hint, value", [
    (typing.DefaultDict[str, list[int]], defaultdict(list, a=[1])),  # noqa: UP006
    (Counter[str], Counter("aab")), (OrderedDict[str, int], OrderedDict(b=1, a=2)),
    (Box[Decimal], Box([Decimal("1.50")])), (list[Union[Line, Twin]], [Twin(1), Line(1)]),
    (frozendict[str, list[Decimal]], frozendict(b=[Decimal("1.50")], a=[])),
    (frozendict, frozendict(a=[1])), (Optional[frozendict[int, int]], frozendict({1: 2})),
    (frozendict[str, Union[Line, Twin]], frozendict(a=Twin(1), b=Line(1))),
    (list[Union[Line, frozendict[str, int]]], [Line(1), frozendict(a=1)]),
    (set[frozendict[str, tuple[Stage]]], {frozendict(a=(Stage.PAID,))}),
    (dict[frozendict[str, int], Union[Line, Twin]], {frozendict(a=1): Twin(1)}),
    (tuple[datetime, UUID, deque[Stage]], (NOON, UUID(int=1), deque([Stage.PAID])))])
def test_a_declared_type_comes_back_in_a_state_an_event_and_a_move(hint, value):
    state = record(it=hint)(value)
    cls = assigning(type(state))
    for entity in (recovered(cls, state=state), moved(cls, state=state),
                   replayed(cls, emitted(cls, state))):
        assert repr(entity.state) == repr(state)


@pytest.mark.parametrize("hint, value, text", [
    (frozendict[str, int], {"a": 1}, "type dict, but would come back as frozendict"),
    (dict[str, int], frozendict(a=1), "type frozendict, but would come back as dict"),
    (frozendict[str, int], frozendict(a="1"), r"state\['a'\] is '1'"),
    (frozendict[str, int], frozendict(a=Level.LOW), r"state\['a'\] has the type Level"),
    (frozendict, frozendict(a=[1j]), r"state\['a'\]\[0\]: .*'complex'")])
def test_a_frozendict_that_would_not_come_back_is_refused(hint, value, text):
    with pytest.raises(Refused, match=text):
        saved(declaring(hint), state=value)


def test_a_frozendict_without_an_annotation_must_be_rebuilt_by_load():
    class Rebuilding(assigning()):
        def load(self, state):
            self.state = frozendict(state)

    for route in (recovered, moved):
        assert repr(route(Rebuilding, state=frozendict(a=1)).state) == "frozendict({'a': 1})"
        with pytest.raises(Refused, match="state has the type frozendict"):
            route(assigning(), state=frozendict(a=1))
        with pytest.raises(Refused, match=r"state\['a'\] has the type Decimal"):
            route(Rebuilding, state=frozendict(a=Decimal(1)))


def test_a_load_that_is_tried_can_read_a_frozendict_of_the_entity(caplog):
    class Choosing(assigning()):
        def load(self, state):
            self.state = self.makers.get("tags")(state)

    with logging_once(caplog, "self.state has the type set, but would come back as list"):
        saved(Choosing, state={1}, makers=frozendict(tags=list))


def test_a_frozendict_beside_records_with_its_keys_comes_back():
    cls, state = declaring(list[Union[Line, Twin, frozendict[str, int]]]), [frozendict(qty=1)]
    assert repr(recovered(cls, state=state).state) == repr(state)


def test_a_record_without_a_name_is_the_first_member_unless_the_type_is_strict(caplog):
    stored = saved(assigning(list[Line]), state=[Line(1)])
    with pytest.raises(Refused, match="fits Twin and Line"):
        loaded(assigning(list[Union[Twin, Line]]), stored, strict_state=True)
    first, second = record("First", qty=int), record("Second", qty=int)
    with logging_once(caplog, "has the fields of First and Second"):
        assert loaded(assigning(list[Union[first, second]]), stored).state == [first(1)]


@pytest.mark.parametrize("value", [0, 90, 3000, 2_592_000, 1.5, timedelta(seconds=90)])
def test_a_number_and_a_duration_in_one_field_both_come_back(value):
    state = record(ttl=Union[timedelta, float])(value)
    assert repr(recovered(assigning(type(state)), state=state).state) == repr(state)


def test_factories_that_are_written_alike_are_the_same():
    @dataclass
    class State:
        stock: defaultdict = field(default_factory=lambda: defaultdict(lambda: 5))
        recent: defaultdict = field(default_factory=lambda: defaultdict(partial(deque, maxlen=3)))

    assert recovered(declaring(State), state=State(defaultdict(lambda: 5))).state.stock["a"] == 5
    with pytest.raises(Refused, match="state.stock would lose its default_factory"):
        saved(declaring(State), state=State(defaultdict(lambda: 6)))


def test_a_container_has_the_settings_of_its_fields_default():
    @dataclass
    class State:
        stock: defaultdict[str, int] = field(default_factory=lambda: defaultdict(lambda: 5))
        recent: deque[int] = field(default_factory=lambda: deque(maxlen=3))

    state = recovered(declaring(State), state=State()).state
    assert (state.stock["new"], state.recent.maxlen) == (5, 3)
    with pytest.raises(Refused, match="state.recent would lose its maxlen"):
        saved(declaring(State), state=State(recent=deque(maxlen=4)))


@pytest.mark.parametrize("change, text", [
    (lambda state: setattr(state, "totla", 1), "state.totla is not a field"),
    (lambda state: setattr(state, "total", "1"), "state.total is '1'.*declares an int"),
    (lambda state: setattr(state, "total", 1 << 64), "state.total: .*out of range"),
    (lambda state: state.notes.append(state), r"state.notes\[0\] refers to a value that contains"),
    (lambda state: state.notes.append({"a": 1j}), r"state.notes\[0\]\['a'\]: .*'complex'")])
def test_a_refusal_names_the_place(change, text):
    with hosted(Declared) as host:
        host.start([1, 1, 1, packb(asdict(Wallet())), []])
        with pytest.raises(Refused, match=text):
            host.run(lambda entity: change(entity.state))


@pytest.mark.parametrize("hint, stored, text", [
    (bool, 5, "it is 5"), (str, 5, "it is 5"), (int, True, "it is True"), (int, None, "it is None"),
    (Decimal, 5, "it is 5"), (Level, True, "it is True"), (set[int], [1, 1], "1 of 2"),
    (dict[int, list[Line]], {3: [{"count": 7}]}, r"it\[3\]\[0\]: Line has no field 'count'"),
    (Line, {}, "missing the field 'qty'"), (Line, {"$type": "Twin", "qty": 1}, "is 'Twin'"),
    (Union[Line, Twin], {"qty": 1}, "fits Line and Twin"),
    (datetime, "2027-03-01T12:00Z[No/Where]", "tzdata"),
    (Optional[datetime], Timestamp(0, 1), "nanoseconds"), (timedelta, 1, "nanoseconds")])
def test_stored_data_that_does_not_fit_needs_an_upgrade(hint, stored, text):
    with pytest.raises(Refused, match=f"{text}.*upgrade_state"):
        loaded(declaring(record(it=hint)), packb({"it": stored}))


def test_with_load_and_apply_plain_values_are_checked_only_on_request():
    cls, stored = assigning(Line), packb({"qty": "7"})
    assert loaded(cls, stored).state == Line("7")
    with pytest.raises(Refused, match="state.qty is '7'"):
        loaded(cls, stored, strict_state=True)
    with pytest.raises(Refused, match="event.qty is '7'"):
        replayed(cls, [stored], strict_state=True)


def test_an_added_field_has_the_value_of_a_new_entity_and_others_can_be_upgraded():
    class Newer(Declared):
        def __init__(self, ctx):
            self.state.notes.append(ctx.id)

        def upgrade_state(self, version, state):
            return {"total": state}

    assert loaded(Newer, packb({"total": 5})).state == Wallet(5, ["p"])
    assert loaded(Newer, packb(5), version=2).state == Wallet(5, ["p"])


def test_a_declared_state_is_the_snapshot():
    class Sourced(Declared):
        def __init__(self, ctx):
            self.ctx = ctx

        def apply(self, event: Line):
            self.state.total += event.qty

    options = {"persistence": "events", "snapshot_every": 1}
    written = changes(Sourced, lambda entity: entity.ctx.emit(Line(5)), **options)
    assert unpackb(written.state) == {"total": 5, "notes": []}
    assert loaded(Sourced, written.state, written.events, **options).state == Wallet(10)


def test_a_default_on_the_class_is_not_shared():
    class Shared:
        state: Wallet = Wallet(1)

    assert unpackb(changes(Shared, lambda e: e.state.notes.append(2)).state)["total"] == 1
    assert Shared.state == Wallet(1)


def test_a_state_moves_exactly_or_not_at_all():
    assert moved(Declared, state=Wallet(5)).state == Wallet(5)
    for cls, note in ((Declared, object()), (Declared, Stage.PAID), (assigning(Wallet), NOON)):
        with pytest.raises(Refused, match=r"state.notes\[0\]"):
            moved(cls, state=Wallet(5, [note]))
    assert moved(assigning(), state=[(1, 2), {3}, Level.LOW]).state == [[1, 2], [3], 1]


def test_older_classes_with_a_state_annotation_keep_working():
    class WithSave(assigning()):
        state: Wallet

    class Machine:
        state: str

        def __init__(self, ctx):
            self.state = "idle"

    class Connected(Declared):
        def __init__(self, ctx):
            self.state = Wallet(0, [threading.Lock()])

    assert recovered(WithSave, state=5).state == 5
    assert moved(Machine, state="busy").state == "idle"
    assert moved(Connected).state.total == 0


def test_stored_data_has_no_message_limits():
    state = list(range(70_000))
    assert recovered(declaring(list[int]), state=state).state == state


def test_mistakes_in_a_declaration_are_reported(caplog):
    unmarked = {"on_activate": lambda self: None}
    with pytest.raises(shardbus.InvalidArgument, match="@shardbus.on_activate"):
        saved(type("New", (Declared,), unmarked))
    saved(type("Old", (assigning(),), unmarked))
    assert "is a handler, not a hook" in caplog.text
    with pytest.raises(shardbus.InvalidArgument, match="TYPE_CHECKING"):
        saved(declaring("Undefined"))
    with pytest.raises(Refused, match="give each of its fields a default"):
        saved(type("Empty", (), {"__annotations__": {"state": Line}}))
