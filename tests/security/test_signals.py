"""The table of signals in running.md (scenario H145), and the notifications for systemd."""

import contextlib
import os
import signal
import socket
import time
from signal import SIGHUP, SIGINT, SIGTERM

import pytest
import shardbus
from cluster import Cluster
from daemons import PATIENCE, Daemon, ctl, ctl_json, environment, free_port
from keyed import Keys, reload
from measured import measured
from raw_peer import ask_or_raise
from waiting import wait_until

# All of these outlast a test, so none of them can be what ends a node.
PATIENT = ("--leave-timeout=120s", "--failure-timeout=60s", "--handoff-timeout=60s")
COUNTERS = [f"c{i}" for i in range(40)]


def members(node):
    return [member["name"] for member in ask_or_raise(node.address, "$node", "", "members")]


@contextlib.contextmanager
def pair():
    """Gives the coordinator and a second node. Every counter is 1."""
    with Cluster("--min-members=2", *PATIENT, fixed=True) as cluster:
        a, b = (node.daemon for node in cluster.start("a", "b"))
        assert totals(a, "add", {"amount": 1}) == {1}
        yield a, b


def totals(node, method="get", payload=None):
    with shardbus.connect(node.address) as bus:
        return {bus.entity("counter", one).ask(method, payload, timeout=PATIENCE)
                for one in COUNTERS}


@pytest.mark.parametrize("first, second", [
    pytest.param(SIGINT, SIGINT, marks=pytest.mark.full),
    pytest.param(SIGTERM, SIGTERM, marks=pytest.mark.full), (SIGTERM, SIGINT)])
def test_h145_a_second_signal_ends_a_stalled_handoff(first, second):
    with pair() as (a, b):
        a.send(signal.SIGSTOP)
        b.send(first)
        b.wait_for_log("leaving the cluster")
        begin = time.monotonic()
        # Repeated, because those of the first 250 ms do not count.
        wait_until(lambda: b.send(second) or b.process.poll() is not None, "the end")
        assert b.wait() == 5
        measured("exit", time.monotonic() - begin)
        assert f"name={second.name} second signal" in b.log()
        a.send(signal.SIGCONT)
        wait_until(lambda: members(a) == ["a"], "the removal of b")
        assert ctl("--timeout=30s", "wait", node=a.address).returncode == 0
        assert totals(a) == {0, 1}  # as after a crash: the counters of b start again


def test_h145_a_signal_before_the_join_ends_within_two_seconds():
    with Daemon("--seeds", f"127.0.0.1:{free_port()}", *PATIENT) as node:
        node.wait_for_log("daemon.started")
        begin = time.monotonic()
        node.send(SIGINT)
        assert node.wait() == 0
        measured("exit", time.monotonic() - begin)


@pytest.mark.full
def test_h145_a_signal_during_a_handoff_to_the_node_loses_nothing():
    with pair() as (a, b), Daemon("--name=c", "--seeds", a.address, *PATIENT) as c:
        assert ctl("--timeout=30s", "wait", "--members=3", node=c.ready().address).returncode == 0
        ctl_json("cordon", "a", node=a.address)
        b.send(signal.SIGSTOP)  # its shards can go only to c, and cannot finish
        with shardbus.connect(a.address) as bus:
            admin = bus.entity("$node", "")
            admin.ask("order", {"order": "drain", "node": "b", "actor": "test"})
            wait_until(lambda: "c" in [one["to"] for one in ctl_json("handoffs", node=a.address)],
                       "a handoff to c")
            c.send(SIGTERM)
            c.wait_for_log("leaving the cluster")
            admin.ask("order", {"order": "uncordon", "node": "a", "actor": "test"})
        b.send(signal.SIGCONT)
        assert c.wait() == 0, c.log()
        wait_until(lambda: members(a) == ["a", "b"], "the removal of c")
        assert totals(a) == {1}


@pytest.mark.full
def test_sighup_while_leaving_is_no_second_signal():
    with pair() as (a, b):
        a.send(signal.SIGSTOP)
        b.send(SIGTERM)
        b.wait_for_log("leaving the cluster")
        past_the_repeats = time.monotonic() + 0.4
        while time.monotonic() < past_the_repeats:
            start = len(b.lines())
            b.send(SIGHUP)
            b.wait_for_line("daemon.reloaded failed=none", start=start)
        a.send(signal.SIGCONT)
        wait_until(lambda: b.send(SIGHUP) or b.process.poll() is not None, "the end")
        assert b.wait() == 0, b.log()
        assert totals(a) == {1}


def test_sighup_while_the_configuration_is_read_reloads_after_the_start(tmp_path):
    os.mkfifo(tmp_path / "node.toml")
    with Daemon("--config", tmp_path / "node.toml") as node:
        with (tmp_path / "node.toml").open("w"):  # opens when the daemon reads it
            node.send(SIGHUP)
        node.ready().wait_for_log("daemon.reloaded failed=none")
        node.send(SIGTERM)
        assert node.wait() == 0


def test_sighup_reloads_under_nohup(tmp_path):
    keys = Keys(tmp_path)
    with keys.daemon(preexec_fn=lambda: signal.signal(SIGHUP, signal.SIG_IGN)) as node:
        node.ready()
        late = keys.admit("late", monitor=True)
        reload(node)
        assert keys.ctl("status", node=node.address, key=late).returncode == 0


@contextlib.contextmanager
def supervised(name, *arguments):
    """Gives a daemon, and the socket on which systemd would listen."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(name.replace("@", "\0"))
        manager.settimeout(PATIENCE)
        with Daemon(*arguments, env=environment(NOTIFY_SOCKET=name)) as node:
            yield node, manager


@pytest.mark.parametrize("abstract", [False, True])
def test_systemd_hears_of_each_state(tmp_path_factory, abstract):
    folder = tmp_path_factory.mktemp("notify")
    keys = Keys(folder)
    with supervised(f"{'@' * abstract}{folder}/socket", *keys.options()) as (node, manager):
        assert manager.recv(100) == b"READY=1"
        keys.access_file.write_text("a failed reload ends too")
        before = time.monotonic_ns() // 1000
        node.send(SIGHUP)
        assert int(manager.recv(100).removeprefix(b"RELOADING=1\nMONOTONIC_USEC=")) >= before
        assert manager.recv(100) == b"READY=1"
        node.send(SIGTERM)
        assert manager.recv(100) == b"STOPPING=1" and node.wait() == 0


def test_a_reload_before_the_join_does_not_claim_readiness(tmp_path_factory):
    name = f"{tmp_path_factory.mktemp('notify')}/socket"
    with supervised(name, "--seeds", f"127.0.0.1:{free_port()}") as (node, manager):
        node.wait_for_log("daemon.started")
        node.send(SIGHUP)
        node.wait_for_log("daemon.reloaded")
        node.send(SIGTERM)
        assert manager.recv(100) == b"STOPPING=1"


def test_a_missing_notification_socket_is_only_logged(tmp_path):
    with Daemon(env=environment(NOTIFY_SOCKET=f"{tmp_path}/absent")) as node:
        node.ready().wait_for_log("daemon.notify_failed")
