import contextlib
import pathlib
import sys

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).parents[1] / "support"))

from daemons import Daemon, ctl_json  # noqa: E402


class Nodes:
    """shardbusd processes by name; the first is the seed."""

    def __init__(self, stack):
        self._stack = stack
        self.by_name = {}
        self.address = None

    def start(self, name, *flags):
        seeds = ["--seeds", self.address] if self.address else []
        daemon = self._stack.enter_context(Daemon("--name", name, *seeds, *flags))
        self.by_name[name] = daemon.ready()
        self.address = self.address or daemon.address
        self.wait()

    def wait(self):
        self.ctl("--timeout", "30s", "wait", "--members", str(len(self.by_name)))

    def ctl(self, *arguments):
        return ctl_json(*arguments, node=self.address)


@pytest.fixture
def nodes():
    with contextlib.ExitStack() as stack:
        yield Nodes(stack)
