"""However a C++ client ends, its tells are sent or reported."""

import re

import pytest
from sinks import PATIENCE, Sinks


@pytest.mark.parametrize("how", [pytest.param("stop", marks=pytest.mark.full), "exit"])
def test_tells_are_sent_at_the_end(how):
    with Sinks("pool", buffered=500) as cluster:
        client = cluster.sender("direct")
        client.write("tell 4300 1 1000 0")  # it gets no credit for more than three seconds
        assert client.end(how) == 0
        assert client.log() == ""
        cluster.expect("e0", 4300)


@pytest.mark.parametrize("how", ["stop", pytest.param("exit", marks=pytest.mark.full)])
def test_tells_without_a_node_are_counted_at_the_end(how):  # C6
    with Sinks("inline") as cluster:
        client = cluster.sender("direct")
        assert cluster.owner.stop(PATIENCE) == 0
        assert client.run("tell 3 1 0 0") == "ok"
        assert re.search(r"^(timeout|unknown_outcome): .*: [123];", client.run("flush 100"))
        assert client.end(how) == 0
        counts = re.findall(r"tell_dropped.*(?:number=|yet: )(\d+)", client.log())
        assert sum(map(int, counts)) == 3


def test_flush_reports_what_a_crash_left_in_doubt():
    with Sinks("inline") as cluster:
        client = cluster.sender("direct")
        assert client.run("tell 5 1 0 0") == "ok" and client.run("flush 20000") == "ok"
        cluster.owner.pause()
        assert client.run("tell 7 1 0 0") == "ok"
        assert client.run("flush 50").startswith("timeout: tells that no node has confirmed yet: 7")
        cluster.owner.kill()
        assert re.match(r"unknown_outcome: .*last flush: 7;", client.run("flush 20000"))
        assert client.run("flush 20000") == "ok"


def test_a_timeout_ends_the_wait_for_a_stuck_entity():
    with Sinks("pool", buffered=500) as cluster:
        client = cluster.sender("direct")
        assert client.run("fill").startswith("overloaded")
        client.write("abort")
        assert client.process.wait(20) == 0  # a plain stop would wait for 30 s
        assert int(re.search(r"reason=stopped.*number=(\d+)", client.log())[1]) >= 65536
