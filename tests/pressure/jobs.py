"""Entities whose handlers a test can hold up and count, for workers in the test's own process."""

import contextlib
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import shardbus
from cluster import PATIENT, Cluster
from sinks import PATIENCE

THREADS = 4


class Workload:
    """Records the jobs that start. Each waits for `gate`, and then takes `seconds`."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.started: list[int] = []
        self.rung: list[int] = []  # for each reminder of a probe, the jobs that had started
        self.gate = threading.Event()
        self.gate.set()

    def run(self, number: int) -> None:
        self.started.append(number)
        self.gate.wait(PATIENCE)
        time.sleep(self.seconds)

    def hurry(self) -> None:
        self.seconds = 0
        self.gate.set()


@dataclass
class Count:
    count: int = 0


class Observed:
    workload: Workload

    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx


@shardbus.host("job", shards=4, persistence="state")
class Job(Observed):
    state: Count

    def run(self, number: int) -> None:
        self.workload.run(number)
        self.state.count += 1

    def render(self, size: int) -> bytes:
        self.workload.run(size)
        return bytes(size)

    async def remind(self, number: int) -> None:
        self.ctx.set_reminder(str(number), 0.001, "run", number)

    def position(self) -> int:
        return len(self.workload.started)

    def count(self) -> int:
        return self.state.count


@shardbus.host("probe", shards=4, persistence="state")
class Probe(Observed):
    state: Count

    def position(self) -> int:
        return len(self.workload.started)

    def send(self, to: str, count: int, entities: int) -> None:
        for number in range(count):
            self.ctx.entity(to, str(number % entities)).tell("run", number)

    def remind(self) -> None:
        self.ctx.set_reminder("alarm", 0.001, "ring")

    def ring(self) -> None:
        self.workload.rung.append(len(self.workload.started))


@contextlib.contextmanager
def hosting(*workers: list[type], seconds: float = 0.05,
            flags: tuple[str, ...] = ()) -> Iterator[tuple[Any, Workload]]:
    """Gives a node, with one worker for each list of classes."""
    Observed.workload = workload = Workload(seconds)
    with Cluster("--store", "memory", *PATIENT, *flags) as cluster:
        node = cluster.add("a")
        for classes in workers:
            cluster.worker(node, classes, threads=THREADS)
        cluster.callback(workload.hurry)
        cluster.wait(types=[one.__name__.lower() for classes in workers for one in classes])
        yield node, workload
