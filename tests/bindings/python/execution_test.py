"""Where handlers run, and how they are isolated from one another and from the application."""

import asyncio
import concurrent.futures
import contextlib
import contextvars
import decimal
import sqlite3
import sys
import threading

import pytest
import shardbus
from fake_broker import FakeBroker
from shardbus import clock
from shardbus.concurrency.ask_limit import AskLimit

USER = contextvars.ContextVar("user", default="nobody")


@shardbus.host("probe")
class Probe:
    entered = cancelled = None

    def __init__(self, ctx):
        self.ctx = ctx
        if ctx.id == "precise":
            decimal.getcontext().prec = 50

    async def loop(self):
        await asyncio.sleep(0.001)
        return id(asyncio.get_running_loop())

    def thread(self):
        self.ctx.entity("echo", "e").ask("any")
        return threading.get_ident()

    def pollute(self):
        seen = [USER.get(), decimal.getcontext().prec]
        USER.set("polluted")
        decimal.getcontext().prec = 3
        return seen

    async def pollute_async(self):
        return self.pollute()

    def exit(self):
        sys.exit(3)

    def stop_iteration(self):
        next(iter(()))

    async def exit_async(self):
        sys.exit(3)

    async def exit_in_task(self):
        await asyncio.gather(self.exit_async())

    async def cancel_self(self):
        asyncio.current_task().cancel()
        await asyncio.sleep(60)

    async def await_blocking_form(self):
        await self.ctx.entity("echo", "e").ask("any", 1)

    async def pass_on_error(self, reply: shardbus.ReplyPort):
        try:
            await self.ctx.entity("missing", "m").ask_async("any")
        except shardbus.NoSuchType as error:
            reply.fail(error)

    async def forget(self, reply: shardbus.ReplyPort):
        pass

    async def structured(self):
        echo = self.ctx.entity("echo", "e")
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0.01):
                await echo.ask_async("never")
        async with asyncio.TaskGroup() as group:
            tasks = [group.create_task(echo.ask_async("any", n)) for n in range(3)]
        return [task.result() for task in tasks]

    async def blocking(self, to, form):
        task, other = asyncio.current_task(), self.ctx.entity("probe", to)
        if form == "ask":
            result = other.ask("loop")
        elif form == "result":
            result = other.ask_future("loop").result()
        else:
            result = next(concurrent.futures.as_completed([other.ask_future("loop")])).result()
        assert asyncio.current_task() is task
        return result == await self.loop()

    async def hang(self):
        self.entered.set()
        try:
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0)
            self.cancelled.set()

    async def save(self):
        return self.ctx.id


@pytest.fixture(name="broker")
def fixture_broker():
    Probe.entered, Probe.cancelled = threading.Event(), threading.Event()
    with FakeBroker() as broker:
        yield broker


@contextlib.asynccontextmanager
async def serving(broker):
    worker = shardbus.Worker(broker.address, [Probe])
    task = asyncio.create_task(worker.serve())
    await asyncio.to_thread(broker.wait_until, lambda: broker.welcomed)
    try:
        yield worker
    finally:
        task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await task


@pytest.fixture(name="worker", params=["start", "serve"])
def fixture_worker(broker, request):
    if request.param == "start":
        with shardbus.Worker(broker.address, [Probe]) as worker:
            yield worker
        return
    started, finished = concurrent.futures.Future(), concurrent.futures.Future()

    async def main():
        async with serving(broker) as worker:
            started.set_result(worker)
            await asyncio.wrap_future(finished)

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        application = thread.submit(asyncio.run, main(), debug=True)
        yield started.result(10)
        finished.set_result(None)
        application.result(10)


def test_serve_uses_the_callers_loop_and_leaves_it_as_it_was(broker):
    async def main():
        loop = asyncio.get_running_loop()
        USER.set("application")
        async with serving(broker) as worker:
            probe = worker.entity("probe", "p")
            assert await probe.ask_async("loop") == id(loop)
            assert probe.ask("loop") == id(loop)
            assert await probe.ask_async("pollute_async") == ["application", 28]
        assert USER.get() == "application"
        assert loop.get_task_factory() is None

    asyncio.run(main())
    assert [list(states) for states in broker.released.values()] == [[b"p"]]


def test_serve_can_be_cancelled_before_a_node_answers(broker):
    broker.silent = True
    worker = shardbus.Worker(broker.address, [Probe])

    async def main():
        task = asyncio.create_task(worker.serve(timeout=600))
        await asyncio.to_thread(broker.wait_until, lambda: broker.seen)
        task.cancel()
        await asyncio.wait([task])

    asyncio.run(main())
    assert not worker.link.runs()


def test_context_variables_do_not_leak_between_messages(worker):
    for method in ("pollute", "pollute_async") * 5:
        assert worker.entity("probe", "precise").ask(method) == ["nobody", 50]
        assert worker.entity("probe", "other").ask(method) == ["nobody", 28]


def test_a_failure_ends_only_its_own_ask(worker):
    probe = worker.entity("probe", "p")
    loop = probe.ask("loop")
    for method, text in [("exit", "SystemExit: 3"), ("exit_async", "SystemExit: 3"),
                         ("exit_in_task", "SystemExit: 3"), ("cancel_self", "CancelledError"),
                         ("stop_iteration", "StopIteration"), ("pass_on_error", "NoSuchType"),
                         ("await_blocking_form", "use ask_async")]:
        with pytest.raises(shardbus.HandlerFailed, match=text):
            probe.ask(method)
        assert probe.ask("loop") == loop
    with pytest.raises(shardbus.NoReply):
        probe.ask("forget")


def test_timeouts_and_task_groups(worker):
    assert worker.entity("probe", "p").ask("structured") == [0, 1, 2]


@pytest.mark.parametrize("form", ["ask", "result", "as_completed"])
def test_coroutines_may_block_on_entities_that_are_blocked_themselves(worker, form):
    asks = [worker.entity("probe", str(n + 1)).ask_future("blocking", {"to": str(n), "form": form})
            for n in range(12)]
    assert all(ask.result() for ask in asks)


def test_one_thread_stays_one_thread_while_handlers_ask_elsewhere(broker):
    with shardbus.Worker(broker.address, [Probe], threads=1) as worker:
        asks = [worker.entity("probe", str(n)).ask_future("thread") for n in range(20)]
        assert len({ask.result() for ask in asks}) == 1


def test_with_one_thread_coroutines_can_use_the_constructors_sqlite_connection(broker):
    @shardbus.host("store")
    class Store:
        def __init__(self, ctx):
            self.db = sqlite3.connect(":memory:")

        def query(self):
            return self.db.execute("select 1").fetchone()

        async def query_async(self):
            await asyncio.sleep(0)
            return self.query()

        async def save(self):
            self.db.close()

    with shardbus.Worker(broker.address, [Store], threads=1) as worker:
        for method in ("query_async", "query", "query_async"):
            assert worker.entity("store", "s").ask(method) == [1]
    assert [list(states) for states in broker.released.values()] == [[b"s"]]


def test_stop_names_and_cancels_a_stuck_coroutine(broker, caplog):
    worker = shardbus.Worker(broker.address, [Probe]).start()
    worker.entity("probe", "stuck").tell("hang")
    assert Probe.entered.wait(10)
    worker.stop(0.1)
    assert Probe.cancelled.wait(10)
    assert "handlers run in: probe 'stuck'" in caplog.text


def test_the_ask_limit_loses_no_slot_to_timeouts_or_cancellation():
    async def main():
        limit = AskLimit(lambda: 2)
        await limit.acquire("a", None)
        with pytest.raises(shardbus.Expired, match="client_credit"):
            await limit.acquire("a", 0)
        waiting, granted, last = (asyncio.create_task(limit.acquire("a", 10)) for _ in range(3))
        await asyncio.sleep(0)
        await limit.acquire("b", 0)
        waiting.cancel()
        limit.release("a")
        granted.cancel()
        await last

    asyncio.run(main())


@pytest.mark.parametrize("slot_comes_late", [False, True])
def test_an_ask_that_expires_in_the_ask_limit_names_it(monkeypatch, slot_comes_late):
    async def main():
        limit = AskLimit(lambda: 2)
        await limit.acquire("a", None)
        waiting = asyncio.create_task(limit.acquire("a", 600 if slot_comes_late else 0))
        await asyncio.sleep(0)
        if slot_comes_late:  # as when the asks before it time out at the same moment
            monkeypatch.setattr(clock, "now", lambda now=clock.now: now() + 600)
            limit.release("a")
        with pytest.raises(shardbus.Expired, match="worker's own limit of 2 open asks"):
            await waiting
        if slot_comes_late:
            await limit.acquire("a", 0)

    asyncio.run(main())
