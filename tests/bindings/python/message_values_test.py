"""The value model in payloads and replies, and the option `validate`."""

import contextlib
import enum
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from typing import Optional, Union
from uuid import UUID
from zoneinfo import ZoneInfo

import pytest
import shardbus
from fake_broker import FakeBroker
from msgpack import Timestamp
from shardbus.payload_json import to_json, to_msgpack
from shardbus.testing import Cluster
from shardbus.values.convert import reply_converter, view_converter
from shardbus.values.packing import pack, unpack
from stored_entity import record, recovered

Size = enum.Enum("Size", {"SMALL": "s"})
Card, Cash, Gift = record("Card", last4=str), record("Cash", n=int), record("Gift", n=int)


@contextlib.contextmanager
def taking(hint, **options):
    """Yields `ask` of a handler that returns its argument, and a list of the arguments."""
    seen = []

    @shardbus.host("taker", shards=1, **options)
    class Taker:
        def __init__(self, ctx):
            pass

        def take(self, it: hint):
            seen.append(it)
            return it

    with FakeBroker() as broker, shardbus.Worker(broker.address, [Taker]) as worker:
        yield lambda value, **more: worker.entity("taker", "t").ask("take", value, **more), seen


@pytest.mark.parametrize("value, form", [
    (datetime(1969, 12, 31, 23, 59, 59, 1, UTC), Timestamp(-1, 1000)),
    (datetime(2027, 3, 1, 19, 30), "2027-03-01T19:30:00"), (date(2027, 3, 1), "2027-03-01"),
    (datetime(2027, 3, 1, tzinfo=ZoneInfo("Europe/Paris")),
     "2027-03-01T00:00:00+01:00[Europe/Paris]"),
    (timedelta(seconds=-1.5), -1_500_000_000), (Decimal("0.00000010"), "0.00000010"),
    (UUID(int=10), "00000000-0000-0000-0000-00000000000a")])
def test_times_decimals_and_uuids_are_payloads_and_replies(value, form):
    with taking(type(value)) as (ask, seen):
        assert ask(value) == form
        assert repr(ask(form, reply_type=type(value))) == repr(seen[0]) == repr(value)


@pytest.mark.parametrize("hint, payload, argument", [
    (datetime, "1970-01-01T00:00:00.000001999Z", datetime(1970, 1, 1, 0, 0, 0, 1, UTC)),
    (UUID, bytes(16), UUID(int=0)), (Decimal, 0.1, Decimal("0.1")), (int, "5", "5"),
    (Union[timedelta, float], 90, 90), (Union[timedelta, float, None], 10**9, 10**9),
    (list[Union[Decimal, float]], [90, "1.5"], [90, Decimal("1.5")]),
    (dict, {"a": 1}, {"a": 1}), (dict, {"it": {"a": 1}}, {"a": 1}),
    (Union[Cash, Gift], {"n": 1, "$type": "Gift"}, Gift(1)),
    (None, {8, -1, 0.5}, [-1, 0.5, 8]), (None, {"é", "b", "aa"}, ["aa", "b", "é"])])
def test_what_a_handler_gets_by_default(hint, payload, argument):
    with taking(hint) as (ask, seen):
        ask(payload)
        assert repr(seen) == repr([argument])


@pytest.mark.parametrize("hint, value, text", [
    (frozendict[str, Decimal], frozendict(a=Decimal("1.50")), '{"a": "1.50"}'),
    (set[frozendict[str, int]], {frozendict(a=1)}, '[{"a": 1}]'),
    (dict[frozendict[str, int], int], {frozendict(a=1): 2}, '{"$map": [[{"a": 1}, 2]]}'),
    (sale := record(paid=frozendict[str, Union[Cash, Gift]]), sale(frozendict(a=Gift(1))),
     '{"paid": {"a": {"$type": "Gift", "n": 1}}}')])
def test_a_frozendict_is_a_payload_and_a_reply_and_has_the_json_of_a_map(hint, value, text):
    assert to_json(pack(value)) == text
    with taking(hint, validate=True) as (ask, seen):
        assert repr(ask(value, reply_type=hint)) == repr(value)
        ask(unpack(to_msgpack(text)))
    assert repr(seen) == repr([value] * 2)


def test_a_frozendict_in_a_view_gets_its_integer_keys_back():
    view = view_converter(frozendict[int, Size], False)({"1": "s"}, "view")
    assert repr(view) == repr(frozendict({1: Size.SMALL}))


def test_a_validated_parameter_takes_seconds_or_a_duration():
    values = [90, 3000, timedelta(seconds=90), timedelta(milliseconds=5)]
    with taking(list[Union[timedelta, float]], validate=True) as (ask, seen):
        ask(values)
    assert seen == [values]


@pytest.mark.parametrize("other", [Decimal, timedelta])
def test_a_whole_number_in_a_reply_stays_one_where_a_float_is_allowed(other):
    assert repr(reply_converter(Union[other, float])(90, "reply")) == "90"


def test_a_variant_is_named_unless_0_2_sent_it_correctly_without():
    sale, alike = record(paid=Union[Card, Cash], price=object), record(paid=Union[Cash, Gift])
    marked = shardbus.variant("Coin")(record(n=int))
    with taking(None) as (ask, _):
        assert ask([sale(Cash(1), 1)])[0]["paid"] == {"n": 1}
        assert ask([sale(Cash(1), Decimal(1))])[0]["paid"] == {"$type": "Cash", "n": 1}
        assert ask([alike(Gift(1))], reply_type=list[alike]) == [alike(Gift(1))]
        assert ask([marked(1)]) == [{"$type": "Coin", "n": 1}]


@pytest.mark.parametrize("hint, good, bad, text", [
    (int, 5, "5", "it is '5'; send an int"), (float, 5, True, "it is True"),
    (str, "", {"it": None}, "it is None"), (Optional[int], 1, 1.5, "it is 1.5"),
    (dict, {"it": 1}, [], "send a map"), (dict[str, int], {}, {"a": "1"}, r"it\['a'\]"),
    (set[Size], {Size.SMALL}, ["xl"], r"it\[0\]"), (Cash, Cash(1), Cash("1"), "it.n is '1'"),
    (frozendict[str, int], frozendict(a=1), 5, "send a map"),
    (Decimal, Decimal(1), "one", "send a decimal")])
def test_validation_names_the_parameter(hint, good, bad, text):
    with taking(hint, validate=True) as (ask, seen):
        ask(good)
        with pytest.raises(shardbus.DecodeFailed, match=text):
            ask(bad)
        assert seen == [good]


LAZY = """
@dataclass
class State:
    price: Decimal = Decimal(1)
    other: 'Missing' = None

class Lazy:
    state: State
    helper: 'Missing'

    def __init__(self, ctx: 'Context'): pass
    def upgrade_state(self, version, state: 'Missing'): pass

    def add(self, other: 'list[Missing] | None', price: Decimal, reply: 'ReplyPort') -> 'Missing':
        reply.send([other, self.state.price + price])

    @shardbus.on_deactivate
    def stopping(self, reason: 'Missing'): reasons.append(reason)
"""


@pytest.mark.parametrize("quote", ["'", ""])
@pytest.mark.parametrize("other", ["int", "Missing"])
def test_an_annotation_may_name_a_lazy_import(quote, other):
    names = {"__name__": __name__, "shardbus": shardbus}
    exec(f"""
lazy from decimal import Decimal

@shardbus.host("till", validate=True)
class Till:
    def add(self, price: {quote}Decimal{quote}, other: {quote}{other}{quote}):
        return type(price).__name__
""", names)
    with FakeBroker() as broker, shardbus.Worker(broker.address, [names["Till"]]) as worker:
        assert worker.entity("till", "t").ask("add", {"price": "2", "other": 1}) == "Decimal"


@pytest.mark.parametrize("quote", ["'", ""])
def test_an_annotation_may_name_what_only_type_checkers_import(quote):
    names = {**globals(), "reasons": []}
    source = LAZY.replace("'", quote)
    exec("from dataclasses import dataclass" + source, names)
    assert recovered(names["Lazy"]).state == names["State"]()
    lazy = shardbus.host("lazy", validate=True)(names["Lazy"])
    with FakeBroker() as broker, shardbus.Worker(broker.address, [lazy]) as worker:
        assert worker.entity("lazy", "l").ask("add", {"other": [1], "price": "2"}) == [[1], "3"]
    assert names["reasons"]
    with pytest.raises(shardbus.InvalidArgument, match="cannot call Lazy"):
        Cluster([lazy], arguments={lazy: {"unknown": 1}})


def test_a_time_in_an_unknown_zone_arrives_with_its_offset():
    arrived = reply_converter(datetime)("2027-03-01T19:30:00+01:00[GMT+01:00]", "reply")
    assert arrived.isoformat() == "2027-03-01T19:30:00+01:00"
