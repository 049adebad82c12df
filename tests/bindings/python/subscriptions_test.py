"""Subscribers on a real broker, and in the test kit."""

from __future__ import annotations

import dataclasses
import pathlib
from typing import Any

import durable_cluster
import pytest
import shardbus
from daemons import PATIENCE
from shardbus import SubscribedEvent, SubscriptionNotice
from shardbus.testing import Cluster
from waiting import wait_until


@dataclasses.dataclass
class Paid:
    amount: int


@dataclasses.dataclass
class Frozen:
    pass


@shardbus.define("payer", shards=2)
class Payer:
    state: int = 0

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def apply(self, event: Paid | Frozen) -> None:
        self.state += 1

    def pay(self, amounts: list[int]) -> None:
        for amount in amounts:
            self.ctx.emit(Paid(amount) if amount else Frozen())

    def erase(self) -> None:
        self.ctx.erase()


@shardbus.define("statement", shards=2)
class Statement:
    state: list[Any]

    def note(self, notice: SubscriptionNotice) -> None:
        self.state.append([notice.kind, notice.source])

    @shardbus.subscribes(Payer, on_notice=note)
    def record(self, item: SubscribedEvent) -> None:
        self.state.append(item.event.amount)

    @shardbus.read_only
    def get(self) -> list[Any]:
        return self.state


def pay(bus: Any, payer: str | bytes, *amounts: int) -> None:
    bus.entity("payer", payer).ask("pay", amounts, PATIENCE)


def lines(bus: Any, receiver: str | bytes) -> list[Any]:
    return bus.entity("statement", receiver).ask("get", None, PATIENCE)


def failures(cluster: Cluster) -> list[dict[str, Any]]:
    return cluster.entity("$node", "").ask("parked_sources", None, PATIENCE)[0]["failures"]


def test_an_older_form_catches_up_and_gets_the_items_of_follow(tmp_path: pathlib.Path) -> None:
    @shardbus.host("statement", shards=2, persistence="state")
    class Older:
        def __init__(self, ctx: shardbus.Context) -> None:
            self.items: list[Any] = []

        def save(self) -> list[Any]:
            return self.items

        def load(self, items: list[Any]) -> None:
            self.items = items

        @shardbus.subscribes("payer")
        async def record(self, item: shardbus.CommittedEvent) -> None:
            assert isinstance(item, shardbus.CommittedEvent)
            self.items.append(dataclasses.asdict(item))

        get = save

    with durable_cluster.Cluster(["--store", f"sqlite:{tmp_path}/db"], [Payer]) as world:
        node = world.start()
        node.wait(types=["payer"])
        pay(world.bus, "ann", 1, 2)
        with shardbus.Worker(node.address, [Older]):
            node.wait(types=["statement"])
            wait_until(lambda: len(lines(world.bus, "ann")) == 2, "it has caught up")
            pay(world.bus, "ann", 3)
            wait_until(lambda: len(lines(world.bus, "ann")) == 3, "the new event arrives")
            history = world.bus.entity("payer", "ann").history(timeout=PATIENCE)
            assert lines(world.bus, "ann") == [{**vars(one), "source": "ann"} for one in history]


@pytest.mark.parametrize("payer", ["ann", b"\xff"])
def test_the_kit_settles_earlier_events_new_ones_and_notices(payer: str | bytes) -> None:
    with Cluster([Payer], timeout=PATIENCE) as cluster:
        pay(cluster, payer, 1, 2)
        cluster.deploy([Statement])
        cluster.settle()
        assert lines(cluster, payer) == [1, 2]
        pay(cluster, payer, 3)
        cluster.crash()
        cluster.settle()
        assert lines(cluster, payer) == [1, 2, 3]
        cluster.entity(Payer, payer).call.erase()
        cluster.settle()
        assert lines(cluster, payer) == [1, 2, 3, ["erased", payer]]
        for method in ("record", "note"):
            with pytest.raises(shardbus.InvalidArgument, match="only its subscription"):
                cluster.entity(Statement, payer).ask(method, 5, PATIENCE)


def test_buckets_from_now() -> None:
    class Shared(Statement):
        @shardbus.subscribes("payer", after="now", buckets=2)
        def record(self, item: SubscribedEvent[Paid | Frozen]) -> None:
            self.state.append(item.event.amount)

    with Cluster([Payer], timeout=PATIENCE) as cluster:
        pay(cluster, "1", 99)
        cluster.deploy([Shared])
        cluster.settle()
        for number in range(1, 9):
            pay(cluster, str(number), number)
        cluster.settle()
        assert sorted(lines(cluster, "0") + lines(cluster, "1")) == list(range(1, 9))


@pytest.mark.parametrize("error", [ValueError("unlucky"), shardbus.Rejected("unlucky")], ids=repr)
def test_a_failure_holds_up_only_its_source(error: Exception) -> None:
    refused = {13}

    class Picky(Statement):
        @shardbus.subscribes(Payer, to="all")
        def record(self, item: SubscribedEvent) -> None:
            super().record(item)
            if item.event.amount in refused:
                raise error

    with Cluster([Payer, Picky], timeout=PATIENCE) as cluster:
        pay(cluster, "ann", 1, 13, 2)
        cluster.settle()
        pay(cluster, "bob", 5)
        cluster.settle()
        assert lines(cluster, "all") == [1, 5]
        (failure,) = failures(cluster)
        assert (failure["id"], failure["revision"]) == (b"ann", 2)
        assert "unlucky" in failure["error"]
        refused.clear()
        cluster.advance(600)
        assert lines(cluster, "all") == [1, 5, 13, 2]


def test_an_unknown_kind_waits_for_a_release_that_reads_it() -> None:
    class Narrow(Statement):
        def record(self, item: SubscribedEvent[Paid]) -> None:
            self.state.append(repr(item.event))

    class Wide(Statement):
        def record(self, item: SubscribedEvent[Paid | Frozen]) -> None:
            self.state.append(repr(item.event))

    with Cluster([Payer, Narrow], timeout=PATIENCE) as cluster:
        pay(cluster, "ann", 1, 0, 2)
        cluster.settle()
        assert lines(cluster, "ann") == ["Paid(amount=1)"]
        assert "event 2: the event is a Frozen" in failures(cluster)[0]["error"]
        cluster.deploy([Wide])
        cluster.advance(600)
        assert lines(cluster, "ann") == ["Paid(amount=1)", "Frozen()", "Paid(amount=2)"]
