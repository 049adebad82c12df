"""Real nodes, each with a Python worker, for the python_* tests."""

import contextlib
import sys

from daemons import SOURCE, Daemon, ctl, ctl_json
from raw_peer import wait_until

sys.path.insert(0, str(SOURCE / "bindings/python"))
import shardbus  # noqa: E402


class Cluster(contextlib.ExitStack):
    """Starts with node a, to which `bus` is connected."""

    def __init__(self, classes, *options):
        super().__init__()
        self._classes = classes
        self._options = ("--builtin-types", "false", *options)
        self.nodes, self.workers = {}, {}

    def __enter__(self):
        try:
            self.address = self._start("a").address
            self.bus = self.enter_context(shardbus.connect(self.address))
        except BaseException:
            self.close()
            raise
        return self

    def join(self, name):
        self._start(name, "--seeds", self.address)
        ctl_json("--timeout", "20s", "wait", "--members", str(len(self.nodes)), node=self.address)

    def add_worker(self, name):
        worker = shardbus.Worker(self.nodes[name].address, self._classes)
        self.workers[name] = self.enter_context(worker)

    def command(self, *words):
        wait_until(lambda: ctl(*words, node=self.address).returncode == 0, " ".join(words))

    def _start(self, name, *options):
        node = self.enter_context(Daemon("--name", name, *self._options, *options))
        self.nodes[name] = node.ready()
        self.add_worker(name)
        return node
