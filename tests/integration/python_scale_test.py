"""Python entities in numbers that take too long for the default run."""

import asyncio
import gc
import itertools
import sys

import pytest
import shardbus
from python_cluster import WorkerCluster
from raw_peer import wait_until

pytestmark = pytest.mark.full


async def ask_all(address, type_name, ids, **options):
    async def caller(bus):
        return sum([await bus.entity(type_name, str(key)).ask("add", timeout=60) for key in ids])

    async with await shardbus.connect_async(address, **options) as bus:
        return sum(await asyncio.gather(*(caller(bus) for _ in range(200))))


@shardbus.host("visit", shards=16, max_active=1000)
class Visit:
    flushed = 0

    def __init__(self, ctx):
        self.ctx = ctx
        self.count = 0

    async def add(self):
        self.count += 1
        return self.count

    @shardbus.on_deactivate
    async def flush(self, reason):
        Visit.flushed += self.count * (reason == "evicted")

    def flood(self, count):
        for _ in range(count):
            self.ctx.entity("visit", "sink").tell("add")
        return self.ctx.entity("visit", "sink").ask("add", timeout=500)

    def save(self):
        return self.count

    def load(self, count):
        self.count = count


def test_100000_ids_pass_through_max_active_in_flat_memory():
    blocks = []
    with WorkerCluster([Visit]) as cluster:
        for ids in (range(10_000), range(10_000, 100_000)):
            assert asyncio.run(ask_all(cluster.address, "visit", iter(ids))) == len(ids)
            wait_until(lambda ids=ids: Visit.flushed == ids.stop - 1000, "the rest is evicted")
            gc.collect()
            blocks.append(sys.getallocatedblocks())
    print("allocated blocks:", blocks)
    assert blocks[1] < 1.1 * blocks[0]


def test_an_entity_floods_another_of_the_same_worker():
    with WorkerCluster([Visit]) as cluster:
        source = cluster.client.entity("visit", "source")
        assert source.ask("flood", 30_000, timeout=500) == 30_001


def test_retried_increments_apply_once_while_shards_move():
    async def main(cluster):
        ids = (number % 100 for number in range(20_000))
        retry = shardbus.RetryPolicy(attempt_timeout=0.05)
        load = asyncio.create_task(ask_all(cluster.address, "visit", ids, retry=retry))
        for name in itertools.takewhile(lambda _: not load.done(), itertools.cycle("ab")):
            for command in ("drain", "uncordon"):
                await asyncio.to_thread(cluster.command, command, name)
        return await load

    with WorkerCluster([Visit]) as cluster:
        cluster.join("b")
        assert asyncio.run(main(cluster)) == 100 * sum(range(1, 201))
