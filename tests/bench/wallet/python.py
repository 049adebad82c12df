"""Measures the README's wallet in Python beside asyncpg, on a private PostgreSQL with fsync."""

import argparse
import asyncio
import itertools
import os
import pathlib
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any, NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / "support"), str(HERE.parents[2] / "bindings/python")]
import pypi  # noqa: E402
import shardbus  # noqa: E402
from cluster import Cluster  # noqa: E402
from postgres import Postgres  # noqa: E402

WALLETS, CONNECTIONS, TIMEOUT = 1000, 32, 60
UPDATE = "UPDATE wallets SET total = total + $2 WHERE id = $1 RETURNING total"
CASES = {"async": ("add_async", None), "def": ("add", None),
         "retry": ("add_async", shardbus.RetryPolicy())}
Add = Callable[[int, int], Awaitable[int]]  # takes a wallet and an amount, and gives the total


class Result(NamedTuple):
    rate: float
    client_us: float  # of CPU per write
    worker_us: float


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


async def measure(add: Add, in_flight: int, seconds: float, worker: int) -> Result:
    async def read_totals() -> list[int]:
        return await asyncio.gather(*(add(wallet, 0) for wallet in range(WALLETS)))

    async def write() -> None:
        while time.perf_counter() < start + seconds:
            wallet = next(numbers) % WALLETS
            await add(wallet, 1)
            totals[wallet] += 1

    totals, numbers = await read_totals(), itertools.count()  # which also warms up
    start, own, other = time.perf_counter(), time.process_time(), cpu_seconds(worker)
    await asyncio.gather(*(write() for _ in range(in_flight)))
    writes = next(numbers)
    result = Result(writes / (time.perf_counter() - start),
                    (time.process_time() - own) * 1e6 / writes,
                    (cpu_seconds(worker) - other) * 1e6 / writes)
    if await read_totals() != totals:
        raise SystemExit("the totals differ from the writes that were acknowledged")
    return result


async def through_asyncpg(url: str, *load: Any) -> Result:
    import asyncpg

    # A queue, because asyncpg's pool would add a round trip that resets the connection.
    idle: asyncio.LifoQueue[Any] = asyncio.LifoQueue()
    for _ in range(CONNECTIONS):
        idle.put_nowait(await asyncpg.connect(url))

    async def add(wallet: int, amount: int) -> int:
        connection = await idle.get()
        total = await connection.fetchval(UPDATE, wallet, amount)
        idle.put_nowait(connection)
        return total

    result = await measure(add, *load)
    while not idle.empty():
        await idle.get_nowait().close()
    return result


async def through_broker(address: str, case: str, *load: Any) -> Result:
    method, retry = CASES[case]
    async with await shardbus.connect_async(address, retry=retry) as bus:
        wallets = [bus.entity("wallet", str(number)) for number in range(WALLETS)]
        return await measure(lambda at, amount: wallets[at].ask(method, amount, TIMEOUT), *load)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="cases")
    parser.add_argument("--in-flight", nargs="+", type=int, default=[256, 1])
    parser.add_argument("--seconds", type=float, default=3, help="per row (default: 3)")
    options = parser.parse_args()
    sys.path.insert(0, pypi.install("asyncpg==0.32.0"))
    with Postgres() as database, Cluster() as cluster:
        if database.sql("SHOW fsync") != [["on"]]:
            raise SystemExit("the database runs without fsync")
        url = database.new_database()
        database.sql("CREATE TABLE wallets (id int PRIMARY KEY, total bigint); INSERT INTO wallets "
                     f"SELECT generate_series(0, {WALLETS - 1}), 0", url)
        node = cluster.add("a", "--store", database.new_database())
        worker = cluster.spawn(sys.executable, "-m", "shardbus", "--connect", node.address,
                               "worker", "wallet:Wallet", cwd=HERE, ready=False,
                               env={"PYTHONPATH": str(pathlib.Path(shardbus.__file__).parents[1])})
        cluster.wait(types=["wallet"])
        print("| Case | In flight | Writes/s | Ratio | Client CPU us | Worker CPU us |")
        print("|---" * 6 + "|")
        for in_flight in options.in_flight:
            load = (in_flight, options.seconds, worker.process.pid)
            rows = {"asyncpg": asyncio.run(through_asyncpg(url, *load))}
            for case in options.only:
                rows[case] = asyncio.run(through_broker(node.address, case, *load))
            for case, (rate, client_us, worker_us) in rows.items():
                print(f"| {case} | {in_flight} | {rate:,.0f} | {rate / rows['asyncpg'].rate:.2f} "
                      f"| {client_us:.0f} | {worker_us:.0f} |", flush=True)


if __name__ == "__main__":
    main()
