"""Nodes with workers of carts.py, and a load that notices any lost, repeated or late message."""

import concurrent.futures
import contextlib
import itertools
import json
import pathlib
import sys
import threading

import pytest
from daemons import PATIENCE, SLOWER
from fleet import Fleet
from waiting import wait_until

SHARDS = 48
TIMEOUT = 4 * PATIENCE * SLOWER
DURABLE = ("one-durable", "three-durable")
SHAPES = (*DURABLE, "one-memory", "three-memory")


def cases(default=(), **values):
    """Runs a test with every combination of the values, and without --full only with `default`."""
    return pytest.mark.parametrize(list(values), [
        pytest.param(*case, marks=() if default in (case, *case) else pytest.mark.full)
        for case in itertools.product(*values.values())])


def ids(count, prefix="cart"):
    return [f"{prefix}-{number}" for number in range(count)]


class Deployment(Fleet):
    def __init__(self, *flags, durable, folder):
        super().__init__(*flags, folder=folder)
        self.durable = durable
        self._turns = itertools.count()

    def launch_worker(self, on=None, **options):
        """Without `on`, a list of nodes, each worker gets the next node in turn."""
        on = on or [self.alive[next(self._turns) % len(self.alive)]]
        options = {"addresses": [node.address for node in on], "shards": SHARDS,
                   "persistence": "state" if self.durable else None, **options}
        worker = self.spawn(sys.executable, pathlib.Path(__file__).with_name("carts.py"),
                            json.dumps(options), ready=False, name="worker", cwd=self.folder)
        worker.on = on
        return worker

    def join(self, on=None, **options):
        worker = self.launch_worker(on, **options)
        worker.wait_for_log("serving cart")
        self.wait(types=["cart"])
        return worker

    def even(self, *workers):
        self.wait_even("cart", workers, SHARDS)

    def begin(self, carts, method, payload=None, **options):
        """Asks through the last node, which on three nodes is not that of the first workers."""
        client = self.alive[-1].client
        return [client.entity("cart", cart).ask_future(method, payload, TIMEOUT, **options)
                for cart in carts]

    def call(self, cart, method, /, **payload):
        return self.begin([cart], method, payload)[0].result()

    def each(self, carts, method, /, **payload):
        return [ask.result() for ask in self.begin(carts, method, payload)]

    def read(self, carts, key="count"):
        return [reply[key] for reply in self.each(carts, "get")]

    def notes(self, name):
        path = self.folder / name
        return path.read_text().split() if path.exists() else []

    @contextlib.contextmanager
    def under_load(self):
        """Yields a function that waits for a whole further round of numbered tells and asks."""
        carts, done, sent = ids(SHARDS, "busy"), threading.Event(), 0
        client = self.alive[-1].client

        def run():
            nonlocal sent
            while not done.wait(0.02):
                for number, cart in itertools.product((1, 2), carts):
                    client.entity("cart", cart).tell("step", sent + number)
                assert set(self.each(carts, "step", number=sent + 3)) == {sent + 3}
                sent += 3

        def progress():
            goal = sent + 6
            wait_until(lambda: sent >= goal or (load.done() and load.result()), "the load goes on")

        pool = concurrent.futures.ThreadPoolExecutor(1)
        load = pool.submit(run)
        pool.shutdown(wait=False)
        try:
            progress()
            yield progress
            progress()
        finally:
            done.set()
        load.result()
        assert set(self.read(carts)) == {sent}
        assert not any(self.read(carts, "notes"))
