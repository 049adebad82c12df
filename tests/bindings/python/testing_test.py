"""The test kit, and through it the test controls of the node."""

import asyncio
import os
import pathlib
import queue
import re
import subprocess
import sys
import threading
from dataclasses import dataclass, field
from datetime import datetime, timedelta

import pytest
import shardbus
from daemons import Daemon, environment, run_daemon
from shardbus.broker import Broker, BrokerError
from shardbus.testing import Cluster

ROOT = pathlib.Path(__file__).parents[3]
SEEN = []  # (what, when), by all entities
BLOCKED = queue.Queue()
HOUR = timedelta(hours=1)


@shardbus.host("plain", shards=2, idle_timeout=HOUR, roles=["eu", "gpu"])
class Plain:
    def __init__(self, ctx):
        self.ctx, self.uses = ctx, 0

    def do(self, step):
        getattr(self.ctx, step[0])(*step[1:])

    def note(self, what):
        SEEN.append((what, self.ctx.now))

    async def relay(self, types):
        self.ctx.entity(types[0], "next").tell(*("relay", types[1:]) if types[1:] else ("note", 0))

    def flood(self, count):
        for _ in range(count):
            self.ctx.entity("counter", "").tell("add", {"amount": 1})  # runs in the broker

    def loop(self):
        self.ctx.entity(self.ctx.type, self.ctx.id).tell("loop")

    async def hang(self):
        await self.ctx.sleep(HOUR)

    def block(self):
        BLOCKED.put(gate := threading.Event())
        gate.wait(300)

    def use(self):
        self.uses += 1
        return self.uses

    @shardbus.on_deactivate
    def stopped(self, reason):
        if reason != "failed":
            self.note(reason)


@dataclass
class Items:
    items: shardbus.Map[int, str] = field(default_factory=shardbus.Map)


@shardbus.host("stored", shards=2, persistence="state", idle_timeout=HOUR, view=True)
class Stored(Plain):
    state: Items

    def add(self):
        self.state.items[self.size()] = "x" * 600  # soon written as patches

    @shardbus.read_only
    def size(self):
        return len(self.state.items)

    def view(self):
        return {"size": self.size()}

    def remind_at(self, when: datetime):
        self.ctx.set_reminder("at", when, "note", "at")

    def remind_without_zone(self):
        self.remind_at(self.ctx.now.replace(tzinfo=None))

    @shardbus.redelivery(shardbus.Redelivery(3, timedelta(seconds=10), 60))
    def flaky(self):
        self.note("try")
        raise OSError("the service is down")

    def keep(self, port: shardbus.ReplyPort):
        self.port = port

    def answer(self):
        self.port.send("late")


@shardbus.host("eager", shards=1, persistence="events", snapshot_every=0, remember=True)
class Eager(Plain):
    total = 0

    @shardbus.on_activate
    def started(self):
        self.ctx.set_timer("t", 10, "note", "timer")
        self.ctx.entity("eager", self.ctx.id).tell("note", "hello")

    def apply(self, event):
        self.total += event

    def add(self):
        self.ctx.emit(1)
        return self.total


@shardbus.host("bare", shards=1)
class Bare:
    total = 0

    def count(self):
        self.total += 1
        return self.total


@pytest.fixture(scope="module")
def shared():
    flags = ["--client-credit=16", "--builtin-types=true"]
    with Cluster([Plain, Stored, Eager, Bare], timeout=60, flags=flags) as cluster:
        yield cluster


@pytest.fixture
def kit(shared):
    shared.crash()
    shared.settle()
    SEEN.clear()
    return shared


def seen(start):
    return [(what, (when - start).total_seconds()) for what, when in SEEN]


def test_everything_runs_at_its_due_time_and_in_that_order(kit, caplog):
    start, stored = kit.now, kit.entity(Stored, "order")
    stored.call.do(["set_reminder", "flaky", 5, "flaky"])
    stored.call.do(["set_timer", "chain", 20, "relay", ["plain", "stored", "plain"]])
    kit.entity(Stored, "at").call.remind_at(start + timedelta(seconds=7))
    kit.entity("plain", "p").tell("do", ["set_periodic_timer", "tick", 16, "note", "tick"])
    kit.advance(4.999)
    assert SEEN == []
    kit.advance(30.001)
    assert seen(start) == [("try", 5), ("at", 7), ("try", 15), ("tick", 16), (0, 20), ("tick", 32),
                           ("try", 35)]
    assert [(one.id, one.method) for one in kit.dead_letters()] == [("order", "flaky")]
    assert 'raise OSError("the service is down")' in caplog.text


def test_a_month_of_reminders_wakes_an_idle_entity_each_day(kit):
    start, stored = kit.now, kit.entity(Stored, "daily")
    stored.call.do(["set_periodic_reminder", "day", 86_400, "note", "day"])
    kit.advance(timedelta(days=30))
    stored.call.do(["cancel_reminder", "day"])
    assert seen(start) == [one for day in range(30)
                           for one in (("idle", day * 86_400 + 3600), ("day", (day + 1) * 86_400))]


def test_ticks_do_not_keep_a_rebuilt_entity_active(kit):
    start = kit.now
    kit.entity(Stored, "ticks").call.do(["set_periodic_timer", "t", 1500, "note", "tick"])
    kit.advance(3 * HOUR)
    assert seen(start) == [("tick", 1500), ("tick", 3000), ("idle", 3600)]


def test_a_cancelled_redelivery_holds_up_nothing(kit):
    start, stored = kit.now, kit.entity(Stored, "next")
    stored.call.do(["set_reminder", "flaky", 0, "flaky"])
    kit.settle()
    stored.call.relay(["stored"])
    stored.call.do(["cancel_reminder", "flaky"])
    kit.advance(60)
    assert seen(start) == [("try", 0), (0, 0)]


def test_it_waits_for_tells_that_a_worker_has_no_credit_for(kit):
    kit.entity(Plain, "p").tell("flood", 1000)
    kit.settle()
    assert kit.entity("counter", "").ask("get") == 1000


def test_a_class_needs_no_constructor(kit):
    assert kit.entity(Bare, "").call.count() == 1


def test_a_crash_keeps_only_what_is_stored(kit):
    start, stored, plain = kit.now, kit.entity(Stored, "crash"), kit.entity(Plain, "p")
    assert [plain.call.use(), plain.call.use()] == [1, 2]
    stored.call.do(["set_reminder", "r", 600, "note", "reminder"])
    for entity in (stored, plain):
        entity.call.do(["set_timer", "t", 1, "note", "timer"])
    asks = [entity.ask_future("hang", timeout=60) for entity in (stored, plain, plain)]
    kit.crash()
    assert all(isinstance(ask.exception(60), shardbus.UnknownOutcome) for ask in asks)
    kit.advance(600)
    assert seen(start) == [("reminder", 600)] and plain.call.use() == 1


def test_crashed_handlers_do_not_use_up_the_threads(kit):
    gates = []
    for _ in range(6):
        kit.entity(Stored, "blocked").tell("block")
        gates.append(BLOCKED.get(timeout=60))
        kit.crash()
    assert kit.entity(Stored, "blocked").call.use() == 1
    for gate in gates:
        gate.set()


def test_views_and_watches_follow_a_patched_state_through_a_crash(kit):
    stored = kit.entity(Stored, "map")
    with stored.watch("size") as sizes:
        for size in range(8):
            assert size in sizes
            stored.call.add()
            if size == 5:
                kit.crash()
    assert [row.id for row in kit.client.query(Stored, {"size": 8})] == ["map"]


def test_an_entity_is_rebuilt_unless_it_owes_a_reply(kit):
    stored = kit.entity(Stored, "uses")
    assert [ask.result(60) for ask in [stored.ask_future("use") for _ in range(3)]] == [1, 1, 1]
    kept = stored.ask_future("keep", timeout=60)
    assert [stored.call.use(), stored.call.use()] == [1, 2]
    stored.call.answer()
    assert (kept.result(60), stored.call.use()) == ("late", 1)


def test_an_activation_hook_takes_effect_only_at_a_real_start(kit):
    start, eager = kit.now, kit.entity(Eager, "e")
    assert [ask.result(60) for ask in [eager.ask_future("add") for _ in range(3)]] == [1, 2, 3]
    kit.advance(5)
    assert eager.call.add() == 4
    kit.advance(25)
    kit.crash()  # it is remembered
    kit.advance(10)
    assert seen(start) == [("hello", 0), ("timer", 10), ("hello", 30), ("timer", 40)]
    eager.passivate()


def test_bad_input_leaves_the_clock_alone(kit):
    start = kit.now
    for seconds in (-1, -HOUR, "1h", float("nan"), None):
        with pytest.raises(shardbus.InvalidArgument, match="seconds="):
            kit.advance(seconds)
    for payload in (None, {"seconds": 1}, {"ms": -1}, {"ms": 2**52}, {"timeout_ms": 0}):
        with pytest.raises(shardbus.InvalidArgument, match="advanc"):
            kit.entity("$node", "").ask("test_advance", payload)
    with pytest.raises(shardbus.ShardbusError, match="no time zone"):
        kit.entity(Stored, "s").call.remind_without_zone()
    assert kit.now == start


@pytest.mark.parametrize(("method", "text"), [("hang", "has not ended.*"), ("loop", "")])
def test_what_never_ends_is_named(kit, method, text):
    kit.entity(Plain, "p").tell(method)
    with pytest.raises(shardbus.Timeout, match=f"{text}type=plain id=p method={method}"):
        kit.entity("$node", "").ask("test_advance", {"ms": 1, "timeout_ms": 500}, timeout=60)


def test_a_message_without_a_host_is_named_and_kept():
    @shardbus.host("mailer", shards=1)
    class Mailer:
        def __init__(self):
            self.sent = sent

        def note(self, what):
            self.sent.append(what)

    sent = []
    with Cluster([Stored], recover=False, timeout=60) as cluster:
        stored = cluster.entity(Stored, "s")
        assert [stored.call.use(), stored.call.use()] == [1, 2]
        stored.call.relay(["mailer"])
        with pytest.raises(shardbus.NoSuchType, match="nobody hosts the type 'mailer'.*'note'"):
            cluster.advance(1)
        worker = shardbus.Worker(cluster.broker.address, [Mailer]).start(60)
        cluster.settle()
        worker.stop()
    assert sent == [0]


def test_an_async_test_shares_its_loop_with_the_handlers():
    @shardbus.host("payer", shards=1, persistence="state")
    class Payer(Stored):
        async def pay(self):
            await calls.put(threading.get_ident())
            await answers.get()
            self.add()

    async def run():
        nonlocal calls, answers
        calls, answers = asyncio.Queue(), asyncio.Queue()
        async with Cluster([Payer], timeout=60) as cluster:
            payer = cluster.entity(Payer, "p")
            await payer.call_async.do(["set_reminder", "pay", 60, "pay"])
            advancing = asyncio.ensure_future(cluster.advance_async(HOUR))
            assert await calls.get() == threading.get_ident()
            await cluster.crash_async()
            await calls.get()  # while the first attempt is still running
            for _ in range(2):
                answers.put_nowait(None)
            await advancing
            assert await payer.call_async.size() == 1

    calls = answers = None
    asyncio.run(asyncio.wait_for(run(), 120))


@pytest.mark.parametrize(("flag", "text"), [
    ("--store=sqlite:real.db", "remove `store`"), ("--remember-store=file:ids", "remembered ids"),
    ("--seeds=127.0.0.1:1", "remove `seeds`"), ("--peer-listen=0.0.0.0:0", "only on loopback"),
    ("--http-listen=0.0.0.0:0", "only on loopback")])
def test_a_testing_node_stays_apart(flag, text, tmp_path):
    log = tmp_path / "log"
    with pytest.raises(BrokerError):
        Broker(["--testing", "--check-config", flag], log_file=log)
    assert text in log.read_text()


def test_the_python_of_the_guide_passes(tmp_path):
    page = (ROOT / "lib/docs/entities/testing.md").read_text()
    blocks = re.findall(r"```python\n(.*?)```", page, re.S)
    (tmp_path / "guide_test.py").write_text("\n".join(blocks))
    package = ROOT / "bindings/python"
    plugin = re.search(r'pytest11]\n.* = "(.*)"', (package / "pyproject.toml").read_text())[1]
    done = subprocess.run([sys.executable, "-m", "pytest", "-p", plugin], cwd=tmp_path, text=True,
                          env={**os.environ, "PYTHONPATH": str(package)}, capture_output=True,
                          timeout=300, check=False)
    assert done.returncode == 0 and "2 passed" in done.stdout, done.stdout + done.stderr


@pytest.mark.parametrize(("language", "source"), [
    ("cpp", "../examples/tutorial/cpp.md"), ("go", "conformance/go/controls.go"),
    ("ts", "conformance/typescript/testing.test.ts"), ("java", "conformance/java/Runner.java")])
def test_the_other_snippets_of_the_guide_are_part_of_tests(language, source):
    guide = (ROOT / "lib/docs/entities/testing.md").read_text()
    (block,) = re.findall(rf"```{language}\n(.*?)```", guide, re.S)
    assert " ".join(block.split()) in " ".join((ROOT / "tests" / source).read_text().split())


def test_advance_waits_for_the_restart_of_a_remembered_entity():
    @shardbus.host("ticker", shards=1, remember=True, on_failure="restart")
    class Ticker(Plain):
        @shardbus.on_activate
        def started(self):
            self.ctx.set_periodic_timer("t", 10, "note", "tick")

        def fail(self):
            raise OSError

    with Cluster([Ticker], timeout=60) as cluster:
        for _ in range(4):
            SEEN.clear()
            cluster.entity(Ticker, "t").tell("fail")
            cluster.advance(30)
            assert [what for what, _ in SEEN] == ["tick"] * 3


def test_a_hook_that_always_changes_the_state_does_not_put_its_reminder_off():
    @shardbus.host("restless", shards=1, persistence="state")
    class Restless(Stored):
        @shardbus.on_activate
        def started(self):
            self.add()
            self.ctx.set_reminder("r", 60, "note", "due")

    SEEN.clear()
    with Cluster([Restless], timeout=60) as cluster:
        for _ in range(4):
            cluster.entity(Restless, "r").call.use()
            cluster.advance(40)
    assert "due" in dict(SEEN)


def test_a_constructor_with_arguments_sees_its_own_state():
    @shardbus.host("seeded", shards=1, persistence="state")
    class Seeded(Stored):
        def __init__(self, ctx, key=0):
            self.state.items[key] = ctx.id
            ctx.now = "an attribute of a program for 0.2.0"

        def keys(self):
            return list(self.state.items)

    with Cluster([Seeded], arguments={Seeded: {"key": 7}}, timeout=60) as cluster:
        assert cluster.entity(Seeded, "s").call.keys() == [7]
    with pytest.raises(shardbus.InvalidArgument, match="kye"):
        Cluster([Seeded], arguments={Seeded: {"kye": 7}})


def test_a_crash_loses_a_tell_that_waits_for_its_type(kit):
    kit.entity(Plain, "p").call.relay(["nobody"])
    with pytest.raises(shardbus.NoSuchType):
        kit.settle()
    kit.crash()
    kit.settle()


def test_no_node_joins_a_testing_node(kit):
    with Daemon(f"--seeds={kit.broker.address}") as other:
        other.wait_for_log("was started for testing")


def test_the_broker_accepts_the_variables_of_the_installation_steps():
    done = run_daemon("--check-config", env=environment(SHARDBUS_URL="x", SHARDBUS_BIN_DIR="y"))
    assert done.returncode == 0, done.stderr
