"""A message whose record has no name, and the fields of two members of a union."""

import dataclasses
from typing import TypedDict, Union

import pytest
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
