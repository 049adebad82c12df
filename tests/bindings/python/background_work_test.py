"""What a production worker does about work that outlives a durable handler."""

import asyncio
import collections
import contextlib
import threading
from concurrent.futures import Future
from dataclasses import dataclass, field

import pytest
import shardbus
from durable_broker import EFFECT, DurableBroker
from fake_broker import ASK, pack
from turn_broker import COMPLETED, DONE, FAILED

PATIENCE = 60


@dataclass
class Counts:
    by_name: collections.defaultdict[str, int] = field(
        default_factory=lambda: collections.defaultdict(int))


@contextlib.contextmanager
def beside(work, persistence, how="thread"):
    """Yields a node whose entity runs `work` in the background once `node.go` is set."""
    def run(entity):
        node.go.wait(PATIENCE)
        try:
            node.result.set_result(work(entity))
        except shardbus.ShardbusError as error:
            node.result.set_exception(error)
        end.wait(PATIENCE)

    @shardbus.host("probe", 1, persistence=persistence, snapshot_every=1)
    class Probe:
        state: Counts

        def __init__(self, ctx):
            self.ctx = ctx

        def apply(self, name):
            self.state.by_name[name] += 1

        def thread(self):
            threading.Thread(target=run, args=[self]).start()

        async def blocking(self):
            self.task = asyncio.create_task(self.ctx.blocking(run, self))
            await asyncio.sleep(0)

        def overlap(self):
            node.go.set()
            node.result.result(PATIENCE)
            self.ctx.emit("tea")

        def look(self):
            return self.state.by_name["nobody"]

        def join(self):
            return node.result.result().result(PATIENCE)

    with DurableBroker() as node, shardbus.Worker(node.address, [Probe]):
        node.go, node.result, end = threading.Event(), Future(), threading.Event()
        node.activate([0, 0, 1, None, []])
        assert node.outcome(node.invoke(how)) == DONE
        try:
            yield node
        finally:
            node.go.set()
            end.set()


def change(entity):
    entity.apply("stray")


def ask(entity):
    return entity.ctx.entity("echo", "e").ask_future("x", 5, PATIENCE)


def change_and_ask(entity):
    change(entity)
    return ask(entity)


def held_ask(node):
    node.go.set()
    node.wait_until(lambda: {EFFECT, ASK} & set(node.order))
    assert ASK not in node.order
    return node.result.result(PATIENCE)


@pytest.mark.parametrize("how", ["thread", "blocking"])
def test_a_thread_cannot_slip_a_change_into_a_snapshot(how):
    with beside(change, "events", how) as node:
        assert node.outcome(node.invoke("overlap")) == FAILED


def test_a_look_up_in_a_defaultdict_beside_a_thread_goes_on():
    with beside(id, "events") as node:
        assert node.replies(node.invoke("look")) == [0]


@pytest.mark.parametrize("how", ["thread", "blocking"])
def test_an_ask_follows_the_report_of_the_change_before_it(how):
    with beside(change_and_ask, "state", how) as node:
        reply = held_ask(node)
        assert node.changes(node.invoke("$save")).state == pack({"by_name": {"stray": 1}})
        assert reply.result(PATIENCE) == 5
        assert node.order.index(ASK) > node.order.index(COMPLETED, node.order.index(EFFECT))


def test_an_ask_without_a_change_needs_no_save():
    with beside(ask, "state") as node:
        node.go.set()
        assert node.result.result(PATIENCE).result(PATIENCE) == 5


def test_a_handler_may_wait_for_such_an_ask():
    with beside(change_and_ask, "state") as node:
        held_ask(node)
        assert node.replies(node.invoke("join")) == [5]


@pytest.mark.parametrize("end", [lambda node: node.cancel(discard=True), DurableBroker.vanish])
def test_the_ask_fails_if_its_change_is_lost(end):
    with beside(change_and_ask, "state") as node:
        reply = held_ask(node)
        end(node)
        assert isinstance(reply.exception(PATIENCE), shardbus.StaleOwner)


def test_an_ask_after_a_change_without_an_event_is_refused():
    with beside(change_and_ask, "events") as node:
        node.go.set()
        assert isinstance(node.result.exception(PATIENCE), shardbus.StaleOwner)
