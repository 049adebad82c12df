"""Followers through moves, splits, restarts, kills and a change of database."""

import asyncio
import itertools

import pytest
import shardbus
from cluster import Cluster
from postgres import Postgres
from rooms import TIMEOUT
from waiting import wait_until


def faults(cluster, server, first):
    def owner():
        return cluster[cluster.where("counter", "0")["owner"]]

    def order(*words):
        wait_until(lambda: cluster.ctl(*words).returncode == 0, words)

    def change_database():
        second = server.new_database().replace(f":{server.password}", "")
        order("store", "add", "second", second, "--store", first)
        order("store", "move", "counter", "--to", "second", "--store", first)
        order("store", "move", "counter", "--drop-source", "--store", first)

    def crash():
        server.kill()
        server.start()

    shard = f"counter:{cluster.where('counter', '0')['shard']}"
    return [lambda: order("move", shard, cluster.others(owner())[0].name),
            lambda: order("split", shard), lambda: order("isolate", "counter", "0"),
            change_database, lambda: owner().restart(kill=False), crash, lambda: owner().kill()]


async def run(cluster, planned, entities):
    addresses = [node.address for node in cluster]
    buses = [await shardbus.connect_async(addresses[i:] + addresses[:i], timeout=TIMEOUT)
             for i in range(3)]
    written, seen, writing = [0] * entities, {}, True

    async def follow(bus, entity):
        async for one in bus.entity("counter", str(entity)).follow():
            seen[bus, entity] = seen.get((bus, entity), 0) + 1
            assert one.revision == seen[bus, entity]

    async def write(entity):
        while writing:
            number = written[entity] + 1
            while written[entity] < number:
                await asyncio.sleep(entities / 200)
                try:
                    written[entity] = await buses[0].entity("counter", str(entity)).ask(
                        "add", {"amount": 1}, operation=str(number))
                except shardbus.ShardbusError as error:
                    assert error.retry != "no", error

    async def reach(goals):
        async with asyncio.timeout(2 * TIMEOUT):
            while any(seen.get(pair, 0) < goals[pair[1]] for pair in pairs):
                for task in filter(asyncio.Task.done, followers + writers):
                    task.result()
                await asyncio.sleep(0.05)

    pairs = list(itertools.product(buses, range(entities)))
    followers = [asyncio.create_task(follow(*pair)) for pair in pairs]
    writers = [asyncio.create_task(write(entity)) for entity in range(entities)]
    for fault in [*planned, lambda: None]:
        await reach([count + 2 for count in written])
        await asyncio.to_thread(fault)
    writing = False
    await asyncio.gather(*writers)
    await reach(written)
    assert seen == {pair: written[pair[1]] for pair in pairs}
    for task in followers:
        task.cancel()
    for bus in buses:
        bus.close()


@pytest.mark.full
@pytest.mark.parametrize("entities", [4, 500])
def test_every_follower_gets_each_event_once_and_in_order(entities, monkeypatch):
    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        first = server.new_database()
        with Cluster("--store", first, "--builtin-persistence=events", "--failure-timeout=20s",
                     fixed=True) as cluster:
            cluster.start("a", "b", "c")
            asyncio.run(run(cluster, faults(cluster, server, first), entities))
