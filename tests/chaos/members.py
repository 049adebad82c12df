"""Clusters of numbered nodes, each with a worker, and perhaps each in a network namespace.

Start processes from the main thread: they end with the thread that started them.
"""

import contextlib
import pathlib
import sys
import time

from cluster import Cluster, Node
from daemons import run_daemon
from network import die_with_parent

HERE = pathlib.Path(__file__).parent
FAILURE_TIMEOUT = 1.5  # seconds; what nodes have by default


def pause(seconds):
    """Lets the time pass that a fault is to last: it is what is tested, not what is waited for."""
    time.sleep(seconds)


class Member(Node):
    """A node whose only helper is its worker, which starts with it."""

    def start(self, wait=True, worker=True):
        super().start(wait)
        command = self.cluster.worker_command(self)
        if wait and worker and command and not self.helpers:
            assert self.attach(*command, name=f"{self.name}.worker").first_line == "ready"
        return self

    def left(self):
        """Waits for a node that has had its SIGTERM, and ends its worker. Returns the exit code."""
        code = self.wait_ended()
        self.kill()
        return code

    def unexpected_end(self):
        """Tells what ended that nobody killed, or returns an empty text."""
        for one in filter(None, (self.daemon, *self.helpers)):
            if one.process.poll() is not None:
                return f"{one.name} ended by itself with {one.process.returncode}"
        return ""

    def stepped_down(self):
        """Whether the node has given up all it owned, in the life of its process."""
        return any(" downing.down_self " in line for line in self.lines())


class Members(Cluster):
    """Nodes n1, n2 and so on, without workers. `cluster[1]` is the first.

    With `dns`, a MockDns that all child processes must use, all but n1 advertise host names.
    """

    node_class = Member

    def __init__(self, size, folder, network=None, flags=(), dns=None, prefix="n"):
        super().__init__(*flags, fixed=True, folder=folder)
        self.network, self._dns, self._hosts = network, dns, {}
        self.members = [self._define(f"{prefix}{number}", number) for number in range(1, size + 1)]
        self._answer_lookups()

    def _define(self, name, number):
        host = self.network.add(number) if self.network else "127.0.0.1"
        member = self.define(
            name, listen=self.network and f"tcp://{host}:7400",
            preexec_fn=self.network.entering(number) if self.network else die_with_parent)
        member.number = number
        if self._dns and number > 1:
            member.flags += ["--advertise", f"{name}.test"]
            self._hosts[f"{name}.test"] = host
        return member

    def __getitem__(self, key):
        return self.members[key - 1] if isinstance(key, int) else super().__getitem__(key)

    def worker_command(self, member):
        return None

    def start_all(self):
        """Starts all nodes at once, and returns the cluster when it has settled."""
        with contextlib.ExitStack() as undo:
            undo.callback(self.close)
            # Shards then go straight to their owners. Rebalancing would cost five times the CPU.
            usual, self.flags = self.flags, ["--min-members", str(len(self.members)), *self.flags]
            for member in self.members:
                member.start(wait=False)
            self.flags = usual
            for member in self.members:
                member.start()
            self.wait_settled()
            undo.pop_all()
        return self

    def _answer_lookups(self):
        for name, host in self._hosts.items():
            self._dns.set(name, host)

    @contextlib.contextmanager
    def stalled_lookups(self):
        for name in self._hosts:
            self._dns.set(name, "stall")
        try:
            yield
        finally:
            self._answer_lookups()


class Ledgers(Members):
    """Each node has a worker of ledger_worker.py, and all of them write to one witness."""

    @property
    def witness(self):
        path = self.folder / "witness.jsonl"
        path.touch()
        return path

    def worker_command(self, member):
        return [sys.executable, HERE / "ledger_worker.py", "--node", member.address,
                "--witness", self.witness]


def downing_flags(policy, size):
    """Returns the flags of a policy, for a cluster of that size."""
    quorum = ["--quorum-size", str(size // 2 + 1)] if policy == "static-quorum" else []
    return ["--downing", policy, *quorum] if policy else []


def refusal(flags):
    """Returns why shardbusd refuses to start with these flags, or an empty text."""
    done = run_daemon("--check-config", *flags)
    return done.stderr.strip() if done.returncode else ""
