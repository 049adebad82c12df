#!/usr/bin/env python3
"""Runs the cases of `shardbusctl bench durable` on a private PostgreSQL and prints their table."""

import argparse
import json
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from daemons import BIN  # noqa: E402
from postgres import Postgres  # noqa: E402

CASES = {
    "state": "",
    "events": "--persistence events",
    "operations": "--operation-ids",
    "hot": "--hot-key",
    "single": "--in-flight 1",
    "sqlite": "",
    "sqlite-events": "--persistence events",
    "sqlite-single": "--in-flight 1",
    "million": "--entities 1000000",
}
COLUMNS = {
    "Writes/s": "writes_per_s", "Baseline": "baseline_writes_per_s", "Ratio": "ratio_to_baseline",
    "p50 us": "p50_us", "p99 us": "p99_us", "Baseline p50 us": "baseline_p50_us",
    "Writes per commit": "writes_per_commit", "Lost": "lost",
}


def measure(url: str, flags: str, seconds: float) -> dict[str, Any]:
    done = subprocess.run([BIN / "shardbusctl", "bench", "durable", "--json", f"--store={url}",
                           f"--seconds={seconds}", *flags.split()],
                          stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        sys.exit(f"bench durable {flags}: exit code {done.returncode}\n{done.stdout}")
    figures: dict[str, Any] = json.loads(done.stdout)
    if not figures["fsync"]:
        sys.exit("the database runs without fsync")
    return figures


def print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="cases")
    parser.add_argument("--seconds", type=float, default=3, help="per side and case (default: 3)")
    parser.add_argument("--json", action="store_true", help="print all fields, one case per line")
    options = parser.parse_args()
    if not options.json:
        print_row("Store", "Flags", *COLUMNS)
        print_row(*["---"] * (len(COLUMNS) + 2))
    with Postgres() as database, tempfile.TemporaryDirectory() as folder:
        for case in options.only:
            url = f"sqlite:{folder}/db" if case.startswith("sqlite") else database.new_database()
            figures = measure(url, CASES[case], options.seconds)
            if options.json:
                print(json.dumps(figures), flush=True)
            else:
                print_row(figures["store"], CASES[case] and f"`{CASES[case]}`",
                          *(f"{figures[field]:,}" for field in COLUMNS.values()))


if __name__ == "__main__":
    main()
