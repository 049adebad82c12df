"""Common mistakes in an application are reported, and annotations mean what they say."""

import enum
import warnings
from dataclasses import dataclass
from datetime import timedelta
from decimal import Decimal

import pytest
import shardbus
from shardbus.testing import Cluster

Kind = enum.Enum("Kind", {"CAR": "car"})


@dataclass
class State:
    price: Decimal = Decimal("Infinity")
    looks: int = 0


class Methods:
    def __init__(self, ctx):
        self.ctx = ctx

    def rebuilt(self, kind: Kind, more: dict[str, tuple[int, set[Kind]]]):
        return [kind is Kind.CAR, more == {"a": (1, {Kind.CAR})}]

    def pay(self, prices: list[Decimal]):
        return str(prices[0])

    def extend(self, grace: timedelta):
        return grace


@shardbus.host("lot", shards=1, persistence="state")
class Lot(Methods):
    state: State

    def price(self) -> Decimal:
        return self.state.price

    def typo(self):
        self.ctx.entity("lot", "b").tell("wirte")

    @shardbus.read_only
    def peek(self):
        self.state.looks += 1


@shardbus.host("broken", shards=1, persistence="state")
class Broken:
    state: range  # has no default

    def get(self):
        pass


@pytest.fixture(scope="module")
def cluster():
    options = {"old": {}, "limited": {"max_concurrency": 1}, "placed": {"roles": "eu"}}
    others = [shardbus.host(name, 1, **given)(type(name, (Methods,), {}))
              for name, given in options.items()]
    with Cluster([Lot, Broken, *others]) as running:
        yield running


@pytest.mark.parametrize("name", ["lot", "limited", "placed", "old"])
def test_parameters_are_rebuilt_unless_the_class_ran_on_0_2(cluster, name):
    payload = {"kind": "car", "more": {"a": [1, ["car"]]}}
    assert cluster.entity(name, "a").ask("rebuilt", payload) == [name != "old"] * 2


@pytest.mark.parametrize("text", ["NaN", "sNaN", "-Infinity"])
def test_a_decimal_parameter_is_finite(cluster, text):
    lot = cluster.entity(Lot, "a")
    with pytest.raises(shardbus.DecodeFailed, match=r"prices\[0\].*finite"):
        lot.ask("pay", [text])
    assert lot.call.price() == lot.call.price() == Decimal("Infinity")
    assert cluster.entity("old", "a").ask("pay", [text]) == text


def test_a_read_that_writes_fails(cluster, caplog):
    with pytest.raises(shardbus.HandlerFailed, match="peek is read_only"):
        cluster.entity(Lot, "reader").ask("peek")
    assert "lot 'reader' peek failed" in caplog.text


def test_a_repeated_recovery_failure_is_logged_once(cluster, caplog):
    for _ in range(3):
        with pytest.raises(shardbus.RecoveryFailed):
            cluster.entity(Broken, "a").ask("get", timeout=60)
    assert caplog.text.count("recovery failed") == 1
    assert "Traceback" not in caplog.text


def test_advance_to_a_time(cluster):
    end = cluster.now + timedelta(days=3, milliseconds=7)
    cluster.advance(end)
    assert cluster.now == end
    for wrong in (end.replace(tzinfo=None), end - timedelta(seconds=1)):
        with pytest.raises(shardbus.InvalidArgument, match="cannot advance"):
            cluster.advance(wrong)


@pytest.mark.parametrize("looks", [False, True])
def test_unread_dead_letters_warn(looks):
    with warnings.catch_warnings(record=True) as caught, Cluster([Lot]) as own:
        warnings.simplefilter("always")
        own.entity(Lot, "a").ask("typo")
        own.settle()
        assert not looks or own.dead_letters()
    assert any("wirte" in str(one.message) for one in caught) != looks


@pytest.mark.parametrize("value", ["PT2M", 1.5])
def test_a_duration_in_another_form_does_not_reach_the_handler(cluster, value):
    with pytest.raises(shardbus.DecodeFailed, match="grace is .* nanoseconds"):
        cluster.entity("lot", "a").ask("extend", value)
    assert cluster.entity("old", "a").ask("extend", value) == value


def test_a_misspelt_argument_is_named(cluster):
    with pytest.raises(shardbus.DecodeFailed, match="'prices'.*'prcies'"):
        cluster.entity("lot", "a").ask("pay", {"prcies": []})
