"""The Python side of `shardbusctl bench io`. Arguments: a package folder, a role, its arguments."""

import asyncio
import bisect
import itertools
import json
import signal
import sys
import time
from collections.abc import Awaitable, Iterator, Sequence

QUEUES = 256
TIMEOUT = 300
WINDOW = 2000  # asks in flight from the Python client, whose send queue cannot hold them all


class Counter:
    """Reads before the wait and writes after it, so that overlapping handlers show."""

    def __init__(self, ctx: object) -> None:
        self.count = 0

    async def one(self, number: int) -> bool:
        expected = self.count
        await asyncio.sleep(0.001)
        self.count = expected + 1
        return number == expected


def make_keys(messages: int, keys: int, zipf: int) -> list[int]:
    """Gives the same list as io_keys in io_load.cpp."""
    if not zipf:
        return [i % keys for i in range(messages)]
    cumulative = list(itertools.accumulate((key + 1) ** -1.1 for key in range(keys)))
    modulus = 2**31 - 1
    draws = (pow(48271, i + 1, modulus) / modulus for i in range(messages))  # std::minstd_rand
    return [bisect.bisect_left(cumulative, draw * cumulative[-1]) for draw in draws]


def numbered(keys: list[int]) -> Iterator[tuple[int, int]]:
    numbers = {key: itertools.count() for key in keys}
    return iter([(key, next(numbers[key])) for key in keys])


def report(keys: list[int], start: float, replies: Sequence[object]) -> None:
    seconds = time.perf_counter() - start
    errors = len(keys) - sum(isinstance(reply, bool) for reply in replies)
    print(json.dumps([seconds, errors, replies.count(False), sum(keys)]), flush=True)


async def baseline(keys: list[int]) -> None:
    loop = asyncio.get_running_loop()
    queues = [asyncio.Queue[tuple[int, int, asyncio.Future[bool]]]() for _ in range(QUEUES)]
    counters = {key: Counter(None) for key in keys}

    async def consume(index: int) -> None:
        while True:
            key, number, reply = await queues[index].get()
            reply.set_result(await counters[key].one(number))

    def ask(key: int, number: int) -> Awaitable[bool]:
        reply = loop.create_future()
        queues[key % QUEUES].put_nowait((key, number, reply))
        return reply

    consumers = [asyncio.create_task(consume(index)) for index in range(QUEUES)]
    messages = numbered(keys)
    start = time.perf_counter()
    replies = list(itertools.starmap(ask, messages))
    report(keys, start, [await reply for reply in replies])
    for consumer in consumers:
        consumer.cancel()


async def client(keys: list[int], address: str) -> None:
    import shardbus

    async with await shardbus.connect_async(address) as bus:
        await bus.entity("io", "first").ask("one", 0)
        entities = {key: bus.entity("io", str(key)) for key in set(keys)}
        messages = numbered(keys)
        replies = []

        async def call() -> None:
            for key, number in messages:
                try:
                    replies.append(await entities[key].ask("one", number, timeout=TIMEOUT))
                except shardbus.ShardbusError as error:
                    replies.append(error)

        start = time.perf_counter()
        await asyncio.gather(*(call() for _ in range(WINDOW)))
        report(keys, start, replies)


def worker(address: str, shards: str) -> None:
    import shardbus

    with shardbus.Worker(address, [shardbus.host("io", shards=int(shards))(Counter)]):
        print("ready", flush=True)
        signal.pause()


def probe() -> None:
    try:
        __import__("shardbus")
        print("ready")
    except ImportError as error:
        print(error)


def main(package_folder: str, role: str, *arguments: str) -> None:
    if package_folder:
        sys.path.append(package_folder)
    if role == "probe":
        probe()
    elif role == "worker":
        worker(*arguments)
    else:
        keys = make_keys(*map(int, arguments[:3]))
        asyncio.run(baseline(keys) if role == "baseline" else client(keys, arguments[3]))


if __name__ == "__main__":
    main(*sys.argv[1:])
