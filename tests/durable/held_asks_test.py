"""A handler's ask waits for the commit of earlier handlers, and that time counts as its own."""

import threading
import time

import shardbus
from cluster import Cluster

PATIENCE = 120
GAVE_UP = threading.Event()


@shardbus.define("buyer", shards=1)
class Buyer:
    state: list[str]

    def __init__(self, ctx):
        self.ctx = ctx

    def note(self, text: str):
        self.state.append(text)

    async def order(self, item: str, timeout: float) -> list[str]:
        try:
            supplier = self.ctx.entity("supplier", "s")
            return await supplier.ask_async("order", item, timeout=timeout)
        except shardbus.Timeout:
            GAVE_UP.set()
            return []


@shardbus.define("supplier", shards=1)
class Supplier:
    state: list[str]

    def order(self, item: str) -> list[str]:
        self.state.append(item)
        return self.state


def test_one_that_times_out_meanwhile_does_not_start_after_the_commit(database):
    with Cluster("--store", database.url, "--store-timeout=5m", "--lease-time=10m") as site:
        (node,) = site.start("a")
        worker = site.worker(node, [Buyer, Supplier])
        site.wait(types=["buyer", "supplier"])
        buyer = node.client.entity("buyer", "b")
        assert buyer.ask("order", {"item": "first", "timeout": PATIENCE}, PATIENCE) == ["first"]
        database.server.pause()
        try:
            buyer.tell("note", "not committed yet")
            late = buyer.ask_future("order", {"item": "late", "timeout": 0.5}, PATIENCE)
            assert GAVE_UP.wait(PATIENCE)
            # The node counts the timeout from when it reads the ask, which this call follows.
            worker.entity("$node", "").ask("status", None, PATIENCE)
            time.sleep(0.5)
        finally:
            database.server.resume()
        assert late.result() == []
        orders = buyer.ask("order", {"item": "last", "timeout": PATIENCE}, PATIENCE)
        assert orders == ["first", "last"]
