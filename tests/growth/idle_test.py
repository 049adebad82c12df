"""Idle entities and idle nodes give back what they hold."""

import collections
import os

import pytest
from cluster import PATIENT
from waiting import wait_until


def add_to_each(node, numbers):
    asks = collections.deque()
    for number in numbers:
        asks.append(node.client.entity("t0", f"{number:0100}").ask_future("add", None, 120))
        if len(asks) == 256:
            yield asks.popleft().result()
    yield from (ask.result() for ask in asks)


@pytest.mark.skipif(bool(os.environ["SHARDBUS_SANITIZER"]),
                    reason="a sanitizer does not reuse freed memory at once")
@pytest.mark.parametrize("count, room_mb", [
    (50_000, 32), pytest.param(3_000_000, 64, marks=pytest.mark.full)])
def test_durable_entities_pass_through_a_memory_limit(fleet, count, room_mb):
    with fleet() as empty:
        limit = empty.start("a")[0].daemon.memory() + (room_mb << 20)
    with fleet(*PATIENT, "--max-memory-bytes", str(limit)) as cluster:
        (node,) = cluster.start("a")
        worker = cluster.add_worker(node)
        plain, timed, owing = (node.client.entity("t0", name) for name in "abc")
        plain.ask("mark", None, 60)
        timed.ask("mark", {"timer": True}, 60)
        parked = owing.ask_future("park", None, 3600)
        assert set(add_to_each(node, range(count // 2))) == {1}
        halfway = worker.memory("VmHWM")
        assert set(add_to_each(node, range(count // 2, count))) == {1}
        print("limit, node, worker halfway and at the end:", limit, node.daemon.memory("VmHWM"),
              halfway, worker.memory("VmHWM"))
        assert node.daemon.memory("VmHWM") < limit and worker.memory("VmHWM") < 1.2 * halfway
        assert set(add_to_each(node, range(100))) == {2}
        assert [one.ask("mark", None, 60) for one in (plain, timed)] == [False, True]
        owing.ask("wake", None, 60)
        assert parked.result() == "woken"


def test_an_idle_node_gives_its_connections_back(fleet, postgres):
    def connections():
        return len(postgres.sql("SELECT 1 FROM pg_stat_activity "
                                "WHERE application_name = 'shardbus'"))

    with fleet(*PATIENT) as cluster:
        (node,) = cluster.start("a")
        cluster.add_worker(node)
        assert set(add_to_each(node, range(2000))) == {1}
        assert connections() > 1
        wait_until(lambda: connections() == 1, "one connection is left", 120)
        assert set(add_to_each(node, range(2000))) == {2}
