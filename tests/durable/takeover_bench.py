#!/usr/bin/env python3
"""Kills one of three owners, and times until all its entities have answered with the right state.

Starts a private PostgreSQL server and brokers with default settings, from build/release/bin or
SHARDBUS_BIN_DIR. The time runs from SIGKILL to the last reply at a Python client. Prints JSON.
Exits with 1 if a state is wrong; slowness is only reported.
"""

import argparse
import asyncio
import json
import pathlib
import signal
import statistics
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += map(str, (TESTS / "chaos", TESTS / "support", TESTS.parent / "bindings/python"))

import shardbus  # noqa: E402  (from the folders above)
from daemons import PATIENCE  # noqa: E402
from load import is_transient  # noqa: E402
from nodes import DurableCluster  # noqa: E402
from postgres import Postgres  # noqa: E402
from stored import Database  # noqa: E402

GOAL_MS = 500


async def measure(victim, survivor, totals):
    """Gives the milliseconds and the number of wrong states."""
    window = asyncio.Semaphore(1024)

    async def add(name):
        async with window:
            amount = sum(name.encode())
            await bus.entity("counter", name).ask("add", {"amount": amount}, PATIENCE)
            totals[name] += amount

    async def is_wrong(name):
        async with window:
            while True:
                try:
                    return await bus.entity("counter", name).ask("get") != totals[name]
                except shardbus.ShardbusError as error:
                    if not is_transient(error) or time.monotonic() > killed + PATIENCE:
                        raise
                    await asyncio.sleep(0.005)

    owned = [name for name in victim.owned("counter", len(totals)) if name in totals]
    async with await shardbus.connect_async(survivor.address) as bus:
        await asyncio.gather(*map(add, totals))
        killed = time.monotonic()
        victim.send(signal.SIGKILL)
        wrong = sum(await asyncio.gather(*map(is_wrong, owned)))
        return round((time.monotonic() - killed) * 1000, 1), wrong


def run(cluster, options):
    totals = {f"id-{number}": 0 for number in range(options.entities)}
    figures = {**vars(options), "goal_ms": GOAL_MS, "wrong": 0}
    for role in ("coordinator", "other"):
        times = []
        for _ in range(options.rounds):
            coordinator = cluster[1].poll("status")["coordinator"]
            victim = next(member for member in cluster.members
                          if (member.name == coordinator) == (role == "coordinator"))
            took, wrong = asyncio.run(measure(victim, cluster.others(victim)[0], totals))
            times.append(took)
            figures["wrong"] += wrong
            victim.wait_ended()
            victim.start()
            cluster.wait_settled()
        figures[role] = {"median_ms": statistics.median(times), "max_ms": max(times), "ms": times}
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--entities", type=int, default=1000, help="in all (default 1000)")
    parser.add_argument("--rounds", type=int, default=5, help="kills per role (default 5)")
    parser.add_argument("--persistence", choices=["state", "events"], default="state")
    options = parser.parse_args()
    if options.entities < 100 or options.rounds < 1:
        parser.error("use at least 100 entities and 1 round")
    with Postgres() as server, tempfile.TemporaryDirectory() as logs, DurableCluster(
            3, logs, Database(server), persistence=options.persistence) as cluster:
        figures = run(cluster, options)
    print(json.dumps(figures))
    return 1 if figures["wrong"] else 0


if __name__ == "__main__":
    sys.exit(main())
