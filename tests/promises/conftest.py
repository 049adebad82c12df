import contextlib
import sys

import pytest
from caller import Caller
from daemons import SOURCE, Daemon

sys.path.insert(0, str(SOURCE / "tests/tidy"))


@pytest.fixture(name="node", scope="module")
def fixture_node():
    with Daemon("--name", "a", "--ping-interval", "30s") as node:
        yield node.ready()


@pytest.fixture(name="connect")
def fixture_connect():
    with contextlib.ExitStack() as stack:
        yield lambda node, *kind: stack.enter_context(Caller(node.address, *kind))
