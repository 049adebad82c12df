"""Clients in processes that exit or fork. Each script runs in an interpreter of its own."""

import os
import subprocess
import sys
import textwrap

import pytest
from daemons import SOURCE
from fake_broker import ASK, TELL, FakeBroker

PRELUDE = """
import asyncio, concurrent.futures, multiprocessing, os, sys
import shardbus
from shardbus.session import final_flush, owners
owners.TABLE_PATIENCE = 0
ADDRESS, OPTION = sys.argv[1:]

def tell(bus, count, name="c"):
    for _ in range(count):
        bus.entity("counter", name).tell("add", {"amount": 1})

def forked(function):
    if not (child := os.fork()):
        function()
        sys.exit(0)
    assert os.waitpid(child, 0)[1] == 0
"""


@pytest.fixture(name="broker")
def fixture_broker():
    with FakeBroker(credit=(32, 100000)) as broker:
        yield broker


@pytest.fixture(name="run")
def fixture_run(broker, tmp_path):
    def run(body, option="", before=""):
        script = tmp_path / "script.py"
        script.write_text(before + PRELUDE + textwrap.dedent(body))
        done = subprocess.run(
            [sys.executable, "-Wignore::DeprecationWarning", script, broker.address, option],
            env={**os.environ, "PYTHONPATH": str(SOURCE / "bindings/python")},
            capture_output=True, text=True, timeout=60, check=False)
        assert done.returncode == 0, done.stderr
        return done.stderr

    return run


def test_tells_are_sent_at_exit_even_from_a_later_exit_handler(broker, run):
    late = "import atexit\natexit.register(lambda: tell(bus, 2))\n"
    assert run("""
        bus = shardbus.connect(ADDRESS)
        tell(bus, 500)
        tell(asyncio.run(shardbus.connect_async(ADDRESS)), 500)  # collected at once
    """, before=late) == ""
    assert broker.seen[TELL] == 1002


def test_tells_that_cannot_be_sent_at_exit_are_reported(broker, run):
    broker.credit = [0, 0]
    (line,) = run("""
        final_flush.PATIENCE = 0.05
        bus = shardbus.connect(ADDRESS)
        tell(bus, 3)
    """).splitlines()
    assert line.startswith("the process exits with 3 tells undelivered")


@pytest.mark.parametrize("route", ["any", pytest.param("owners", marks=pytest.mark.full)])
def test_a_forked_child_reconnects_and_leaves_the_parent_alone(broker, run, route):
    assert run("""
        bus = shardbus.connect(ADDRESS, route=OPTION)
        counter = bus.entity("counter", "c")
        tell(bus, 1000)  # most of them wait for credit at the fork
        in_flight = bus.entity("echo", "e").ask_future("never", timeout=None)
        parent = os.getpid()
        in_flight.add_done_callback(lambda _: os.getpid() == parent or os._exit(9))

        def grandchild():
            assert bus.entity("counter", "child").ask("get", timeout=30) == 100

        def child():
            assert concurrent.futures.wait([in_flight], 30).done
            assert isinstance(in_flight.exception(), shardbus.UnknownOutcome)
            tell(bus, 100, "child")
            bus.flush(30)
            forked(grandchild)
            tell(bus, 100, "child")  # sent at exit

        def closes_only():
            bus.close()
            try:
                counter.ask("get")
            except shardbus.Stopped:
                return
            raise AssertionError("a closed client has reconnected")

        forked(child)
        forked(closes_only)
        forked(lambda: None)
        assert counter.ask("get", timeout=30) == 1000 and not in_flight.done()
        assert bus.entity("counter", "child").ask("get", timeout=30) == 200
    """, route) == ""
    assert (broker.seen[TELL], broker.seen[ASK], broker.welcomed) == (1200, 4, 3)
    assert len({hello["sender"] for hello in broker.greetings}) == 3


def test_an_asyncio_client_reconnects_in_a_forked_child(run):
    assert run("""
        bus = asyncio.run(shardbus.connect_async(ADDRESS))

        async def add(total):
            await bus.entity("counter", "c").tell_wait("add", {"amount": 1})
            await bus.flush(30)
            assert await bus.entity("counter", "c").ask("get", timeout=30) == total

        asyncio.run(add(1))
        forked(lambda: asyncio.run(add(2)))
        asyncio.run(add(3))
    """) == ""


@pytest.mark.parametrize("method", ["fork", pytest.param("forkserver", marks=pytest.mark.full)])
def test_children_of_multiprocessing_send_their_tells_before_they_end(broker, run, method):
    assert run("""
        bus = shardbus.connect(ADDRESS, timeout=30)

        def child():
            tell(bus, 300)

        if __name__ == "__main__":
            context = multiprocessing.get_context(OPTION)
            children = [context.Process(target=child) for _ in range(2)]
            for one in children:
                one.start()
            for one in children:
                one.join()
            assert bus.entity("counter", "c").ask("get", timeout=30) == 600
    """, method) == ""


def test_a_worker_may_start_after_a_fork_but_does_not_survive_one(run):
    assert run("""
        @shardbus.host("probe")
        class Probe:
            def __init__(self, ctx):
                pass

            def pid(self):
                return os.getpid()

        worker = shardbus.Worker(ADDRESS, [Probe])

        def grandchild():
            worker.stop()
            try:
                worker.entity("probe", "p").tell("pid")
            except shardbus.Stopped as error:
                assert "forked child" in error.text
                return
            raise AssertionError("the tell has vanished")

        def child():
            with worker:
                if not (pid := os.fork()):
                    grandchild()
                    os._exit(0)
                assert os.waitpid(pid, 0)[1] == 0
                assert worker.entity("probe", "p").ask("pid", timeout=30) == os.getpid()

        forked(child)
    """) == ""
