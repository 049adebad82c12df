"""Measures a defined wallet beside one of `host`, in alternating rounds on one broker."""

import asyncio
import contextlib
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass

import shardbus
from shardbus.broker import Broker

WALLETS, CALLERS, CALLS_EACH, ROUNDS = 1000, 250, 16, 21
CALLS = CALLERS * CALLS_EACH


@dataclass
class WalletState:
    total: int = 0


class Wallet:
    state: WalletState

    def add(self, amount: int):
        self.state.total += amount
        return self.state.total


CLASSES = {"host": shardbus.host("host", persistence="state")(type("Hosted", (Wallet,), {})),
           "define": shardbus.define("define")(type("Defined", (Wallet,), {}))}


def cpu_seconds(pid):
    return sum(int(path.read_text().split()[0])
               for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


async def measure(bus, name, pids):
    """Returns the rate, and the microseconds of CPU per call of each process."""
    async def caller(first):
        for number in range(first, CALLS, CALLERS):
            await bus.entity(name, str(number % WALLETS)).ask("add", 1, timeout=60)

    before, start = list(map(cpu_seconds, pids)), time.perf_counter()
    await asyncio.gather(*map(caller, range(CALLERS)))
    rate = CALLS / (time.perf_counter() - start)
    used = [(cpu_seconds(pid) - old) * 1e6 / CALLS for pid, old in zip(pids, before)]
    return rate, *used, sum(used)


async def compare(broker, workers):
    rounds = {name: [] for name in CLASSES}
    async with await shardbus.connect_async(broker.address) as bus:
        for number in range(ROUNDS + 1):
            for name in sorted(CLASSES, reverse=bool(number % 2)):
                pids = ("self", broker.process.pid, workers[name].pid)
                rounds[name].append(await measure(bus, name, pids))
    titles = ("calls/s", "client us", "broker us", "worker us", "total us")
    columns = (zip(*rounds[name][1:]) for name in CLASSES)  # the first round activates the wallets
    for title, hosted, defined in zip(titles, *columns):
        low, median, high = statistics.quantiles([new / old for old, new in zip(hosted, defined)])
        print(f"{title:10} host {statistics.median(hosted):8.1f}, define "
              f"{statistics.median(defined):8.1f}, ratio {median:.2f} ({low:.2f} to {high:.2f})")


def main():
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        broker = stack.enter_context(Broker(["--store", f"sqlite:{folder}/db"]))
        workers = {name: stack.enter_context(subprocess.Popen(
            [sys.executable, __file__, broker.address, name], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE)) for name in CLASSES}
        for worker in workers.values():
            worker.stdout.readline()  # once it serves
        asyncio.run(compare(broker, workers))


if __name__ == "__main__":
    if len(sys.argv) == 1:
        main()
    else:
        with shardbus.Worker(sys.argv[1], [CLASSES[sys.argv[2]]]):
            print(flush=True)
            sys.stdin.read()
