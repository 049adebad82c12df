"""All hosts of a pipeline stop with a backlog, whose handlers tell the next type."""

import collections
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from cluster import PATIENT, Cluster
from postgres import Postgres
from waiting import wait_until

PATIENCE = 120


class Pipeline(Cluster):
    """Each order passes its numbers on to the stock of the same id."""

    def __init__(self, pause, *flags, declare=shardbus.host):
        super().__init__("--builtin-types=false", "--leave-timeout=600s", *PATIENT, *flags)
        self.sent, self.placed, self.taken = (collections.defaultdict(list) for _ in range(3))
        self.gate, self.closed = threading.Event(), []
        self.hooks_tell = False
        site = self

        @declare("order", shards=4)
        class Order:
            state: int

            def __init__(self, ctx):
                self.ctx = ctx

            def place(self, number: int):
                assert site.gate.wait(PATIENCE)
                time.sleep(pause)
                site.placed[self.ctx.id].append(number)
                self.ctx.entity("stock", self.ctx.id).tell("take", {"number": number})

            @shardbus.on_deactivate
            def close(self, reason):
                if site.hooks_tell:
                    self.ctx.entity("stock", self.ctx.id).tell("take", {"number": -1})

        @shardbus.host("stock", shards=4)
        class Stock:
            def __init__(self, ctx):
                self.ctx = ctx

            def take(self, number: int):
                site.taken[self.ctx.id].append(number)

            @shardbus.on_deactivate
            def close(self, reason):
                site.closed.append(self.ctx.id)

        self.order, self.stock = Order, Stock

    def fill(self, tells, entities):
        self.wait(types=["order", "stock"])
        client = self["a"].client
        for number in range(tells):
            name = str(number % entities)
            client.entity("order", name).tell("place", {"number": number})
            self.sent[name].append(number)
        client.flush(PATIENCE)


def stop_nodes(busy, idle):
    busy.daemon.terminate()
    wait_until(lambda: any(row["state"] != "up" for row in idle.admin("members")))
    idle.daemon.terminate()
    wait_until(lambda: idle.ctl("members", "--timeout", "1s").returncode, "it refuses new clients")


def stop_at_once(site, workers, timeout):
    """Each node reads its worker's request before it hears of the others."""
    with ThreadPoolExecutor() as pool:
        for node in site:
            node.pause()
        stops = [pool.submit(worker.stop, timeout) for worker in workers]
        wait_until(lambda: all(worker._protocol.leaving for worker in workers))
        for node in site:
            node.resume()
        site.gate.set()
        return [one.result() for one in stops]


@pytest.mark.parametrize(("tells", "entities"), [
    (1, 1), (600, 1), (2000, 2000), pytest.param(20_000, 20_000, marks=pytest.mark.full)])
def test_the_only_worker_finishes_both_steps(tells, entities):
    with Pipeline(0, "--handoff-timeout=60s") as site, ThreadPoolExecutor() as pool:
        (a,) = site.start("a")
        worker = site.worker(a, [site.order, site.stock])
        site.fill(tells, entities)
        stopped = pool.submit(worker.stop, PATIENCE)
        wait_until(lambda: a.admin("workers")["workers"][0]["state"] == "leaving")
        site.gate.set()
        assert stopped.result().clean
    assert site.taken == site.sent and sorted(site.closed) == sorted(site.sent)


def test_a_stuck_handler_delays_no_hook_and_keeps_the_tells_behind_it():
    with Pipeline(0, "--handoff-timeout=2s") as site, ThreadPoolExecutor() as pool:
        (a,) = site.start("a")
        worker = site.worker(a, [site.order, site.stock])
        site.fill(50, 1)
        a.client.entity("stock", "idle").ask("take", {"number": 0})
        stopped = pool.submit(worker.stop, PATIENCE)
        wait_until(lambda: site.closed == ["idle"])
        site.gate.set()
        assert stopped.result().clean
    assert site.taken["0"] == site.sent["0"]


@pytest.mark.parametrize("names", ["aa", "ab"])
def test_the_last_two_workers_stop_together(names):
    with Pipeline(0.02) as site:
        a, _ = site.start("a", "b")
        site.worker(a, [site.stock])
        workers = [site.worker(site[name], [site.order]) for name in names]
        wait_until(lambda: set(a.owners("order")) == set(names))
        site.fill(800, 8)
        assert not any(report.cut_work for report in stop_at_once(site, workers, PATIENCE))
        assert site.placed == site.sent


def test_an_idle_node_serves_the_backlog_of_one_that_stops_with_it():
    with Pipeline(1) as site:  # longer than the coordinator's patience with an idle node
        a, b = site.start("a", "b")
        site.worker(a, [site.order])
        site.worker(b, [site.stock])
        site.fill(4, 1)
        stop_nodes(a, b)
        site.gate.set()
        assert [a.wait_ended(), b.wait_ended()] == [0, 0]
    assert site.taken == site.sent


def test_the_hooks_of_nodes_that_stop_together_reach_each_other():
    with Pipeline(0) as site:
        a, b = site.start("a", "b")
        site.worker(a, [site.order])
        site.worker(b, [site.stock])
        site.fill(8, 4)
        site.hooks_tell = True
        stop_nodes(a, b)
        site.gate.set()
        assert [a.wait_ended(), b.wait_ended()] == [0, 0]
    assert site.taken == {name: [*numbers, -1] for name, numbers in site.sent.items()}


def test_an_idle_worker_stays_while_its_cluster_stops():
    with Pipeline(0.01) as site, ThreadPoolExecutor() as pool:
        a, b = site.start("a", "b")
        workers = [site.worker(a, [site.order]), site.worker(b, [site.stock])]
        site.fill(200, 2)
        site.gate.set()
        wait_until(lambda: site.taken)
        site.gate.clear()
        stop_nodes(a, b)
        stops = [pool.submit(worker.stop, PATIENCE) for worker in workers]
        site.gate.set()
        assert [a.wait_ended(), b.wait_ended()] == [0, 0]
        assert all(one.result().clean for one in stops)
    assert site.taken == site.sent


def test_a_worker_stays_for_the_backlog_that_keeps_calling_it():
    with Pipeline(0.01) as site:
        (a,) = site.start("a")
        site.worker(a, [site.order])
        worker = site.worker(a, [site.stock])
        site.fill(200, 1)
        site.gate.set()
        wait_until(lambda: site.taken)
        assert worker.stop(PATIENCE).clean
        assert site.taken == site.sent


def test_durable_tells_wait_while_all_workers_restart_without_time_for_them():
    with (Postgres() as server,
          Pipeline(0.1, "--store", server.url, declare=shardbus.define) as site):
        nodes = site.start("a", "b", "c")
        site.worker(nodes[0], [site.stock])
        workers = [site.worker(node, [site.order]) for node in nodes]
        wait_until(lambda: len(set(nodes[0].owners("order"))) == 3)
        site.fill(800, 8)
        stop_at_once(site, workers, 6)
        time.sleep(2)  # beyond the coordinator's patience with a type that nobody hosts
        site.worker(nodes[0], [site.order])
        wait_until(lambda: site.taken == site.sent)
