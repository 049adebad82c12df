"""The event loop does the I/O and shares tasks, but nothing depends on its being free."""

import asyncio
import concurrent.futures
import contextvars
import signal
import sys
import threading

import pytest
import shardbus
import zmq
from fake_broker import NODE, TELL, FakeBroker, pack
from shardbus.concurrency import loop_driver
from turn_broker import DONE, INVOKE, TurnBroker

MINE = contextvars.ContextVar("mine", default=None)


def with_driving_loop(node, check):
    async def main():
        async with await shardbus.connect_async(node.address) as bus:
            counter = bus.entity("counter", "c")
            for _ in range(1000):
                await counter.ask("get")
                if bus.link._driver is not None:
                    return await check(counter)
            pytest.fail("the loop never got the link")

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, main(), debug=True).result()


def test_the_thread_takes_over_from_a_blocked_loop():
    async def check(counter):
        counter.tell("add", {"amount": 1})
        node.wait_until(lambda: node.seen[TELL])
        assert await counter.ask("get") == 1

    with FakeBroker() as node:
        with_driving_loop(node, check)


def test_a_future_does_not_wait_for_the_loop(monkeypatch):
    async def check(counter):
        assert counter.ask_future("get").result(30) == 0

    monkeypatch.setattr(loop_driver, "WATCH_SECONDS", 3600)
    with FakeBroker() as node:
        with_driving_loop(node, check)


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_handler_that_exits_does_not_repeat_a_tell(monkeypatch, number):
    send, armed, told = zmq.Socket.send, [True], []

    def interrupted_send(socket, data, *flags, **options):
        send(socket, data, *flags, **options)
        if threading.current_thread() is threading.main_thread() and b"add" in data and armed:
            armed.clear()
            signal.raise_signal(number)

    async def main():
        await counter.ask_async("get")
        signal.signal(number, lambda *_: sys.exit())
        for _ in range(100):
            told.append(counter.tell("add", {"amount": 1}))
            await counter.ask_async("get")
        signal.raise_signal(number)

    monkeypatch.setattr(zmq.Socket, "send", interrupted_send)
    with FakeBroker() as node, shardbus.connect(node.address) as bus:
        counter, before = bus.entity("counter", "c"), signal.getsignal(number)
        try:
            with pytest.raises(SystemExit):
                asyncio.run(main())
        finally:
            signal.signal(number, before)
        assert counter.ask("get") == len(told)


def test_signals_that_the_loop_handles_do_not_keep_it_from_the_link(monkeypatch):
    async def main():
        for number in (signal.SIGINT, signal.SIGTERM):
            asyncio.get_running_loop().add_signal_handler(number, print)
        for _ in range(1000):
            await bus.entity("counter", "c").ask_async("get")
            if bus.link._driver is not None:
                return
        pytest.fail("the loop never got the link")

    # The test runner may handle the other signals.
    monkeypatch.setattr(loop_driver, "SIGNALS", (signal.SIGINT, signal.SIGTERM))
    before = signal.getsignal(signal.SIGTERM)
    with FakeBroker() as node, shardbus.connect(node.address) as bus:
        try:
            asyncio.run(main())
        finally:
            signal.signal(signal.SIGTERM, before)


@shardbus.host("probe")
class Probe:
    kept = []

    def __init__(self, ctx):
        self.ctx = ctx

    async def plain(self):
        assert MINE.get() is None and asyncio.current_task() not in self.kept
        assert asyncio.current_task().get_name() != "mine"
        MINE.set(self)

    async def name_task(self):
        asyncio.current_task().set_name("mine")

    async def keep_task(self):
        self.kept.append(asyncio.current_task())

    async def cancel_task(self):
        asyncio.current_task().cancel()

    async def suspend(self):
        await self.plain()
        token = MINE.set(self.ctx)
        await asyncio.sleep(0.001)
        assert MINE.get() is self.ctx
        MINE.reset(token)


@pytest.mark.parametrize("first", ["plain", "keep_task", "name_task", "cancel_task", "suspend"])
def test_the_handlers_of_one_frame_do_not_affect_each_other(first):
    def send(start, *methods):
        node.send_to_all(b"".join(
            pack([INVOKE, 0, None, start + at, at, "probe", b"%d" % at, False,
                  [[[NODE[2], (start + at) * 1000], method, 0, None, b""]]])
            for at, method in enumerate(methods)))
        return [node.outcome(start + at) for at in range(len(methods))]

    with TurnBroker() as node, shardbus.Worker(node.address, [Probe]):
        send(10, *["plain"] * 4)
        assert send(20, first, "plain", "suspend", "plain") == [DONE] * 4
