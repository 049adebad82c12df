"""For bin/quickstart: kills a broker with a SQLite store in mid-load, restarts it, and counts."""

from __future__ import annotations

import argparse
import asyncio
import collections
import contextlib
import itertools
import json
import logging
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

import shardbus

IDS = [f"counter-{number}" for number in range(1000)]
IN_FLIGHT = 256
TIMEOUT = 30


@contextlib.contextmanager
def broker(options: argparse.Namespace) -> Iterator[tuple[str, Callable[[], None]]]:
    """Yields its address and a function that kills it."""
    command = [options.broker, "--name", "solo", "--cluster", options.cluster,
               "--listen", "tcp://127.0.0.1:0", "--store", f"sqlite:{options.folder}/solo.db",
               "--builtin-persistence", "state"]
    path = options.folder / "solo.log"
    with path.open("a") as log, subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=log, text=True) as process:
        try:
            assert process.stdout is not None
            fields = dict(word.split("=", 1) for word in process.stdout.readline().split()[1:])
            if "listen" not in fields:
                sys.exit(f"error: the broker did not start: {path.read_text().strip()}")
            yield fields["listen"], process.kill
        finally:
            process.kill()


class Load:
    """Adds 1 to each counter in turn, and records how each ask ended."""

    def __init__(self) -> None:
        self.acknowledged: collections.Counter[str] = collections.Counter()
        self.unknown: collections.Counter[str] = collections.Counter()
        self._ids = itertools.cycle(IDS)
        self._killed = False

    async def run(self, address: str, seconds: float, kill: Callable[[], None]) -> None:
        async with await shardbus.connect_async(address, timeout=TIMEOUT) as bus:
            senders = asyncio.gather(*(self._send(bus) for _ in range(IN_FLIGHT)))
            await asyncio.wait([senders], timeout=seconds)
            while len(self.acknowledged) < len(IDS) and not senders.done():
                await asyncio.sleep(0.01)
            self._killed = True
            kill()
        await senders

    async def _send(self, bus: shardbus.AsyncClient) -> None:
        while not self._killed:
            name = next(self._ids)
            try:
                await bus.entity("counter", name).ask_async("add", {"amount": 1}, timeout=TIMEOUT)
                self.acknowledged[name] += 1
            except shardbus.ShardbusError as error:
                if not self._killed:
                    raise
                self.unknown[name] += error.may_have_happened


def read_counts(address: str) -> dict[str, int]:
    with shardbus.connect(address, timeout=TIMEOUT) as bus:
        asks = [bus.entity("counter", name).ask_future("get", timeout=TIMEOUT) for name in IDS]
        return {name: ask.result() for name, ask in zip(IDS, asks)}


def run(options: argparse.Namespace) -> bool:
    print("\n== one broker on SQLite, killed by SIGKILL in mid-load and restarted", flush=True)
    load = Load()
    with broker(options) as (address, kill):
        asyncio.run(load.run(address, options.seconds / 3, kill))
    began = time.monotonic()
    with broker(options) as (address, _):
        counts = read_counts(address)
        took_ms = (time.monotonic() - began) * 1000

    surplus = {name: counts[name] - load.acknowledged[name] for name in IDS}
    wrong = [name for name in IDS if not 0 <= surplus[name] <= load.unknown[name]]
    figures = {"counters": len(IDS), "acknowledged": sum(load.acknowledged.values()),
               "unknown": sum(load.unknown.values()), "counted": sum(counts.values()),
               "lost": -sum(min(0, one) for one in surplus.values()),
               "wrong_counters": len(wrong), "all_answered_ms": took_ms}
    print(f"additions acknowledged               {figures['acknowledged']:7}\n"
          f"in flight, outcome unknown           {figures['unknown']:7}\n"
          f"counted after the restart            {figures['counted']:7}\n"
          f"every entity answered again after    {took_ms:7.1f} ms\n"
          f"counts intact: {len(IDS) - len(wrong)} of {len(IDS)} "
          f"({figures['lost']} acknowledged additions lost)")
    for name in wrong[:10]:
        print(f"  wrong: {name}: {counts[name]} counted, {load.acknowledged[name]} acknowledged")
    # A pipe or terminal has received the cluster's figures already, and cannot be read back.
    if options.json and options.json.is_file() and not options.json.samefile("/dev/stdout"):
        earlier = json.loads(options.json.read_text())
        options.json.write_text(json.dumps({**earlier, "sqlite": figures}, indent=2))
    return not wrong


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--broker", required=True, help="path of shardbusd")
    parser.add_argument("--cluster", required=True)
    parser.add_argument("--folder", required=True, type=pathlib.Path, help="for data and the log")
    parser.add_argument("--seconds", required=True, type=float, help="the load lasts a third")
    parser.add_argument("--json", type=pathlib.Path, help="file to add the figures to")
    logging.getLogger("shardbus").setLevel(logging.ERROR)  # the lost connection is intended
    try:
        return 0 if run(parser.parse_args()) else 1
    except shardbus.ShardbusError as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
