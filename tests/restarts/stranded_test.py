"""A node loses its worker while the only other one is attached to a node that is stopping."""

import itertools
import threading
import time

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres
from waiting import wait_until

PATIENCE = 60
DEADLINE = 600  # a stop that waits for another worker fails the test


class Site(Cluster):
    """The nodes a and b have one worker each, and `ids` has an entity of each node."""

    def __init__(self, *flags, deadline=DEADLINE):
        super().__init__("--builtin-types=false", f"--leave-timeout={deadline}s", *PATIENT, *flags)
        self.seen, self.begun, self.proceed = [], threading.Event(), threading.Event()
        self.classes, self.workers, self.ids, self.pause = [], {}, {}, 0

    def bring_up(self, declare, shards):
        site = self

        @declare("desk", shards=shards)
        class Desk:
            state: int

            def __init__(self, ctx):
                self.ctx, self.state = ctx, 0

            def take(self, number: int):
                time.sleep(site.pause)
                site.seen.append(number)
                self.state += 1
                return self.state

            def relay(self, to: str):
                site.begun.set()
                assert site.proceed.wait(PATIENCE)
                return self.ctx.entity("desk", to).ask("take", {"number": -1}, timeout=PATIENCE)

        self.classes = [Desk]
        a, _ = nodes = self.start("a", "b")
        self.workers = {node.name: self.worker(node, [Desk]) for node in nodes}
        self.callback(self.proceed.set)
        wait_until(lambda: a.owners("desk").count("b") == shards // 2, "b has half of the shards")
        self.wait_settled()
        owners = a.owners("desk")
        for entity in map(str, itertools.count()):
            self.ids.setdefault(owners[a.where("desk", entity)["shard"]], entity)
            if len(self.ids) == 2:
                return

    def fill_b(self, size):
        self.pause, client = 0.05, self["b"].client
        for number in range(size):
            client.entity("desk", self.ids["b"]).tell("take", {"number": number})
        client.flush(PATIENCE)

    def begin_relay(self):
        """Its handler keeps a's shard in place until `proceed` is set."""
        desk = self["b"].client.entity("desk", self.ids["a"])
        relayed = desk.ask_future("relay", {"to": self.ids["b"]}, timeout=2 * PATIENCE)
        assert self.begun.wait(PATIENCE)
        return relayed

    def terminate(self, name):
        self[name].daemon.terminate()
        self[name].daemon.wait_for_log("daemon.signal")
        if name == "a":
            wait_until(lambda: any(row["state"] != "up" for row in self["b"].admin("members")))


@pytest.mark.parametrize("shards", [2, 256])
@pytest.mark.parametrize("declare", [shardbus.host, shardbus.define])
def test_a_handler_on_the_stopping_node_can_ask_its_entities(declare, shards):
    with Postgres() as server, Site("--store", server.url) as site:
        site.bring_up(declare, shards)
        relayed = site.begin_relay()
        site.terminate("a")
        site.workers["b"].stop(2)
        site.proceed.set()
        assert relayed.result() == 1
        assert site["a"].wait_ended() == 0


def test_the_tells_that_move_with_that_ask_are_handled_in_order():
    with Postgres() as server, Site("--store", server.url) as site:
        site.bring_up(shardbus.define, 2)
        site.fill_b(200)
        relayed = site.begin_relay()
        site.terminate("a")
        assert not site.workers["b"].stop(4).abandoned
        assert len(site.seen) < 200
        site.pause = 0
        site.proceed.set()
        assert relayed.result() == site.seen.index(-1) + 1
        assert site["a"].wait_ended() == 0
    assert [number for number in site.seen if number >= 0] == list(range(200))


@pytest.mark.parametrize("size", [200, pytest.param(2000, marks=pytest.mark.full)])
def test_its_tells_are_handled_although_the_whole_cluster_stops(size):
    with Postgres() as server, Site("--store", server.url) as site:
        site.bring_up(shardbus.define, 2)
        site.fill_b(size)
        relayed = site.begin_relay()
        site.terminate("a")
        site.terminate("b")
        assert not site.workers["b"].stop(4).abandoned
        assert len(site.seen) < size
        site.pause = 0
        wait_until(lambda: site.seen == list(range(size)), "a's worker has handled them")
        site.proceed.set()
        assert relayed.result() == size + 1
        assert [site[name].wait_ended(PATIENCE) for name in "ab"] == [0, 0]


def test_a_node_that_stays_keeps_its_tells_from_a_stop_that_runs_out_of_time():
    with Postgres() as server, Site("--store", server.url, deadline=12) as site:
        site.bring_up(shardbus.define, 2)
        site.fill_b(400)
        site.begin_relay()
        site.terminate("a")
        assert not site.workers["b"].stop(4).abandoned
        site["a"].wait_ended(PATIENCE)
        assert len(site.seen) < 400
        site.pause = 0
        site.worker(site["b"], site.classes)
        wait_until(lambda: site.seen == list(range(400)), "the next worker has handled them")
