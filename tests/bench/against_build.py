#!/usr/bin/env python3
"""Compares the CPU time and rate of asks in two builds, in alternating runs."""

import argparse
import json
import pathlib
import statistics
import subprocess


def measure(programs: pathlib.Path, route: str, asks: int) -> dict[str, float]:
    command = [str(programs / "shardbusctl"), "--json", "bench", "throughput", "--layout",
               "processes", "--route", route, "--rounds", "1", "--asks", str(asks)]
    result: dict[str, float] = json.loads(subprocess.check_output(command))
    return result


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("base", type=pathlib.Path, help="the bin directory of the earlier build")
    parser.add_argument("build", type=pathlib.Path, help="that of the build to compare with it")
    parser.add_argument("--pairs", type=int, default=21, choices=range(2, 1000), metavar="N")
    parser.add_argument("--asks", type=int, default=1_000_000)
    options = parser.parse_args()
    for route in ("smart", "any"):
        pairs = []
        for pair in range(options.pairs):
            order = ("base", "build") if pair % 2 else ("build", "base")
            pairs.append({one: measure(vars(options)[one], route, options.asks) for one in order})
        for figure in ("cpu_us_per_ask", "asks_per_s"):
            low, median, high = statistics.quantiles(
                runs["build"][figure] / runs["base"][figure] for runs in pairs)
            print(f"{route} {figure}: {median:.2f} of the base (quartiles {low:.2f} to {high:.2f})")


if __name__ == "__main__":
    main()
