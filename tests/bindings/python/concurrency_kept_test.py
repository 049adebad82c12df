"""With a real node, slots never keep apart handlers that wait for each other."""

import asyncio
import threading

import pytest
import shardbus
from daemons import Daemon

PATIENCE = 60


@pytest.fixture(name="address")
def fixture_address():
    with Daemon("--store=memory") as node:
        yield node.ready().address


def ask_all(address, cls, method, count, threads=4, **options):
    hosted = shardbus.host("probe", 1, **options)(cls)
    with (shardbus.Worker(address, [hosted], threads=threads),
          shardbus.connect(address, max_waiting=count + 8) as bus):
        asks = [bus.entity("probe", str(number)).ask_future(method, timeout=PATIENCE)
                for number in range(count)]
        assert [ask.result() for ask in asks] == [True] * count


@pytest.mark.parametrize("count", [300, pytest.param(10_000, marks=pytest.mark.full)])
def test_suspended_handlers_all_meet(address, count):
    waiting = []

    class Meeting:
        async def meet(self):
            waiting.append(own := asyncio.Event())
            for event in waiting if len(waiting) == count else ():
                event.set()
            return await own.wait()

    ask_all(address, Meeting, "meet", count)


@pytest.mark.parametrize("persistence", ["none", "state"])
def test_hooks_use_every_thread_although_the_handler_is_async(address, persistence):
    barrier = threading.Barrier(4, timeout=PATIENCE)

    class Hooked:
        state: int

        @shardbus.on_activate
        def meet(self):
            barrier.wait()

        async def get(self):
            return True

    ask_all(address, Hooked, "get", 8, persistence=persistence)


@pytest.mark.parametrize("threads", [1, 2])
@pytest.mark.parametrize("method", ["by_ask", "by_future"])
def test_an_awaited_entity_runs_although_all_threads_wait(address, method, threads):
    class Asking:
        def __init__(self, ctx):
            self.other = ctx.entity("probe", f"beside {ctx.id}")

        def by_ask(self):
            return self.other.ask("get", timeout=PATIENCE)

        def by_future(self):
            return self.other.ask_future("get", timeout=PATIENCE).result()

        def get(self):
            return True

    ask_all(address, Asking, method, 30, threads)
