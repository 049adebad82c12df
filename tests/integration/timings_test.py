"""Benchmarks with a bound on wall time. They need the machine for themselves.

The tests of the default run check the same events without a clock.
"""

import json
import signal
import time

import pytest
from daemons import BIN, Daemon, ctl_json
from quickstart_test import run
from raw_peer import RawPeer

pytestmark = pytest.mark.full


def seconds_to_end(daemon, number, code):
    began = time.monotonic()
    daemon.send(number)
    assert daemon.wait() == code, daemon.log()
    return time.monotonic() - began


@pytest.mark.parametrize("victim", "123")
def test_all_entities_answer_within_five_seconds_of_a_death(victim, tmp_path):
    figures = tmp_path / "figures.json"
    done = run("--no-setup", "--bin", str(BIN), "--seconds", "1", "--kill", victim,
               "--json", str(figures))
    assert done.returncode == 0, done.stdout + done.stderr
    assert json.loads(figures.read_text())["death"]["all_answered_ms"] < 5000


def test_a_client_that_stands_still_lengthens_no_pause():
    result = ctl_json("bench", "handoff", "--messages", "5000", "--moves", "10", "--joins", "1",
                      "--entities", "20", "--shards", "16", "--frozen-clients", "2")
    # Whoever waited for a client's fence would wait until its session ends.
    assert result["pause_max_ms"] < 2000


@pytest.mark.parametrize("arguments", [["--layout", "processes", "--busy", "1"],
                                       ["--layout", "local", "--spacing", "fixed"]])
def test_bench_latency_sends_every_ask_in_time(arguments):
    result = ctl_json("bench", "latency", "--rate", "2000", "--seconds", "0.5", "--entities", "50",
                      *arguments)
    assert result["not_sent"] == 0


def test_a_leave_ends_soon_after_its_deadline(cluster):
    first, second = (cluster.add(name, "--leave-timeout", "1s") for name in "ab")
    cluster.wait()
    second.pause()
    assert seconds_to_end(first.daemon, signal.SIGTERM, 6) < 5


def test_a_node_that_has_not_joined_ends_within_two_seconds():
    # Nobody listens on port 1 of this machine.
    with Daemon("--seeds", "tcp://127.0.0.1:1") as daemon:
        daemon.wait_for_log("daemon.started")
        assert seconds_to_end(daemon, signal.SIGINT, 0) < 2


def test_a_node_without_shards_leaves_within_five_seconds(cluster):
    cluster.start("a", "b")
    idle = cluster.add("idle", "--builtin-types", "false")
    cluster.wait()
    assert seconds_to_end(idle.daemon, signal.SIGTERM, 0) < 5


def test_a_message_of_many_frames_delays_nobody_else():
    with Daemon() as node, RawPeer(node.ready().address) as peer, RawPeer(node.address) as other:
        other.call("before")
        peer.send(*[b"x"] * 100_000)
        began = time.monotonic()
        other.call("beside")
        assert time.monotonic() - began < 2
