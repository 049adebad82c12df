"""An accepted tell to a durable entity is applied once, or becomes a dead letter."""

import contextlib
import sys
import time

import msgpack
import pytest
import shardbus
from daemons import SOURCE
from fleet import Fleet
from invoke_tap import InvokeTap
from postgres import Postgres
from sinks import PATIENCE
from waiting import wait_until

FULL = pytest.mark.full


class Ledgers(Fleet):
    """One node, whose workers connect through `tap`."""

    def open(self, *worker_arguments):
        self.tap = self.enter_context(InvokeTap(self.add("a").address, "append"))
        worker = self.add_worker(*worker_arguments)
        assert self.applied("active") == []
        return worker

    def add_worker(self, *arguments):
        worker = self.spawn(sys.executable, SOURCE / "tests/pressure/ledger_worker.py",
                            self.tap.address, *arguments)
        self.wait(types=["ledger"])
        return worker

    def tell(self, entity, numbers, over_seconds=0):
        for number in numbers:
            self.client.entity("ledger", entity).tell("append", number)
            time.sleep(over_seconds / len(numbers))
        self.client.flush(PATIENCE)

    def applied(self, entity):
        return self.client.entity("ledger", entity).ask(
            "get", timeout=PATIENCE, retry=shardbus.RetryPolicy())

    def dead(self, entity):
        return [msgpack.unpackb(letter["payload"])
                for letter in self.stored("dead_letters", {"after": 0, "limit": 1000})
                if letter["id"] in (entity, entity.encode())]

    def expect(self, entity, numbers, at_risk=()):
        """Only the tells `at_risk` may be dead letters."""
        found = {}

        def settled():
            found.update(applied=self.applied(entity), dead=self.dead(entity))
            return (len(found["applied"] + found["dead"]) >= len(numbers)
                    or self.counted("tells_dropped") > 0)

        wait_until(settled, found)
        assert sorted(found["applied"] + found["dead"]) == list(numbers)
        assert found["applied"] == sorted(found["applied"])
        assert set(found["dead"]) <= set(at_risk)


@pytest.mark.parametrize("store_timeout, outage", [
    ("1s", 2), pytest.param("3s", 5, marks=FULL), pytest.param("3s", 40, marks=FULL)])
def test_tells_outlast_an_outage_of_the_database(store_timeout, outage):
    with (Postgres() as database,
          Ledgers("--store", database.url, "--store-timeout", store_timeout) as cluster):
        cluster.open()
        database.stop()
        cluster.tell("inactive", range(100, 120))
        cluster.tell("active", range(40), over_seconds=outage)
        with contextlib.suppress(shardbus.ShardbusError):  # an ask's end must not take them along
            cluster.client.entity("ledger", "active").ask("get", timeout=0.1)
        database.start()
        sent = cluster.tap.sent()
        cluster.expect("active", range(40), at_risk=sent)
        cluster.expect("inactive", range(100, 120))


@pytest.mark.parametrize("successor", ["attached", "later"])
def test_tells_outlast_the_death_of_their_worker(successor):
    with Ledgers("--store", "memory") as cluster:
        worker = cluster.open("16")
        cluster.tell("active", range(200))
        assert worker.line() == "hangs"
        if successor == "attached":
            cluster.add_worker()
        sent = cluster.tap.sent()
        worker.close()
        if successor == "later":
            wait_until(lambda: not cluster.workers(), "the node has lost its worker")
            cluster.add_worker()
        cluster.expect("active", range(200), at_risk=sent)


@pytest.mark.parametrize("end, absence", [
    ("killed", 3), pytest.param("stopped", 4, marks=FULL), pytest.param("killed", 40, marks=FULL)])
def test_tells_wait_for_a_worker(end, absence):
    with Ledgers("--store", "memory") as cluster:
        worker = cluster.open()
        if end == "stopped":
            worker.write("stop")
            assert worker.wait() == 0
        worker.close()
        wait_until(lambda: not cluster.workers(), "the node has no worker")
        cluster.tell("inactive", range(200, 220))
        cluster.tell("active", range(200), over_seconds=absence)
        cluster.add_worker()
        cluster.expect("active", range(200))
        cluster.expect("inactive", range(200, 220))
