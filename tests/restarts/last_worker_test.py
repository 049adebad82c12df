"""A node, a worker or both stop with a backlog for a type that has no other host."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import shardbus
from cluster import PATIENT, Cluster
from ports import free_port
from postgres import Postgres
from waiting import wait_until

PATIENCE = 60
FLAGS = ("--builtin-types=false", *PATIENT)
SIZES = [400, pytest.param(4000, marks=pytest.mark.full)]


@dataclass
class Count:
    count: int = 0


class Backlog(Cluster):
    """Has the nodes a and b, and a worker on a."""

    def __init__(self, *flags, declare=shardbus.host, size=400, deadline=600):
        super().__init__(*FLAGS, f"--leave-timeout={deadline}s", *flags)
        self.sent, self.seen, self.hooks = list(range(size)), [], []
        self.filled, self.pause = threading.Event(), 0.01
        site = self

        @declare("slow", shards=1)
        class Slow:
            state: Count

            def take(self, number: int):
                assert site.filled.wait(PATIENCE)
                time.sleep(site.pause)
                site.seen.append(number)
                self.state.count += 1
                return self.state.count

            @shardbus.on_deactivate
            def close(self, reason):
                site.hooks.append(self.state.count)

        self.classes = [Slow]

    def fill(self, known="a"):
        """Gives the worker, which has the addresses of the `known` nodes. Node c is not started."""
        a = self.add("a")
        b, _ = (self.define(name, listen=f"tcp://127.0.0.1:{free_port()}") for name in "bc")
        addresses = [self[name].address for name in known]
        worker = self.enter_context(shardbus.Worker(addresses, self.classes))
        self.wait(types=["slow"])
        b.start()
        self.wait()
        for number in self.sent:
            a.client.entity("slow", "").tell("take", {"number": number})
        a.client.flush(PATIENCE)
        self.filled.set()
        return worker

    def ask(self, number, node="b"):
        entity = self[node].client.entity("slow", "")
        return entity.ask_future("take", {"number": number}, timeout=PATIENCE)

    def stop_a(self):
        self["a"].daemon.terminate()
        wait_until(lambda: any(row["state"] != "up" for row in self["b"].admin("members")))


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("names", ["a", "ab"])
def test_the_worker_gets_them_although_all_its_nodes_stop(names, size):
    with Backlog(size=size) as site:
        site.fill(names)
        for name in names:
            site[name].daemon.terminate()
        assert {site[name].wait_ended(3 * PATIENCE) for name in names} == {0}
    assert site.seen == site.sent and site.hooks[-1] == size


def test_a_worker_that_finds_no_other_node_is_taken_back_for_a_long_backlog():
    with Backlog() as site:
        site.pause = 0.2
        site.fill()
        site.stop_a()
        site["a"].daemon.wait_for_log("worker.taken_back")
        site.pause = 0
        assert site["a"].wait_ended() == 0
    assert site.seen == site.sent and site.hooks[-1] == len(site.sent)


def test_it_also_answers_the_asks_that_were_waiting():
    with Backlog(size=0) as site:
        site.fill()
        site.pause = 0.05
        asks = [site.ask(number, "a") for number in range(40)]
        asks[0].result()
        site["a"].daemon.terminate()
        assert [ask.result() for ask in asks] == list(range(1, 41))
        assert site["a"].wait_ended() == 0


def test_a_long_backlog_follows_its_worker_to_another_node():
    with Backlog() as site:
        site.pause = 0.5
        site.fill("ab")
        assert site["a"].stop() == 0
        assert len(site.seen) < len(site.sent)
        site.pause = 0
        wait_until(lambda: site.seen == site.sent)


def test_the_state_follows_a_worker_that_finds_another_node_later():
    with Backlog() as site:
        site.pause = 0.2
        site.fill("ac")
        site.stop_a()
        site["a"].daemon.wait_for_log("worker.taken_back")
        site["c"].start()
        site.pause = 0
        assert site["a"].wait_ended() == 0
        assert site.ask(400).result() == 401


@pytest.mark.parametrize("size", SIZES)
def test_a_stopping_worker_finishes_them(size):
    with Backlog(size=size) as site:
        assert not site.fill().stop(3 * PATIENCE).cut_work
    assert site.seen == site.sent and site.hooks == [size]


def test_a_worker_without_enough_time_runs_its_hooks_and_counts_the_rest():
    with Backlog() as site:
        site.pause = 0.05
        report = site.fill().stop(8)
        assert site.hooks == [len(site.seen)] and not report.abandoned
        assert report.cut_work and report.unhandled_tells == len(site.sent) - len(site.seen)


def test_the_hook_of_an_idle_entity_does_not_wait_for_the_end_of_a_long_backlog():
    with Backlog() as site, ThreadPoolExecutor() as pool:
        site.pause = 0.1
        worker = site.fill()
        site["a"].client.entity("slow", "idle").ask("take", {"number": -1})
        stopped = pool.submit(worker.stop, 24)
        wait_until(lambda: site.hooks)
        site.pause = 0
        assert not stopped.result().cut_work
        assert stopped.result().lost_states == {"slow": 2}
    assert site.hooks == [1, len(site.sent)]


@pytest.mark.parametrize("declare", [shardbus.host, shardbus.define])
def test_a_worker_that_stops_with_its_node_finishes_them(declare):
    with Postgres() as server, Backlog("--store", server.url, declare=declare) as site:
        worker = site.fill()
        site.stop_a()
        assert not worker.stop(PATIENCE).cut_work
        assert site["a"].wait_ended() == 0
    assert site.seen == site.sent


def test_a_worker_that_stops_while_it_looks_for_another_node_finishes_them():
    with Backlog(size=0) as site:
        worker = site.fill()
        site.stop_a()
        wait_until(lambda: not site["a"].admin("workers")["workers"], "the worker is sent away")
        site.ask(0).result()  # it is taken back for this, and then sent away for longer
        wait_until(lambda: not site["a"].admin("workers")["workers"])
        for number in range(1, 100):
            site["b"].client.entity("slow", "").tell("take", {"number": number})
        site["b"].client.flush(PATIENCE)
        assert not worker.stop(PATIENCE).cut_work
        assert site.seen == list(range(100)) and site.hooks[-1] == 100
        assert site["a"].wait_ended() == 0


def test_a_durable_type_loses_none_if_its_worker_stops_before_the_node():
    with Postgres() as server, Backlog("--store", server.url, declare=shardbus.define) as site:
        assert site.fill().stop(PATIENCE).clean
        assert site["a"].stop() == 0
    assert site.seen == site.sent


def test_a_restarted_worker_gets_the_rest():
    with Postgres() as server, Backlog("--store", server.url, declare=shardbus.define) as site:
        site.pause = 0.05
        worker = site.fill()
        site.stop_a()
        assert not worker.stop(8).cut_work
        site["a"].daemon.wait_for_log("worker.awaited")
        site.pause = 0
        site.worker(site["a"], site.classes)
        assert site["a"].wait_ended() == 0
    assert site.seen == site.sent


@pytest.mark.parametrize("stops_early", [False, True])
def test_a_new_worker_gets_those_that_had_no_host_when_the_stop_began(stops_early):
    with Postgres() as server, Backlog("--store", server.url, declare=shardbus.define) as site:
        a, b = site.start("a", "b")
        site.filled.set()
        site.pause, slow = 0, a.client.entity("slow", "")
        with shardbus.Worker(a.address, site.classes):
            site.ask(0, "a").result()
        wait_until(lambda: not any(a.owners("slow")), "its shard has no owner")
        for number in site.sent[1:]:
            slow.tell("take", {"number": number})
        a.client.flush(PATIENCE)
        site.stop_a()
        site.pause = 0.2 if stops_early else 0
        worker = site.worker(b, site.classes)
        assert a.wait_ended() == 0
        if stops_early:  # The tells that it has no time for wait for its successor.
            worker.stop(5)
            assert len(site.seen) < len(site.sent)
            site.pause = 0
            worker = site.worker(b, site.classes)
            wait_until(lambda: len(site.seen) >= len(site.sent), "the successor has them", PATIENCE)
        assert worker.stop(PATIENCE).clean
    assert site.seen == site.sent


def test_the_node_counts_those_that_end_with_the_worker():
    with Backlog() as site:
        site.pause = 0.05
        worker = site.fill()
        site.stop_a()
        worker.stop(6)
        assert site["a"].wait_ended() == 6
        assert f"{len(site.sent) - len(site.seen)} of the accepted messages" in site["a"].log()
