"""Stored tells whose delivery meets a graceful stop, or an operation id that was used before."""

import asyncio
import threading

import pytest
import shardbus
from members import pause
from waiting import wait_until


def jobs(seen, gate, **options):
    """Job 0 waits for the gate, and job -1 fails once."""
    failures = [RuntimeError("once")]

    @shardbus.host("jobs", shards=1, **options)
    class Jobs:
        async def put(self, number):
            if number == -1 and failures:
                raise failures.pop()
            seen.append(number)
            if number == 0:
                await asyncio.to_thread(gate.wait)

        def save(self):
            return len(seen)

        def load(self, state):
            pass

    return Jobs


@pytest.mark.parametrize("options", [{}, {"persistence": "state"}])
def test_a_last_node_neither_repeats_nor_gives_up_its_stored_tells(cluster, database, options):
    seen, gate = [], threading.Event()
    node = cluster.add("a", "--store", database.url, "--operation-retention", "3s",
                       "--leave-timeout", "60s")
    cluster.worker(node, [jobs(seen, gate, **options)])
    entity = node.client.entity("jobs", "x")
    entity.ask("put", 9)
    for number in range(5):
        entity.enqueue("put", number)
    wait_until(lambda: 0 in seen, "the first one runs")
    node.daemon.terminate()
    pause(0.5)  # a stop that does not wait for the handler ends meanwhile
    gate.set()
    assert node.wait_ended() == 0
    pause(3)
    cluster.worker(node.start(), [jobs(seen, gate, **options)])
    wait_until(lambda: database.count("outbox") == 0, "the queue is drained")
    assert seen == [9, *range(5)] and database.count("dead_letters") == 0


def test_a_message_that_was_applied_before_lets_no_later_one_overtake(cluster, database):
    seen, gate = [], threading.Event()
    node = cluster.add("a", "--store", database.url)
    again = shardbus.Redelivery(max_attempts=3, backoff=0.05)
    cluster.worker(node, [jobs(seen, gate, persistence="state", redelivery=again)])
    entity = node.client.entity("jobs", "x")
    entity.ask("put", 2, operation="2")
    for number in (0, -1, 2, 3):
        entity.enqueue("put", number, operation=str(number))
    gate.set()
    wait_until(lambda: database.count("outbox") == 0, "the queue is drained")
    assert seen == [2, 0, -1, 3]
