"""Clusters that run the type "sink", and C++ programs that send to it."""

import contextlib
import sys

import shardbus
from cluster import Cluster, Host
from daemons import BIN, SLOWER, SOURCE
from waiting import wait_until

BACKENDS = {"inline": "0", "pool": "2", "worker": "none"}
MIB = 1 << 20
PATIENCE = 120 * SLOWER


class Peer(Host):
    """A pressure_peer, which is a node or a client and obeys the commands on its stdin."""

    def __init__(self, *arguments, **options):
        super().__init__(BIN / "pressure_peer", *arguments, **options)

    def run(self, command, patience=PATIENCE):
        self.write(command)
        return self.line(patience)

    def end(self, how="stop"):
        self.write(how)
        return self.wait(PATIENCE)

    def terminate(self):
        self.write("stop")


class Sinks(Cluster):
    """Starts with one node, `owner`. `gateway()` adds a node that hosts nothing."""

    def __init__(self, backend, buffered=65536):
        super().__init__()
        self.backend, self.buffered = backend, buffered

    def __enter__(self):
        with contextlib.ExitStack() as failure:
            failure.callback(self.close)
            self.owner = self.host()
            self.get("other")
            failure.pop_all()
        return self

    def launch(self, node):
        return Peer("node", node.name, *node.flags, str(self.buffered), *self.seeds_of(node)[:1],
                    name=node.name)

    def host(self):
        node = self.add(f"n{len(self.nodes)}", BACKENDS[self.backend])
        if self.backend == "worker":
            self.add_worker(node)
        return node

    def add_worker(self, node):
        return node.attach(sys.executable, SOURCE / "tests/pressure/worker.py", node.address)

    def gateway(self):
        return self.add(f"n{len(self.nodes)}", "none")

    def caller(self, kind, node):
        return self.enter_context(Peer("client", kind, node.address)).ready()

    def sender(self, route):
        """direct: a client of the owner; forwarded: of another node; embedded: that node itself."""
        if route == "direct":
            return self.caller("smart", self.owner)
        gateway = self.gateway()
        return gateway.daemon if route == "embedded" else self.caller("simple", gateway)

    def get(self, entity):
        return self.client.entity("sink", entity).ask("get", timeout=PATIENCE)

    def expect(self, entity, count, patience=PATIENCE):
        """Waits until it has handled that many, in order, with nothing dropped anywhere."""
        def handled():
            assert self.counted("tells_dropped") == 0
            with contextlib.suppress(shardbus.Overloaded, shardbus.MailboxFull, shardbus.Timeout):
                state = self.get(entity)
                return state if state[0] >= count else None
            return None
        assert wait_until(handled, f"{entity} handles {count}", patience) == [count, 0]
