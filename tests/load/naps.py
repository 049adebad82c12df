"""Three nodes whose workers sleep for as long as each message says, and a steady load on them."""

import collections
import contextlib
import itertools
import random
import subprocess
import sys
import threading
import time

from daemons import PATIENCE, SOURCE, Daemon, ctl_json, environment, read_line

sys.path.insert(0, str(SOURCE / "bindings/python"))
import shardbus  # noqa: E402

NODES = "abc"
SHARDS = 48


def eventually(condition):
    deadline = time.monotonic() + PATIENCE * 2
    while not (found := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.2)
    return found


class Cluster(contextlib.ExitStack):
    def start(self, smoothing):
        self.daemons, self.naps, self.calls = [], {}, []
        for name in NODES:
            seeds = ["--seeds", self.daemons[0].address] if self.daemons else []
            daemon = self.enter_context(Daemon(
                "--name", name, "--builtin-types", "false", "--failure-timeout", "20s",
                "--stable-after", "20s", *seeds)).ready()
            self.daemons.append(daemon)
            worker = self.enter_context(subprocess.Popen(
                [sys.executable, SOURCE / "tests/load/worker.py", name, str(smoothing),
                 daemon.address], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                env=environment(PYTHONPATH=str(SOURCE / "bindings/python"))))
            self.callback(worker.kill)
            read_line(worker.stdout, "the worker")
        self.client = self.enter_context(shardbus.connect(self.daemons[0].address))
        even = dict.fromkeys(NODES, SHARDS // len(NODES))
        eventually(lambda: collections.Counter(self.owners()) == even)

    def admin(self, method, payload=None):
        return self.client.entity("$node", "").ask(method, payload, timeout=PATIENCE)

    def ctl(self, *arguments):
        return ctl_json("--timeout", "30s", *arguments, node=self.daemons[0].address)

    def owners(self):
        return [row[1] for rows in self.admin("shards", {"type": "nap"}) for row in rows["shards"]]

    def one_id_per_shard(self):
        ids = {}
        for number in itertools.count():
            ids[self.admin("where", {"type": "nap", "id": str(number)})["shard"]] = str(number)
            if len(ids) == SHARDS:
                return [ids[shard] for shard in range(SHARDS)]

    def send(self, rate):
        """Until the end, asks random ids of `naps` to sleep for their milliseconds."""
        stop, choice = threading.Event(), random.Random(1).choice

        def run():
            due = time.monotonic()
            while not stop.wait(max(0, due - time.monotonic())):
                entity, ms = choice(list(self.naps.items()))
                reply = self.client.entity("nap", entity).ask_future("get", {"ms": ms},
                                                                     timeout=PATIENCE)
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
