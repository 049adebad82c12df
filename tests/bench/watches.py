"""Measures a lone watcher's delay, and the cost of many watchers of one durable Python entity."""

import argparse
import asyncio
import pathlib
import statistics
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "support"), str(TESTS.parent / "bindings/python")]

import shardbus  # noqa: E402
from cluster import PATIENT, Cluster  # noqa: E402
from postgres import Postgres  # noqa: E402


@shardbus.host("meter", persistence="state", shards=4)
class Meter:
    state: int = 0
    reads = 0

    async def add(self):
        self.state += 1
        return self.state

    @shardbus.read_only
    async def get(self):
        Meter.reads += 1
        return self.state

    @shardbus.read_only
    async def executions(self):
        return Meter.reads


async def lone_watcher(bus, changes):
    async def arrival(event):
        await event
        return time.perf_counter()

    meter, replies, values = bus.entity("meter", "lone"), [], []
    async with meter.watch("get") as watch:
        await watch.next()
        for _ in range(changes):
            value = asyncio.create_task(arrival(watch.next()))
            await asyncio.sleep(0.005)
            began = time.perf_counter()
            replies.append(await arrival(meter.ask("add")) - began)
            values.append(await value - began)
    reply, value = statistics.median(replies) * 1000, statistics.median(values) * 1000
    print(f"  one watcher: reply {reply:.2f} ms, value {value:.2f} ms, ratio {value / reply:.2f}")


async def crowd(bus, node, options, readers):
    name = f"read by {readers}"
    meter = bus.entity("meter", name)
    watches = [meter.watch("get") for _ in range(options.watchers)]
    await asyncio.gather(*(watch.next() for watch in watches))

    async def reach_the_end(watch):
        while await watch.next() < options.changes:
            pass

    executions, memory = await meter.ask("executions"), node.daemon.memory()
    writer = node.cluster.spawn(sys.executable, __file__, "--write", node.address, name,
                                "--changes", str(options.changes), ready=False)
    await asyncio.gather(*map(reach_the_end, watches[:readers]))
    executions, memory = await meter.ask("executions") - executions, node.daemon.memory() - memory
    await asyncio.gather(*map(reach_the_end, watches[readers:]))
    print(f"  {options.watchers} watchers, {name}: {writer.line().strip()}, "
          f"{executions} executions, {memory / 2**20:+.1f} MiB in the node")


def write(address, name, changes):
    with shardbus.connect(address) as bus:
        began = time.monotonic()
        for number in range(changes):
            time.sleep(max(0, began + number / 100 - time.monotonic()))
            bus.entity("meter", name).ask("add")
        print(f"{changes} changes in {time.monotonic() - began:.1f} s")


async def measure(store, options):
    print(store.partition(":")[0])
    with Cluster("--store", store, *PATIENT) as cluster:
        node, = cluster.start("a")
        node.attach(sys.executable, __file__, "--work", node.address, ready=False)
        cluster.wait(types=["meter"])
        async with await shardbus.connect_async(node.address) as bus:
            await lone_watcher(bus, options.changes)
            for readers in (options.watchers // 100, options.watchers):
                await crowd(bus, node, options, readers)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--watchers", type=int, default=10_000, help="at least 100")
    parser.add_argument("--changes", type=int, default=1000)
    parser.add_argument("--work", help=argparse.SUPPRESS)
    parser.add_argument("--write", nargs=2, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.work:
        shardbus.Worker(options.work, [Meter]).run()
    elif options.write:
        write(*options.write, options.changes)
    else:
        with tempfile.TemporaryDirectory() as folder, Postgres() as server:
            for store in (f"sqlite:{folder}/db", server.new_database()):
                asyncio.run(measure(store, options))


if __name__ == "__main__":
    main()
