"""What `enqueue` sends, and how errors carry their cause."""

import asyncio

import msgpack
import pytest
import shardbus
from daemons import PATIENCE
from fake_broker import REPLY, pack
from shardbus.__main__ import main
from shardbus.testing import Cluster
from turn_broker import TurnBroker

TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


class Node(TurnBroker):
    def __init__(self, **options):
        super().__init__(**options)
        self.features = ["lifecycle", "enqueue"]
        self.stored = []

    def _own_entity(self, type_name, entity_id, method, payload):
        if type_name != "$enqueue" or self.errors:
            return super()._own_entity(type_name, entity_id, method, payload)
        target, message = msgpack.unpackb(payload)
        self.stored.append((target, entity_id, method, msgpack.unpackb(message)))
        return REPLY, pack(None)


@shardbus.host("probe")
class Probe:
    def __init__(self, ctx):
        self.cart = ctx.entity("cart", "ann")

    async def enqueue(self, count):
        await asyncio.gather(*(self.cart.enqueue_async("add" if n % 10 else "remove", n, PATIENCE)
                               for n in range(count)))


@pytest.fixture
def node():
    with Node(credit=(8, 1 << 20)) as running:
        yield running


@pytest.fixture
def bus(node):
    with shardbus.connect(node.address, timeout=PATIENCE) as client:
        yield client


def test_every_kind_of_reference_enqueues(node, bus, monkeypatch):
    async def awaited():
        async with await shardbus.connect_async(node.address, timeout=PATIENCE) as other:
            await other.entity(Probe, "p").enqueue("add", 3)
            await shardbus.SingleFlight().wrap(other.entity(Probe, "p"), ["get"]).enqueue("add", 4)

    assert bus.entity("probe", "p").enqueue("add", 0) is None
    bus.entity(Probe, "p").enqueue_future("add", 1).result()
    shardbus.SingleFlight().wrap(bus.entity("probe", "p"), ["get"]).enqueue("add", 2)
    asyncio.run(awaited())
    monkeypatch.setattr("sys.argv", f"x --connect {node.address} enqueue probe p add 5".split())
    assert main() == 0
    assert node.stored == [("probe", b"p", "add", n) for n in range(6)]
    assert "enqueue" in node.greetings[0]["features"]


def test_a_handler_named_enqueue_is_still_asked(node, bus):
    with pytest.raises(shardbus.NoSuchType):
        bus.entity(Probe, "p").call.enqueue(1)
    assert node.messages[0][0] == "enqueue" and not node.stored


def test_it_carries_its_operation_and_trace(node, bus):
    with shardbus.trace_context(TRACE):
        bus.entity("cart", "ann").enqueue("add", 1, None, "order-1")
    assert node.messages == [("add", 0, {"op": "order-1", "traceparent": TRACE})]


def test_it_is_retried_under_one_operation_id(node, bus):
    node.errors = [shardbus.MailboxFull.code, shardbus.UnknownOutcome.code]
    bus.entity("cart", "ann").enqueue("add", 1, PATIENCE, retry=shardbus.RetryPolicy())
    assert len(node.messages) == 3 and len({one[2]["op"] for one in node.messages}) == 1


def test_a_workers_limit_on_asks_keeps_the_order_across_methods(node):
    with shardbus.Worker(node.address, [Probe]):
        node.outcome(node.invoke("enqueue", 40))
    assert [one[3] for one in node.stored] == list(range(40))


@pytest.mark.parametrize("features, error", [([], shardbus.VersionMismatch),
                                             (["enqueue", "calls"], shardbus.NoSuchType)])
def test_only_the_welcome_says_that_a_node_is_too_old(node, features, error):
    node.features, node.errors = ["lifecycle", *features], [shardbus.NoSuchType.code] * 2
    with shardbus.connect(node.address, timeout=PATIENCE) as bus:
        with pytest.raises(error):
            bus.entity("cart", "ann").enqueue("add")
        with pytest.raises(error):
            bus.entity("cart", "ann").watch("get").next(PATIENCE)


@pytest.mark.parametrize("sent, cause", [
    ([], ""), (["no_worker"], "no_worker"), (["x" * 64, 1], "x" * 64), (["é" * 33], ""),
    ([b"no_worker"], ""), ([7], ""), ([None], "")])
def test_an_error_has_the_cause_that_the_node_gave(node, bus, sent, cause):
    entity = bus.entity("cart", "ann")
    for reference in (entity, shardbus.SingleFlight().wrap(entity, ["get"])):
        node.errors, node.advice = [shardbus.Overloaded.code], [250, *sent]
        with pytest.raises(shardbus.Overloaded) as raised:
            reference.ask("get")
        assert (raised.value.cause, raised.value.retry_after) == (cause, 0.25)


def test_a_real_node_applies_each_message_once_and_in_order():
    @shardbus.host("notes", persistence="state")
    class Notes:
        state: list

        def __init__(self, ctx):
            self.ctx, self.state = ctx, []

        def add(self, note):
            self.state.append(note)

        def pass_on(self):
            self.ctx.entity("notes", "n").enqueue("add", "from a handler")

        def get(self):
            return self.state

    with Cluster([Notes]) as kit:
        notes = kit.entity(Notes, "n")
        for future in [notes.enqueue_future("add", n, PATIENCE) for n in range(50)]:
            future.result()
        for _ in range(2):
            notes.enqueue("add", "once", PATIENCE, "operation")
        kit.crash()
        kit.settle()
        notes.ask("pass_on", timeout=PATIENCE)
        kit.settle()
        assert notes.call.get() == [*range(50), "once", "from a handler"]
