"""The worker's rules in DURABLE.md, against a broker that sends what a test dictates."""

import asyncio
import concurrent.futures
import contextlib
import queue
import threading

import pytest
import shardbus
from durable_broker import EFFECT, PART, DurableBroker
from fake_broker import ASK, ERROR, NODE, REPLY, TELL, FakeBroker, pack
from turn_broker import ACTIVATE, COMPLETED, DONE, FAILED, INACTIVE, SKIPPED, TurnBroker

HANDLER_FAILED = ("error", shardbus.HandlerFailed.code)
NEW = [0, 0, 0, None, []]


async def in_own_pool(tell):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(tell).result()


async def directly(tell):
    tell()


AWAITED = {
    "directly": directly,
    "task": lambda tell: asyncio.create_task(directly(tell)),
    "to_thread": asyncio.to_thread,
    "executor": lambda tell: asyncio.get_running_loop().run_in_executor(None, tell),
    "pool": in_own_pool,
}


class Probe:
    def __init__(self, ctx):
        self.ctx, self.echo, self.value = ctx, ctx.entity("echo", "e"), 0
        self.objects.put(self)

    def save(self):
        return self.value

    def load(self, state):
        self.value = state

    def apply(self, event):
        if event == "tell":
            self.echo.tell("x")
        self.value += event

    def add(self, amount):
        self.ctx.emit(amount)
        return self.value

    @shardbus.batch(limit=2)
    async def add_all(self, amounts):
        return [self.add(amount) if amount else ValueError("zero") for amount in amounts]

    @shardbus.read_only
    def get(self):
        return [self.value, self.ctx.revision]

    @shardbus.read_only
    def sneak(self):
        self.ctx.emit(1)

    def swallow(self):
        with contextlib.suppress(TypeError):
            self.ctx.emit("no number")

    async def notify(self, how):
        await AWAITED[how](lambda: self.echo.tell("x", 5, operation="o"))

    def wait(self, reply: shardbus.ReplyPort):
        self.port = reply

    def everything(self, ending, reply: shardbus.ReplyPort):
        self.add(1)
        self.port.send("woken")
        self.echo.tell("x")
        self.ctx.set_timer("t", 1, "get")
        self.ctx.set_periodic_reminder("r", 2, "add", 3)
        self.ctx.cancel_reminder("s")
        if ending == "refusal":
            raise shardbus.Refusal(shardbus.RevisionConflict())
        if ending == "error":
            reply.fail(shardbus.RevisionConflict())
        if ending == "forward":
            self.echo.tell("x", reply.address)
        reply.send("ok")
        if ending in ("raise", "forward"):
            raise ValueError(ending)
        if ending == "unsaveable":
            self.value = object()

    def stop(self, how):
        getattr(self.ctx, how)()

    def consult(self):
        return self.echo.ask("x", 1)


@contextlib.contextmanager
def hosted(base=Probe, stored=NEW, credit=(1024, 4 << 20), persistence="state", **options):
    cls = type("Hosted", (base,), {"objects": queue.Queue()})
    shardbus.host("probe", persistence=persistence, **options)(cls)
    with DurableBroker(credit=credit) as broker:
        broker.objects = cls.objects
        with shardbus.Worker(broker.address, [cls]):
            broker.started = stored and broker.activate(stored)
            yield broker


def test_hello_has_the_options():
    with hosted(persistence="events", reads="leased", keep_events=0, remember=True) as broker:
        assert "durable" in broker.greetings[0]["features"]
        assert broker.greetings[0]["behaviours"]["probe"].items() >= {
            "persistence": 2, "reads": 1, "keep_events": 0, "remember": True}.items()


@pytest.mark.parametrize("node", [FakeBroker, TurnBroker])
@pytest.mark.parametrize("options", [{"persistence": "state"}, {"remember": True}])
def test_a_node_without_the_feature_is_refused(node, options):
    cls = shardbus.host("probe", **options)(type("Hosted", (Probe,), {}))
    with node() as broker, pytest.raises(shardbus.ConfigMismatch, match="lacks the durable"):
        shardbus.Worker(broker.address, [cls]).start()


def test_only_a_changed_state_is_reported():
    with hosted(stored=[4, 4, 1, pack(10), []]) as broker:
        assert broker.changes(broker.started) is None
        assert broker.changes(broker.invoke("add", 0)) is None
        assert broker.changes(broker.invoke("add", 2)) == (1, pack(12), [], False, [], [], [])
        assert broker.replies(broker.invoke("get")) == [[12, 5]]
        assert broker.changes(broker.deactivate(0)) is None


def test_a_snapshot_follows_the_last_event_of_a_split_batch():
    stored = [5, 4, 1, pack(10), [[1, pack(1)]]]
    with hosted(stored=stored, persistence="events", snapshot_every=3) as broker:
        assert broker.changes(broker.invoke("add", 1))[1:3] == (None, [pack(1)])
        turn = broker.invoke("add_all", 2, 0, 3)
        assert broker.changes(turn)[1:3] == (pack(17), [pack(2), pack(3)])
        assert broker.replies(turn) == [14, HANDLER_FAILED, 17]
        assert broker.replies(broker.invoke("get")) == [[17, 8]]
        assert broker.replies(broker.invoke("add_all", 1, 1, "x", 1, 1)) == [HANDLER_FAILED] * 5


def test_an_error_that_a_batch_of_one_returns_is_no_failure():
    with hosted() as broker:
        turn = broker.invoke("add_all", 0)
        assert broker.outcome(turn) == DONE and broker.replies(turn) == [HANDLER_FAILED]


def test_output_is_part_of_the_report():
    with hosted() as broker:
        waiting = broker.invoke("wait")
        changes = broker.changes(broker.invoke("everything", "well"))
        assert changes.tells == [["echo", b"e", "x", None, pack(None)]]
        assert changes.reminders == [[1, b"r", 2000, 2000, "add", pack(3)],
                                     [2, b"s", 0, 0, "", b""]]
        assert changes.replies == [[NODE[2], waiting * 1000, 0, pack("woken")]]
        assert broker.order[-3:] == [EFFECT, REPLY, COMPLETED] and not broker.messages


@pytest.mark.parametrize("ending", ["raise", "forward", "unsaveable", "refusal", "error"])
def test_a_failure_drops_all_output_and_interrupts(ending):
    with hosted() as broker:
        waiting, turn = broker.invoke("wait"), broker.invoke("everything", ending)
        assert broker.outcome(broker.invoke("get")) == SKIPPED
        assert broker.outcome(turn) == FAILED
        chosen = ("error", shardbus.RevisionConflict.code)
        assert broker.replies(turn) == [
            chosen if ending in ("refusal", "error") else HANDLER_FAILED]
        assert broker.replies(waiting) == [HANDLER_FAILED]
        assert set(broker.order) == {ERROR, COMPLETED}
        with pytest.raises(shardbus.StaleOwner):
            broker.objects.get().echo.tell("x")


def test_a_call_that_changed_nothing_keeps_the_object():
    with hosted() as broker:
        for method in ("apply", "nothing", "add"):
            assert broker.changes(broker.invoke(method)) is None
        turn = broker.invoke("sneak")
        assert broker.outcome(turn) == FAILED and b"read-only" in broker.reports[turn][1]
        assert broker.replies(broker.invoke("get")) == [[0, 0]]


@pytest.mark.parametrize("call, text", [(("swallow",), b"apply failed"),
                                        (("add", "tell"), b"cannot tell in `apply`")])
def test_an_event_that_cannot_be_replayed_is_not_stored(call, text):
    with hosted(persistence="events") as broker:
        turn = broker.invoke(*call)
        assert broker.outcome(turn) == FAILED and text in broker.reports[turn][1]


@pytest.mark.parametrize("how", AWAITED)
def test_awaited_tells_belong_to_the_turn(how):
    with hosted() as broker:
        tells = broker.changes(broker.invoke("notify", how)).tells
        assert tells == [["echo", b"e", "x", {"op": "o"}, pack(5)]] and not broker.messages


def test_other_messages_name_the_activation():
    with hosted() as broker:
        assert broker.replies(broker.invoke("consult")) == [1]
        entity = broker.objects.get()
        threading.Thread(target=entity.echo.tell, args=["later"]).start()
        broker.wait_until(lambda: len(broker.messages) == 2)
        assert [headers["$act"] for _, _, headers in broker.messages] == [7, 7]
        assert broker.order == [COMPLETED, ASK, REPLY, COMPLETED, TELL]
        with pytest.raises(RuntimeError, match="outside a handler"):
            entity.ctx.emit(1)


def test_a_reply_precedes_its_report_without_credit():
    with hosted(credit=(1, 1)) as broker:
        assert [broker.replies(broker.invoke("add", 1)) for _ in range(3)] == [[1], [2], [3]]


@pytest.mark.parametrize("how", ["erase", "passivate"])
def test_stopping_skips_later_turns(how):
    with hosted() as broker:
        turn, later = broker.invoke("stop", how), broker.invoke("get")
        assert broker.outcome(later) == SKIPPED
        assert broker.changes(turn).erase == (how == "erase")
        assert (EFFECT in broker.order) == (how == "passivate")


@pytest.mark.parametrize("stored, text", [
    ([1, 1, 3, pack(1), []], b"run the newer code"),
    ([1, 1, 1, pack(1), []], b"upgrade_state"),
    ([1, 0, 0, None, [[1, pack(1)]]], b"upgrade_event"),
    ([1, 1, 2, b"\xc1", []], b"DecodeFailed")])
def test_an_entity_never_starts_empty(stored, text):
    with hosted(stored=stored, version=2) as broker:
        for turn in (broker.started, broker.invoke("add", 1)):
            assert broker.outcome(turn) == INACTIVE and text in broker.reports[turn][1]
        assert broker.changes(broker.deactivate(4)) is None


class Hooked(Probe):
    async def save(self):
        await asyncio.sleep(0)
        return self.value

    async def load(self, state):
        self.value = state

    @shardbus.on_activate
    def opened(self):
        self.ctx.emit(1)

    @shardbus.on_deactivate
    async def closed(self, reason):
        self.ctx.emit(10)
        assert reason == "idle"


def test_hooks_are_turns():
    with hosted(Hooked, [1, 1, 1, pack(100), []]) as broker:
        assert broker.changes(broker.started).state == pack(101)
        assert broker.changes(broker.deactivate(1)).state == pack(111)
        assert broker.outcome(broker.activate(NEW)) == DONE
        assert broker.outcome(broker.deactivate(0)) == FAILED


def test_large_data_goes_in_parts():
    state = bytes(range(251)) * 10_000
    data = pack([1, 1, 1, pack(state), []])
    with hosted(stored=None) as broker:
        for start in (0, 10**6):
            broker.send_to_all(pack([PART, 0, None, 99, data[start:start + 10**6]]))
        assert broker.outcome(broker._turn(ACTIVATE, 99, data[2 * 10**6:])) == DONE
        broker.objects.get().value += b"!"
        turn = broker.invoke("consult")
        assert broker.changes(turn).state == pack(state + b"!") and broker.seen[PART] == 2


@pytest.mark.parametrize("agreed", [False, True])
def test_patches_are_reported_only_if_the_node_takes_them(agreed):
    @shardbus.host("probe", persistence="state")
    class Hall:
        state: shardbus.Map[int, int]

        def fill(self, count):
            self.state.update(dict.fromkeys(range(count), count))

    with DurableBroker() as node:
        node.features += ["patches"] * agreed
        with shardbus.Worker(node.address, [Hall]):
            assert "patches" in node.greetings[0]["features"]
            node.activate([0, 0, 0, None, []])
            node.invoke("fill", 2000)
            changes = node.changes(node.invoke("fill", 1))
    assert (changes.state is None, len(changes.events)) == (agreed, agreed)
