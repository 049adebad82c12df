"""A subscriber that fails on negative amounts, for the tests of what operators see."""

import contextlib
import dataclasses
from collections.abc import Iterator
from typing import Any

import shardbus
from cluster import Cluster
from daemons import PATIENCE
from failing_shop import SECRET
from http_cluster import HTTP
from waiting import wait_until


@dataclasses.dataclass
class Paid:
    amount: int


@shardbus.define("account", shards=2)
class Account:
    state: int = 0

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def apply(self, event: Paid) -> None:
        self.state += event.amount

    def pay(self, amounts: list[int]) -> None:
        for amount in amounts:
            self.ctx.emit(Paid(amount))


@shardbus.define("ledger", shards=2)
class Ledger:
    state: int = 0

    @shardbus.subscribes(Account)
    def record(self, item: shardbus.SubscribedEvent[Paid]) -> None:
        if item.event.amount < 0:
            raise ValueError(f"declined {SECRET}")
        self.state += item.event.amount


def wait_for_parked(node: Any, count: int) -> None:
    wait_until(lambda: [row["parked"] for row in node.admin("subscriptions")] == [count],
               f"{count} parked sources")


@contextlib.contextmanager
def parked_ledger(ids: list[str | bytes], *flags: object) -> Iterator[tuple[Any, shardbus.Worker]]:
    """Gives a node and the ledger's worker. Each account is parked at the second of 3 events."""
    with Cluster(*HTTP, "--store", "memory", *flags) as cluster:
        node = cluster.add("a")
        cluster.worker(node, [Account])
        worker = cluster.worker(node, [Ledger])
        cluster.wait(types=["account", "ledger"])
        # The first sweep would make a source count all its events again, until its next attempt.
        wait_until(lambda: [row["state"] for row in node.admin("subscriptions")] == ["running"],
                   "the subscription has started")
        for one in ids:
            worker.entity("account", one).ask("pay", [1, -2, 3], PATIENCE)
        wait_for_parked(node, len(ids))
        yield node, worker
