"""Offers asks at a fixed rate, whether or not the earlier ones have been answered."""

import argparse
import asyncio
import collections
import contextlib
import json
import random
import time
from typing import NamedTuple

import shardbus
from desks import Desks
from outcomes import ANSWERED, OVERLOADED, AttemptTap, Outcome, answer_rate, prompt_share
from postgres import Postgres

CALLERS = 16  # of the closed loop that measures the capacity
BURST = 0.8  # of what can be handled within one deadline
# The lock makes this the limit however many connections commit.
SLOW_ROWS = """
CREATE FUNCTION slow_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN PERFORM pg_advisory_xact_lock(1); PERFORM pg_sleep({seconds}); RETURN NULL; END $$;
CREATE TRIGGER slow_row AFTER INSERT OR UPDATE ON shardbus.entities
FOR EACH ROW EXECUTE FUNCTION slow_row();"""


class Case(NamedTuple):
    title: str
    entities: int
    handler_seconds: float
    route: str = "plain"
    row_seconds: float = 0


CASES = {"one": Case("One entity", 1, 0.025),
         "many": Case("1,000 entities", 1000, 0.1),
         "retry": Case("With retries", 1000, 0.1, "retry"),
         "http": Case("Over HTTP", 1000, 0.1, "http"),
         # So many that no commit can combine two writes to one row.
         "database": Case("Slow database", 5000, 0, row_seconds=0.02)}


class Point(NamedTuple):
    load: float  # this and `answers` are shares of the capacity
    answers: float
    prompt: float | None
    attempts: float  # per ask
    errors: dict[str, int]


class Curve(NamedTuple):
    capacity: float
    burst: list[Outcome]
    points: list[Point]


class Caller:
    """Asks the entities of a case in turn, and counts the results."""

    def __init__(self, case: Case, desks: Desks, bus: shardbus.AsyncClient, deadline: float):
        self._case, self._port, self._bus, self._deadline = case, desks.gateway_port, bus, deadline
        self.asks = 0
        self.results: collections.Counter[str] = collections.Counter()

    async def ask(self, due: float | None = None) -> Outcome:
        """Its time counts from `due`, so that a stall of this process hides no delay."""
        sent, desk = due or time.monotonic(), str(self.asks % self._case.entities)
        self.asks += 1
        result = await (self._post(desk) if self._case.route == "http" else self._call(desk))
        ended = time.monotonic()
        if result == ANSWERED and ended > sent + self._deadline:
            result = "timeout"
        self.results[result] += 1
        return Outcome(sent, ended, result)

    async def _call(self, desk: str) -> str:
        try:
            await self._bus.entity("desk", desk).ask("serve", timeout=self._deadline)
        except shardbus.ShardbusError as error:
            return error.name
        return ANSWERED

    async def _post(self, desk: str) -> str:
        reader, writer = await asyncio.open_connection("127.0.0.1", self._port)
        with contextlib.closing(writer):
            writer.write(f"POST /v1/desk/{desk}/serve HTTP/1.1\r\nHost: 127.0.0.1:{self._port}\r\n"
                         "Content-Length: 0\r\nConnection: close\r\n\r\n".encode())
            head, _, body = (await reader.read()).partition(b"\r\n\r\n")
        return ANSWERED if head.split()[1] == b"200" else json.loads(body)["code"]


async def measure_capacity(caller: Caller, seconds: float) -> float:
    async def keep_asking() -> None:
        while time.monotonic() < start + seconds:
            await caller.ask()

    start, before = time.monotonic(), caller.results[ANSWERED]
    await asyncio.gather(*(keep_asking() for _ in range(CALLERS)))
    return (caller.results[ANSWERED] - before) / (time.monotonic() - start)


async def offer(caller: Caller, rate: float, edges: list[float]) -> list[Outcome]:
    """Arrivals are random, but their number between two edges is exact."""
    draw, asks = random.Random(0), []
    for start, end in zip(edges, edges[1:]):
        for due in sorted(draw.uniform(start, end) for _ in range(round(rate * (end - start)))):
            await asyncio.sleep(due - time.monotonic())
            asks.append(asyncio.create_task(caller.ask(due)))
    return await asyncio.gather(*asks)


async def sweep(case: Case, desks: Desks, options: argparse.Namespace) -> Curve:
    tap = desks.enter_context(AttemptTap(desks.address)) if case.route == "retry" else None
    async with await shardbus.connect_async((tap or desks).address,
                                            retry=tap and shardbus.RetryPolicy()) as bus:
        caller, points = Caller(case, desks, bus, options.deadline), []
        # The best round, because a capacity that is too low would flatter every share.
        capacity = max([await measure_capacity(caller, options.seconds / 5) for _ in range(3)])
        await asyncio.sleep(options.deadline / 5)  # a burst is what meets an idle node
        burst = await asyncio.gather(
            *(caller.ask() for _ in range(int(BURST * capacity * options.deadline))))
        for load in options.loads:
            start = time.monotonic() + options.warm_up
            end = start + options.seconds
            outcomes = await offer(caller, load * capacity, [time.monotonic(), start, end])
            asks, attempts = ([one for one in seen if start <= one.sent < end]
                              for seen in (outcomes, tap.attempts() if tap else outcomes))
            points.append(Point(
                load, answer_rate(outcomes, start, end) / capacity, prompt_share(attempts),
                len(attempts) / max(1, len(asks)),
                collections.Counter(one.result for one in asks if one.result != ANSWERED)))
    total, results = desks.total(min(case.entities, caller.asks)), caller.results
    if not results[ANSWERED] <= total <= caller.asks - results[OVERLOADED] - results["expired"]:
        raise SystemExit(f"{case.title}: the total is {total} after {dict(results)}")
    return Curve(capacity, burst, points)


def measure(name: str, url: str, options: argparse.Namespace) -> Curve:
    case = CASES[name]
    with Desks() as desks:
        desks.open(url, options.deadline)
        desks.total(min(case.entities, 100))  # so that the shards have their leases
        desks.pace(case.handler_seconds)
        if case.row_seconds:
            Postgres().sql(SLOW_ROWS.format(seconds=case.row_seconds), url)
        return asyncio.run(sweep(case, desks, options))
