"""Clusters that run the type "sink", and C++ programs that send to it."""

import contextlib
import pathlib
import re
import subprocess
import sys

from daemons import BIN, SLOWER, SOURCE, ctl_json, environment, read_line
from raw_peer import SHADOW, wait_until

sys.path.insert(0, str(SOURCE / "bindings/python"))
import shardbus  # noqa: E402

BACKENDS = {"inline": "0", "pool": "2", "worker": "none"}
MIB = 1 << 20
PATIENCE = 120 * SLOWER


class Peer:
    """A pressure_peer or a worker. `address` is its first line, if it is a node."""

    def __init__(self, cluster, *command):
        self.log = cluster.folder / f"{len(cluster.peers)}.log"
        cluster.peers.append(self)
        self.process = cluster.enter_context(subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=environment(PYTHONPATH=str(SOURCE / "bindings/python")),
            stderr=cluster.enter_context(self.log.open("w"))))
        cluster.callback(self.process.kill)
        self.address = self.answer()

    def begin(self, command):
        self.process.stdin.write(command + "\n")
        self.process.stdin.flush()

    def answer(self, patience=PATIENCE):
        return read_line(self.process.stdout, self.log.name, patience)

    def run(self, command, patience=PATIENCE):
        self.begin(command)
        return self.answer(patience)

    def end(self, how="stop"):
        self.begin(how)
        return self.process.wait(PATIENCE)

    def memory(self, field):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(rf"{field}:\s+(\d+)", status)[1]) * 1024 // SHADOW


class Cluster(contextlib.ExitStack):
    """Starts with one owner. `gateway()` adds a node that hosts nothing."""

    def __init__(self, backend, folder, buffered=65536):
        super().__init__()
        self.backend, self.folder, self.buffered = backend, folder, buffered
        self.peers, self.nodes = [], []

    def __enter__(self):
        super().__enter__()
        with contextlib.ExitStack() as failure:
            failure.callback(self.close)
            self.owner = self.host()
            self.connect(self.owner)
            self.get("other")
            failure.pop_all()
        return self

    def connect(self, node):
        self.bus = self.enter_context(shardbus.connect(node.address))

    def _node(self, threads):
        seeds = [node.address for node in self.nodes[:1]]
        self.nodes.append(Peer(self, BIN / "pressure_peer", "node", f"n{len(self.peers)}", threads,
                               str(self.buffered), *seeds))
        return self.nodes[-1]

    def host(self):
        node = self._node(BACKENDS[self.backend])
        if self.backend == "worker":
            self.worker(node)
        return node

    def worker(self, node):
        return Peer(self, sys.executable, SOURCE / "tests/pressure/worker.py", node.address)

    def gateway(self):
        return self._node("none")

    def client(self, kind, *nodes):
        return Peer(self, BIN / "pressure_peer", "client", kind, *(node.address for node in nodes))

    def sender(self, route):
        """direct: a client of the owner; forwarded: of another node; embedded: that node itself."""
        if route == "direct":
            return self.client("smart", self.owner)
        gateway = self.gateway()
        return gateway if route == "embedded" else self.client("simple", gateway)

    def get(self, entity):
        return self.bus.entity("sink", entity).ask("get", timeout=PATIENCE)

    def counted(self, name):
        return sum(ctl_json("status", node=node.address)["counters"][name] for node in self.nodes)

    def expect(self, entity, count, patience=PATIENCE):
        """Waits until it has handled that many, in order, with nothing dropped anywhere."""
        def handled():
            assert self.counted("tells_dropped") == 0
            with contextlib.suppress(shardbus.Overloaded, shardbus.MailboxFull, shardbus.Timeout):
                state = self.get(entity)
                return state if state[0] >= count else None
            return None
        assert wait_until(handled, f"{entity} handles {count}", patience) == [count, 0]
