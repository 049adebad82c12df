"""The wallet with shardbus and with asyncpg. run.py describes the arguments and the input."""

import asyncio
import itertools
import sys
import time
from collections.abc import Awaitable, Callable

import shardbus
from wallet import DistantWallet, ViewedWallet, Wallet

TYPES = ["wallet"] * 1000 + ["viewed", "distant"]  # by wallet
CONNECTIONS, TIMEOUT = 32, 60
UPDATE = "UPDATE wallets SET total = total + $2 WHERE id = $1 RETURNING total"
Add = Callable[[int, int, int], Awaitable[int]]  # takes writer, wallet and amount; gives the total


async def write_for(add: Add, totals: list[int], line: str) -> None:
    *counts, seconds = line.split()
    writers, first, count = map(int, counts)
    start, numbers = time.perf_counter(), itertools.count()
    end = start + float(seconds)

    async def write(writer: int) -> None:
        for number in numbers:
            wallet = first + number % count
            await add(writer, wallet, 1)
            totals[wallet] += 1
            if time.perf_counter() >= end:
                return

    await asyncio.gather(*map(write, range(writers)))
    print(next(numbers), time.perf_counter() - start, flush=True)


async def measure(add: Add) -> None:
    totals = [0] * len(TYPES)
    print("ready", flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        await write_for(add, totals, line)
    for wallet, writes in enumerate(totals):
        if (total := await add(0, wallet, 0)) != writes:
            raise SystemExit(f"wallet {wallet} has {total} after {writes} writes")


async def through_broker(address: str) -> None:
    async with await shardbus.connect_async(address, timeout=TIMEOUT) as bus:
        wallets = [bus.entity(name, str(wallet)) for wallet, name in enumerate(TYPES)]
        await measure(lambda _, wallet, amount: wallets[wallet].ask("add_async", amount, TIMEOUT))


async def through_driver(url: str) -> None:
    import asyncpg

    links = [await asyncpg.connect(url) for _ in range(CONNECTIONS)]
    await measure(lambda writer, wallet, amount: links[writer].fetchval(UPDATE, wallet, amount))


if __name__ == "__main__":
    role, target = sys.argv[1:3]
    if role == "worker":
        with shardbus.Worker(sys.argv[3], [DistantWallet]):
            print("ready", flush=True)
            shardbus.Worker(target, [Wallet, ViewedWallet]).run()
    else:
        asyncio.run(through_driver(target) if role == "sql" else through_broker(target))
