"""Measures how long an ask waits beside background work for the same type and threads."""

import argparse
import random
import time
from typing import NamedTuple

import shardbus
from desks import PATIENCE, THREADS, Desks

SOURCES = ("tells", "reminders", "outbox")
EACH, HANDLER_SECONDS = 100, 0.05  # messages per entity, and the time of one


class Waits(NamedTuple):
    waits: list[float]  # in handler times
    failed: int
    progress: float  # of the backlog meanwhile, as a share of what the threads can do
    drain_seconds: float
    left: int  # messages, if the time to drain ran out


def fill(desks: Desks, source: str, entities: int) -> None:
    if source == "reminders":
        desks.ask_all("remind", ((desk, EACH) for desk in range(entities)))
    elif source == "outbox":
        desks.ask_all("send", ((f"sender-{desk}", {"to": str(desk), "count": EACH})
                               for desk in range(entities)))
    else:  # what the node does not take yet waits in this client
        sender = shardbus.connect(desks.address, max_waiting=entities * EACH)
        desks.callback(sender.close, timeout=0)
        for number in range(entities * EACH):
            sender.entity("desk", str(number % entities)).tell_wait("serve")


def probe(desks: Desks, options: argparse.Namespace) -> tuple[list[float], int]:
    end, waits, failed, draw = time.monotonic() + options.seconds, [], 0, random.Random(0)
    while (sent := time.monotonic()) < end:
        try:
            desks.client.entity("desk", "other").ask("count", timeout=options.deadline)
        except shardbus.ShardbusError:
            failed += 1
        waits.append((time.monotonic() - sent) / HANDLER_SECONDS)
        time.sleep(draw.uniform(0, HANDLER_SECONDS))  # or it would fall into step with the threads
    return waits, failed


def measure(source: str, url: str, options: argparse.Namespace) -> Waits:
    entities = -(-options.backlog // EACH)
    with Desks() as desks:
        desks.open(url, options.deadline)
        # Only the backlog is to wait for threads, and not the entities that produce it.
        ids = ["other", *range(entities), *(f"sender-{desk}" for desk in range(entities))]
        desks.ask_all("count", ((desk, None) for desk in ids))
        desks.pace(HANDLER_SECONDS)
        fill(desks, source, entities)
        options.together.wait(PATIENCE)  # filling and draining take CPU from the other cases
        before, start = desks.pace(HANDLER_SECONDS), time.monotonic()
        waits, failed = probe(desks, options)
        rate = (desks.pace(HANDLER_SECONDS) - before) / (time.monotonic() - start)
        options.together.wait(PATIENCE)
        start = time.monotonic()
        while (left := entities * EACH - desks.pace(0)) > 0:
            if time.monotonic() > start + options.drain:
                break
            time.sleep(0.2)
        drained = time.monotonic() - start
        if left <= 0 and (total := desks.total(entities)) != entities * EACH:
            raise SystemExit(f"{source}: the total is {total} after {entities * EACH} messages")
    return Waits(waits, failed, rate * HANDLER_SECONDS / THREADS, drained, max(left, 0))
