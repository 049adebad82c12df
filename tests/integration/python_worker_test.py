"""Python workers under application load, against real brokers."""

import asyncio
import contextlib
import threading

import pytest
import shardbus
from daemons import Daemon, ctl, ctl_json
from raw_peer import wait_until


@shardbus.host("left", shards=8)
class Left:
    entered = go = None

    def __init__(self, ctx):
        self.ctx = ctx
        self.notes = []
        self.connection = None

    def note(self, value):
        self.notes.append(value)

    async def note_async(self, value):
        await asyncio.sleep(0.001 * (value % 3))
        self.notes.append(value)

    def get(self):
        return self.notes

    async def get_async(self):
        return self.notes

    def hang(self):
        self.entered.release()
        self.go.wait(60)

    def call(self, to, method):
        return self.ctx.entity(to, self.ctx.id + "+").ask(method, timeout=30)

    async def call_blocking(self, to, method):
        return self.call(to, method)

    async def call_async(self, to, method):
        return await self.ctx.entity(to, self.ctx.id + "+").ask_async(method, timeout=30)

    async def fan_out(self):
        return sum(await asyncio.gather(*(self.call_async("left", "get") for _ in range(3))), [])

    async def echo(self, port):
        self.connection = self.connection or await asyncio.open_connection("127.0.0.1", port)
        self.connection[1].write(b"line\n")
        return await self.connection[0].readline()

    async def disconnect(self):
        self.connection[1].close()

    def save(self):
        return self.notes

    def load(self, state):
        self.notes = state


@shardbus.host("right", shards=8)
class Right(Left):
    pass


@pytest.fixture(name="stack")
def fixture_stack():
    Left.entered, Left.go = threading.Semaphore(0), threading.Event()
    with contextlib.ExitStack() as stack:
        yield stack
        Left.go.set()


def start(stack, *options, **settings):
    node = stack.enter_context(Daemon("--name", "a", *options)).ready()
    worker = stack.enter_context(shardbus.Worker(node.address, [Left], **settings))
    return node, worker, stack.enter_context(shardbus.connect(node.address))


def hang(bus, *names):
    for name in names:
        bus.entity("left", name).tell("hang")
        assert Left.entered.acquire(timeout=20)


def where(node, name):
    return ctl_json("where", "left", name, node=node.address)


def calls(bus, count, source, form, to, method):
    payload = {"to": to, "method": method}
    return [bus.entity(source, str(n)).ask_future(form, payload, timeout=30) for n in range(count)]


@pytest.mark.full
def test_entities_ask_entities_of_the_same_worker(stack):
    _, _, bus = start(stack)
    for form in ("call", "call_blocking", "call_async"):
        for method in ("get", "get_async", "fan_out"):
            asks = calls(bus, 50, "left", form, "left", method)
            assert [ask.result() for ask in asks] == [[]] * 50


@pytest.mark.full
def test_two_workers_ask_each_other_with_all_their_threads(stack):
    node, _, bus = start(stack)
    stack.enter_context(shardbus.Worker(node.address, [Right]))
    asks = calls(bus, 50, "left", "call", "right", "get")
    asks += calls(bus, 50, "right", "call", "left", "get")
    assert [ask.result() for ask in asks] == [[]] * 100


@pytest.mark.full
def test_more_nested_asks_than_the_worker_has_credit(stack):
    _, _, bus = start(stack, "--client-credit", "64")
    asks = calls(bus, 300, "left", "call_async", "left", "fan_out")
    assert [ask.result() for ask in asks] == [[]] * 300


@pytest.mark.full
def test_a_backlog_keeps_its_order_and_delays_no_neighbour(stack):
    _, _, bus = start(stack)
    hang(bus, "busy")
    for value in range(1500):
        bus.entity("left", "busy").tell("note" if value % 50 else "note_async", value)
    assert bus.entity("left", "idle").ask("get", timeout=20) == []
    Left.go.set()
    assert bus.entity("left", "busy").ask("get", timeout=30) == list(range(1500))


@pytest.mark.full
def test_stop_passes_on_a_backlog_that_would_outlast_the_handoff(stack):
    @shardbus.host("left", shards=8)
    class Slow(Left):
        async def note(self, value):
            await asyncio.sleep(0.001 if value < 1500 else 60)
            self.notes.append(value)

    node = stack.enter_context(Daemon("--name", "a")).ready()
    worker = stack.enter_context(shardbus.Worker(node.address, [Slow]))
    bus = stack.enter_context(shardbus.connect(node.address))
    hang(bus, "{s}busy")
    for value in range(2000):
        bus.entity("left", "{s}busy").tell("note", value)
    assert bus.entity("left", "{s}idle").ask("get", timeout=20) == []
    stack.enter_context(shardbus.Worker(node.address, [Left]))
    Left.go.set()
    worker.stop(20)
    assert bus.entity("left", "{s}busy").ask("get", timeout=30) == list(range(2000))


def test_a_full_backlog_leaves_messages_with_the_node(stack):
    _, _, bus = start(stack, window=(8, 1 << 20))
    hang(bus, "busy")
    for value in range(20):
        bus.entity("left", "busy").tell("note", value)
    assert bus.entity("left", "idle").ask("get") == []
    Left.go.set()
    assert bus.entity("left", "busy").ask("get") == list(range(20))


def test_expired_asks_do_not_start(stack):
    _, _, bus = start(stack, threads=1)
    hang(bus, "busy")
    entities = [bus.entity("left", name) for name in ("busy", "waits for a thread")]
    asks = [entity.ask_future("note", 1, timeout=0.1) for entity in entities * 5]
    with pytest.raises(shardbus.Timeout):
        entities[0].ask("get", timeout=0.2)
    assert all(ask.exception() for ask in asks)
    Left.go.set()
    assert [entity.ask("get") for entity in entities] == [[], []]


def test_a_handler_keeps_a_connection_between_messages(stack):
    _, _, bus = start(stack)

    async def echo(reader, writer):
        with contextlib.closing(writer):
            for _ in range(3):
                writer.write(await reader.readline())

    async def main():
        entity = bus.entity("left", "e")
        async with await asyncio.start_server(echo, "127.0.0.1", 0) as server:
            port = server.sockets[0].getsockname()[1]
            assert [await entity.ask_async("echo", port) for _ in range(3)] == [b"line\n"] * 3
            await entity.ask_async("disconnect")

    asyncio.run(main())


@pytest.mark.parametrize("how", [pytest.param("drain", marks=pytest.mark.full), "stop"])
def test_stuck_threads_cost_only_their_own_entities(stack, caplog, how):
    node, worker, bus = start(stack, "--handoff-timeout", "1500ms")
    idle = [bus.entity("left", f"idle-{n}") for n in range(16)]
    for number, entity in enumerate(idle):
        entity.ask("note", number)
    stuck = [f"{{s}}stuck-{n}" for n in range(4)]
    hang(bus, *stuck)
    assert bus.entity("left", "new").ask("get_async") == []
    if how == "drain":
        second = stack.enter_context(
            Daemon("--name", "b", "--seeds", node.address, "--handoff-timeout", "1500ms")).ready()
        stack.enter_context(shardbus.Worker(second.address, [Left]))
        wait_until(lambda: ctl("drain", "a", "--deadline", "2s", node=node.address).returncode == 5,
                   "the drain is late")
        node.wait_for_log("is still running hang")
        kept = where(node, stuck[0])
        movable = [entity.id for entity in idle if where(node, entity.id)["shard"] != kept["shard"]]
        wait_until(lambda: {where(node, name)["owner"] for name in movable} == {"b"}, "they move")
        assert [entity.ask("get_async") for entity in idle] == [[number] for number in range(16)]
        assert where(node, stuck[0])["owner"] == "a"
        Left.go.set()
        wait_until(lambda: ctl("drain", "a", node=node.address).returncode == 0, "a is drained")
    else:
        stack.enter_context(shardbus.Worker(node.address, [Left]))
        worker.stop(1)
        wait_until(lambda: all(name in caplog.text for name in stuck), "the log names them")
    assert [entity.ask("get") for entity in idle] == [[number] for number in range(16)]
    assert "idle-" not in caplog.text
