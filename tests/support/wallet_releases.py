"""Releases of a wallet whose descriptions are written out, for the tests of what operators see."""

import copy
from typing import Any
from unittest import mock

import msgpack
import shardbus
from shardbus.worker import declaration
from waiting import wait_until

# A name with markup and a terminal's escape, and how it has to be shown.
NOTE, NOTE_SHOWN = "<i>note</i>\x1b[2J", r"<i>note</i>\x1b[2J"


def record(name: str, *fields: list[Any]) -> list[Any]:
    return ["record", name, list(fields)]


BALANCE = ["balance", "int", True, 0]
FIRST = {
    "version": 1, "persistence": "state", "defined": True, "state": record("Wallet", BALANCE),
    "methods": {"deposit": {"parameters": record("", ["amount", "int", False]), "reply": "int"},
                "order_bonus": {"parameters": record("", ["to", "str", False]), "reply": "nil"}}}


def changed(**keys: Any) -> dict[str, Any]:
    return {**copy.deepcopy(FIRST), **keys}


SECOND = changed(state=record("Wallet", BALANCE, [NOTE, "str", True, ""]),
                 methods={**FIRST["methods"], "bonus": {"parameters": record(""), "reply": "int"}})


class FirstWallet:
    def __init__(self, ctx: shardbus.Context) -> None:
        self._ctx, self._state = ctx, {"balance": 0}

    def save(self) -> Any:
        return self._state

    def load(self, state: Any) -> None:
        self._state = state

    def deposit(self, amount: int) -> int:
        self._state["balance"] += amount
        return self._state["balance"]

    def order_bonus(self, to: str) -> None:
        self._ctx.entity("wallet", to).tell("bonus")


class SecondWallet(FirstWallet):
    def bonus(self) -> int:
        return self.deposit(10)


def start(node: Any, description: dict[str, Any], durable: bool = True) -> shardbus.Worker:
    """Attaches a worker of FIRST or SECOND, and waits until the node lists it as a host."""
    base = SecondWallet if "bonus" in description["methods"] else FirstWallet
    options = {"persistence": "state"} if durable else {}
    wallet = shardbus.host("wallet", shards=4, **options)(type("Wallet", (base,), {}))
    declared, before = declaration.behaviours, hosts_on(node)

    def described(*arguments: Any) -> dict[str, Any]:
        return {"wallet": {**declared(*arguments)["wallet"],
                           "description": msgpack.packb(description),
                           "handlers": sorted(description["methods"])}}

    with mock.patch.object(declaration, "behaviours", described):
        worker = node.cluster.worker(node, [wallet])
    wait_until(lambda: hosts_on(node) > before, "the node counts the worker")
    node.cluster.wait(types=["wallet"])
    node.ask("wallet", "ann", "deposit", {"amount": 0})
    return worker


def releases_on(node: Any) -> list[dict[str, Any]]:
    return [release for one in node.admin("releases", {"type": "wallet"})["types"]
            for release in one["releases"]]


def hosts_on(node: Any) -> int:
    return sum(release["hosts"] for release in releases_on(node))


def roll_back(node: Any, durable: bool = True) -> None:
    """Leaves a worker of release 1, and release 2 absent on all nodes."""
    start(node, FIRST, durable)
    canary = start(node, SECOND, durable)
    canary.entity("wallet", "ann").ask("bonus")
    canary.stop()
    wait_until(lambda: not any(release["running"] for other in node.cluster.alive
                               for release in releases_on(other)[1:]), "release 2 is absent")


def wait_for_bonus(node: Any) -> None:
    """Stores a message that only release 2 can handle."""
    node.ask("wallet", "ann", "order_bonus", {"to": "bob"})
    wait_until(lambda: any(one.admin("workers")["waiting"] for one in node.cluster.alive), "a wait")
