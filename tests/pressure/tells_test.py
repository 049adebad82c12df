"""Accepted tells reach a slow consumer. Buffers are small here; large_test.py has real sizes."""

import pytest
from raw_peer import wait_until
from sinks import BACKENDS, MIB, PATIENCE, Cluster

BUFFERED = 500


@pytest.mark.parametrize("backend, route, entities", [
    ("inline", "direct", 1), ("pool", "forwarded", 1), ("pool", "embedded", 3000),
    ("worker", "forwarded", 100)])
def test_a_slow_consumer_gets_every_accepted_tell(backend, route, entities, tmp_path):  # C4
    with Cluster(backend, tmp_path, BUFFERED) as cluster:
        sender = cluster.sender(route)
        assert sender.run(f"tell 12000 {entities} 40 0") == "ok"
        assert sender.run(f"flush {PATIENCE * 1000}") == "ok"
        for entity in {0, entities - 1}:
            cluster.expect(f"e{entity}", 12000 // entities)


@pytest.mark.parametrize("backend", BACKENDS)
def test_a_flooded_entity_stops_its_sender_and_nobody_else(backend, tmp_path):
    with Cluster(backend, tmp_path, BUFFERED) as cluster:
        gateway = cluster.gateway()
        sender, other = cluster.client("simple", gateway), cluster.client("simple", gateway)
        assert sender.run("tell 60000 1 20000 0") == "ok"  # twenty minutes of work
        wait_until(lambda: cluster.counted("delivered") > BUFFERED, "the backlog is full")
        assert sender.run("flush 300").startswith("timeout: tells that no node has confirmed yet")
        assert other.run("tell 1 1 0 0") == "ok" and other.run("flush 20000") == "ok"
        for _ in range(5):
            assert cluster.bus.entity("sink", "other").ask("get", timeout=20) == [0, 0]
        assert cluster.counted("delivered") < 60000
        assert cluster.counted("tells_dropped") == 0


def test_large_tells_are_bounded_in_bytes(tmp_path):
    with Cluster("pool", tmp_path) as cluster:
        sender = cluster.sender("forwarded")
        assert sender.run("tell 400 1 5000 1000000") == "ok"
        cluster.expect("e0", 400)
        assert max(node.memory("VmHWM") for node in cluster.nodes) < 256 * MIB


@pytest.mark.parametrize("backend, count", [("pool", 12000), ("worker", 3000)])
def test_entities_that_tell_each_other_finish(backend, count, tmp_path):
    with Cluster(backend, tmp_path, buffered=10000 if backend == "pool" else BUFFERED) as cluster:
        for _ in range(count):
            cluster.bus.entity("sink", "a").tell_wait("bounce", {"hops": 1, "to": "b", "back": "a"})
        cluster.expect("a", count)
        cluster.expect("b", count)


def test_a_worker_waits_for_its_own_slow_entity(tmp_path):
    with Cluster("worker", tmp_path, BUFFERED) as cluster:
        source = cluster.bus.entity("sink", "source")
        source.tell("flood", {"to": "slow", "count": 1_000_000, "work_us": 50_000})
        wait_until(lambda: cluster.counted("delivered") > BUFFERED, "the backlog is full")

        def stands_still():
            before = cluster.counted("delivered")
            for _ in range(20):
                assert cluster.get("other") == [0, 0]
            return cluster.counted("delivered") == before + 20
        wait_until(stands_still, "the producer waits")
        assert cluster.counted("delivered") < 100_000
        old = cluster.peers[1]
        cluster.worker(cluster.owner)
        assert old.end() == 0
        assert cluster.get("source") == [1, 0]  # the waiting handler did not cost its state
        assert cluster.counted("tells_dropped") == 0


@pytest.mark.parametrize("kind", ["smart", "simple"])
def test_a_full_backlog_survives_a_graceful_leave(kind, tmp_path):
    with Cluster("pool", tmp_path, BUFFERED) as cluster:
        gateway = cluster.gateway()
        sender = cluster.client(kind, gateway)
        assert sender.run("tell 16000 4 200 0") == "ok"
        cluster.host()
        cluster.nodes.remove(cluster.owner)
        cluster.connect(gateway)
        sender.begin("tell 4000 4 0 0")
        assert cluster.owner.end() == 0
        assert "tell_dropped" not in cluster.owner.log.read_text()
        assert sender.answer() == "ok" and sender.run(f"flush {PATIENCE * 1000}") == "ok"
        for entity in range(4):
            cluster.expect(f"e{entity}", 5000)


def test_a_handler_does_not_wait_for_room(tmp_path):
    with Cluster("pool", tmp_path, BUFFERED) as cluster:
        assert cluster.bus.entity("sink", "own").ask("fill").startswith("would_deadlock")
