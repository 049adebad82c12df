"""Trace context through clients and workers, on a broker that records no spans of its own."""

import asyncio
import queue
import subprocess
import sys

import msgpack
import pypi
import pytest
import shardbus
from daemons import PATIENCE, SOURCE, environment
from durable_cluster import Cluster
from shardbus import tracing, wire
from shardbus.session import session

sys.path.insert(0, pypi.opentelemetry())
from opentelemetry import trace  # noqa: E402
from opentelemetry.sdk.trace import TracerProvider  # noqa: E402

TRACER = TracerProvider().get_tracer("test")
TOLD = queue.Queue()
BATCHES = queue.Queue()
NONE = [None, None]


def parent(number, flags="01"):
    return f"00-{number:032x}-{number:016x}-{flags}"


def header_of(span):
    own = span.get_span_context()
    return f"00-{own.trace_id:032x}-{own.span_id:016x}-{own.trace_flags:02x}"


@shardbus.host("leaf")
class Leaf:
    def __init__(self, ctx):
        self.ctx, self.attempts = ctx, []

    def seen(self):
        return [self.ctx.traceparent, self.ctx.tracestate]

    def note(self):
        TOLD.put(self.seen())

    def busy_once(self):
        self.attempts.append(self.seen())
        if len(self.attempts) == 1:
            raise shardbus.Refusal(shardbus.Busy())
        return self.attempts


@shardbus.host("relay")
class Relay:
    def __init__(self, ctx):
        self.ctx, self.leaf = ctx, ctx.entity("leaf", f"{ctx.type} {ctx.id}")

    def threaded(self):
        return self.leaf.ask("seen")

    def future(self):
        return self.leaf.ask_future("seen").result()

    async def awaiting(self):
        await asyncio.sleep(0)
        return await self.leaf.ask_async("seen")

    async def in_task(self):
        return await asyncio.create_task(self.awaiting())

    async def in_thread(self):
        return await self.ctx.blocking(self.threaded)

    def tells(self):
        self.leaf.tell("note")

    def retries(self):
        return self.leaf.ask("busy_once", retry=shardbus.RetryPolicy())

    def overrides(self):
        with shardbus.trace_context(parent(99)):
            return [self.ctx.traceparent, self.threaded()]

    async def own_span(self):
        with TRACER.start_as_current_span("work") as span:
            above = span.parent and f"{span.parent.span_id:016x}"
            return [above, header_of(span), await self.awaiting()]


@shardbus.host("durable-relay", persistence="state")
class DurableRelay(Relay):
    def save(self):
        return None

    def load(self, state):
        pass


@shardbus.host("mixed")
class Mixed(Relay):
    @shardbus.reentrant
    async def overlapping(self):
        return [await self.awaiting(), await self.awaiting()]

    def wait(self):
        BATCHES.get(timeout=PATIENCE)

    @shardbus.batch
    def batch(self, items):
        return [[items, self.threaded()]] * len(items)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    store = f"sqlite:{tmp_path_factory.mktemp('store')}/db"
    with Cluster(["--store", store], [Leaf, Relay, DurableRelay, Mixed]) as running:
        # The trace in which a worker starts must not become that of its handlers.
        with TRACER.start_as_current_span("start"), shardbus.trace_context(parent(1000)):
            running.start()
        yield running


@pytest.fixture(scope="module")
def old_protocol():
    """Its worker offers no features, so it gets plain messages instead of turns."""
    def hello(self, usual=session.Session._hello):
        fields = msgpack.unpackb(usual(self))[3]
        if fields["role"] != "worker":
            return usual(self)
        return wire.envelope(wire.Kind.HELLO, {**fields, "features": []})

    with Cluster([], [Leaf, Relay]) as running:
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(session.Session, "_hello", hello)
            running.start()
        yield running


@pytest.fixture(params=["turns", "durable", "messages"])
def relay(request, cluster, old_protocol):
    bus = (old_protocol if request.param == "messages" else cluster).bus
    return bus.entity("durable-relay" if request.param == "durable" else "relay", request.node.name)


def test_the_old_protocol_is_really_in_use(old_protocol):
    old_protocol.ask("leaf", "l", "seen")
    assert ("leaf", b"l") in old_protocol.worker._protocol.shards._entities


@pytest.mark.parametrize("method", ["threaded", "future", "awaiting", "in_task", "in_thread"])
def test_a_nested_ask_has_the_context_of_its_own_message(relay, method):
    with shardbus.trace_context(parent(1), "a=1"):  # this one also activates the entity
        assert relay.ask(method) == [parent(1), "a=1"]
    assert relay.ask(method) == NONE
    with shardbus.trace_context(parent(2, "00")):
        assert relay.ask(method, operation="op") == [parent(2, "00"), None]


def test_nested_tells_and_the_outbox(relay):
    with shardbus.trace_context(parent(1), "a=1"):
        relay.tell("tells")
    relay.tell("tells")
    assert [TOLD.get(timeout=PATIENCE) for _ in range(2)] == [[parent(1), "a=1"], NONE]


def test_each_attempt_carries_it(relay):
    with shardbus.trace_context(parent(1)):
        assert relay.ask("retries") == [[parent(1), None]] * 2


def test_an_explicit_context_wins_in_a_handler(relay):
    with shardbus.trace_context(parent(1), "a=1"):
        assert relay.ask("overrides") == [parent(1), [parent(99), None]]


def test_spans_of_a_handler_are_children_of_its_message(relay):
    with shardbus.trace_context(parent(7), "a=1"):
        above, own, nested = relay.ask("own_span")
    assert above == f"{7:016x}" and own.startswith(f"00-{7:032x}-") and own != parent(7)
    assert nested == [own, "a=1"]
    above, own, nested = relay.ask("own_span")
    assert above is None and nested == [own, None]


def test_overlapping_handlers_keep_their_own(cluster):
    async def one(bus, number):
        with shardbus.trace_context(parent(number) if number % 3 else None):
            return await bus.entity("mixed", "overlap").ask("overlapping", timeout=PATIENCE)

    async def main():
        async with await shardbus.connect_async(cluster.node.address) as bus:
            return await asyncio.gather(*(one(bus, number) for number in range(60)))

    assert asyncio.run(main()) == [[[parent(number) if number % 3 else None, None]] * 2
                                   for number in range(60)]


def test_a_batch_continues_its_first_sampled_trace(cluster):
    mixed, asks = cluster.bus.entity("mixed", "batch"), []
    headers = [None, parent(1, "00"), parent(2), parent(3)]
    mixed.tell("wait")
    for number, header in enumerate(headers):
        with shardbus.trace_context(header):
            asks.append(mixed.ask_future("batch", number, PATIENCE))
    cluster.bus.flush(PATIENCE)
    cluster.bus.control().stats()  # the node has read the asks
    BATCHES.put(None)
    for items, (seen, _) in (one.result() for one in asks):
        own = [headers[number] for number in items if headers[number]]
        assert seen == next((one for one in own if one.endswith("01")), own[0] if own else None)
    assert max(len(one.result()[0]) for one in asks) > 1
    assert mixed.ask("batch", 0) == [[0], NONE]


def test_the_current_span_of_a_caller_is_sent_unless_a_context_is_explicit(cluster):
    leaf = cluster.bus.entity("leaf", "caller")
    with TRACER.start_as_current_span("request") as span:
        assert leaf.ask("seen") == [header_of(span), None]
        with shardbus.trace_context(parent(5)):
            assert leaf.ask("seen") == [parent(5), None]
        with shardbus.trace_context("malformed"):
            assert leaf.ask("seen") == [header_of(span), None]
    with trace.use_span(trace.NonRecordingSpan(trace.INVALID_SPAN_CONTEXT)):
        assert leaf.ask("seen") == NONE


@pytest.mark.parametrize("header", [
    "", "00", 5, None, parent(1).encode(), [parent(1)], parent(0), parent(0xAB).upper(),
    parent(1) + "-more", parent(1) + "\n", "ff" + parent(1)[2:], f"00-{1:032x}-{0:016x}-01",
    parent(1, "0g")])
def test_a_malformed_traceparent_is_ignored(cluster, monkeypatch, header):
    monkeypatch.setattr("shardbus.client.entity.outgoing_headers", lambda _: monkeypatch.undo() or {
        "traceparent": header, "tracestate": "a=1"})
    assert cluster.ask("relay", "malformed", "threaded") == NONE


@pytest.mark.parametrize("state", ["", 5, b"a=1", "a=\n", "a=\u00e4", "a=" + "1" * 511])
def test_a_malformed_tracestate_is_left_out(state):
    assert tracing.parse(parent(1), state) == (parent(1), None)


def test_a_later_version_is_read_as_far_as_it_is_known():
    assert tracing.parse(f"01{parent(1)[2:]}-more", None) == (parent(1), None)


PROGRAM = """
import sys, shardbus

@shardbus.host("plain")
class Plain:
    def __init__(self, ctx):
        self.ctx = ctx

    def relay(self):
        return self.ctx.entity("leaf", "plain").ask("seen")

with shardbus.Worker(sys.argv[1], [Plain]) as worker, shardbus.trace_context(sys.argv[2]):
    print(worker.entity("plain", "p").ask("relay", timeout=30)[0], "opentelemetry" in sys.modules)
"""


@pytest.mark.parametrize("installed", [False, True])
def test_opentelemetry_is_neither_needed_nor_imported(cluster, installed):
    path = [str(SOURCE / "bindings/python"), *[pypi.opentelemetry()] * installed]
    printed = subprocess.check_output(
        [sys.executable, "-Bc", PROGRAM, cluster.node.address, parent(3)], text=True,
        env=environment(PYTHONPATH=":".join(path)), timeout=2 * PATIENCE)
    assert printed == f"{parent(3)} False\n"
