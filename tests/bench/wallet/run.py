#!/usr/bin/python3
"""Measures the README's wallet in each language, beside that language's PostgreSQL driver.

A program is started as `worker NODE`, `shardbus NODE` or `sql URL`, and prints a line when it is
ready. The last two answer each line `WRITERS SECONDS` with `WRITES SECONDS`. At the end of their
input they read all totals, and fail unless those equal the acknowledged writes.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import time
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "support"))
from cluster import Cluster  # noqa: E402
from daemons import BIN, Process  # noqa: E402
from postgres import Postgres  # noqa: E402
from programs import BUILDERS  # noqa: E402

WALLETS, CONNECTIONS, PATIENCE = 1000, 32, 120
DRIVERS = {"python": "asyncpg", "typescript": "pg", "go": "pgx", "java": "JDBC"}
COLUMNS = ("Language", "Driver", "In flight", "Writes/s", "Driver's writes/s", "Ratio",
           "Client CPU us", "Worker CPU us")


class Round(NamedTuple):
    in_flight: int
    driver_rate: float
    rate: float
    client_us: float  # of CPU per write
    worker_us: float


def cpu_seconds(program: Process) -> float:
    # Linux's id of a process's CPU clock. /proc has only ticks, too coarse for a short round.
    return time.clock_gettime(~program.process.pid << 3 | 2)


def write_for(program: Process, writers: int, seconds: float) -> tuple[int, float]:
    """Returns the number of writes and their rate."""
    program.write(f"{writers} {seconds}")
    writes, taken = program.line(seconds + PATIENCE).split()
    return int(writes), int(writes) / float(taken)


def check_totals(program: Process) -> None:
    program.process.stdin.close()
    if program.process.wait(PATIENCE) != 0:
        raise SystemExit(program.log())


def measure(command: list[str], options: argparse.Namespace) -> list[Round]:
    with Postgres() as database, Cluster() as cluster:
        if database.sql("SHOW fsync; SHOW synchronous_commit") != [["on"], ["on"]]:
            raise SystemExit("the database acknowledges writes that are not on its disk")
        url = database.new_database()
        database.sql("CREATE TABLE wallets (id int PRIMARY KEY, total bigint); INSERT INTO wallets "
                     f"SELECT generate_series(0, {WALLETS - 1}), 0", url)
        node = cluster.add("a", "--store", database.new_database())
        worker = cluster.spawn(*command, "worker", node.address)
        cluster.wait(types=["wallet"])
        client = cluster.spawn(*command, "shardbus", node.address)
        driver = cluster.spawn(*command, "sql", url)

        def play(in_flight: int, seconds: float) -> Round:
            _, driver_rate = write_for(driver, min(in_flight, CONNECTIONS), seconds)
            before = {program: cpu_seconds(program) for program in (client, worker)}
            writes, rate = write_for(client, in_flight, seconds)
            costs = [(cpu_seconds(each) - used) * 1e6 / writes for each, used in before.items()]
            return Round(in_flight, driver_rate, rate, *costs)

        play(max(options.in_flight), options.warm_up)
        rounds = [play(in_flight, options.seconds)
                  for in_flight in options.in_flight for _ in range(options.rounds)]
        check_totals(client)
        check_totals(driver)
        return rounds


def measure_python(options: argparse.Namespace) -> list[Round]:
    loads = [in_flight for in_flight in options.in_flight for _ in range(options.rounds)]
    table = subprocess.check_output(
        [sys.executable, HERE / "python.py", "--only", "async", "--seconds", str(options.seconds),
         "--in-flight", *map(str, loads)], text=True)
    rows = [[float(cell.replace(",", "")) for cell in line.split("|")[3:-1]]
            for line in table.splitlines()[2:]]
    return [Round(in_flight, driver[0], ours[0], *ours[2:4])
            for in_flight, driver, ours in zip(loads, rows[::2], rows[1::2])]


def row(name: str, rounds: list[Round]) -> str:
    ratios = [each.rate / each.driver_rate for each in rounds]
    median = Round(*map(statistics.median, zip(*rounds)))
    return (f"| {name} | {DRIVERS[name]} | {median.in_flight:.0f} | {median.rate:,.0f} "
            f"| {median.driver_rate:,.0f} "
            f"| {statistics.median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f}) "
            f"| {median.client_us:.1f} | {median.worker_us:.1f} |")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__.splitlines()[0],
        epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    parser.add_argument("languages", nargs="*", default=list(DRIVERS),
                        help=f"any of {', '.join(DRIVERS)} (default: all)")
    parser.add_argument("--in-flight", nargs="+", type=int, default=[256, 1],
                        help="concurrent writes (default: 256 1)")
    parser.add_argument("--rounds", type=int, default=3, help="per row (default: 3)")
    parser.add_argument("--seconds", type=float, default=3, help="per round and side (default: 3)")
    parser.add_argument("--warm-up", type=float, default=20, help="seconds per side (default: 20)")
    options = parser.parse_args()
    for name in set(options.languages) - set(DRIVERS):
        parser.error(f"there is no wallet in {name}; choose from {', '.join(DRIVERS)}")
    if (least := min(*options.in_flight, options.rounds, options.seconds, options.warm_up)) <= 0:
        parser.error(f"an option is {least}; use a number above zero")
    if not (BIN / "shardbusd").exists():
        parser.error(f"{BIN} has no shardbusd; build it, or set SHARDBUS_BIN_DIR")
    return options


def main() -> None:
    options = parse_options()
    commands = {name: BUILDERS[name]() for name in options.languages if name in BUILDERS}
    print(f"| {' | '.join(COLUMNS)} |\n{'|---' * len(COLUMNS)}|", flush=True)
    for name in options.languages:
        rounds = measure_python(options) if name == "python" else measure(commands[name], options)
        for in_flight in options.in_flight:
            print(row(name, [each for each in rounds if each.in_flight == in_flight]), flush=True)


if __name__ == "__main__":
    main()
