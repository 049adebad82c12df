"""Pydantic models as states, events, payloads and replies."""

import enum
import sys
from datetime import datetime, timezone
from decimal import Decimal
from typing import Annotated, Literal, Union

import pypi
import pytest
import shardbus
from message_values_test import taking
from msgpack import packb
from stored_entity import Refused, assigning, emitted, loaded, moved, recovered, replayed, saved

sys.path.insert(0, pypi.install("pydantic==2.14.4"))
import pydantic  # noqa: E402
from pydantic import BaseModel, Field  # noqa: E402

Stage = enum.Enum("Stage", {"PAID": "paid"})


class Card(BaseModel, strict=True):
    kind: Literal["card"] = "card"
    last_four: str = Field(alias="lastFour", min_length=4)
    at: pydantic.AwareDatetime = datetime(2027, 3, 1, tzinfo=timezone.utc)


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
