"""Nodes with an autopilot and a sleeping worker each, and a load that checks every reply."""

import collections
import contextlib
import dataclasses
import itertools
import random
import threading
import time
from collections.abc import Iterator
from typing import Any

import shardbus
from cluster import PATIENT, Cluster
from daemons import PATIENCE
from waiting import wait_until

NAP = 0.04  # long, so that the way to a worker and back adds little


@dataclasses.dataclass
class Call:
    key: str
    number: int
    sent: float
    reply: Any
    seconds: float = 0

    def end(self, _: object) -> None:
        self.seconds = time.monotonic() - self.sent


def nap_type(node: str, **options: Any) -> type:
    @shardbus.host("nap", **options)
    class Nap:
        def __init__(self, context: object) -> None:
            self.count = 0

        def nap(self) -> tuple[str, int]:
            time.sleep(NAP)
            self.count += 1
            return node, self.count

        def save(self) -> int:
            return self.count

        def load(self, count: int) -> None:
            self.count = count

    return Nap


class Piloted(Cluster):
    def __init__(self, *flags: str) -> None:
        super().__init__("--builtin-types", "false", *PATIENT, *flags)
        self.calls: list[Call] = []

    def host(self, names: str, shards: int, **options: Any) -> None:
        for node in self.start(*names):
            self.worker(node, [nap_type(node.name, shards=shards, **options)], threads=32)
        wait_until(lambda: len(set(self.owners("nap")) - {None}) == min(shards, len(names)),
                   "the shards are spread")

    def cuts(self) -> list[dict[str, Any]]:
        types = self.coordinator().admin("partitions", {"type": "nap"})["types"]
        return types[0]["shards"] if types else []

    def rebalance(self, order: str) -> None:
        self.coordinator().admin("order", {"order": order})

    def between(self, begin: float, end: float) -> list[Call]:
        return [call for call in self.calls if begin <= call.sent < end]

    @contextlib.contextmanager
    def load(self, weights: dict[str, float], rate: float) -> Iterator[None]:
        """Asks at random times. At the end, each entity must have counted its asks in order."""
        stop, chance, client = threading.Event(), random.Random(1), self.client
        keys, sums = list(weights), list(itertools.accumulate(weights.values()))
        counts: collections.Counter[str] = collections.Counter()

        def run() -> None:
            due = time.monotonic()
            while not stop.wait(max(0, due - time.monotonic())):
                [key] = chance.choices(keys, cum_weights=sums)
                counts[key] += 1
                call = Call(key, counts[key], time.monotonic(),
                            client.entity("nap", key).ask_future("nap", timeout=4 * PATIENCE))
                call.reply.add_done_callback(call.end)
                self.calls.append(call)
                due += chance.expovariate(rate)

        thread = threading.Thread(target=run)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        assert self.calls
        assert [call for call in self.calls if call.reply.result()[1] != call.number] == []
