"""A node stops with a backlog of tells for a type whose only worker it has."""

import threading
import time

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from waiting import wait_until

PATIENCE = 60
TELLS = list(range(400))  # more than a stopping worker takes


class Backlog(Cluster):
    """Has the nodes a and b, and a worker on a."""

    def __init__(self, *flags, declare=shardbus.host):
        super().__init__("--builtin-types=false", "--leave-timeout=600s", *PATIENT, *flags)
        self.seen, self.filled = seen, filled = [], threading.Event()

        @declare("slow", shards=1)
        class Slow:
            state: int

            def take(self, number: int):
                assert filled.wait(PATIENCE)
                time.sleep(0.01)
                seen.append(number)

        self.classes = [Slow]

    def fill(self, known="a"):
        """Gives the worker, which has the addresses of the `known` nodes."""
        a, b = self.add("a"), self.define("b", listen=f"tcp://127.0.0.1:{free_port()}")
        addresses = [self[name].address for name in known]
        worker = self.enter_context(shardbus.Worker(addresses, self.classes))
        self.wait(types=["slow"])
        b.start()
        self.wait()
        for number in TELLS:
            a.client.entity("slow", "").tell("take", {"number": number})
        a.client.flush(PATIENCE)
        self.filled.set()
        return worker


@pytest.mark.parametrize("names", ["a", "ab"])
def test_the_worker_gets_them_although_all_its_nodes_stop(names):
    with Backlog() as site:
        site.fill(names)
        for name in names:
            site[name].daemon.terminate()
        assert {site[name].wait_ended() for name in names} == {0}
    assert site.seen == TELLS


def test_a_restarted_worker_gets_the_rest():
    with Postgres() as server, Backlog("--store", server.url, declare=shardbus.define) as site:
        worker = site.fill()
        site["a"].daemon.terminate()
        worker.stop(PATIENCE)
        wait_until(lambda: "a" not in site["b"].owners("slow"), "the tells have left their mailbox")
        site.worker(site["a"], site.classes)
        assert site["a"].wait_ended() == 0
    assert site.seen == TELLS


def test_the_node_counts_those_that_end_with_the_worker():
    with Backlog() as site:
        worker = site.fill()
        site["a"].daemon.terminate()
        worker.stop(PATIENCE)
        assert site["a"].wait_ended() == 6
        assert f"{len(TELLS) - len(site.seen)} of the accepted messages" in site["a"].log()
