"""What the Python package of 0.2.0 added. python.txt has every name and signature."""

import asyncio
import json
import queue
import sys

import pytest
import shardbus
from v0_1.harness import PATIENCE, run, wait_until

from .entities import Account, Deposited
from .support import HERE

TRACE = "0af7651916cd43dd8448eb211c80319c"
stops = queue.SimpleQueue()


@shardbus.host("meter", shards=2, idle_timeout=3600, max_active=100, eviction="segmented_lru",
               on_failure="restart", restart_backoff=0.001, singletons=["main"],
               placement="load-aware", rebalance=shardbus.RebalancePolicy(threshold=2))
class Meter:
    def __init__(self, ctx):
        self.ctx, self.total = ctx, 0

    @shardbus.on_activate
    def started(self):
        self.ctx.set_periodic_timer("cancelled", 3600, "record", 1000)
        self.ctx.cancel_timer("cancelled")
        self.ctx.set_timer("first", 0.001, "record", 1)

    @shardbus.on_deactivate
    async def stopping(self, reason):
        stops.put((self.ctx.id_bytes, reason))

    @shardbus.batch(limit=10)
    def record(self, amounts):
        self.total += sum(amounts)
        return amounts

    @shardbus.reentrant
    async def get(self):
        await self.ctx.sleep(0.001)
        return await self.ctx.blocking(abs, self.total)

    async def ask_itself(self):
        try:
            await self.ctx.entity(self.ctx.type, self.ctx.id).ask_async("record", 1)
        except shardbus.CallCycle as error:
            return error.name

    def double(self, event: Deposited):
        return Deposited(2 * event.amount)

    def trace(self):
        return [self.ctx.traceparent.split("-")[1], self.ctx.tracestate]

    def stop(self):
        self.ctx.passivate()


@pytest.fixture(scope="module")
def bus(node):
    with shardbus.Worker(node.address, [Account, Meter], **node.keys()):
        node.ctl("wait", "--type", "account", "--type", "meter")
        with shardbus.connect(node.address, timeout=PATIENCE, retry=shardbus.RetryPolicy(),
                              max_waiting_bytes=1 << 20, **node.keys()) as client:
            yield client


def test_error_numbers():
    for number, name, retry, happened in map(str.split, (HERE / "errors.txt").open()):
        error = shardbus.error_from_code(int(number), "why")
        assert isinstance(error, getattr(shardbus, name.title().replace("_", "")))
        assert (error.code, error.name, error.text) == (int(number), name, "why")
        assert (error.retry, error.may_have_happened) == (retry, happened == "true")
    assert shardbus.Refusal(error).error is error


def test_events_operation_ids_and_rollback(bus):
    ann = bus.entity("account", "ann")
    assert [ann.ask("deposit", 5, operation="first") for _ in range(2)] == [5, 5]
    with pytest.raises(shardbus.OperationConflict):
        ann.ask("deposit", 6, operation="first")
    with pytest.raises(shardbus.InvalidArgument):
        ann.ask("transfer", {"to": "bob", "amount": 100})
    ann.ask("transfer", {"to": "bob", "amount": 2})
    assert ann.passivate() and ann.activate()
    assert ann.ask("get") == [3, 2]
    wait_until(lambda: bus.entity("account", "bob").ask("get") == [2, 1], "the outbox")
    ann.ask("close")
    assert ann.ask("get") == [0, 3]


def test_reminders(bus):
    account = bus.entity("account", "reminded")
    account.ask("deposit_later", {"seconds": 0.01, "amount": 7})
    wait_until(lambda: account.ask("get") == [7, 1], "the reminder")


def test_upgrade_of_a_stored_state(node, bus):
    class Note:
        def __init__(self, ctx):
            self.text = "new"

        def get(self):
            return self.text

        def save(self):
            return self.text

        def load(self, state):
            self.text = state

        def upgrade_state(self, version, state):
            return f"{state} in {version}"

    for version, expected in ((1, "new"), (2, "new in 1")):
        hosted = shardbus.host("note", 1, persistence="state", version=version)(Note)
        with shardbus.Worker(node.address, [hosted], **node.keys()):
            assert bus.entity("note", "n").ask("get", timeout=PATIENCE) == expected


def test_lifecycle(bus):
    meter = bus.entity("meter", "m")
    meter.tell_wait("record", 2)
    bus.flush(PATIENCE)
    wait_until(lambda: meter.ask("get") == 3, "the timer")
    assert meter.ask("ask_itself") == "call_cycle"
    assert meter.ask("double", Deposited(2), reply_type=Deposited) == Deposited(4)
    with shardbus.trace_context(f"00-{TRACE}-b7ad6b7169203331-00", "a=b"):
        assert meter.ask("trace") == [TRACE, "a=b"]
    meter.ask("stop")
    assert stops.get(timeout=PATIENCE) == (b"m", "requested")


def test_control(bus):
    control = bus.control(PATIENCE)
    subscription = control.subscribe(cluster=False, entities=True)
    watched = bus.entity("account", "watched")
    watched.activate()
    wait_until(lambda: ("entity.activated", b"watched") in [
        (event.kind, event.id) for event in subscription.next(1).events], "the event")
    owner = control.owner_for("account", "watched")
    assert (owner.shard, owner.owner) == (watched.shard_id(), "a")
    assert owner in control.allocations("account")
    page = control.entities("account", after="w")
    assert ([(one.id, one.node) for one in page.entities], page.next) == ([(b"watched", "a")], None)
    assert control.stats("a")[0].types["account"].activations > 0
    assert control.handoffs() == []


def test_hot_keys(bus):
    cache = shardbus.ReadCache(ttl=3600)
    page = cache.wrap(bus.entity("kv", "page"), reads=["get"])
    page.ask("set", "welcome")
    assert [page.ask("get"), page.ask("get"), cache.stats().hits] == ["welcome", "welcome", 1]
    assert (page.type, page.id) == ("kv", b"page")
    banner = shardbus.ReplicatedKey(bus.entity("kv", "banner"), copies=2, skip_empty=True)
    assert [copy.pinned_to for copy in banner.place()] == ["a", "a"]
    assert banner.write("set", "sale") == [None, None] and banner.read("get") == "sale"
    banner.unplace()
    likes = shardbus.CommutativeKey(bus.entity("counter", "likes"), copies=2)
    for _ in range(3):
        likes.write("add", {"amount": 1})
    assert likes.read("get", merge=sum) == 3
    ids = [copy.id for copy in likes.copies()]
    assert ids == shardbus.copy_ids("likes", 2, 256) == [b"likes", b"{0a3f0d5f.1}likes"]
    assert shardbus.original_id(ids[1]) == b"likes"


def test_partial_write(bus):
    key = shardbus.ReplicatedKey(bus.entity("account", "partial"), copies=2)
    key.copies()[0].ask("deposit", 1)
    with pytest.raises(shardbus.PartialWrite) as raised:
        key.write("transfer", {"to": "sink", "amount": 1}, operation="once")
    error = raised.value
    assert [*error.replies, *error.errors] == [copy.id for copy in key.copies()]
    assert len(error.errors) == 1 and error.operation


def test_asyncio(node, bus):
    async def main():
        async with await shardbus.connect_async(node.address, **node.keys()) as client:
            account = client.entity("account", "async")
            assert await account.activate()
            await account.tell_wait("deposit", 1)
            await client.flush()
            assert await shardbus.SingleFlight().wrap(account, ["get"]).ask("get") == [1, 1]
            owner = await client.control().owner_for("account", "async")
            assert owner.shard == await account.shard_id()
            assert await account.passivate()

    asyncio.run(main())


def test_access_rules(node):
    with shardbus.connect(node.address, **node.keys("guest")) as guest:
        counter = guest.entity("counter", "guarded")
        assert counter.ask("get") == 0
        with pytest.raises(shardbus.NotAuthorised):
            counter.ask("reset")
        counter.tell("reset")
        with pytest.raises(shardbus.Undelivered) as raised:
            guest.flush(PATIENCE)
    assert (raised.value.pending, raised.value.lost, raised.value.count) == (0, 1, 1)
    with pytest.raises(shardbus.NotAuthorised):
        shardbus.connect(node.address, timeout=PATIENCE)


def test_module_with_keys(node):
    module = (sys.executable, "-m", "shardbus", "--connect", node.address)
    done = run(*module, "ask", "echo", "e", "say", "-", "--timeout", "1m",
               input='{"$bin": "00ff"}', env=node.variables())
    assert json.loads(done.stdout) == {"$bin": "00ff"}
    keys = node.keys("guest")
    run(*module, "--client-key", keys["client_key"], "--server-key", keys["server_key"],
        "tell", "counter", "c", "reset", code=1)
