"""Each acknowledged stored tell is applied once and in order, through kills of everything."""

import asyncio
import collections
import concurrent.futures
import itertools
import sys
import threading

import inbox_worker
import pytest
import shardbus
from daemons import PATIENCE, SLOWER
from nemesis import crash_database, kill_node, kill_worker
from nodes import SHORT_LEASE, DurableCluster
from waiting import wait_until

LONG = 6 * PATIENCE * SLOWER


class Inboxes(DurableCluster):
    def worker_command(self, member):
        return [sys.executable, inbox_worker.__file__, member.address]


class Producers:
    """Each sends rising numbers to its own inbox.

    Half of them repeat a message until it is acknowledged. The others send ten at a time, and
    skip those that fail.
    """

    def __init__(self, count, pause):
        self.acknowledged = {f"inbox-{number}": [] for number in range(count)}
        self.failures = collections.Counter()
        self.pause = pause
        self.stop = threading.Event()

    def total(self):
        return sum(map(len, self.acknowledged.values()))

    async def run(self, client):
        await asyncio.gather(*(self._produce(client.entity("inbox", name), name, repeats)
                               for name, repeats in zip(self.acknowledged,
                                                        itertools.cycle([True, False]))))

    async def _produce(self, inbox, name, repeats):
        numbers = itertools.count()
        retry = shardbus.RetryPolicy(backoff_max=0.2) if repeats else None
        while not self.stop.is_set():
            batch = list(itertools.islice(numbers, 1 if repeats else 10))
            errors = await asyncio.gather(
                *(inbox.enqueue_async("put", number, LONG, retry=retry) for number in batch),
                return_exceptions=True)
            for number, error in zip(batch, errors):
                if error is None:
                    self.acknowledged[name].append(number)
                else:
                    assert not repeats and error.retry != "no", error
                    self.failures[error.name] += 1
            await asyncio.sleep(0.1 if any(errors) else self.pause)


def audit(database, producers):
    wait_until(lambda: database.count("outbox") == 0, "the queues are drained", LONG)
    assert database.count("dead_letters") == 0
    applied = collections.defaultdict(list)
    for event in database.events("inbox"):
        applied[event.id].append(event.value)
    for name, acknowledged in producers.acknowledged.items():
        wanted = set(acknowledged)
        assert len(set(applied[name])) == len(applied[name]), f"{name} has a repeat"
        assert [number for number in applied[name] if number in wanted] == acknowledged, name


@pytest.mark.parametrize(("messages", "rounds", "count", "pause"), [
    (400, 1, 6, 0.1), pytest.param(100_000, 3, 64, 0, marks=pytest.mark.full)])
def test_acknowledged_messages_survive_kills(database, tmp_path, messages, rounds, count, pause):
    producers = Producers(count, pause)
    faults = [(fault, victim) for victim in range(1, rounds + 1)
              for fault in (kill_worker, kill_node, crash_database)]
    with (Inboxes(3, tmp_path, database, SHORT_LEASE, account_shards=16) as cluster,
          concurrent.futures.ThreadPoolExecutor(1) as thread,
          shardbus.connect([one.address for one in cluster], timeout=LONG) as client):
        load = thread.submit(asyncio.run, producers.run(client))

        def advance():
            goal = producers.total() + messages // (len(faults) + 1)
            wait_until(lambda: producers.total() >= goal or load.done(), "more is stored", LONG)

        try:
            for fault, victim in faults:
                advance()
                fault(cluster, cluster[victim])
            advance()
        finally:
            producers.stop.set()
        load.result()
        assert producers.total() >= messages
        audit(database, producers)
    print(producers.total(), "acknowledged; failed:", dict(producers.failures))
