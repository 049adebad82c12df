"""Three nodes whose workers sleep for as long as each message says, and a steady load on them."""

import collections
import itertools
import random
import sys
import threading
import time

from cluster import PATIENT, Cluster
from daemons import PATIENCE, SOURCE
from waiting import wait_until

NODES = "abc"
SHARDS = 48


class Naps(Cluster):
    def __init__(self):
        super().__init__("--builtin-types", "false", *PATIENT)
        self.naps, self.calls = {}, []

    def start_workers(self, smoothing):
        for node in self.start(*NODES):
            node.attach(sys.executable, SOURCE / "tests/load/worker.py", node.name, str(smoothing),
                        node.address)
        even = dict.fromkeys(NODES, SHARDS // len(NODES))
        wait_until(lambda: collections.Counter(self.owners("nap")) == even, "shards are even")

    def one_id_per_shard(self):
        ids = {}
        for number in itertools.count():
            ids[self.where("nap", str(number))["shard"]] = str(number)
            if len(ids) == SHARDS:
                return [ids[shard] for shard in range(SHARDS)]

    def send(self, rate):
        """Until the end, asks random ids of `naps` to sleep for their milliseconds."""
        stop, choice = threading.Event(), random.Random(1).choice
        client = self.client

        def run():
            due = time.monotonic()
            while not stop.wait(max(0, due - time.monotonic())):
                entity, ms = choice(list(self.naps.items()))
                reply = client.entity("nap", entity).ask_future("get", {"ms": ms}, timeout=PATIENCE)
                self.calls.append((time.monotonic(), reply))
                due += 1 / rate

        thread = threading.Thread(target=run)
        thread.start()
        self.callback(thread.join)
        self.callback(stop.set)

    def highest_over_mean(self, begin, end):
        """By the workers' own clocks, for the asks sent in that time."""
        busy = dict.fromkeys(NODES, 0.0)
        for sent, reply in list(self.calls):
            if begin <= sent < end:
                node, seconds = reply.result()
                busy[node] += seconds
        return max(busy.values()) * len(busy) / sum(busy.values())
