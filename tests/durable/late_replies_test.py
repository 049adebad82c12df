"""The callback that answers a kept port is independent of the entity's other messages."""

import asyncio
import threading
import time

import pytest
import shardbus
from cluster import Cluster
from waiting import wait_until

PATIENCE = 120
CHANGED = threading.Event()


@shardbus.define("till", shards=1)
class Till:
    state: list[int]

    def __init__(self, ctx):
        self.ctx = ctx

    async def pay(self, changes: bool, reply: shardbus.ReplyPort):
        async def finish():
            await self.paid.wait()
            if changes:
                self.state.append(1)
                CHANGED.set()
                await self.reported.wait()
            self.ctx.entity("till", "ledger").tell("add", 2)
            reply.send("paid")

        self.paid, self.reported = asyncio.Event(), asyncio.Event()
        self.task = asyncio.create_task(finish())
        if changes:
            self.paid.set()

    async def refuse(self, changes: bool = False):
        if changes:
            self.state.append(4)
        self.paid.set()
        self.reported.set()
        await asyncio.wait([self.task])
        self.ctx.entity("till", "ledger").tell("add", 3)
        if changes:
            self.state.pop()
        raise shardbus.Rejected("declined")

    async def report(self, count: int):
        def send():
            for number in range(count):
                ledger.tell("add", number)
                time.sleep(0.002)

        self.state, ledger = list(range(50_000)), self.ctx.entity("till", "ledger")
        self.task = asyncio.create_task(asyncio.to_thread(send))

    async def refuse_until_reported(self):
        await asyncio.sleep(0.005)
        if not self.task.done():
            raise shardbus.Rejected("declined")

    async def add(self, number: int):
        self.state.append(number)

    @shardbus.read_only
    async def get(self):
        return self.state


@shardbus.define("probe", shards=1)
class Probe:
    saves_on_loop = []

    def save(self):
        self.saves_on_loop.append(asyncio._get_running_loop() is not None)
        return len(self.saves_on_loop)

    def load(self, state):
        pass

    async def promise(self, reply: shardbus.ReplyPort):
        def answer():
            self.saves_on_loop.clear()
            reply.send(1)

        asyncio.get_running_loop().call_later(0.1, answer)


@pytest.fixture
def bus():
    with Cluster("--store=memory") as site:
        (node,) = site.start("a")
        site.worker(node, [Till, Probe])
        site.wait(types=["till", "probe"])
        yield node.client


@pytest.mark.parametrize("changes", [False, True])
def test_a_rejection_spares_what_an_earlier_handlers_task_has_done(bus, changes):
    till, ledger = bus.entity("till", "one"), bus.entity("till", "ledger")
    payment = till.ask_future("pay", changes, timeout=PATIENCE)
    assert not changes or CHANGED.wait(PATIENCE)
    with pytest.raises(shardbus.Rejected):
        till.ask("refuse", timeout=PATIENCE)
    assert payment.result() == "paid"
    assert wait_until(lambda: ledger.ask("get", timeout=PATIENCE), "its tell arrives") == [2]
    till.passivate()
    assert till.ask("get", timeout=PATIENCE) == [1] * changes


def test_but_not_if_the_task_may_have_seen_a_change_that_is_undone(bus):
    till = bus.entity("till", "one")
    payment = till.ask_future("pay", False, timeout=PATIENCE)
    with pytest.raises(shardbus.Rejected):
        till.ask("refuse", True, timeout=PATIENCE)
    assert isinstance(payment.exception(), shardbus.HandlerFailed)
    assert till.ask("get", timeout=PATIENCE) == []


def test_rejections_keep_the_order_of_its_tells(bus):
    till, ledger = bus.entity("till", "one"), bus.entity("till", "ledger")
    till.ask("report", 200, timeout=PATIENCE)
    while isinstance(till.ask_future("refuse_until_reported", timeout=PATIENCE).exception(),
                     shardbus.Rejected):
        pass
    wait_until(lambda: len(ledger.ask("get", timeout=PATIENCE)) == 200, "all have arrived")
    assert ledger.ask("get", timeout=PATIENCE) == list(range(200))


def test_the_save_before_a_late_reply_cannot_overlap_the_next_callback(bus):
    assert bus.entity("probe", "one").ask("promise", timeout=PATIENCE) == 1
    assert set(Probe.saves_on_loop) == {True}
