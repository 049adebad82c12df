"""Measures writes of one key in a small and a large state, and what many of them leave stored."""

import argparse
import collections
import pathlib
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(TESTS / part) for part in ("support", "conformance", "../bindings/python")]
import shardbus  # noqa: E402
from halls import hosted, stored_bytes  # noqa: E402

SMALL, TIMEOUT = 10, 120
VALUES: dict[str, Callable[[int], Any]] = {
    "text": lambda number: f"{number:08}", "record": lambda number: {"owner": f"{number:08}"}}


class Load:
    """Fills a hall, changes one seat with each write, and knows what the hall must hold."""

    def __init__(self, hall: shardbus.Entity, size: int, values: str) -> None:
        self._value, self.writes = VALUES[values], 0
        self._seats = [[f"s{number}", self._value(0)] for number in range(size)]
        hall.ask("put", self._seats, TIMEOUT)

    def run(self, hall: shardbus.Entity, in_flight: int, seconds: float, until: float) -> float:
        """Returns the writes per second."""
        start, first = time.perf_counter(), self.writes
        waiting: collections.deque[Any] = collections.deque()
        while self.writes < until and time.perf_counter() < start + seconds:
            self.writes += 1
            seat = self._seats[self.writes * 7919 % len(self._seats)]
            seat[1] = self._value(self.writes)
            waiting.append(hall.ask_future("put", [seat], TIMEOUT))
            if len(waiting) == in_flight:
                waiting.popleft().result()
        for reply in waiting:
            reply.result()
        return (self.writes - first) / (time.perf_counter() - start)

    def check(self, hall: shardbus.Entity) -> None:
        if hall.ask("get", None, TIMEOUT) != self._seats:
            raise SystemExit("the seats differ from the writes that were acknowledged")


def rates(name: str, database: str, options: argparse.Namespace) -> None:
    with hosted(name, database) as bus:
        for kind in ("dict", "map"):
            found = []
            for size in (SMALL, options.entries):
                hall = bus.entity(kind, str(size))
                load = Load(hall, size, options.values)
                load.run(hall, 1, options.seconds / 4, float("inf"))  # warms up
                found.append(load.run(hall, options.in_flight, options.seconds, float("inf")))
                load.check(hall)
            print(f"| {name} | {kind} | {found[0]:,.0f} | {found[1]:,.0f} "
                  f"| {found[1] / found[0]:.3f} |", flush=True)


def recovery(name: str, database: str, options: argparse.Namespace) -> None:
    with hosted(name, database) as bus:
        load = Load(bus.entity("map", "a"), options.entries, options.values)
    for _ in ("before", "after"):
        state, patches = stored_bytes(database)
        with hosted(name, database) as bus:
            bus.entity("map", "other").ask("progress", None, TIMEOUT)  # starts the shard
            hall, start = bus.entity("map", "a"), time.perf_counter()
            hall.ask("progress", None, TIMEOUT)
            print(f"| {name} | {load.writes:,} | {state:,} | {patches:,} "
                  f"| {(time.perf_counter() - start) * 1e3:.0f} |", flush=True)
            load.check(hall)
            load.run(hall, 256, float("inf"), options.changes)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    languages = ["python", "typescript"]
    parser.add_argument("--only", nargs="+", choices=languages, default=languages)
    parser.add_argument("--values", choices=VALUES, default="text")
    parser.add_argument("--entries", type=int, default=20_000, help="of the large state")
    parser.add_argument("--in-flight", type=int, default=16, help="for the rates (default: 16)")
    parser.add_argument("--seconds", type=float, default=2, help="per rate; 0: measure none")
    parser.add_argument("--changes", type=int, default=30_000, help="before a recovery; 0: none")
    options = parser.parse_args()
    tables = [
        (rates, options.seconds, f"Field | Writes/s with {SMALL} | With {options.entries} | Ratio"),
        (recovery, options.changes, "Changes | Bytes of state | Bytes of patches | Recovery ms")]
    for measure, wanted, columns in tables:
        if wanted:
            print(f"\n| Worker | {columns} |\n" + "|---" * 5 + "|")
            for name in options.only:
                with tempfile.TemporaryDirectory() as folder:
                    measure(name, f"{folder}/db", options)


if __name__ == "__main__":
    main()
