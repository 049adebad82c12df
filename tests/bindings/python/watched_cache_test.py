"""A ReadCache that is fed by watches, against a scripted node."""

import gc

import pytest
import shardbus
from daemons import PATIENCE
from waiting import wait_until
from watch_broker import WatchBroker


@pytest.fixture(name="node")
def fixture_node():
    with WatchBroker() as node, shardbus.connect(node.address, timeout=PATIENCE) as node.bus:
        yield node


def counter(cache, node, name="a"):
    return cache.wrap(node.bus.entity("counter", name), ["get"])


def read(cache, node, name="a"):
    return counter(cache, node, name).ask("get", timeout=PATIENCE)


def settle(node):
    """Returns once the client has read what the node sent, and the node its response."""
    for _ in range(2):
        node.bus.entity("echo", "e").ask("say", timeout=PATIENCE)


def test_an_entry_follows_its_watch_but_a_late_value_hides_no_own_write(node):
    cache = shardbus.ReadCache(ttl=0, watch=True)
    assert read(cache, node) == 0
    node.give(1)
    node.wait_asked()
    assert (read(cache, node), cache.stats().asks) == (1, 1)
    counter(cache, node).tell("add", {"amount": 5})
    assert read(cache, node) == 5
    assert node.give(2)[3] is not None  # the ask of the first watch
    settle(node)
    assert (read(cache, node), cache.stats().asks, len(node.waiting)) == (5, 2, 1)


@pytest.mark.parametrize("fault", [
    lambda node: node.fail(shardbus.NotAuthorised), lambda node: node.fail(shardbus.Unreachable),
    lambda node: node.give(bytes(2000)), WatchBroker.vanish, lambda node: node.bus.close()])
def test_an_entry_that_cannot_be_kept_current_is_dropped(node, fault):
    cache = shardbus.ReadCache(watch=True, max_bytes=1000)
    read(cache, node)
    node.wait_asked()
    assert cache.stats().entries == 1
    fault(node)
    wait_until(lambda: (cache.stats().entries, cache.stats().bytes) == (0, 0))


def test_evictions_close_watches(node):
    cache = shardbus.ReadCache(watch=True, max_entries=2, max_bytes=1000)
    for count, name in enumerate("abc", 1):
        read(cache, node, name)
        node.wait_asked(count)
    node.wait_withdrawn(1)
    for _ in "abc":
        node.give(bytes(600))
        settle(node)
    node.wait_withdrawn(2)
    assert read(cache, node, "c") == bytes(600) and cache.stats().entries == 1
    cache.clear()
    node.wait_withdrawn(3)


def test_the_watches_of_a_collected_cache_end(node):
    read(shardbus.ReadCache(watch=True), node)
    settle(node)
    gc.collect()
    node.give(1)
    settle(node)
    assert not node.waiting
