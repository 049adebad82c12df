"""Measures what three added workers bring, for a handler that blocks its thread for 5 ms."""

import argparse
import contextlib
import dataclasses
import itertools
import pathlib
import sys
import time
from concurrent.futures import Future
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parent / part) for part in ("support", "../bindings/python")]
import shardbus  # noqa: E402
from cluster import PATIENT  # noqa: E402
from fleet import Fleet, stop  # noqa: E402
from postgres import Postgres  # noqa: E402

SHARDS, ENTITIES, IN_FLIGHT = 256, 2000, 256
GOAL_RATIO, GOAL_SECONDS = 3.5, 10


@dataclasses.dataclass
class Runs:
    count: int = 0


@shardbus.host("job", SHARDS)
class Job:
    state: Runs

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def run(self) -> None:
        time.sleep(0.005)
        self.state.count += 1


@shardbus.host("job", SHARDS, persistence="state")
class DurableJob(Job):
    pass


class Load:
    """Keeps IN_FLIGHT asks open, to all entities in turn."""

    def __init__(self, bus: shardbus.Client) -> None:
        self.answered, self.stopped = 0, False
        self.errors: list[BaseException] = []
        self._jobs = itertools.cycle([bus.entity("job", f"job-{n}") for n in range(ENTITIES)])
        for _ in range(IN_FLIGHT):
            self._ask()

    def rate(self, seconds: float) -> float:
        began, before = time.perf_counter(), self.answered
        time.sleep(seconds)
        if self.errors:
            raise self.errors[0]
        return (self.answered - before) / (time.perf_counter() - began)

    def _ask(self) -> None:
        next(self._jobs).ask_future("run", timeout=60).add_done_callback(self._done)

    def _done(self, ask: Future[Any]) -> None:
        if error := ask.exception():
            self.errors.append(error)
        elif not self.stopped:
            self.answered += 1
            self._ask()


def measure(fleet: Fleet, options: argparse.Namespace) -> bool:
    nodes = itertools.cycle(fleet.start(*"abc"[:options.nodes]))
    hosted = "added_workers:" + ("DurableJob" if options.durable else "Job")

    def launch() -> Any:
        return fleet.spawn(sys.executable, "-m", "shardbus", "--connect", next(nodes).address,
                           "worker", hosted, f"--threads={options.threads}", cwd=HERE, ready=False)

    workers = [launch()]
    fleet.wait(types=["job"])
    load = Load(fleet.client)
    load.rate(options.seconds)
    one, began = load.rate(options.seconds), time.perf_counter()
    workers += [launch() for _ in range(3)]
    fleet.wait_even("job", workers, SHARDS)
    grown = time.perf_counter() - began
    load.rate(1)
    four, began = load.rate(options.seconds), time.perf_counter()
    for worker in workers[:2]:
        stop(worker)
    fleet.wait_even("job", workers[2:], SHARDS)
    shrunk, load.stopped = time.perf_counter() - began, True
    print(f"one worker {one:,.0f}/s, four {four:,.0f}/s, ratio {four / one:.2f}; even after "
          f"{grown:.1f} s (1 to 4) and {shrunk:.1f} s (4 to 2); {len(load.errors)} failed asks",
          *load.errors[:1])
    return four / one >= GOAL_RATIO and max(grown, shrunk) <= GOAL_SECONDS and not load.errors


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--durable", action="store_true", help="on a private PostgreSQL")
    parser.add_argument("--threads", type=int, default=4, help="of each worker")
    parser.add_argument("--seconds", type=float, default=3, help="of each measurement")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        store = ("--store", stack.enter_context(Postgres()).url) if options.durable else ()
        return 0 if measure(stack.enter_context(Fleet(*PATIENT, *store)), options) else 1


if __name__ == "__main__":
    sys.exit(main())
