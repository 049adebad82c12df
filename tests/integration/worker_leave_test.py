"""A node that leaves while it has the only workers of a type: their entities keep their state."""

import signal
import threading

import pytest
import shardbus

from cluster import Cluster
from raw_peer import wait_until

COUNT = 40


@shardbus.host("basket", shards=16)
class Basket:
    def __init__(self, ctx):
        self.ctx = ctx
        self.items = 0

    def add(self, amount):
        self.items += amount
        return self.items

    def where(self):
        return self.ctx.node

    def save(self):
        return self.items

    def load(self, state):
        self.items = state


@pytest.fixture(name="cluster")
def fixture_cluster():
    with Cluster("--builtin-types", "false", fixed=True) as cluster:
        yield cluster


class Caller(threading.Thread):
    """Adds 1 to one basket again and again; whatever happens, every answer is the next number."""

    def __init__(self, address):
        super().__init__()
        self._address = address
        self._ends = threading.Event()
        self.wrong = []
        self.asked = 0

    def run(self):
        with shardbus.connect(self._address) as bus:
            basket = bus.entity("basket", "busy")
            while not self._ends.is_set() and not self.wrong:
                self.asked += 1
                try:
                    answer = basket.ask("add", {"amount": 1}, timeout=20)
                except shardbus.ShardbusError as error:
                    answer = repr(error)
                if answer != self.asked:
                    self.wrong.append((self.asked, answer))

    def end(self):
        self._ends.set()
        self.join()
        assert not self.wrong


@pytest.mark.full
def test_three_nodes_restart_one_by_one_under_one_worker_and_no_count_is_lost(cluster):
    cluster.start("a", "b", "c")
    worker = cluster.enter_context(shardbus.Worker([node.address for node in cluster], [Basket]))
    total = 0
    visited = set()
    for _ in range(2):
        # Whichever node the worker is at is restarted in its turn, so it has to move.
        for name in "abc":
            other = cluster["b" if name == "a" else "a"].address
            with shardbus.connect(other) as bus:
                baskets = [bus.entity("basket", f"b{number}") for number in range(COUNT)]
                total += 1
                assert [basket.ask("add", {"amount": 1}, timeout=20)
                        for basket in baskets] == [total] * COUNT
                visited.add(baskets[0].ask("where"))
                assert cluster[name].stop() == 0, cluster[name].log()
                total += 1
                assert [basket.ask("add", {"amount": 1}, timeout=20)
                        for basket in baskets] == [total] * COUNT
                assert baskets[0].ask("where") != name
            cluster.start(name)
    assert len(visited) > 1
    for name in "abc":
        status = cluster[name].admin("status")
        assert status["counters"].get("states_lost", 0) == 0
    assert worker.link.is_alive()


def test_what_is_asked_meanwhile_waits_and_is_answered_once(cluster):
    cluster.start("a", "b")
    with shardbus.Worker([cluster["a"].address], [Basket]) as worker:
        # The worker that follows is at b, so what is asked in between has nobody to handle it.
        caller = Caller(cluster["b"].address)
        caller.start()
        wait_until(lambda: caller.asked > 20, "the caller is at work")
        cluster["a"].send(signal.SIGTERM)
        wait_until(lambda: worker.link.session.state != "open", "the worker is sent away")
        with shardbus.Worker([cluster["b"].address], [Basket]):
            assert cluster["a"].wait_ended() == 0, cluster["a"].log()
            before = caller.asked
            wait_until(lambda: caller.asked > before + 20 or caller.wrong, "it is answered again")
            caller.end()


def lost_line(log):
    return [line for line in log.splitlines() if "worker.states_lost" in line]


def leave_with_nobody_to_go_to(cluster, *options):
    """Gives how node a ended, and what it said of the states; its worker knows no other node."""
    cluster.flags += options
    cluster.start("a", "b")
    with shardbus.Worker([cluster["a"].address], [Basket]), \
            shardbus.connect(cluster["b"].address) as bus:
        for number in range(COUNT):
            assert bus.entity("basket", f"b{number}").ask("add", {"amount": 1}) == 1
        code = cluster["a"].stop()
    return code, cluster["a"].log()


@pytest.mark.full
def test_states_that_nobody_takes_in_time_are_given_up_with_a_word(cluster):
    code, log = leave_with_nobody_to_go_to(cluster, "--handoff-timeout", "2s",
                                           "--leave-timeout", "1h")
    assert code == 0, log
    assert len(lost_line(log)) == 1, log
    assert "type=basket" in lost_line(log)[0] and f"entities={COUNT}" in lost_line(log)[0]
    assert "shards=16" in lost_line(log)[0]


@pytest.mark.full
def test_a_leave_that_ends_earlier_says_it_too(cluster):
    code, log = leave_with_nobody_to_go_to(cluster, "--leave-timeout", "1s")
    assert code == 6, log
    assert len(lost_line(log)) == 1, log
    assert "type=basket" in lost_line(log)[0] and f"entities={COUNT}" in lost_line(log)[0]
