"""Pydantic models as states, events, payloads and replies."""

import asyncio
import enum
import sys
import uuid
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Literal, Union

import pypi
import pytest
import shardbus
from described import STRICT, described
from message_values_test import taking
from msgpack import packb
from shardbus.client import defined_types
from shardbus.testing import Cluster
from shardbus.values.convert import converter
from shardbus.values.readers import Rules
from shardbus.values.unset import pack_with_unset
from stored_entity import (
    Refused,
    assigning,
    declaring,
    emitted,
    loaded,
    moved,
    recovered,
    replayed,
    saved,
)

sys.path.insert(0, pypi.install("pydantic==2.14.4"))
import pydantic  # noqa: E402
from pydantic import BaseModel, Field  # noqa: E402

Stage = enum.Enum("Stage", {"PAID": "paid"})


class Card(BaseModel, strict=True):
    kind: Literal["card"] = "card"
    last_four: str = Field(alias="lastFour", min_length=4)
    at: pydantic.AwareDatetime = datetime(2027, 3, 1, tzinfo=UTC)


class Cash(BaseModel, extra="allow", use_enum_values=True):
    kind: Literal["cash"] = "cash"
    stage: Stage


class Order(BaseModel):
    price: Decimal = Decimal(0)
    ratio: float = 0
    paid: bool = False
    secret: str = Field("", exclude=True)
    link: Union[pydantic.HttpUrl, None] = None
    seats: pydantic.RootModel[set[str]] = pydantic.RootModel[set[str]](set())
    payments: list[Annotated[Union[Card, Cash], Field(discriminator="kind")]] = []
    _visits: int = 0


class Shop:
    state: Order


ORDER = Order(price="12.50", secret="s", link="https://example.com/", seats={"A1"},
              payments=[Card(lastFour="4242"), Cash(stage="paid", tip=1)])


def test_a_model_is_a_state_and_an_event():
    sourced = assigning(Union[Card, Order])
    for entity in (recovered(Shop, state=ORDER), moved(Shop, state=ORDER),
                   replayed(sourced, emitted(sourced, ORDER))):
        assert (entity.state, repr(entity.state)) == (ORDER, repr(ORDER))
    assert loaded(Shop, packb({"paid": True})).state == Order(paid=True)


def test_a_validator_does_not_change_a_stored_value_again():
    class Login(BaseModel):
        digest: Annotated[str, pydantic.AfterValidator(lambda text: f"hash({text})")]

    assert recovered(assigning(Login), state=Login(digest="a")).state.digest == "hash(a)"


def test_a_changed_private_attribute_is_refused():
    order = Order()
    order._visits = 1
    with pytest.raises(Refused, match="state._visits is not a field"):
        saved(Shop, state=order)


@pytest.mark.parametrize("stored, text", [({"paid": 1}, "paid is 1"), ({"gone": 1}, "'gone'")])
def test_stored_data_is_neither_coerced_nor_dropped(stored, text):
    with pytest.raises(Refused, match=text):
        loaded(assigning(Order), packb(stored))


def test_a_model_validates_its_messages():
    with taking(Order) as (ask, seen):
        assert ask(ORDER, reply_type=Order) == seen[0] == ORDER
    with taking(Card) as (ask, seen):
        assert ask({"lastFour": "4242"})["last_four"] == "4242"
        with pytest.raises(shardbus.DecodeFailed, match="at least 4"):
            ask({"lastFour": "42"})


class Address(BaseModel):
    city: str = ""
    street: str = ""


class Patch(BaseModel):
    name: Union[str, None] = None
    email: Union[str, None] = None
    tags: list[str] = Field(default_factory=list)
    address: Address = Address()


def profile(decorator, name, seen):
    @decorator(name, shards=1, persistence="state")
    class Profile:
        state: Address

        def __init__(self, ctx):
            self.ctx = ctx

        def update(self, patch: Patch):
            seen.append(patch.model_dump(exclude_unset=True))

        def forward(self, patch: Patch):
            self.ctx.entity(name, "other").tell("update", patch)

    return Profile


def test_an_unset_field_arrives_unset_at_a_defined_type_only():
    seen, sent = [], {"email": None, "address": {"city": "Oslo"}}
    defined, old = profile(shardbus.define, "profile", seen), profile(shardbus.host, "old", seen)
    with Cluster([defined, old]) as cluster:
        cluster.entity(defined, "a").call.update(Patch(**sent))
        entity = cluster.entity("profile", "a")
        for send in (entity.ask, entity.tell, entity.enqueue):
            send("update", Patch(**sent))
        entity.ask_future("forward", Patch(**sent)).result()
        asyncio.run(entity.ask_async("update", Patch(**sent)))
        cluster.settle()
        assert seen == [sent] * 6
        cluster.entity(old, "a").call.update(Patch(**sent))
        assert seen[-1] == Patch(**sent).model_dump()


def test_an_unset_field_arrives_unset_from_a_caller_without_the_class():
    seen, sent = [], {"email": None, "address": {"city": "Oslo"}}

    @shardbus.define("many", shards=1)
    class Many:
        state: Address

        def update(self, patches: list[Patch]):
            seen.extend(patch.model_dump(exclude_unset=True) for patch in patches)

    with Cluster([profile(shardbus.define, "profile", seen), Many]) as cluster:
        del defined_types.CLASSES["profile"], defined_types.CLASSES["many"]
        entity = cluster.entity("profile", "a")
        for send in (entity.ask, entity.tell, entity.enqueue):
            send("update", Patch(**sent))
        entity.enqueue("update", Patch(**sent), operation="once")
        entity.ask("forward", Patch(**sent))
        asyncio.run(entity.ask_async("update", Patch(**sent)))
        cluster.settle()
        assert seen == [sent] * 6
        many = [sent] * 500 + [{"name": "Ann"}, Patch().model_dump()] + [sent] * 500
        cluster.entity("many", "a").ask("update", [Patch(**one) for one in many])
        assert seen[6:] == many
        with pytest.raises(shardbus.InvalidArgument, match="import the type's class"):
            cluster.entity("many", "a").ask("update", [Patch(**sent), Patch(name="Ann")] * 500)


def test_a_frozendict_in_a_model_comes_back_and_may_be_unset():
    class Prices(BaseModel):
        rates: frozendict[str, Decimal] = Field(default_factory=frozendict)

    state = Prices(rates={"tea": "1.50"})
    assert repr(recovered(declaring(Prices), state=state).state) == repr(state)
    assert pack_with_unset(Prices())[1] == {"rates": True}


def test_an_unset_field_is_sent_if_the_receiver_could_not_make_its_value():
    class Request(BaseModel):
        key: uuid.UUID = Field(default_factory=uuid.uuid4)
        patch: Patch = Patch()
        channels: list[str] = Field(default_factory=lambda: ["email"])
        by: Annotated[Union[Card, Cash], Field(discriminator="kind")]

    @shardbus.define("echo", shards=1, persistence="none")
    class Echo:
        def echo(self, request: Request) -> Request:
            return request

    request = Request(by=Card(lastFour="4242"))
    request.patch.tags.append("changed in place")
    request.channels.clear()
    with Cluster([Echo]) as cluster:
        assert cluster.entity(Echo, "a").call.echo(request).model_dump() == request.model_dump()


def test_a_model_is_described_as_it_is_stored_and_as_it_is_sent():
    class Taker:
        def take(self, card: Card, cash: Cash): ...

    assert described(declaring(list[Card]), **STRICT)["state"][1] == ["record", "Card", [
        ["kind", ["enum", "card"], True, "card"], ["last_four", "str", False],
        ["at", "time", True]]]
    card, cash = described(Taker, validate=True)["methods"]["take"]["parameters"][2]
    assert card[1][2] == [["kind", ["enum", "card"], True], ["last_four", "str", True],
                          ["at", "time", True], ["lastFour", "str", True]]
    assert cash == ["cash", "any", False]


@pytest.mark.parametrize("first, second", [(str, str), (Literal["a", "b"], Literal["b"]),
                                           (Literal["b"], str)])
def test_models_without_distinct_tags_are_reported_as_ambiguous(first, second, caplog):
    sale = pydantic.create_model("Sale", kind=(first, ...))
    refund = pydantic.create_model("Refund", kind=(second, ...))
    convert = converter(Union[sale, refund], {}, Rules(), parameter=True)
    for _ in range(2):
        assert convert({"kind": "b"}, "entry") == sale(kind="b")
    (warning,) = caplog.messages
    assert "Sale and Refund" in warning


def test_models_that_differ_in_a_tag_are_not_reported_as_ambiguous(caplog):
    class On(BaseModel):
        kind: Literal["on"]

    class Off(BaseModel):
        kind: Literal["off"]

    convert = converter(Union[On, Off], {}, Rules(), parameter=True)
    assert convert({"kind": "off"}, "switch") == Off(kind="off")
    assert not caplog.records
