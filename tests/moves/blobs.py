"""Clusters that run the type "blob": inline, in the handler pool, or in Python workers."""

import sys

from cluster import PATIENT, Cluster, Host
from daemons import BIN, PATIENCE, SOURCE
from waiting import wait_until

BACKENDS = ["inline", "pool", "worker"]
MB = 1_000_000


class Blobs(Cluster):
    def __init__(self, backend, limit=256 << 20, leave_ms=60_000, persistence="none"):
        super().__init__("--leave-timeout", f"{leave_ms}ms", "--builtin-types", "false", *PATIENT)
        self.backend, self.persistence = backend, persistence
        self.limit, self.leave_ms = limit, leave_ms

    def launch(self, node):
        if self.backend == "worker":
            return super().launch(node)
        advertise = dict(zip(node.flags[::2], node.flags[1::2])).get("--advertise", "")
        return Host(BIN / "moves_host", node.name, "2" if self.backend == "pool" else "0",
                    str(self.limit), str(self.leave_ms), node.listen, advertise,
                    *self.seeds_of(node)[:1], name=node.name)

    def add(self, name, *flags, **options):
        """New nodes get shards only from a drain, a move or a leave."""
        node = super().add(name, *flags, **options)
        if self.backend == "worker":
            self.add_worker(node)
        if len(self.alive) == 1:
            wait_until(lambda: self.owners("blob") == [name] * 4, "every shard has an owner")
            self.ctl_json("rebalance", "--suspend")
        else:
            self.wait()
        return node

    def add_worker(self, node, address=None):
        return node.attach(sys.executable, SOURCE / "tests/moves/worker.py", node.name,
                           self.persistence, address or node.address)

    def blob(self, entity, method, **payload):
        return self.client.entity("blob", entity).ask(method, payload, timeout=PATIENCE * 2)

    def drain(self, name):
        """Waits until the coordinator has heard of another host."""
        def ordered():
            done = self.ctl("drain", name)
            return "no other node may take" not in done.stderr and done

        return wait_until(ordered, "another node hosts blobs")
