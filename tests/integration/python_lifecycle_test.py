"""Passivation, timers, supervision, call chains and retries of Python entities on real nodes."""

import asyncio
import collections
import concurrent.futures
import queue
import subprocess
import sys
import threading

import pytest
import shardbus
from daemons import SOURCE, Daemon, environment
from python_cluster import WorkerCluster
from raw_peer import wait_until

EVENTS = collections.defaultdict(queue.SimpleQueue)  # by entity id
GO = threading.Event()


def events(name, count):
    return [EVENTS[name].get(timeout=20) for _ in range(count)]


@shardbus.host("plain", shards=4, slow_handler=0.05)
class Plain:
    def __init__(self, ctx):
        if ctx.id == "broken":
            raise OSError("no database")
        self.ctx = ctx
        self.notes = []

    @shardbus.on_activate
    def opened(self):
        self.announce("up")

    @shardbus.on_deactivate
    async def closed(self, reason):
        self.announce(reason)

    def announce(self, what=None):
        EVENTS[self.ctx.id].put(what or self.ctx.node)

    async def note(self, value=None):
        self.notes.append(value)
        return len(self.notes)

    async def hang(self):
        self.announce("hanging")
        await self.ctx.blocking(GO.wait, 30)
        return await self.note()

    def get(self):
        return self.notes

    def fail(self):
        raise ValueError("on purpose")

    def context(self, call):
        getattr(self.ctx, call[0])(*call[1:])

    def relay(self, path):
        return self.ctx.entity(self.ctx.type, path[0]).ask(path[1], path[2:] or None, 20)

    async def relay_async(self, path):
        await self.ctx.sleep(0.002)
        target = self.ctx.entity(self.ctx.type, path[0])
        return await target.ask_async(path[1], path[2:] or None, 20)

    def save(self):
        return self.notes

    def load(self, state):
        self.notes = state


@shardbus.host("marked", shards=4)
class Marked(Plain):
    @shardbus.read_only
    async def read(self):
        await self.hang()

    @shardbus.reentrant
    def peek(self):
        return len(self.notes)

    @shardbus.batch(limit=4)
    def many(self, values):
        return [values] * len(values)


def variant(name, **options):
    return shardbus.host(name, shards=4, **options)(type(name, (Plain,), {}))


@pytest.fixture(autouse=True)
def release_handlers():
    GO.clear()
    yield
    GO.set()


@pytest.fixture(name="shared", scope="module")
def fixture_shared():
    with WorkerCluster([Plain, Marked, variant("idle", idle_timeout=0.05, singletons=["leader"]),
                  variant("lru", max_active=2),
                  variant("slru", max_active=5, eviction="segmented_lru"),
                  variant("restart", on_failure="restart", restart_backoff=0.01)]) as cluster:
        yield cluster


@pytest.fixture(name="entity")
def fixture_entity(shared):
    return shared.client.entity


def test_activate_and_passivate_say_what_changed(shared):
    one = shared.client.entity("plain", "explicit")
    assert [one.activate(), one.activate(), one.ask("note")] == [True, False, 1]
    assert [one.passivate(), one.passivate(), one.ask("note")] == [True, False, 1]
    assert events("explicit", 3) == ["up", "requested", "up"]

    async def main():
        async with await shardbus.connect_async(shared.address) as bus:
            same = bus.entity("plain", "explicit")
            return [await same.activate(), await same.passivate()]

    assert asyncio.run(main()) == [False, True]


def test_a_failing_constructor_reaches_every_caller(entity):
    for ask in [entity("plain", "broken").ask_future(name) for name in ("get", "get", "$activate")]:
        with pytest.raises(shardbus.HandlerFailed, match="no database"):
            ask.result()


@pytest.mark.parametrize("kind, call, reason", [("plain", ("context", ["passivate"]), "requested"),
                                                ("restart", ("fail",), "failed")])
def test_the_queue_goes_to_the_next_activation(entity, kind, call, reason):
    one = entity(kind, reason)
    one.tell("note", "forgotten")
    one.tell(*call)
    for number in range(500):
        one.tell("note", number)
    assert one.ask("get", timeout=20) == list(range(500))
    assert events(reason, 3) == ["up", reason, "up"]


def test_idle_entities_stop_but_singletons_do_not(entity):
    assert events("leader", 1) == ["up"]
    entity("idle", "sleepy").tell("note")
    assert events("sleepy", 2) == ["up", "idle"]
    assert EVENTS["leader"].empty()


@pytest.mark.parametrize("kind, count", [("lru", 1), ("slru", 3)])
def test_only_segmented_lru_survives_a_scan(entity, kind, count):
    for name in ["hot", "hot", *range(20)]:
        entity(kind, f"{kind}-{name}").ask("note")
    assert events(f"{kind}-0", 2) == ["up", "evicted"]
    assert entity(kind, f"{kind}-hot").ask("note") == count


def test_timers_are_replaced_cancelled_and_repeated(entity):
    one = entity("plain", "timed")
    one.ask("context", ["set_timer", "once", 60, "announce", "replaced"])
    one.ask("context", ["set_timer", "once", 0.01, "announce", {"what": "once"}])
    assert events("timed", 2) == ["up", "once"]
    one.ask("context", ["set_periodic_timer", "tick", 0.002, "note"])
    wait_until(lambda: len(one.ask("get")) >= 3, "three ticks")
    one.ask("context", ["cancel_timer", "tick"])
    ticks = one.ask("get")
    one.ask("context", ["set_timer", "once", 0.03, "announce", "later"])
    assert events("timed", 1) == ["later"] and one.ask("get") == ticks
    with pytest.raises(shardbus.HandlerFailed, match="'typo', which is not a handler"):
        one.ask("context", ["set_timer", "once", 1, "typo"])


def test_readers_overlap_and_a_batch_takes_what_queued(entity):
    one = entity("marked", "readers")
    for _ in range(2):
        one.tell("read")
    assert events("readers", 3) == ["up", "hanging", "hanging"]
    asks = [one.ask_future("many", number) for number in range(6)]
    assert one.ask("peek") == 0
    GO.set()
    assert [ask.result() for ask in asks] == [[0, 1, 2, 3]] * 4 + [[4, 5]] * 2


@pytest.mark.parametrize("form", ["relay", "relay_async"])
def test_a_cycle_is_named_unless_it_ends_in_a_reentrant_method(entity, form):
    with pytest.raises(shardbus.HandlerFailed, match="call_cycle.*ping.*pong"):
        entity("plain", "ping").ask(form, ["pong", form, "ping", "get"])
    assert entity("marked", "ping").ask(form, ["pong", form, "ping", "peek"]) == 0


def test_an_operation_runs_once(entity):
    one = entity("plain", "operations")
    for _ in range(2):
        one.tell("note", "told", operation="t")
        assert one.ask("note", "asked", operation="a") == 2
    with pytest.raises(shardbus.OperationConflict):
        one.ask("note", "different", operation="a")


def test_retries_outlast_a_slow_handler(shared):
    one = shared.client.entity("plain", "slow")
    retry = shardbus.RetryPolicy(attempt_timeout=0.05)
    running = one.ask_future("hang", timeout=20, retry=retry)
    assert events("slow", 2) == ["up", "hanging"]
    queued = one.ask_future("note", timeout=20, retry=retry)
    with pytest.raises(shardbus.Timeout):
        one.ask("note", timeout=0.3)
    wait_until(lambda: any("slow_handler" in line and "hang" in line
                           for line in shared["a"].lines()), "the node logs the handler")
    GO.set()
    assert [running.result(), queued.result()] == [1, 2]


def test_stop_finishes_received_messages_without_another_host():
    with WorkerCluster([Plain]) as cluster:
        one = cluster.client.entity("plain", "{s}last")
        asks = [one.ask_future(method, timeout=20) for method in ["hang"] + ["note"] * 50]
        cluster.client.entity("plain", "{s}idle").ask("get")
        stopping = threading.Thread(target=cluster.workers["a"].stop, args=[20])
        stopping.start()
        assert events("{s}idle", 2) == ["up", "moved"]
        GO.set()
        stopping.join()
        assert [ask.result() for ask in asks] == list(range(1, 52))


@pytest.mark.full
@pytest.mark.parametrize("how", ["drain", "stop"])
def test_a_move_under_nested_calls_keeps_states_timers_and_operations(how):
    done = threading.Event()

    def call(number):
        form, count = ("relay", "relay_async")[number % 2], 0
        caller = cluster.client.entity(("plain", "marked")[number // 2 % 2], f"from-{number}")
        while not done.is_set():
            count += 1
            assert caller.ask(form, [f"via-{number}", form, f"to-{number}", "note"], 20) == count

    with WorkerCluster([Plain, Marked]) as cluster, \
            concurrent.futures.ThreadPoolExecutor(8) as threads:
        large = [cluster.client.entity("plain", f"{how}-{number}") for number in range(12)]
        for one in large:
            one.ask("note", bytes(1_000_000), operation="fill")
        timed = cluster.client.entity("plain", how)
        timed.ask("context", ["set_periodic_timer", "tick", 0.01, "note"])
        callers = [threads.submit(call, number) for number in range(8)]
        try:
            if how == "drain":
                cluster.join("b")
                cluster.command("drain", "a")
            else:
                first = cluster.workers["a"]
                cluster.add_worker(cluster["a"])
                first.stop(20)
            assert events(how, 3) == ["up", "moved", "up"]
            ticks = len(timed.ask("get"))
            wait_until(lambda: len(timed.ask("get")) > ticks, "the timer has moved")
            for one in large:
                assert one.ask("note", bytes(1_000_000), operation="fill") == 1
                assert one.ask("note") == 2
        finally:
            done.set()
        for caller in callers:
            caller.result()


def test_the_meter_of_the_readme(capsys):
    readme, names = (SOURCE / "bindings/python/README.md").read_text(), {}
    exec(next(block for block in readme.split("```") if "class Meter" in block)[6:], names)
    with WorkerCluster([names["Meter"]]) as cluster:
        meter = cluster.client.entity("meter", "m")
        for amount in range(10):
            meter.tell("record", amount)
        assert meter.passivate()
    assert capsys.readouterr().out == "m 45\n"


def test_the_shop_example():
    with Daemon() as node:
        command = [sys.executable, SOURCE / "examples/shop/shop.py", node.ready().address]
        output = subprocess.check_output(command, text=True, timeout=60,
                                         env=environment(PYTHONPATH=SOURCE / "bindings/python"))
    assert output.splitlines() == ["ann: paid, total 8, balance 12, tea left 3",
                                   "bob: payment declined, total 0, balance 3, tea left 3",
                                   "eve: out of tea, total 0, balance 50, tea left 3"]
