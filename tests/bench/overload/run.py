#!/usr/bin/env python3
"""Measures a broker under more load than it can handle, and an ask beside a large backlog."""

import argparse
import multiprocessing
import pathlib
import statistics
import sys
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path += [str(ROOT / one) for one in ("tests/support", "tests/bench/growth", "bindings/python")]
import backlog  # noqa: E402
import chart  # noqa: E402
import open_loop  # noqa: E402
from daemons import BIN  # noqa: E402
from open_loop import CASES  # noqa: E402
from outcomes import ANSWERED  # noqa: E402
from postgres import Postgres  # noqa: E402

PROCESSES = multiprocessing.get_context("spawn")  # a fork would share this one's range of ports


def side_by_side(measure: Callable[..., Any], names: list[str],
                 options: argparse.Namespace) -> dict[str, Any]:
    """Leaves out a case that fails, and prints its error."""
    with Postgres() as database, ProcessPoolExecutor(len(names), PROCESSES) as pool:
        runs = {name: pool.submit(measure, name, database.new_database(), options)
                for name in names}
    for name, run in runs.items():
        if run.exception():
            print(f"{name} failed: {run.exception()!r}", file=sys.stderr)
    return {name: run.result() for name, run in runs.items() if not run.exception()}


def print_table(columns: list[str], rows: list[list[object]]) -> None:
    for cells in (columns, ["---"] * len(columns), *rows):
        print(f"| {' | '.join(map(str, cells))} |")
    print(flush=True)


def print_curves(curves: dict[str, open_loop.Curve], options: argparse.Namespace) -> None:
    print(f"Deadlines are {options.deadline:g} s. Each load is measured for {options.seconds:g} s, "
          f"after a warm-up of {options.warm_up:g} s at that load.\n")
    print_table(
        ["Case", "Load", "Answers in time", "Refusals within 100 ms", "Attempts per ask",
         "Sender's lag, ms", "Errors"],
        [[name, f"{point.load:g}", f"{point.answers:.2f}",
          "" if point.prompt is None else f"{point.prompt:.2f}", f"{point.attempts:.1f}",
          f"{point.lag * 1000:.0f}",
          ", ".join(f"{count} {error}" for error, count in sorted(point.errors.items()))]
         for name, curve in curves.items() for point in curve.points])
    print_table(["Case", "Capacity, asks/s", "Asks in the burst", "Answered"],
                [[name, f"{curve.capacity:.1f}", len(curve.burst),
                  sum(one.result == ANSWERED for one in curve.burst)]
                 for name, curve in curves.items()])


def print_waits(measured: dict[str, backlog.Waits]) -> None:
    print_table(["Backlog", "Asks", "Failed", "Median wait, handler times", "Longest wait",
                 "Backlog's share of capacity", "Drained in, s", "Left"],
                [[name, len(one.waits), one.failed, f"{statistics.median(one.waits):.1f}",
                  f"{max(one.waits):.1f}", f"{one.progress:.2f}", f"{one.drain_seconds:.0f}",
                  one.left]
                 for name, one in measured.items()])


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    names = [*CASES, *backlog.SOURCES]
    parser.add_argument("--only", nargs="+", choices=names, default=names, help="cases")
    parser.add_argument("--loads", nargs="+", type=float, default=[0.5, 1, 2, 5],
                        help="multiples of the capacity (default: 0.5 1 2 5)")
    parser.add_argument("--deadline", type=float, default=5, help="seconds (default: 5)")
    parser.add_argument("--warm-up", type=float, default=10, help="seconds per load (default: 10)")
    parser.add_argument("--seconds", type=float, default=15, help="per row (default: 15)")
    parser.add_argument("--backlog", type=int, default=100_000, help="messages (default: 100000)")
    parser.add_argument("--drain", type=float, default=180,
                        help="most seconds for a backlog to drain (default: 180)")
    parser.add_argument("--plot", type=pathlib.Path, help="SVG file to write")
    options = parser.parse_args()
    if (least := min(*options.loads, options.deadline, options.warm_up, options.seconds,
                     options.backlog, options.drain)) <= 0:
        parser.error(f"an option is {least}; use a number above zero")
    if not (BIN / "shardbusd").exists():
        parser.error(f"{BIN} has no shardbusd; build it, or set SHARDBUS_BIN_DIR")
    return options


def main() -> int:
    options, curves, waits = parse_options(), {}, {}
    if names := [name for name in CASES if name in options.only]:
        curves = side_by_side(open_loop.measure, names, options)
        print_curves(curves, options)
        if options.plot and len(curves) == len(names):
            options.plot.write_text(chart.draw(
                {CASES[name].title: sorted(point[:2] for point in curve.points)
                 for name, curve in curves.items()}))
    if names := [name for name in backlog.SOURCES if name in options.only]:
        with PROCESSES.Manager() as manager:
            options.together = manager.Barrier(len(names))
            waits = side_by_side(backlog.measure, names, options)
        print_waits(waits)
    drained = [name for name, one in waits.items() if not one.left]
    return 0 if {*curves, *drained} == set(options.only) else 1


if __name__ == "__main__":
    sys.exit(main())
