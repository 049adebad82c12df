"""How long a node may be paused follows from the configured timeouts."""

import contextlib
import signal
import sys

import pytest
from daemons import SOURCE, Daemon, ctl, ctl_json

sys.path.insert(0, str(SOURCE / "bindings/python"))
import shardbus  # noqa: E402

PATIENT = ("--failure-timeout", "20s", "--stable-after", "20s")


def ask(node, *arguments):
    return ctl_json("ask", "counter", *arguments, node=node.address)["reply"]


@contextlib.contextmanager
def three_nodes(flags, flags_of_c):
    """Yields nodes a and c, and the id of a counter on c that stands at 3."""
    with contextlib.ExitStack() as stack:
        a = stack.enter_context(Daemon("--name", "a", *flags)).ready()
        stack.enter_context(Daemon("--name", "b", "--seeds", a.address, *flags)).ready()
        c = stack.enter_context(Daemon("--name", "c", "--seeds", a.address, *flags_of_c)).ready()
        ctl_json("--timeout", "30s", "wait", "--members", "3", node=a.address)
        entity = next(f"id-{n}" for n in range(200)
                      if ctl_json("where", "counter", f"id-{n}", node=a.address)["owner"] == "c")
        assert ask(a, entity, "add", '{"amount": 3}') == 3
        yield a, c, entity


def test_a_pause_within_the_timeouts_keeps_the_state():
    with three_nodes(PATIENT, PATIENT) as (a, c, entity):
        c.send(signal.SIGSTOP)
        unanswered = ctl("--timeout", "3s", "ask", "counter", entity, "get", node=a.address)
        assert "timeout" in unanswered.stderr
        c.send(signal.SIGCONT)
        for node in (c, a):
            assert ask(node, entity, "get") == 3
        assert not [line for line in c.lines() if "down_self" in line]


def test_a_node_with_longer_timeouts_than_the_others_learns_of_its_removal():
    with three_nodes((), PATIENT) as (a, c, entity):
        c.send(signal.SIGSTOP)
        ctl("--timeout", "20s", "ask", "counter", entity, "get", node=a.address)
        assert ask(a, entity, "add", '{"amount": 7}') == 7
        c.send(signal.SIGCONT)
        assert ctl("ask", "counter", entity, "get", node=c.address).stdout.strip() != "3"
        c.wait_for_log("down_self")


@shardbus.host("tally", shards=4)
class Tally:
    def __init__(self, _ctx):
        self.total = 0

    def add(self):
        self.total += 1
        return self.total


def test_a_worker_keeps_its_entities_while_its_node_is_paused():
    with Daemon(*PATIENT, "--ping-interval", "500ms") as node:
        with shardbus.Worker(node.ready().address, [Tally]):
            assert ctl("ask", "tally", "x", "add", node=node.address).stdout == "1\n"
            node.send(signal.SIGSTOP)
            with pytest.raises(shardbus.Unreachable):
                shardbus.connect(node.address, timeout=3.5)
            node.send(signal.SIGCONT)
            assert ctl("ask", "tally", "x", "add", node=node.address).stdout == "2\n"
