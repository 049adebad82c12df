"""A small durable application that fails on request, for the tests of what operators see."""

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import shardbus
from cluster import Cluster
from http_cluster import HTTP
from waiting import wait_until

# Application data, with markup and a terminal's escape, and how it has to be shown.
SECRET, SECRET_SHOWN = "card-4242 <img src=x>\x1b[2J", r"card-4242 <img src=x>\x1b[2J"
TOKEN, ADMIN_TOKEN = "plain-token-0123456789", "admin-token-0123456789"


class CartMethods:
    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx
        self.content: Any = None

    def save(self) -> Any:
        return self.content

    def load(self, state: Any) -> None:
        self.content = state

    def put(self, content: Any) -> None:
        self.content = content

    def pay(self, card: str) -> None:
        raise ValueError(f"declined {card}")

    def order(self, count: int) -> None:
        for _ in range(count):
            self.ctx.entity("cart", "till").tell("pay", SECRET)

    def ship(self) -> None:
        self.ctx.entity("parcel", "p").tell("send")


@shardbus.host("cart", shards=4, persistence="state", version=2)
class Cart(CartMethods):
    pass


@shardbus.host("cart", shards=4, persistence="state")
class OlderCart(CartMethods):
    pass


@contextlib.contextmanager
def shop(*flags: object) -> Iterator[tuple[Any, shardbus.Worker]]:
    """Gives the node a and its worker. The cart ann has a state, and has failed to pay once."""
    with Cluster(*HTTP, "--store", "memory", *flags) as cluster:
        node = cluster.add("a")
        worker = cluster.worker(node, [Cart], name="<b>web</b>")
        cluster.wait(types=["cart"])
        node.ask("cart", "ann", "put", {"content": {"card": SECRET}})
        with pytest.raises(shardbus.HandlerFailed):
            worker.entity("cart", "ann").ask("pay", SECRET)
        yield node, worker


def token_flags(folder: Path) -> list[object]:
    (folder / "plain").write_text(TOKEN)
    (folder / "admin").write_text(ADMIN_TOKEN)
    return ["--http-token-file", folder / "plain", "--http-admin-token-file", folder / "admin"]


def make_dead_letters(node: Any, count: int) -> None:
    node.ask("cart", "ann", "order", count)
    wait_until(lambda: len(node.ctl_json("dead-letters")["dead_letters"]) == count, "dead letters")
