"""A message whose record has no name, and the fields of two members of a union."""

import dataclasses
from typing import TypedDict, Union

import pytest
import shardbus
from shardbus.testing import Cluster
from shardbus.values.convert import converter
from shardbus.values.readers import Rules


@dataclasses.dataclass
class Cash:
    amount: int


@dataclasses.dataclass
class Refund:
    amount: int


class Order(TypedDict):
    value: Union[Cash, Refund]


@pytest.mark.parametrize("hint", [Order, dict[str, Union[Cash, Refund]]])
def test_the_first_member_is_taken_with_one_warning(hint, caplog):
    convert = converter(hint, {}, Rules(), parameter=True)
    assert convert({"value": {"$type": "Refund", "amount": 5}}, "order") == {"value": Refund(5)}
    assert not caplog.records
    for _ in range(2):
        assert convert({"value": {"amount": 5}}, "order") == {"value": Cash(5)}
    (warning,) = caplog.messages
    assert "Cash and Refund" in warning and "shardbus.variant" in warning


def test_a_defined_class_refuses_it():
    @shardbus.define("till")
    class Till:
        state: Cash = Cash(0)

        def book(self, order: Order) -> str:
            return type(order["value"]).__name__

    with Cluster([Till]) as cluster:
        till = cluster.entity("till", "a")
        assert till.ask("book", {"order": {"value": {"$type": "Refund", "amount": 5}}}) == "Refund"
        with pytest.raises(shardbus.DecodeFailed, match="fits Cash and Refund"):
            till.ask("book", {"order": {"value": {"amount": 5}}})
