"""The Python wallet's worker and client. run.py describes the arguments and the input."""

import asyncio
import itertools
import sys
import time

import shardbus
from wallet import Wallet

WALLETS, TIMEOUT = 1000, 60


async def write_for(wallets: list[shardbus.AsyncEntity], totals: list[int], line: str) -> None:
    writers, seconds = map(float, line.split())
    start, numbers = time.perf_counter(), itertools.count()

    async def write() -> None:
        for number in numbers:
            await wallets[number % WALLETS].ask("add_async", 1, TIMEOUT)
            totals[number % WALLETS] += 1
            if time.perf_counter() >= start + seconds:
                return

    await asyncio.gather(*(write() for _ in range(int(writers))))
    print(next(numbers), time.perf_counter() - start, flush=True)


async def call(address: str) -> None:
    async with await shardbus.connect_async(address, timeout=TIMEOUT) as bus:
        wallets = [bus.entity("wallet", str(number)) for number in range(WALLETS)]
        totals = [0] * WALLETS
        print("ready", flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            await write_for(wallets, totals, line)
        if await asyncio.gather(*(one.ask("add_async", 0, TIMEOUT) for one in wallets)) != totals:
            raise SystemExit("the totals differ from the writes that were acknowledged")


if __name__ == "__main__":
    if sys.argv[1] == "worker":
        print("ready", flush=True)
        shardbus.Worker(sys.argv[2], [Wallet]).run()
    else:
        asyncio.run(call(sys.argv[2]))
