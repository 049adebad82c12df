"""SIGTERM lets a lone broker's workers finish the accepted tells, or the exit counts the rest."""

import asyncio

import pytest
import shardbus
from cluster import Cluster


@shardbus.host("ledger", shards=2, persistence="state")
class Ledger:
    def __init__(self, ctx):
        self.entries = 0

    async def add(self, seconds):
        await asyncio.sleep(seconds)
        self.entries += 1
        return self.entries

    def save(self):
        return self.entries

    def load(self, state):
        self.entries = state


@pytest.fixture(name="cluster")
def fixture_cluster(tmp_path):
    with Cluster("--builtin-types", "false", "--store", f"sqlite:{tmp_path}/store.db") as cluster:
        yield cluster


def stop_with_backlog(cluster, tells, seconds):
    cluster.start("a")
    node = cluster["a"]
    with shardbus.Worker([node.address], [Ledger]), shardbus.connect(node.address) as bus:
        ledger = bus.entity("ledger", "x")
        ledger.ask("add", {"seconds": 0}, timeout=20)
        for _ in range(tells):
            ledger.tell("add", {"seconds": seconds})
        bus.flush()
        return node.stop()


def test_every_flushed_tell_is_stored(cluster):
    cluster.flags += ("--leave-timeout", "60s")
    assert stop_with_backlog(cluster, 60, 0.1) == 0
    cluster.start("a")
    address = cluster["a"].address
    with shardbus.Worker([address], [Ledger]), shardbus.connect(address) as bus:
        assert bus.entity("ledger", "x").ask("add", {"seconds": 0}, timeout=20) == 62


@pytest.mark.full
def test_the_exit_counts_the_tells_that_the_deadline_cut_off(cluster):
    cluster.flags += ("--leave-timeout", "300ms")
    assert stop_with_backlog(cluster, 9, 3600) == 6
    assert "9 of the accepted messages" in cluster["a"].log()
