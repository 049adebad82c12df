import contextlib
import pathlib
import sys

import pytest

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "support"), str(TESTS / "tidy"), str(TESTS.parent / "bindings/python")]

from caller import Caller  # noqa: E402
from daemons import Daemon  # noqa: E402


@pytest.fixture(name="node", scope="module")
def fixture_node():
    with Daemon("--name", "a", "--ping-interval", "30s") as node:
        yield node.ready()


@pytest.fixture(name="connect")
def fixture_connect():
    with contextlib.ExitStack() as stack:
        yield lambda node, *kind: stack.enter_context(Caller(node.address, *kind))
