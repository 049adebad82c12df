"""Pools, releases, recalls and runs (lib/wire/SLOTS.md), against a scripted node."""

import asyncio
import contextlib
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from durable_broker import DurableBroker
from fake_broker import PING, PONG, pack
from turn_broker import COMPLETED, DONE, EXPIRED, FAILED, SKIPPED

PATIENCE, ABORT = 60, 82
BOTH_POOLS = pytest.mark.parametrize("method", ["plain", "awaited"])


class Probe:
    state: list[str]
    began = go = None

    def __init__(self, ctx):
        self.ctx = ctx
        if ctx.id == "slow":
            self._block()

    def _block(self):
        self.began.set()
        assert self.go.wait(PATIENCE)

    @shardbus.cancellable
    def plain(self, step):
        if step == "reject":
            raise shardbus.Rejected("no")
        self.state.append(step)
        if step == "fail":
            raise ValueError(step)
        if step == "block":
            self._block()
            assert not self.ctx.cancelled
        if step == "ask":
            self.ctx.entity("echo", "e").ask("never", timeout=PATIENCE)
        if step == "future":
            self.ctx.entity("probe", "elsewhere").ask_future("get", timeout=PATIENCE).result()
        return len(self.state)

    async def awaited(self, step):
        return self.plain(step)

    @shardbus.read_only
    async def get(self):
        return self.state

    @shardbus.cancellable
    async def suspend(self, how="blocking"):
        await asyncio.sleep(0)
        if how == "executor":
            loop = asyncio.get_running_loop()
            await asyncio.gather(loop.run_in_executor(ThreadPoolExecutor(1), self._block))
        else:
            await (self.ctx.blocking if how == "blocking" else asyncio.to_thread)(self._block)

    async def leave_work(self, gives_up):
        self.task = asyncio.create_task(self.ctx.blocking(self._block))
        await self.ctx.blocking(self.began.wait)
        if gives_up:
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self.task, 0)


class Node(DurableBroker):
    def abort(self, turn, *recall):
        self.send_to_all(pack([ABORT, 0, None, turn, *recall]))
        self.round_trip()

    def round_trip(self):
        pongs = self.seen[PONG]
        self.send_to_all(pack([PING, 0, None]))
        self.wait_until(lambda: self.seen[PONG] > pongs)

    def turn_to(self, entity):
        self.activation, self.id = self.activation + 1, entity

    def _worker_of(self, type_name):
        return None

    def _own_entity(self, *call):
        return None  # no ask is answered


@contextlib.contextmanager
def hosted(threads=4, slots=True, **options):
    with Node() as node:
        node.features += ["calls", "workers", *["slots"] * slots]
        node.began, node.go = threading.Event(), threading.Event()
        cls = shardbus.host("probe", 1, strict_state=True, **options)(
            type("Probe", (Probe,), {"began": node.began, "go": node.go}))
        worker = shardbus.Worker(node.address, [cls], threads=threads).start(PATIENCE)
        try:
            node.outcome(node.activate([0, 0, 1, None, []] if "persistence" in options else []))
            node.releases.clear()
            yield node
        finally:
            node.go.set()
            worker.stop(0)


def test_the_pools_are_the_loop_and_the_threads():
    with hosted(threads=3) as node:
        hello = node.greetings[0]
    pools = hello["process"]["pools"]["probe"]
    assert "slots" in hello["features"] and hello["process"]["slots"] == [1, 3]
    assert [pools.get(name, pools[""]) for name in ("awaited", "get", "plain")] == [0, 0, 1]


@pytest.mark.parametrize("slots", [True, False])
def test_only_a_node_with_the_feature_gets_times_and_releases(slots):
    with hosted(slots=slots) as node:
        turn = node.invoke("suspend")
        node.wait_until(lambda: len(node.releases) == slots)
        node.go.set()
        assert node.outcome(turn) == DONE
        assert list(node.times) == node.releases == [turn] * slots


@BOTH_POOLS
def test_a_handler_that_blocks_keeps_its_slot_but_not_the_reports_before_it(method):
    with hosted() as node:
        with node.one_frame():
            quick, slow = node.invoke(method, "a"), node.invoke(method, "block")
        assert node.replies(quick) == [1]
        node.go.set()
        assert node.replies(slow) == [2] and not node.releases


@BOTH_POOLS
def test_a_blocking_ask_releases_its_slot(method):
    with hosted() as node:
        turn = node.invoke(method, "ask")
        node.wait_until(lambda: node.releases == [turn])


def test_a_wait_that_the_node_cannot_see_releases_the_turns_in_its_way():
    with hosted(threads=1) as node:
        waiting = node.invoke("plain", "future")
        node.turn_to(b"unrelated")
        queued = node.invoke("plain", "a")
        node.wait_until(lambda: sorted(node.releases) == [waiting, queued])


def test_a_slow_constructor_releases_the_loop():
    with hosted() as node:
        node.turn_to(b"slow")
        turn = node.invoke("get")
        node.wait_until(lambda: node.releases == [turn])


def test_so_does_an_activation_which_may_have_been_given_the_slot_of_its_call():
    with hosted() as node:
        node.turn_to(b"slow")
        turn = node.activate([])
        node.wait_until(lambda: node.releases == [turn])


def test_reads_that_wait_for_a_thread_of_their_entity_release_the_loop():
    with hosted() as node:
        with node.one_frame():
            node.invoke("plain", "block", concurrent=True)
            reads = [node.invoke("get", concurrent=True) for _ in range(3)]
        node.wait_until(lambda: sorted(node.releases) == reads)


def test_new_entities_do_not_release_a_loop_that_is_blocked():
    with hosted() as node:
        node.invoke("awaited", "block")
        assert node.began.wait(PATIENCE)
        node.turn_to(b"new")
        node.invoke("get")
        node.round_trip()
        node.round_trip()
        assert not node.releases


@BOTH_POOLS
def test_a_run_is_reported_together(method):
    with hosted(persistence="state") as node:
        with node.one_frame():
            turns = [node.invoke(method, "a") for _ in range(100)]
        assert [node.replies(turn) for turn in turns] == [[count + 1] for count in range(100)]
        assert node.seen[COMPLETED] < 50


@BOTH_POOLS
def test_each_call_of_a_mixed_run_has_its_own_outcome(method):
    with hosted(persistence="state") as node:
        with node.one_frame():
            turns = [node.invoke(*call) for call in [
                (method, "a"), (method, "reject"), ("get",), ("suspend",), (method, "cancelled"),
                (method, "b"), (method, "fail"), (method, "c")]]
        node.abort(turns[4])
        node.go.set()
        assert list(map(node.outcome, turns)) == [*[DONE] * 4, EXPIRED, DONE, FAILED, SKIPPED]
        assert list(node.reports)[1:] == turns
        assert node.changes(turns[1]) is None and node.replies(turns[2]) == [["a"]]
        assert node.changes(turns[5]).state == pack(["a", "b"])


@BOTH_POOLS
def test_a_recall_returns_the_turns_that_have_not_started(method):
    with hosted() as node:
        with node.one_frame():
            turns = [node.invoke(method, step, headers={"op": step})
                     for step in ("block", "a", "b")]
        assert node.began.wait(PATIENCE)
        for turn in reversed(turns):
            node.abort(turn, True)
        node.go.set()
        assert list(map(node.outcome, turns)) == [DONE, EXPIRED, EXPIRED]
        assert list(map(node.replies, turns)) == [[1], [], []]


def test_a_recalled_turn_does_not_wait_for_a_thread():
    with hosted(threads=1) as node:
        node.invoke("plain", "block")
        node.turn_to(b"new")
        node.abort(turn := node.invoke("plain", "a"), True)
        assert node.outcome(turn) == EXPIRED


def assert_ends_with_its_work(node, turn):
    node.wait_until(lambda: turn in node.answers)
    node.round_trip()
    node.round_trip()
    assert turn not in node.reports
    node.go.set()
    assert node.outcome(turn) == DONE


@pytest.mark.parametrize("how", ["blocking", "to_thread", "executor"])
def test_a_cancelled_handler_counts_against_the_limit_while_its_work_runs(how):
    with hosted(max_concurrency=1) as node:
        turn = node.invoke("suspend", how)
        assert node.began.wait(PATIENCE)
        node.abort(turn)
        assert_ends_with_its_work(node, turn)


def test_so_does_a_handler_whose_wait_has_timed_out():
    with hosted(max_concurrency=1) as node:
        assert_ends_with_its_work(node, node.invoke("leave_work", True))


def test_work_that_is_meant_to_outlive_its_handler_does_not_count():
    with hosted(max_concurrency=1) as node:
        assert node.outcome(node.invoke("leave_work", False)) == DONE
