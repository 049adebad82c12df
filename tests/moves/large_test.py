"""Moves at real sizes and over narrow links."""

import pathlib
import re
import time

import pytest
from blobs import BACKENDS, MB, Blobs
from daemons import SLOWER
from ports import free_port
from proxy import Proxy
from waiting import wait_until

pytestmark = pytest.mark.full
NARROW = "127.0.0.2"


def narrow_link(cluster, bits_per_second):
    """Returns a node's address, whose ports are also reached at NARROW with a limited rate."""
    first = free_port()
    for port in range(first, first + 3):
        cluster.enter_context(Proxy(port, port, NARROW, rate=bits_per_second / 8))
    return f"tcp://127.0.0.1:{first}"


def replace_worker(cluster, node, address=None):
    old = node.helpers[-1]
    cluster.add_worker(node, address)
    old.process.stdin.close()
    assert old.wait(60) == 0


@pytest.mark.parametrize("size", [1 * MB, 10 * MB, 100 * MB])
@pytest.mark.parametrize("backend", BACKENDS)
def test_a_state_survives_a_drain_and_a_rolling_restart(backend, size):
    with Blobs(backend) as cluster:
        members = [cluster.add("a"), cluster.add("b")]
        processes = [process for member in members for process in (member.daemon, *member.helpers)]
        before = [process.memory() for process in processes]
        cluster.blob("big", "fill", size=size)
        for process in processes:
            pathlib.Path(f"/proc/{process.process.pid}/clear_refs").write_text("5")  # a new peak
        began = time.monotonic()
        done = cluster.drain("a")
        assert done.returncode == 0, done.stderr
        took = time.monotonic() - began
        assert cluster.blob("big", "check") == [size, 0]
        peaks = [process.memory("VmHWM") - idle for process, idle in zip(processes, before)]
        print(f"\n{backend} {size // MB} MB: drain {took:.2f} s, peaks in MB",
              [peak // MB for peak in peaks])
        assert SLOWER > 1 or max(peaks) < 3 * size + 16 * MB  # including the entity itself
        cluster.ctl_json("uncordon", "a")
        for old, new in zip(reversed(members), "cd"):
            cluster.add(new)
            assert old.stop() == 0, old.log()
            assert cluster.blob("big", "check") == [size, 0]
        assert cluster.counted("states_lost") == 0


def test_a_shard_of_many_states_has_no_limit():
    with Blobs("worker") as cluster:
        cluster.add("a")
        cluster.add("b")
        entities = [f"{{s}}{number}" for number in range(3000)]
        for entity in entities:
            cluster.blob(entity, "fill", size=100_000)
        assert cluster.drain("a").returncode == 0
        assert all(cluster.blob(entity, "check") == [100_000, 0] for entity in entities)


def test_the_default_limit_refuses_a_larger_state_of_a_worker():
    with Blobs("worker") as cluster:
        cluster.add("a")
        cluster.add("b")
        cluster.blob("big", "fill", size=270 * MB)
        done = cluster.drain("a")
        assert done.returncode == 5 and re.search("'big'.*raise max_state_bytes", done.stderr)
        assert cluster.blob("big", "check") == [270 * MB, 0]


@pytest.mark.parametrize("entities", [1, 2000])
def test_a_drain_over_a_narrow_link_completes(entities):  # C3
    size = 20 * MB // entities
    with Blobs("inline") as cluster:
        cluster.add("a")
        cluster.add("b", "--advertise", NARROW, listen=narrow_link(cluster, 20e6))
        for number in range(entities):
            cluster.blob(f"{{s}}{number}", "fill", size=size)
        began = time.monotonic()
        done = cluster.drain("a")
        assert done.returncode == 0, done.stderr
        took = time.monotonic() - began
        print(f"\n20 MB in {entities} entities at 20 Mbit/s: {took:.1f} s")
        assert took > 7, "the link was too fast to outlast the coordinator's timeout"
        assert all(cluster.blob(f"{{s}}{n}", "check") == [size, 0] for n in range(entities))
        assert "undone" not in [change["why"] for change in cluster.admin("history", {})]
        assert cluster.counted("link_resets") == 0


def test_a_worker_behind_a_narrow_link_returns_its_state_as_it_stops():
    with Blobs("worker") as cluster:
        member = cluster.add("a", listen=narrow_link(cluster, 20e6))
        cluster.blob("big", "fill", size=25 * MB)
        for address in (member.address.replace("127.0.0.1", NARROW), member.address):
            replace_worker(cluster, member, address)
            assert cluster.blob("big", "check") == [25 * MB, 0]


def test_a_durable_worker_recovers_a_large_state(tmp_path):
    with Blobs("worker", persistence="state") as cluster:
        member = cluster.add("a", "--store", f"sqlite:{tmp_path}/store.db")
        cluster.blob("big", "fill", size=10 * MB)
        replace_worker(cluster, member)
        assert cluster.blob("big", "check") == [10 * MB, 0]


@pytest.mark.parametrize("backend", ["pool", "worker"])
def test_a_stuck_handler_costs_no_other_state_at_a_short_deadline(backend):
    with Blobs(backend, leave_ms=3000) as cluster:
        leaver = cluster.add("a")
        cluster.add("b")
        cluster.blob("{s}good", "fill", size=2 * MB)
        cluster.client.entity("blob", "{s}stuck").tell("hang", {})
        wait_until(lambda: "hanging" in leaver.log())
        assert leaver.stop() == 6
        assert re.search("leaving the cluster.*'{s}stuck' of type blob lost", leaver.log())
        assert cluster.blob("{s}good", "check") == [2 * MB, 0]


def test_a_missed_deadline_names_the_entities():
    with Blobs("inline", leave_ms=2000) as cluster:
        leaver = cluster.add("a")
        cluster.add("b", "--advertise", NARROW, listen=narrow_link(cluster, 8e6))
        cluster.blob("big", "fill", size=20 * MB)
        assert leaver.stop() == 6
        assert re.search("entity.stranded.*ids=big", leaver.log())
        assert "entities big of type blob lost their state" in leaver.log()
