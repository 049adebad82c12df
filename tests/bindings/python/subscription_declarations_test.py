"""What `subscribes` puts into a description, and what it refuses."""

import dataclasses
from typing import Any

import msgpack
import pytest
import shardbus
from shardbus import subscribes
from shardbus.worker import declaration
from turn_broker import TurnBroker


@dataclasses.dataclass
class Paid:
    amount: int


def method(*decorators: Any, hint: Any = Any) -> Any:
    def handle(self: object, item: hint) -> None: ...

    for decorator in decorators:
        decorator(handle)
    return handle


def hosted(persistence: str = "state", **methods: Any) -> type:
    cls = type("Ledger", (), {"__annotations__": {"state": int}, **methods})
    return shardbus.host("ledger", persistence=persistence)(cls)


def described(cls: type) -> dict[str, Any]:
    behaviours = declaration.behaviours({"ledger": cls.__shardbus_type__.entity_class(cls)})
    return msgpack.unpackb(behaviours["ledger"]["description"])


def test_the_options_are_described_and_outlast_an_override() -> None:
    base = hosted(gone=method(), record=method(
        subscribes("a", to="", on_notice="gone"), subscribes("b", after="now", buckets=4)))
    description = described(type("Next", (base,), {"record": method()}))
    assert description["subscriptions"] == {
        "a": {"method": "record", "after": "0", "to": "", "on_notice": "gone"},
        "b": {"method": "record", "after": "now", "buckets": 4}}
    assert {one["parameters"] for one in description["methods"].values()} == {"any"}
    assert "subscriptions" not in described(hosted(record=method()))


@pytest.mark.parametrize(("source", "options", "text"), [
    ("", {}, "is empty"), (method(), {}, "no entity type"), (Paid, {}, "no entity type"),
    (hosted(), {}, "stores no events"), ("a", {"after": 5}, "after=5"),
    ("a", {"after": False}, "after=False"), ("a", {"to": 1}, "to 1"),
    ("a", {"buckets": 0}, "buckets"), ("a", {"buckets": 65_537}, "buckets"),
    ("a", {"to": "x", "buckets": 2}, "remove one"), ("a", {"on_notice": 1}, "on_notice 1")])
def test_bad_arguments(source: Any, options: dict[str, Any], text: str) -> None:
    with pytest.raises(shardbus.InvalidArgument, match=text):
        subscribes(source, **options)


ON_A, WITH_NOTICE = subscribes("a"), subscribes("a", on_notice="gone")


@pytest.mark.parametrize(("members", "text"), [
    ({"persistence": "none", "record": method(ON_A)}, "only a durable type"),
    ({"one": method(ON_A), "two": method(ON_A)}, "keep one"),
    ({"_record": method(ON_A)}, "not a handler"),
    ({"record": ON_A(lambda self: None)}, r"def record\(self, item\)"),
    ({"record": method(ON_A, hint=Paid)}, r"SubscribedEvent\[Paid\]"),
    ({"record": method(WITH_NOTICE)}, "on_notice='gone'"),
    ({"gone": method(WITH_NOTICE)}, "on_notice='gone'"),
    ({"record": method(WITH_NOTICE), "gone": method(shardbus.read_only)}, "marked read_only"),
    *(({"record": method(ON_A, getattr(shardbus, mark))}, f"cannot be (marked )?{mark}")
      for mark in ("read_only", "reentrant", "batch", "on_activate", "on_dead_letter"))])
def test_bad_classes(members: dict[str, Any], text: str) -> None:
    with pytest.raises(shardbus.InvalidArgument, match=text):
        described(hosted(**members))


def test_the_description_is_never_left_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(declaration, "_DESCRIPTIONS_BYTES", 0)
    assert "a" in described(hosted(record=method(ON_A)))["subscriptions"]
    many = {f"m{number:0120}": method() for number in range(450)}
    with pytest.raises(shardbus.TooLarge, match="description of Ledger"):
        described(hosted(record=method(ON_A), **many))


def test_an_older_node_is_refused() -> None:
    with TurnBroker() as node:
        node.features.append("durable")
        with pytest.raises(shardbus.VersionMismatch, match=r"ledger \(subscribes\)"):
            shardbus.Worker(node.address, [hosted(record=method(ON_A))]).start()
