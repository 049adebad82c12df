"""Measures 10,000 asks over 1,000 keys with 1 ms of awaited I/O each, beside plain asyncio."""

from __future__ import annotations

import asyncio
import pathlib
import statistics
import subprocess
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

import shardbus

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "support"))
from daemons import Daemon  # noqa: E402

KEYS, ASKS_PER_KEY, QUEUES, RUNS = 1000, 10, 256, 5


@shardbus.host("io", shards=QUEUES)
class Counter:
    def __init__(self, ctx: object) -> None:
        self.count = 0

    async def add(self) -> int:
        await asyncio.sleep(0.001)
        self.count += 1
        return self.count


async def rate(ask: Callable[[int], Awaitable[int]]) -> float:
    async def caller(key: int) -> None:
        for count in range(1, ASKS_PER_KEY + 1):
            assert await ask(key) == count

    start = time.perf_counter()
    await asyncio.gather(*map(caller, range(KEYS)))
    return KEYS * ASKS_PER_KEY / (time.perf_counter() - start)


async def in_process() -> float:
    queues: list[asyncio.Queue[Any]] = [asyncio.Queue(KEYS) for _ in range(QUEUES)]
    counters = [Counter(None) for _ in range(KEYS)]

    async def consume(queue: asyncio.Queue[Any]) -> None:
        while True:
            key, reply = await queue.get()
            reply.set_result(await counters[key].add())

    def ask(key: int) -> Awaitable[int]:
        reply = asyncio.get_running_loop().create_future()
        queues[key % QUEUES].put_nowait((key, reply))
        return reply

    consumers = [asyncio.create_task(consume(queue)) for queue in queues]
    result = await rate(ask)
    for consumer in consumers:
        consumer.cancel()
    return result


async def through_broker(address: str, run: int) -> float:
    async with await shardbus.connect_async(address) as bus:
        entities = [bus.entity("io", f"{run}-{key}") for key in range(KEYS)]
        return await rate(lambda key: entities[key].ask("add", timeout=60))


def main() -> None:
    def worker_cpu() -> float:
        print(file=worker.stdin, flush=True)
        return float(worker.stdout.readline())

    def measure(run: int) -> tuple[float, ...]:
        start = time.process_time()
        plain = asyncio.run(in_process())
        middle, before = time.process_time(), worker_cpu()
        broker = asyncio.run(through_broker(node.address, run))
        seconds = (middle - start, time.process_time() - middle, worker_cpu() - before)
        return (plain, broker, *(part * 1e6 / (KEYS * ASKS_PER_KEY) for part in seconds))

    with Daemon() as node, subprocess.Popen(
            [sys.executable, __file__, node.ready().address], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True) as worker:
        worker_cpu()  # waits until it serves
        plain, broker, *cpu = map(statistics.median, zip(*map(measure, range(RUNS))))
    print(f"asyncio {plain:,.0f}/s, broker {broker:,.0f}/s, ratio {broker / plain:.3f}")
    print(f"CPU per ask: asyncio {cpu[0]:.1f} us, client {cpu[1]:.1f} us, worker {cpu[2]:.1f} us")


if __name__ == "__main__":
    if len(sys.argv) == 1:
        main()
    else:
        with shardbus.Worker(sys.argv[1], [Counter]):
            for _ in sys.stdin:
                print(time.process_time(), flush=True)
