"""Features that are negotiated, beside a broker or a worker of 0.3.0, which lacks them."""

import re
import sys

import pytest
import released
import shardbus
from cluster import PATIENT
from daemons import environment
from enqueue_rollback_test import Mixed
from waiting import wait_until

WORKER = '''
import dataclasses, sys, shardbus

@dataclasses.dataclass
class State:
    total: int = 0

class Tally:
    state: State

    def add(self):
        self.state.total += 1
        return self.state.total

class Next(Tally):
    def double(self):
        self.state.total *= 2
        return self.state.total

hosted = shardbus.host("tally", 16, persistence="state")(Next if sys.argv[2:] else Tally)
with shardbus.Worker(sys.argv[1], [hosted]):
    print("serving", flush=True)
    sys.stdin.readline()
'''


def start_worker(cluster, node, *words, package=released.ROOT / "bindings/python"):
    return cluster.spawn(sys.executable, "-c", WORKER, node.address, *words,
                         env={**environment(), "PYTHONPATH": str(package)})


def stop_worker(worker):
    worker.process.stdin.close()
    assert worker.wait() == 0, worker.log()


def ask_all(node, method):
    asks = [node.client.entity("tally", str(number)).ask_future(method, None, 60)
            for number in range(500)]
    return {ask.result() for ask in asks}


@pytest.mark.parametrize("older", ["broker", "worker"])
def test_idle_entities_change_workers_if_one_side_cannot_drop_them(older, tmp_path):
    options = {"package": released.package("0.3.0")} if older == "worker" else {}
    with Mixed("--store", f"sqlite:{tmp_path}/db", *PATIENT) as cluster:
        node = cluster.add("old" if older == "broker" else "new")
        first = start_worker(cluster, node, **options)
        assert ask_all(node, "add") == {1}
        start_worker(cluster, node, **options)
        stop_worker(first)
        assert ask_all(node, "add") == {2}
        assert "forced_stop" not in node.log()


def test_an_older_coordinator_moves_shards_to_the_release_that_has_a_method(new_database):
    with Mixed("--store", new_database(), "--builtin-types", "false", *PATIENT) as cluster:
        old = cluster.add("old")
        plain, canary = cluster.add("plain"), cluster.add("canary")
        cluster.wait_settled()
        start_worker(cluster, old, package=released.package("0.3.0"))
        start_worker(cluster, plain)
        assert ask_all(old, "add") == {1}
        start_worker(cluster, canary, "next")
        wait_until(lambda: len(plain.admin("releases")["types"][0]["releases"]) == 2)
        assert cluster.coordinator() is old and ask_all(plain, "double") == {2}


def test_events_cannot_be_read_while_an_older_broker_is_a_member(new_database):
    with Mixed("--store", new_database(), "--builtin-persistence=events", *PATIENT) as cluster:
        old, new = cluster.add("old"), cluster.add("new")
        cluster.wait_settled()
        old.ask("counter", "a", "add", {"amount": 1})
        follow = ("events", "counter", "a", "--follow", "--count=1")
        for node in (old, new):
            with pytest.raises(shardbus.VersionMismatch):
                node.client.entity("counter", "a").history()
            assert "version_mismatch" in node.ctl(*follow).stderr
        old.stop()
        wait_until(lambda: new.ctl(*follow).returncode == 0)


def test_a_large_cluster_gossips_in_full_while_an_older_broker_is_a_member():
    def modes(nodes):
        found = (re.findall(r"gossip\.(quiescent|active)", node.log()) for node in nodes)
        return {events[-1] if events else "active" for events in found}

    with Mixed("--log-level", "debug", "--builtin-types", "false", *PATIENT) as cluster:
        cluster.form(*(f"node-{number}" for number in range(17)))
        nodes = list(cluster)
        wait_until(lambda: modes(nodes) == {"quiescent"}, "all are quiescent", 120)
        old = cluster.add("old")
        wait_until(lambda: modes(nodes) == {"active"}, "all gossip in full")
        wait_until(cluster.agree, "the older broker knows every member")
        assert old.stop() == 0
        wait_until(lambda: modes(nodes) == {"quiescent"}, "all are quiescent again", 120)


def test_an_older_broker_serves_a_type_that_declares_port_wait(tmp_path):
    @shardbus.define("batch", port_wait=20)
    class Batch:
        state: int

        def __init__(self, ctx):
            self.ctx = ctx

        def add(self, reply: shardbus.ReplyPort):
            self.reply = reply
            self.ctx.set_timer("flush", 0.01, "flush")

        def flush(self):
            self.state += 1
            self.reply.send(self.state)

    with Mixed("--store", f"sqlite:{tmp_path}/db", *PATIENT) as cluster:
        old = cluster.add("old")
        cluster.worker(old, [Batch])
        assert old.client.entity("batch", "one").ask("add", timeout=60) == 1
