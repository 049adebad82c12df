"""Backpressure at real sizes, with default limits."""

import time

import pytest
from daemons import SLOWER
from overload_test import check_overload
from sinks import MIB, Sinks

pytestmark = pytest.mark.full
LONG = 900


def timed(sender, command):
    began = time.monotonic()
    assert sender.run(command, LONG) == "ok"
    assert sender.run(f"flush {LONG * 1000}", LONG) == "ok"
    return time.monotonic() - began


def peaks(cluster):
    found = [node.daemon.memory("VmHWM") // MIB for node in cluster]
    assert SLOWER > 1 or max(found) * MIB < 256_000_000
    return found


@pytest.mark.parametrize("backend, route, entities", [
    ("inline", "direct", 1), ("pool", "forwarded", 1), ("pool", "embedded", 1000),
    ("worker", "forwarded", 100)])
def test_a_million_tells_to_a_slow_consumer(backend, route, entities):
    with Sinks("inline") as cluster:
        unhindered = 200_000 / timed(cluster.sender("direct"), "tell 200000 1 0 0")
    with Sinks(backend) as cluster:
        sender = cluster.sender(route)
        began = time.monotonic()
        timed(sender, f"tell 1000000 {entities} 50 0")
        for entity in {0, entities - 1}:
            cluster.expect(f"e{entity}", 1_000_000 // entities, LONG)
        rate = 1_000_000 / (time.monotonic() - began)
        states = [cluster.get(f"e{entity}") for entity in range(entities)]
        print(f"\n{backend}, {route}: producer {unhindered:.0f}/s, consumer {rate:.0f}/s,",
              f"peaks {peaks(cluster)} MiB")
        assert states == [[1_000_000 // entities, 0]] * entities


def test_ten_producers_of_large_tells():
    with Sinks("pool") as cluster:
        gateway = cluster.gateway()
        senders = [cluster.caller("simple", gateway) for _ in range(10)]
        for sender in senders:
            sender.write("tell 3000 1 200 30000")
        assert [sender.line(LONG) for sender in senders] == ["ok"] * 10
        cluster.expect("e0", 30000, LONG)
        print(f"\nten producers: peaks {peaks(cluster)} MiB")


@pytest.mark.parametrize("entities", [1, 100])
@pytest.mark.parametrize("route", ["plain", "retry", "http"])
def test_five_times_the_capacity_is_refused_in_time(route, entities):
    check_overload(route, entities, 5)
