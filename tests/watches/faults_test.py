"""Watchers through a move, a split, a node's death and a crash of the database."""

import asyncio
import itertools

import pytest
import shardbus
from cluster import Cluster
from daemons import PATIENCE, SLOWER
from postgres import Postgres
from waiting import wait_until


def faults(cluster, server):
    def owner():
        return cluster[cluster.where("counter", "hot")["owner"]]

    def order(*words):
        wait_until(lambda: cluster.ctl(*words).returncode == 0, words)

    def crash():
        server.kill()
        server.start()

    shard = f"counter:{cluster.where('counter', 'hot')['shard']}"
    return [lambda: order("move", shard, cluster.others(owner())[0].name),
            lambda: order("split", shard), lambda: order("isolate", "counter", "hot"),
            crash, lambda: owner().kill()]


async def until(condition, tasks):
    async with asyncio.timeout(4 * PATIENCE * SLOWER):
        while not condition():
            for task in filter(asyncio.Task.done, tasks):
                task.result()
            await asyncio.sleep(0.05)


async def run(cluster, server, watchers):
    addresses = [node.address for node in cluster]
    buses = [await shardbus.connect_async(addresses[i:] + addresses[:i], timeout=PATIENCE)
             for i in range(3)]
    seen, total, writing = [-1] * watchers, 0, True

    async def follow(number):
        async for value in buses[number % 3].entity("counter", "hot").watch("get"):
            assert value > seen[number]
            seen[number] = value

    async def write():
        nonlocal total
        for number in itertools.takewhile(lambda _: writing, itertools.count(1)):
            while total < number:
                await asyncio.sleep(0.01)
                try:
                    total = await buses[0].entity("counter", "hot").ask(
                        "add", {"amount": 1}, operation=str(number))
                except shardbus.ShardbusError as error:
                    assert error.retry != "no", error

    tasks = [asyncio.create_task(job) for job in [write(), *map(follow, range(watchers))]]
    for fault in faults(cluster, server):
        await until(lambda before=total: min(seen) > before, tasks)
        await asyncio.to_thread(fault)
    await until(lambda before=total: min(seen) > before + 1, tasks)
    writing = False
    await until(lambda: tasks[0].done() and set(seen) == {total}, tasks)
    for task in tasks:
        task.cancel()
    for bus in buses:
        bus.close()
    return total


@pytest.mark.full
@pytest.mark.parametrize("watchers", [6, 10_000])
def test_no_watcher_goes_back_and_all_end_on_the_latest(watchers):
    with Postgres() as server, Cluster(
            "--store", server.new_database(), "--builtin-persistence", "state",
            "--failure-timeout", "20s", fixed=True) as cluster:
        cluster.start("a", "b", "c")
        total = asyncio.run(run(cluster, server, watchers))
        assert cluster.ask("counter", "hot", "get") == total
