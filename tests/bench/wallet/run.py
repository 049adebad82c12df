#!/usr/bin/env python3
"""Measures the README's wallet in each language, beside that language's PostgreSQL driver.

A program is started as `worker NODE PROXY`, `shardbus NODE` or `sql URL`, and prints a line when it
is ready. The last two answer each line `WRITERS FIRST_WALLET WALLETS SECONDS` with `WRITES
SECONDS`. At the end of their input they read all totals, and fail unless those equal the
acknowledged writes. Wallet 1000 has the type "viewed". Wallet 1001 has the type "distant", which
the worker hosts through the proxy.
"""

import argparse
import pathlib
import statistics
import sys
import threading
import time
from collections.abc import Iterable, Sequence
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / "support"), str(HERE.parents[2] / "bindings/python")]
from cluster import Cluster  # noqa: E402
from daemons import BIN, Process  # noqa: E402
from delay import DelayingProxy  # noqa: E402
from postgres import Postgres  # noqa: E402
from programs import PROGRAMS  # noqa: E402
from waiting import wait_until  # noqa: E402

CONNECTIONS, PATIENCE = 32, 120
TYPES = ("wallet", "viewed", "distant")
MANY, HOT, VIEWED, DISTANT = range(1000), range(1), range(1000, 1001), range(1001, 1002)
# Java and Node.js compile while they run.
WARM_UP = {"python": 4, "typescript": 10, "go": 4, "java": 36}


class Case(NamedTuple):
    wallets: range
    driver: bool = False
    lone: bool = False  # one write at a time


CASES = {"rows": Case(MANY, driver=True), "wallets": Case(MANY),
         "hot-row": Case(HOT, driver=True), "hot": Case(HOT),
         "watched": Case(VIEWED), "distant": Case(DISTANT),
         "lone-row": Case(MANY, driver=True, lone=True), "lone": Case(MANY, lone=True)}
GOALS = {("wallets", "rows"): "2.5", ("hot", "wallets"): "0.8", ("hot", "hot-row"): "5",
         ("watched", "hot"): "0.5", ("distant", "hot"): "0.5", ("lone", "lone-row"): ""}


class Round(NamedTuple):
    rate: float
    cpu_us: list[float]  # per write: of the client, and of the worker and the node if they are used


Rounds = dict[str, list[Round]]  # by case


def cpu_seconds(program: Process) -> float:
    # Linux's id of a process's CPU clock. /proc has only ticks, too coarse for a short round.
    return time.clock_gettime(~program.process.pid << 3 | 2)


def write_for(program: Process, writers: int, seconds: float,
              wallets: range = MANY) -> tuple[int, float]:
    """Returns the number of writes and their rate."""
    program.write(f"{writers} {wallets.start} {len(wallets)} {seconds}")
    writes, taken = program.line(seconds + PATIENCE).split()
    return int(writes), int(writes) / float(taken)


def check_totals(program: Process) -> None:
    program.process.stdin.close()
    if program.process.wait(PATIENCE) != 0:
        raise SystemExit(program.log())


class Watcher:
    """Reads the viewed wallet's balances as fast as they come."""

    def __init__(self, cluster: Cluster) -> None:
        self._client = cluster.client
        self._wallet = self._client.entity("viewed", str(VIEWED.start))
        watch = cluster.enter_context(self._wallet.watch("balance"))
        self._seen = [watch.next(PATIENCE)]
        threading.Thread(target=self._follow, args=[watch], daemon=True).start()

    def _follow(self, watch: Iterable[int]) -> None:
        for balance in watch:
            self._seen.append(balance)

    def check(self) -> None:
        total = self._wallet.ask("balance", timeout=PATIENCE)
        wait_until(lambda: self._seen[-1] == total, f"the watcher sees the total of {total}")
        if self._seen != sorted(self._seen):
            raise SystemExit("the watcher saw the balance go back")
        if (views := [row.view for row in self._client.query("viewed")]) != [{"total": total}]:
            raise SystemExit(f"the views are {views}, but the total is {total}")


def measure(name: str, command: list[str], options: argparse.Namespace) -> Rounds:
    with Postgres() as database, Cluster() as cluster:
        if database.sql("SHOW fsync; SHOW synchronous_commit") != [["on"], ["on"]]:
            raise SystemExit("the database acknowledges writes that are not on its disk")
        url = database.new_database()
        database.sql("CREATE TABLE wallets (id int PRIMARY KEY, total bigint); INSERT INTO wallets "
                     f"SELECT generate_series(0, {DISTANT.start}), 0", url)
        node = cluster.add("a", "--store", database.new_database())
        proxy = cluster.enter_context(DelayingProxy(node.address, options.delay_ms / 1000))
        worker = cluster.spawn(*command, "worker", node.address, proxy.address)
        cluster.wait(types=TYPES)
        client = cluster.spawn(*command, "shardbus", node.address)
        driver = cluster.spawn(*command, "sql", url)
        watcher = Watcher(cluster)

        def play(case: Case, seconds: float) -> Round:
            writers = 1 if case.lone else options.in_flight
            programs = [client, worker, node.daemon]
            if case.driver:
                writers, programs = min(writers, CONNECTIONS), [driver]
            before = {program: cpu_seconds(program) for program in programs}
            writes, rate = write_for(programs[0], writers, seconds, case.wallets)
            return Round(rate, [(cpu_seconds(program) - used) * 1e6 / writes
                                for program, used in before.items()])

        for case in options.only * 2:
            play(CASES[case], (options.warm_up or WARM_UP[name]) / len(options.only) / 2)
        rounds: Rounds = {case: [] for case in options.only}
        for case in options.only * options.rounds:
            rounds[case].append(play(CASES[case], options.seconds))
        check_totals(client)
        check_totals(driver)
        watcher.check()
        return rounds


def print_row(cells: Sequence[str], heading: bool = False) -> None:
    print(f"| {' | '.join(cells)} |" + heading * f"\n{'|---' * len(cells)}|", flush=True)


def print_rates(name: str, measured: Rounds) -> None:
    for case, rounds in measured.items():
        rates, costs = zip(*rounds)
        cpu = [f"{statistics.median(one):.1f}" for one in zip(*costs)]
        print_row([name, case, f"{statistics.median(rates):,.0f}", *cpu, *[""] * (3 - len(cpu))])


def ratio(above: list[Round], below: list[Round]) -> str:
    ratios = [one.rate / other.rate for one, other in zip(above, below)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f})"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__.splitlines()[0],
        epilog="SHARDBUS_BIN_DIR locates the programs, and TMPDIR the data.")
    parser.add_argument("languages", nargs="*", default=list(PROGRAMS),
                        help=f"any of {', '.join(PROGRAMS)} (default: all)")
    parser.add_argument("--only", nargs="+", choices=CASES, default=list(CASES), help="cases")
    parser.add_argument("--in-flight", type=int, default=256, help="writes (default: 256)")
    parser.add_argument("--delay-ms", type=float, default=1,
                        help="to the distant worker, in each direction (default: 1)")
    parser.add_argument("--rounds", type=int, default=3, help="per case (default: 3)")
    parser.add_argument("--seconds", type=float, default=1.2, help="per round (default: 1.2)")
    parser.add_argument("--warm-up", type=float, help="seconds per language (default: 4 to 36)")
    options = parser.parse_args()
    for name in set(options.languages) - set(PROGRAMS):
        parser.error(f"there is no wallet in {name}; choose from {', '.join(PROGRAMS)}")
    if (least := min(one for one in vars(options).values() if isinstance(one, (int, float)))) <= 0:
        parser.error(f"an option is {least}; use a number above zero")
    if not (BIN / "shardbusd").exists():
        parser.error(f"{BIN} has no shardbusd; build it, or set SHARDBUS_BIN_DIR")
    return options


def main() -> None:
    options = parse_options()
    commands = {name: PROGRAMS[name]() for name in options.languages}
    print_row(["Language", "Case", "Writes/s", "Client CPU us", "Worker CPU us", "Node CPU us"],
              heading=True)
    measured = {}
    for name, command in commands.items():
        measured[name] = measure(name, command, options)
        print_rates(name, measured[name])
    print()
    print_row(["Ratio", "Goal", *measured], heading=True)
    for (above, below), goal in GOALS.items():
        if above in options.only and below in options.only:
            print_row([f"{above} / {below}", goal,
                       *(ratio(rounds[above], rounds[below]) for rounds in measured.values())])


if __name__ == "__main__":
    main()
