"""Clusters that run the type "blob": inline, in the handler pool, or in Python workers."""

import contextlib
import pathlib
import re
import subprocess
import sys
import time

from daemons import BIN, PATIENCE, SOURCE, Daemon, ctl, environment, read_line

sys.path.insert(0, str(SOURCE / "bindings/python"))
import shardbus  # noqa: E402

BACKENDS = ["inline", "pool", "worker"]
MB = 1_000_000


def eventually(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def memory(process, field):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s+(\d+)", status)[1]) * 1024


class Member:
    """A node, with its worker if it has one."""

    def __init__(self, cluster, name, listen, advertise, flags):
        self.cluster, self.name, self.daemon = cluster, name, None
        self.path = cluster.folder / f"{name}.log"
        seeds = [member.address for member in cluster.members.values()][:1]
        if cluster.backend == "worker":
            self.daemon = cluster.stack.enter_context(Daemon(
                "--name", name, "--leave-timeout", f"{cluster.leave_ms}ms", *flags,
                "--builtin-types", "false", "--failure-timeout", "20s", "--stable-after", "20s",
                *(["--seeds", *seeds] if seeds else []), listen=listen)).ready()
            self.address = self.daemon.address
            self.start_worker()
            return
        self.process = self._start([BIN / "moves_host", name, "2" if cluster.backend == "pool"
                                    else "0", str(cluster.limit), str(cluster.leave_ms), listen,
                                    advertise, *seeds])
        self.address = read_line(self.process.stdout, name)

    def start_worker(self, address=None):
        self.process = self._start([sys.executable, SOURCE / "tests/moves/worker.py", self.name,
                                    self.cluster.persistence, address or self.address])
        read_line(self.process.stdout, "the worker")

    def _start(self, command):
        stack = self.cluster.stack
        process = stack.enter_context(subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
            env=environment(PYTHONPATH=str(SOURCE / "bindings/python")),
            stderr=stack.enter_context(self.path.open("a"))))
        stack.callback(process.kill)
        return process

    def processes(self):
        return [self.process] + ([self.daemon.process] if self.daemon else [])

    def log(self):
        return "\n".join([self.path.read_text(), *(self.daemon.lines() if self.daemon else [])])

    def leave(self):
        """Returns the node's exit code."""
        del self.cluster.members[self.name]
        if self.daemon is None:
            self.process.stdin.close()
            return self.process.wait(PATIENCE * 2)
        self.daemon.process.terminate()
        code = self.daemon.wait(PATIENCE * 2)
        self.daemon.log()
        self.process.kill()
        return code


class Cluster(contextlib.ExitStack):
    def __init__(self, backend, folder, limit=256 << 20, leave_ms=60_000, persistence="none"):
        super().__init__()
        self.backend, self.folder, self.stack = backend, folder, self
        self.limit, self.leave_ms, self.persistence = limit, leave_ms, persistence
        self.members, self._clients = {}, {}

    def add(self, name, listen="tcp://127.0.0.1:0", advertise="", flags=()):
        """New members get shards only from a drain, a move or a leave."""
        member = self.members[name] = Member(self, name, listen, advertise, flags)
        if len(self.members) == 1:
            eventually(lambda: len(self.owners()) == 4 and None not in self.owners())
            self.succeed("rebalance", "--suspend")
        else:
            self.succeed("wait", "--members", str(len(self.members)))
        return member

    @property
    def client(self):
        address = next(iter(self.members.values())).address
        if address not in self._clients:
            self._clients[address] = self.enter_context(shardbus.connect(address))
        return self._clients[address]

    def ask(self, entity, method, **payload):
        return self.client.entity("blob", entity).ask(method, payload, timeout=PATIENCE * 2)

    def admin(self, method, payload=None, node=""):
        return self.client.entity("$node", node).ask(method, payload, timeout=PATIENCE)

    def counted(self, name):
        return sum(self.admin("status", node=node)["counters"][name] for node in self.members)

    def owners(self):
        return [row[1] for rows in self.admin("shards", {"type": "blob"}) for row in rows["shards"]]

    def where(self, entity):
        return self.admin("where", {"type": "blob", "id": entity})

    def ctl(self, *arguments):
        return ctl("--timeout", "30s", *arguments, node=next(iter(self.members.values())).address)

    def succeed(self, *arguments):
        done = self.ctl(*arguments)
        assert done.returncode == 0, done.stderr

    def drain(self, name):
        """Waits until the coordinator has heard of another host."""
        results = []

        def ordered():
            results.append(self.ctl("drain", name))
            return "no other node may take" not in results[-1].stderr

        eventually(ordered)
        return results[-1]
