"""Accepted tells reach a slow consumer. Buffers are small here; large_test.py has real sizes."""

import pytest
from sinks import BACKENDS, MIB, PATIENCE, Sinks
from waiting import wait_until

BUFFERED = 500


@pytest.mark.parametrize("backend, route, entities", [
    ("inline", "direct", 1), ("pool", "forwarded", 1),
    pytest.param("pool", "embedded", 3000, marks=pytest.mark.full),
    pytest.param("worker", "forwarded", 100, marks=pytest.mark.full)])
def test_a_slow_consumer_gets_every_accepted_tell(backend, route, entities):  # C4
    with Sinks(backend, BUFFERED) as cluster:
        sender = cluster.sender(route)
        assert sender.run(f"tell 12000 {entities} 40 0") == "ok"
        assert sender.run(f"flush {PATIENCE * 1000}") == "ok"
        for entity in {0, entities - 1}:
            cluster.expect(f"e{entity}", 12000 // entities)


@pytest.mark.parametrize("backend", BACKENDS)
def test_a_flooded_entity_stops_its_sender_and_nobody_else(backend):
    with Sinks(backend, BUFFERED) as cluster:
        gateway = cluster.gateway()
        sender, other = cluster.caller("simple", gateway), cluster.caller("simple", gateway)
        assert sender.run("tell 60000 1 20000 0") == "ok"  # twenty minutes of work
        wait_until(lambda: cluster.counted("delivered") > BUFFERED, "the backlog is full")
        assert sender.run("flush 300").startswith("timeout: tells that no node has confirmed yet")
        assert other.run("tell 1 1 0 0") == "ok" and other.run("flush 20000") == "ok"
        for _ in range(5):
            assert cluster.client.entity("sink", "other").ask("get", timeout=20) == [0, 0]
        assert cluster.counted("delivered") < 60000
        assert cluster.counted("tells_dropped") == 0


@pytest.mark.full
def test_large_tells_are_bounded_in_bytes():
    with Sinks("pool") as cluster:
        sender = cluster.sender("forwarded")
        assert sender.run("tell 400 1 5000 1000000") == "ok"
        cluster.expect("e0", 400)
        assert max(node.daemon.memory("VmHWM") for node in cluster) < 256 * MIB


@pytest.mark.full
@pytest.mark.parametrize("backend, count", [("pool", 12000), ("worker", 3000)])
def test_entities_that_tell_each_other_finish(backend, count):
    with Sinks(backend, buffered=10000 if backend == "pool" else BUFFERED) as cluster:
        first = cluster.client.entity("sink", "a")
        for _ in range(count):
            first.tell_wait("bounce", {"hops": 1, "to": "b", "back": "a"})
        cluster.expect("a", count)
        cluster.expect("b", count)


@pytest.mark.full
def test_a_worker_waits_for_its_own_slow_entity():
    with Sinks("worker", BUFFERED) as cluster:
        source = cluster.client.entity("sink", "source")
        source.tell("flood", {"to": "slow", "count": 1_000_000, "work_us": 50_000})
        wait_until(lambda: cluster.counted("delivered") > BUFFERED, "the backlog is full")

        def stands_still():
            before = cluster.counted("delivered")
            for _ in range(20):
                assert cluster.get("other") == [0, 0]
            return cluster.counted("delivered") == before + 20
        wait_until(stands_still, "the producer waits")
        assert cluster.counted("delivered") < 100_000
        old = cluster.owner.helpers[0]
        cluster.add_worker(cluster.owner)
        old.write("stop")
        assert old.wait(PATIENCE) == 0
        assert cluster.get("source") == [1, 0]  # the waiting handler did not cost its state
        assert cluster.counted("tells_dropped") == 0


@pytest.mark.full
@pytest.mark.parametrize("kind", ["smart", "simple"])
def test_a_full_backlog_survives_a_graceful_leave(kind):
    with Sinks("pool", BUFFERED) as cluster:
        gateway = cluster.gateway()
        sender = cluster.caller(kind, gateway)
        assert sender.run("tell 16000 4 200 0") == "ok"
        cluster.host()
        sender.write("tell 4000 4 0 0")
        assert cluster.owner.stop(PATIENCE) == 0
        assert "tell_dropped" not in cluster.owner.log()
        assert sender.line(PATIENCE) == "ok" and sender.run(f"flush {PATIENCE * 1000}") == "ok"
        for entity in range(4):
            cluster.expect(f"e{entity}", 5000)


def test_a_handler_does_not_wait_for_room():
    with Sinks("pool", BUFFERED) as cluster:
        assert cluster.client.entity("sink", "own").ask("fill").startswith("would_deadlock")
