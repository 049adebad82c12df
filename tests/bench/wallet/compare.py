#!/usr/bin/env python3
"""Compares the wallet's CPU time per write with that of a release, in alternating rounds."""

import argparse
import contextlib
import functools
import json
import pathlib
import statistics
import subprocess
from collections.abc import Callable, Iterator

import programs
from run import BIN, TYPES, Cluster, Postgres, check_totals, cpu_seconds, write_for

BUILDERS = programs.PROGRAMS
# Java and Node.js compile while they run.
WARM_UP = {"python": 2, "typescript": 6, "go": 2, "java": 20}
RELEASES = ["0.3.0"]  # those that can run these programs
Play = Callable[[float], dict[str, float]]  # writes for some seconds; gives CPU us by process


@contextlib.contextmanager
def package_side(command: list[str], url: str, in_flight: int) -> Iterator[Play]:
    with Cluster() as cluster:
        node = cluster.add("a", "--store", url)
        worker = cluster.spawn(*command, "worker", node.address, node.address)
        cluster.wait(types=TYPES)
        client = cluster.spawn(*command, "shardbus", node.address)

        def play(seconds: float) -> dict[str, float]:
            before = cpu_seconds(worker), cpu_seconds(client)
            writes, _ = write_for(client, in_flight, seconds)
            return {"worker": (cpu_seconds(worker) - before[0]) * 1e6 / writes,
                    "client": (cpu_seconds(client) - before[1]) * 1e6 / writes}

        yield play
        check_totals(client)


def play_cpp(folder: pathlib.Path, url: str, in_flight: int, seconds: float) -> dict[str, float]:
    figures = subprocess.check_output(
        [folder / "shardbusctl", "--json", "bench", "durable", "--store", url, "--nodes=1",
         "--no-baseline", f"--in-flight={in_flight}", f"--seconds={seconds}"])
    return {"node": json.loads(figures)["cpu_us_per_write"]}


def alternate(name: str, sides: list[Play], options: argparse.Namespace) -> None:
    """Each side goes first in every other round, so that a drift of the machine favours neither."""
    costs: list[list[dict[str, float]]] = [[], []]
    for number in range(options.rounds):
        for side in (number % 2, 1 - number % 2):
            costs[side].append(sides[side](options.seconds))
    for process in costs[0][0]:
        old, new = ([one[process] for one in side] for side in costs)
        low, middle, high = statistics.quantiles(
            (now / then for then, now in zip(old, new)), method="inclusive")
        print(f"| {name} | {process} | {statistics.median(old):.2f} | {statistics.median(new):.2f} "
              f"| {middle:.3f} ({low:.3f}-{high:.3f}) |", flush=True)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    parser.add_argument("--only", nargs="+", choices=[*BUILDERS, "cpp"], help="languages")
    parser.add_argument("--release", choices=RELEASES, default=RELEASES[-1])
    parser.add_argument("--release-bin", type=pathlib.Path,
                        help="folder with the release's shardbusctl and shardbusd; adds C++")
    parser.add_argument("--in-flight", type=int, default=256, help="writes (default: 256)")
    parser.add_argument("--rounds", type=int, default=14, help="per language (default: 14)")
    parser.add_argument("--seconds", type=float, default=1, help="per round and side (default: 1)")
    parser.add_argument("--warm-up", type=float, help="seconds per side (default: 2 to 20)")
    options = parser.parse_args()
    options.only = options.only or [*BUILDERS, *(["cpp"] if options.release_bin else [])]
    if "cpp" in options.only and not options.release_bin:
        parser.error("cpp needs a build of the release; name its programs with --release-bin")
    if options.rounds < 2 or options.seconds < 0.1 or options.in_flight < 1:
        parser.error("use at least 2 rounds, 0.1 seconds and 1 write in flight")
    for folder in filter(None, (BIN, options.release_bin)):
        if not (folder / "shardbusd").exists():
            parser.error(f"{folder} has no shardbusd; build it, or name another folder")
    return options


def main() -> None:
    options = parse_options()
    commands = {name: [build(options.release), build(programs.TODAY)]
                for name, build in BUILDERS.items() if name in options.only}
    print(f"| Language | Process | {options.release}, CPU us | Today, CPU us | Ratio (quartiles) |")
    print("|---" * 5 + "|", flush=True)
    with Postgres() as database:
        for name, pair in commands.items():
            with contextlib.ExitStack() as stack:
                sides = [stack.enter_context(
                    package_side(one, database.new_database(), options.in_flight)) for one in pair]
                for play in sides * 2:
                    play((WARM_UP[name] if options.warm_up is None else options.warm_up) / 2)
                alternate(name, sides, options)
        if "cpp" in options.only:
            sides = [functools.partial(play_cpp, folder, database.new_database(), options.in_flight)
                     for folder in (options.release_bin, BIN)]
            alternate("cpp", sides, options)


if __name__ == "__main__":
    main()
