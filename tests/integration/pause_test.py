"""How long a node may be paused follows from the configured timeouts."""

import signal

import pytest
import shardbus
from cluster import PATIENT
from daemons import Daemon, ctl


def three_nodes(cluster, flags, flags_of_c):
    """Returns nodes a and c, and the id of a counter on c that stands at 3."""
    a, _, c = cluster.add("a", *flags), cluster.add("b", *flags), cluster.add("c", *flags_of_c)
    cluster.wait()
    entity = next(f"id-{n}" for n in range(200) if a.where("counter", f"id-{n}")["owner"] == "c")
    assert a.ask("counter", entity, "add", {"amount": 3}) == 3
    return a, c, entity


def test_a_pause_within_the_timeouts_keeps_the_state(cluster):
    a, c, entity = three_nodes(cluster, PATIENT, PATIENT)
    c.pause()
    assert "timeout" in a.ctl("--timeout", "3s", "ask", "counter", entity, "get").stderr
    c.resume()
    for node in (c, a):
        assert node.ask("counter", entity, "get") == 3
    assert "down_self" not in c.log()


@pytest.mark.full
def test_a_node_with_longer_timeouts_than_the_others_learns_of_its_removal(cluster):
    a, c, entity = three_nodes(cluster, (), PATIENT)
    c.pause()
    a.ctl("ask", "counter", entity, "get")
    assert a.ask("counter", entity, "add", {"amount": 7}) == 7
    c.resume()
    assert c.ctl("ask", "counter", entity, "get").stdout.strip() != "3"
    c.daemon.wait_for_log("down_self")


@shardbus.host("tally", shards=4)
class Tally:
    def __init__(self, _ctx):
        self.total = 0

    def add(self):
        self.total += 1
        return self.total


@pytest.mark.full
def test_a_worker_keeps_its_entities_while_its_node_is_paused():
    with Daemon(*PATIENT, "--ping-interval", "500ms") as node:
        with shardbus.Worker(node.ready().address, [Tally]):
            assert ctl("ask", "tally", "x", "add", node=node.address).stdout == "1\n"
            node.send(signal.SIGSTOP)
            with pytest.raises(shardbus.Unreachable):
                shardbus.connect(node.address, timeout=3.5)
            node.send(signal.SIGCONT)
            assert ctl("ask", "tally", "x", "add", node=node.address).stdout == "2\n"
