"""Moves at real sizes and over narrow links."""

import pathlib
import re
import time

import pytest
from blobs import BACKENDS, MB, Cluster, eventually, memory
from daemons import SLOWER, free_port
from throttle import Throttle


@pytest.mark.parametrize("size", [1 * MB, 10 * MB, 100 * MB])
@pytest.mark.parametrize("backend", BACKENDS)
def test_a_state_survives_a_drain_and_a_rolling_restart(backend, size, tmp_path):
    with Cluster(backend, tmp_path) as cluster:
        members = [cluster.add("a"), cluster.add("b")]
        processes = [process for member in members for process in member.processes()]
        before = [memory(process, "VmRSS") for process in processes]
        cluster.ask("big", "fill", size=size)
        for process in processes:
            pathlib.Path(f"/proc/{process.pid}/clear_refs").write_text("5")  # resets the peak
        began = time.monotonic()
        done = cluster.drain("a")
        assert done.returncode == 0, done.stderr
        took = time.monotonic() - began
        assert cluster.ask("big", "check") == [size, 0]
        peaks = [memory(process, "VmHWM") - idle for process, idle in zip(processes, before)]
        print(f"\n{backend} {size // MB} MB: drain {took:.2f} s, peaks in MB",
              [peak // MB for peak in peaks])
        assert SLOWER > 1 or max(peaks) < 3 * size + 16 * MB  # including the entity itself
        cluster.succeed("uncordon", "a")
        for old, new in zip(reversed(members), "cd"):
            cluster.add(new)
            assert old.leave() == 0, old.log()
            assert cluster.ask("big", "check") == [size, 0]
        assert cluster.counted("states_lost") == 0


def test_a_shard_of_many_states_has_no_limit(tmp_path):
    with Cluster("worker", tmp_path) as cluster:
        cluster.add("a")
        cluster.add("b")
        entities = [f"{{s}}{number}" for number in range(3000)]
        for entity in entities:
            cluster.ask(entity, "fill", size=100_000)
        assert cluster.drain("a").returncode == 0
        assert all(cluster.ask(entity, "check") == [100_000, 0] for entity in entities)


def test_the_default_limit_refuses_a_larger_state_of_a_worker(tmp_path):
    with Cluster("worker", tmp_path) as cluster:
        cluster.add("a")
        cluster.add("b")
        cluster.ask("big", "fill", size=270 * MB)
        done = cluster.drain("a")
        assert done.returncode == 5 and re.search("'big'.*raise max_state_bytes", done.stderr)
        assert cluster.ask("big", "check") == [270 * MB, 0]


@pytest.mark.parametrize("entities", [1, 2000])
def test_a_drain_over_a_narrow_link_completes(entities, tmp_path):  # C3
    port, size = free_port(), 20 * MB // entities
    with Throttle(range(port, port + 3), 20e6), Cluster("inline", tmp_path) as cluster:
        cluster.add("a")
        cluster.add("b", f"tcp://127.0.0.1:{port}", Throttle.HOST)
        for number in range(entities):
            cluster.ask(f"{{s}}{number}", "fill", size=size)
        began = time.monotonic()
        done = cluster.drain("a")
        assert done.returncode == 0, done.stderr
        took = time.monotonic() - began
        print(f"\n20 MB in {entities} entities at 20 Mbit/s: {took:.1f} s")
        assert took > 7, "the link was too fast to outlast the coordinator's timeout"
        assert all(cluster.ask(f"{{s}}{n}", "check") == [size, 0] for n in range(entities))
        assert "undone" not in [change["why"] for change in cluster.admin("history", {})]
        assert cluster.counted("link_resets") == 0


def test_a_worker_behind_a_narrow_link_returns_its_state_as_it_stops(tmp_path):
    port = free_port()
    with Throttle([port], 20e6), Cluster("worker", tmp_path) as cluster:
        member = cluster.add("a", f"tcp://127.0.0.1:{port}")
        cluster.ask("big", "fill", size=25 * MB)
        for address in (f"tcp://{Throttle.HOST}:{port}", member.address):
            old = member.process
            member.start_worker(address)
            old.stdin.close()
            assert old.wait(60) == 0
            assert cluster.ask("big", "check") == [25 * MB, 0]


def test_a_durable_worker_recovers_a_large_state(tmp_path):
    with Cluster("worker", tmp_path, persistence="state") as cluster:
        member = cluster.add("a", flags=["--store", f"sqlite:{tmp_path}/store.db"])
        cluster.ask("big", "fill", size=10 * MB)
        old = member.process
        member.start_worker()
        old.stdin.close()
        assert old.wait(60) == 0
        assert cluster.ask("big", "check") == [10 * MB, 0]


@pytest.mark.parametrize("backend", ["pool", "worker"])
def test_a_stuck_handler_costs_no_other_state_at_a_short_deadline(backend, tmp_path):
    with Cluster(backend, tmp_path, leave_ms=3000) as cluster:
        leaver = cluster.add("a")
        cluster.add("b")
        cluster.ask("{s}good", "fill", size=2 * MB)
        cluster.client.entity("blob", "{s}stuck").tell("hang", {})
        eventually(lambda: "hanging" in leaver.log())
        assert leaver.leave() == 6
        assert re.search("leaving the cluster.*'{s}stuck' of type blob lost", leaver.log())
        assert cluster.ask("{s}good", "check") == [2 * MB, 0]


def test_a_missed_deadline_names_the_entities(tmp_path):
    port = free_port()
    with Cluster("inline", tmp_path, leave_ms=2000) as cluster:
        cluster.enter_context(Throttle(range(port, port + 3), 8e6))
        leaver = cluster.add("a")
        cluster.add("b", f"tcp://127.0.0.1:{port}", Throttle.HOST)
        cluster.ask("big", "fill", size=20 * MB)
        assert leaver.leave() == 6
        assert re.search("entity.stranded.*ids=big", leaver.log())
        assert "entities big of type blob lost their state" in leaver.log()
