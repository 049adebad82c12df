"""The limits on handshakes, rate and memory: quick typed refusals, and no lost tell."""

import contextlib
import os
import select
import time

import msgpack
import pytest
import shardbus
from daemons import PATIENCE, Daemon
from keyed import fixture_keys, reload  # noqa: F401
from raw_peer import (
    CREDIT,
    GREETED,
    GREETING,
    HELLO,
    PING,
    PONG,
    REJECT,
    closed_by_other,
    descriptors,
    pack,
    resident,
    tcp,
    tell,
    wait_until,
)

ONE = {"amount": 1}
CALLS = {"counter": ["*"], "echo": ["*"], "kv": ["*"]}


@contextlib.contextmanager
def connect(keys, node, key=None):
    bus = shardbus.connect(node.address, timeout=PATIENCE, **keys.client(key))
    try:
        yield bus
    finally:
        bus.close(timeout=1)  # after a failure, it would wait out the backpressure


def answered(*buses, count=150):
    """Sends a burst of asks on each; gives how many were not refused, and the seconds it took."""
    began = time.monotonic()
    asks = [bus.entity("echo", "e").ask_future("echo", 1, PATIENCE)
            for bus in buses for _ in range(count)]
    errors = [one.exception() for one in asks]
    for error in filter(None, errors):
        assert isinstance(error, shardbus.Overloaded) and not error.may_have_happened
    return errors.count(None), time.monotonic() - began


@pytest.mark.parametrize("port", ["listen", "peer", "gossip"])
def test_stalled_handshakes_are_bounded_and_keep_nobody_out(keys, port):
    limit, flood = 8, 60
    with (keys.daemon("--max-handshakes", str(limit)) as node,
          connect(keys, node.ready()) as before, contextlib.ExitStack() as stack):
        files, stalled = descriptors(node.process.pid), []
        for number in range(flood):
            stalled.append(stack.enter_context(tcp(node.fields[port])))
            assert select.select(stalled[-1:], [], [], PATIENCE)[0]  # the node has accepted it
            with contextlib.suppress(OSError):
                stalled[-1].sendall(GREETING[:number % 12])
        for connection in stalled[:flood - limit]:
            closed_by_other(connection)
        wait_until(lambda: descriptors(node.process.pid) <= files + limit, "they are closed")
        node.wait_for_log("limits.handshakes")
        counters = before.entity("$node", "").ask("status")["counters"]
        assert counters["handshakes"] <= counters["handshakes_limit"] == limit
        assert counters["handshakes_closed"] >= flood - limit
        with connect(keys, node) as after:
            assert after.entity("echo", "e").ask("echo", 1) == 1
        assert not before.link.session.counters["sessions_lost"]


def test_a_clients_sessions_share_its_rate_and_others_are_unaffected(keys):
    slow, free = keys.admit("slow", call=CALLS, rate=5), keys.admit("free", call=CALLS, rate=0)
    usual = keys.admit("usual", call=CALLS)
    keys.change("admin", rate=0)
    with keys.daemon("--client-rate", "20") as node, contextlib.ExitStack() as stack:
        node.ready()
        *slows, unlimited, default = (stack.enter_context(connect(keys, node, key))
                                      for key in (*[slow] * 4, free, usual))
        passed, seconds = answered(*slows)
        assert 5 <= passed <= 5 * (1 + seconds)
        assert answered(unlimited)[0] == 150
        passed_too, seconds = answered(default)
        assert 20 <= passed_too <= 20 * (1 + seconds)
        assert keys.counted(node, "rate_limited") == 750 - passed - passed_too
        assert default.entity("echo", "e").ask("echo", 1, PATIENCE, retry=shardbus.RetryPolicy())
        keys.change("slow", rate=0)
        reload(node)
        assert answered(*slows)[0] == 600


def test_without_keys_each_session_has_the_rate():
    with (Daemon("--client-rate", "10") as node, shardbus.connect(node.ready().address) as first,
          shardbus.connect(node.address) as second):
        for bus in (first, second):
            passed, seconds = answered(bus)
            assert 10 <= passed <= 10 * (1 + seconds)


def test_tells_beyond_the_rate_are_slowed_and_not_lost(keys):
    rate, credit, count = 2000, 128, 5000
    key = keys.admit("slow", call=CALLS, rate=rate)
    with (keys.daemon("--client-credit", str(credit)) as node, connect(keys, node.ready()) as admin,
          connect(keys, node, key) as bus):
        began = time.monotonic()
        for _ in range(count):
            bus.entity("counter", "c").tell_wait("add", ONE, PATIENCE)
        bus.flush(PATIENCE)
        assert count <= rate * (1 + time.monotonic() - began) + 2 * credit
        wait_until(lambda: admin.entity("counter", "c").ask("get") == count, "all are handled")


def test_a_reloaded_rate_bounds_the_next_credit_of_an_open_session(keys):
    key, first, rate = keys.admit("slow", call=CALLS), 200, 150
    with (keys.daemon("--client-credit", str(first)) as node,
          keys.peer(node.ready().address, key) as peer):
        peer.send(pack(HELLO, 0, None, {"version": [1, 0], "role": "client"}))
        assert peer.receive()[3]["credit"][0] == first
        keys.change("slow", rate=rate)
        reload(node)
        peer.send(tell("c", "add", msgpack.packb(ONE), "counter", GREETED) * first)
        assert peer.receive(CREDIT)[3] == first + rate


def test_a_new_session_does_not_escape_the_rate(keys):
    key = keys.admit("slow", call=CALLS, rate=1)
    with keys.daemon() as node:
        address, sent = node.ready().address, 0
        for _ in range(100):
            with keys.peer(address, key) as peer:
                peer.send(pack(HELLO, 0, None, {"version": [1, 0], "role": "client"}))
                kind, _, _, fields = peer.receive()
                if kind == REJECT:
                    break
                sent += fields["credit"][0]
                peer.send(tell("c", "add", msgpack.packb(ONE), "counter", GREETED)
                          * fields["credit"][0] + pack(PING, 0, None))
                peer.receive(PONG)
        assert kind == REJECT and fields["code"] == shardbus.Busy.code
        assert fields["retry_after_ms"] > 0
        assert keys.ctl_json("ask", "counter", "c", "get", node=address) == {"reply": sent}


def test_a_workers_calls_are_exempt_from_the_rate(keys):
    @shardbus.host("thing")
    class Thing:
        def __init__(self, ctx):
            pass

    key = keys.admit("host", call=CALLS, host=["thing"], rate=1)
    with (keys.daemon() as node,
          shardbus.Worker(node.ready().address, [Thing], **keys.client(key)) as worker):
        assert answered(worker)[0] == 150


@pytest.mark.skipif(os.environ.get("SHARDBUS_SANITIZER") == "thread",
                    reason="the thread sanitizer's shadow memory alone exceeds the limit")
@pytest.mark.parametrize("release", ["$passivate", pytest.param("delete", marks=pytest.mark.full)])
def test_above_the_memory_limit_asks_are_refused_and_tells_are_kept(keys, release):
    with keys.daemon() as idle:
        limit = resident(idle.ready().process.pid) + (48 << 20)
    key, value = keys.admit("shop", call=CALLS), bytes(range(256)) * 4000
    with (keys.daemon("--max-memory-bytes", str(limit), "--client-credit", "1024") as node,
          connect(keys, node.ready(), key) as bus, connect(keys, node, key) as cleaner):
        stored = 0
        with pytest.raises(shardbus.Overloaded, match="memory"):
            for stored in range(400):
                bus.entity("kv", str(stored)).ask("set", value, PATIENCE)
        print(f"limit {limit >> 20} MiB, resident {resident(node.process.pid) >> 20} MiB")
        assert stored >= 10
        node.wait_for_log("limits.memory")
        assert keys.counted(node, "memory_refusals") >= 1  # and an operator can still look
        for _ in range(3000):
            bus.entity("counter", "c").tell("add", ONE)
        with pytest.raises(shardbus.Undelivered) as raised:
            bus.flush(0.3)
        assert raised.value.pending and not raised.value.lost
        for number in range(stored):
            cleaner.entity("kv", str(number)).tell(release)
        bus.flush(PATIENCE)
        assert bus.entity("counter", "c").ask("get", retry=shardbus.RetryPolicy()) == 3000
