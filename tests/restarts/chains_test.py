"""The last hosts of two types stop while tells pass back and forth between those types."""

import collections
import contextlib
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pytest
import shardbus
from cluster import PATIENT, Cluster
from waiting import wait_until

PATIENCE = 120
OTHER = {"ping": "pong", "pong": "ping"}
SEEDS = range(first := int(os.environ.get("SHARDBUS_SEED", "1")), first + 40)


@dataclass
class Count:
    count: int = 0


def player(site, name):
    @shardbus.host(name, shards=6)
    class Player:
        state: Count

        def __init__(self, ctx):
            self.ctx = ctx

        def hit(self, left: int, copies: int = 1):
            assert site.gate.wait(PATIENCE)
            time.sleep(site.pause)
            self.state.count += 1
            site.counts[name, self.ctx.id].append(self.state.count)
            for _ in range(copies if left else 0):
                self.ctx.entity(OTHER[name], str(left % 7)).tell("hit", {"left": left - 1})

        def start_timer(self):
            self.ctx.set_periodic_timer("serve", 0.005, "hit", {"left": 1})

        @shardbus.on_deactivate
        def close(self, reason):
            if site.hooks_tell and name == "ping":
                site.sent.append(1)
                self.ctx.entity("pong", self.ctx.id).tell("hit", {"left": 0})

    return Player


class Court(Cluster):
    def __init__(self):
        super().__init__("--builtin-types=false", "--leave-timeout=600s", *PATIENT)
        self.gate, self.hooks_tell, self.pause = threading.Event(), False, 0
        self.sent, self.counts, self.workers = [], collections.defaultdict(list), []

    def bring_up(self, layout):
        """`layout` gives the types of one worker for each node."""
        for node, types in zip(self.start(*"abc"[:len(layout)]), layout):
            self.workers.append(self.worker(node, [player(self, one) for one in types.split()]))
        self.wait(types=list(OTHER))
        for name in OTHER:
            hosts = sum(name in types for types in layout)
            wait_until(lambda name=name, hosts=hosts: len(set(self["a"].owners(name))) == hosts)

    def serve(self, chains, steps):
        for chain in range(chains):
            self["a"].client.entity("ping", str(chain % 12)).tell("hit", {"left": steps})
            self.sent.append(steps + 1)
        self["a"].client.flush(PATIENCE)

    def handled(self):
        return sum(map(len, list(self.counts.values())))

    def stop_hosts(self, what):
        """Opens the gate when all have been told to stop."""
        with ThreadPoolExecutor() as pool:
            with contextlib.ExitStack() as paused:
                for node in self:
                    node.pause()
                    paused.callback(node.resume)
                    if "nodes" in what:
                        node.daemon.terminate()
                workers = self.workers if "workers" in what else []
                stops = [pool.submit(worker.stop, 600) for worker in workers]
                wait_until(lambda: all(worker._protocol.leaving for worker in workers))
            self.gate.set()
            assert not any(one.result(PATIENCE).cut_work for one in stops)
        if "nodes" in what:
            assert {node.wait_ended(PATIENCE) for node in list(self)} <= {0}

    def warm_up(self):
        self.gate.set()
        self.serve(1, 14)
        wait_until(lambda: self.handled() == sum(self.sent))
        self.gate.clear()

    def assert_no_state_was_reset(self):
        assert all(one == list(range(1, len(one) + 1)) for one in self.counts.values())


LAYOUTS = {"one": ["ping pong"], "apart": ["ping", "pong"], "shared": ["ping pong"] * 3}


@pytest.mark.parametrize("what", ["workers", "nodes"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_they_finish_long_chains_and_what_their_hooks_send(layout, what):
    with Court() as site:
        site.bring_up(LAYOUTS[layout])
        site.warm_up()
        site.serve(12, 300)
        site.hooks_tell = True
        site.stop_hosts(what)
    assert site.handled() == sum(site.sent)
    site.assert_no_state_was_reset()


def test_a_worker_stays_for_a_backlog_on_another_node_whose_host_stays():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["apart"])
        site.warm_up()
        site.serve(100, 1)
        stopped = pool.submit(site.workers[1].stop, PATIENCE)
        wait_until(lambda: stopped.done() or "leaving" in str(site["b"].admin("workers")))
        site.gate.set()
        assert not stopped.result().cut_work
        assert site.handled() == sum(site.sent)


@pytest.mark.parametrize("what", ["workers", "nodes"])
def test_timers_that_keep_telling_do_not_hold_the_stop(what):
    with Court() as site:
        site.bring_up(LAYOUTS["apart"])
        site.gate.set()
        for name in "wxyz":
            site["a"].client.entity("ping", name).ask("start_timer")
        wait_until(lambda: site.counts["pong", "1"])
        site.stop_hosts(what)
    assert site.handled() == 2 * len(site.counts["pong", "1"])


def test_the_hooks_of_a_lone_node_reach_their_receivers_after_a_long_backlog():
    with Court() as site:
        site.bring_up(LAYOUTS["one"])
        site.pause, site.hooks_tell = 0.1, True
        site.serve(1, 15)
        site.stop_hosts("nodes")
    assert site.handled() == sum(site.sent)


def test_a_client_that_keeps_telling_costs_no_tell_of_a_handler_or_hook():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["one"])
        site.pause, site.hooks_tell = 0.03, True
        site.gate.set()
        site.serve(12, 1)
        stopped, end = pool.submit(site.workers[0].stop, 2 * PATIENCE), time.monotonic() + PATIENCE
        while not stopped.done():
            assert time.monotonic() < end
            site.serve(1, 1)
            time.sleep(0.04)
    handled = collections.Counter(name for (name, _), one in site.counts.items() for _ in one)
    assert handled["pong"] == handled["ping"] + site.sent.count(1)


def test_a_tell_that_was_left_for_a_successor_is_handled_if_the_last_node_stops():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["one"])
        site.pause = 0.03
        site.gate.set()
        site.serve(1, 100)
        stopped = pool.submit(site.workers[0].stop, PATIENCE)
        wait_until(lambda: site.handled() > 40)
        site.gate.clear()
        site["a"].client.entity("ping", "late").tell("hit", {"left": 0})
        site["a"].client.flush(PATIENCE)
        site.stop_hosts("nodes")
        assert not stopped.result().cut_work
    assert site.counts["ping", "late"] == [1]


def test_an_endless_chain_is_cut_by_the_deadline_and_counted():
    with Court() as site:
        site.bring_up(LAYOUTS["one"])
        site.gate.set()
        site.serve(1, 10**9)
        assert site.workers[0].stop(8).unhandled_tells == 1


# Only some runs move a shard at the last moment.
@pytest.mark.parametrize(
    "run", [0, *(pytest.param(run, marks=pytest.mark.full) for run in range(1, 24))])
def test_workers_that_run_out_of_time_together_count_all_that_they_leave(run):
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["shared"])
        site.pause = 0.1
        site.serve(1200, 0)
        site.gate.set()
        reports = list(pool.map(lambda worker: worker.stop(8), site.workers))
    assert sum(one.unhandled_tells for one in reports) == 1200 - site.handled() > 0
    assert sum(one.lost_states.get("ping", 0) for one in reports) == len(site.counts)


def test_workers_that_finish_in_time_together_report_each_state_once():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["one"])
        site.workers.append(site.worker(site["a"], [player(site, name) for name in OTHER]))
        site.pause = 0.1
        site.serve(150, 0)
        site.gate.set()
        reports = list(pool.map(lambda worker: worker.stop(120), site.workers))
    assert site.handled() == 150
    assert sum(one.lost_states.get("ping", 0) for one in reports) == len(site.counts)


def test_a_busy_worker_that_gets_no_count_in_time_does_not_claim_success():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["one"])
        site.pause = 0.05
        site.serve(4000, 0)
        stopped = pool.submit(site.workers[0].stop, 8)
        wait_until(lambda: site.workers[0]._protocol.leaving)
        site.gate.set()
        wait_until(lambda: site.handled() > 40)
        site["a"].pause()
        assert stopped.result().cut_work


def test_two_such_workers_of_one_node_count_each_tell_once():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["one"])
        site.workers.append(site.worker(site["a"], [player(site, one) for one in OTHER]))
        site.pause = 0.1
        site.serve(1200, 0)
        site.gate.set()
        reports = list(pool.map(lambda worker: worker.stop(8), site.workers))
    assert sum(one.unhandled_tells for one in reports) == 1200 - site.handled() > 0


@pytest.mark.parametrize(("layout", "chains"), [
    ("shared", 5), pytest.param("apart", 50, marks=pytest.mark.full)])
def test_they_count_what_each_others_last_handlers_send(layout, chains):
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS[layout])
        site.warm_up()
        site.pause = 0.1
        site.serve(chains, 10**9)
        site.gate.set()
        reports = list(pool.map(lambda worker: worker.stop(12), site.workers))
    assert sum(one.unhandled_tells for one in reports) == chains


@pytest.mark.full
def test_they_count_the_tell_of_a_handler_that_ends_in_their_last_seconds():
    with Court() as site, ThreadPoolExecutor() as pool:
        site.bring_up(LAYOUTS["apart"])
        site.warm_up()
        site.serve(1, 1)
        threading.Timer(9.4, site.gate.set).start()  # they begin no handler after 9 s
        reports = list(pool.map(lambda worker: worker.stop(12), site.workers))
    assert sum(one.unhandled_tells for one in reports) == sum(site.sent) - site.handled()


@pytest.mark.full
@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_handler_sends_more_than_its_credit(layout):
    with Court() as site:
        site.bring_up(LAYOUTS[layout])
        site.warm_up()
        site["a"].client.entity("ping", "x").tell("hit", {"left": 1, "copies": 40_000})
        site.serve(1, 0)
        site.stop_hosts("workers")
    assert site.handled() == sum(site.sent) + 40_001


@pytest.mark.full
@pytest.mark.parametrize("seed", SEEDS)
def test_any_layout_and_way_to_stop(seed):
    draw = random.Random(seed)
    layout = [draw.choice([one, "ping pong"]) for one in ["ping", "pong", "ping"]]
    layout = layout[:draw.randint(2, 3)] if draw.random() < 0.8 else LAYOUTS["one"]
    what = draw.choice(["workers", "nodes", "nodes and workers"])
    print(layout, what)
    with Court() as site:
        site.bring_up(layout)
        site.warm_up()
        site.serve(*draw.choice([(1, 1), (1, 500), (30, 20), (600, 1)]))
        site.hooks_tell = draw.random() < 0.5
        site.stop_hosts(what)
    assert site.handled() == sum(site.sent)
    site.assert_no_state_was_reset()
