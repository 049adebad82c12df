"""Stalled nodes, and links that go silent, break, lag or are narrow."""

import concurrent.futures
import contextlib
import time

import pytest
from proxy import ZMTP_PING, frame, reset
from raw_peer import (
    ASK,
    CREDIT,
    ERROR,
    GREETED,
    PATIENCE,
    REPLY,
    TELL,
    pack,
    tell,
    wait_until,
    zmtp,
)
from rig import (
    ONE,
    PATIENT,
    code,
    error,
    fixture_rig,  # noqa: F401
    message,
    shardbus,
    sized,
)


def stall(rig, host):
    rig.client(host).send(message("gate", "g", "stall", kind=TELL))
    assert host.do("stalled") == "ok"


def proxied_pair(rig, *flags, **settings):
    """Gives node a, node b behind proxies, and a client of a. The counter c is at b."""
    a = rig.node("a", *PATIENT, *flags)
    b = rig.proxied_node("b", *flags, seed=a, **settings)
    client = rig.client(a)
    client.order("suspend")
    client.pin("counter", "c", "b")
    client.settle(2)
    return a, b, client


@pytest.mark.parametrize("port", ["listen", "peer"])
def test_a_stalled_node_survives_a_flood_with_zmtp_heartbeats_that_ends_in_a_reset(rig, port):
    host = rig.host()
    client = rig.client(host)
    address = client.admin("status")[port]
    connections = [zmtp(address) for _ in range(3)]
    stall(rig, host)
    for connection in connections:
        connection.sendall((frame(tell()) * 1000 + ZMTP_PING) * 20)
        assert connection.recv(1), "the I/O thread answers heartbeats"
        reset(connection)
    assert host.do("resume") == "ok"
    assert client.admin("status")["node"] == "host"
    assert host.end() == 0


def test_a_stalled_node_reads_what_came_before_its_connections_were_cut(rig):
    a = rig.proxied_node("a")
    host = rig.host(seed=a)
    assert host.do("add", 2) == "2"
    stall(rig, host)
    for proxy in (a.proxies["peer"], a.proxies["gossip"]):
        old = list(proxy.connections)
        proxy.cut()
        wait_until(lambda p=proxy, o=old: set(p.connections) - set(o), "libzmq reconnects")
    assert host.do("resume") == "ok"
    client = rig.client(host)
    wait_until(lambda: client.ask("counter", "c", "get") == 2, "the link is back")
    assert host.end() == 0


@pytest.mark.parametrize("open_ask", [True, pytest.param(False, marks=pytest.mark.full)])
def test_both_sides_give_up_a_half_open_connection(rig, open_ask):
    node = rig.node("a", "--ping-interval", "300ms")
    proxy = rig.proxy(node)
    with shardbus.connect(proxy.address, timeout=PATIENCE, name="muted") as bus:
        counter = bus.entity("counter", "c")
        assert counter.ask("add", ONE) == 1
        (connection,) = proxy.connections
        connection.hold()
        if open_ask:
            with pytest.raises(shardbus.UnknownOutcome):
                counter.ask_future("add", ONE, timeout=600).result(PATIENCE)
        node.wait_for_log("client=muted reason=silent")
        wait_until(lambda: bus.link.session.counters["sessions_lost"], "the client gives up")
        assert counter.ask("add", ONE, timeout=PATIENCE) == 2


@pytest.mark.full
def test_a_half_open_link_between_nodes_ends_its_asks_and_is_replaced(rig):
    _, b, client = proxied_pair(rig, "--ping-interval", "300ms")
    assert client.ask("counter", "c", "add", ONE) == 1
    for connection in b.proxies["peer"].connections:
        connection.hold()
    assert client.ask("counter", "c", "add", ONE, left=600_000) == error("unknown_outcome")
    assert client.ask("counter", "c", "add", ONE) == 2


def add_through_a_cut(counter, proxy, offset, operations):
    """Gives the totals that were answered; the other asks have ended in unknown_outcome."""
    proxy.cut_after = offset
    futures = [counter.ask_future("add", ONE, 600, operation) for operation in operations]
    assert not concurrent.futures.wait(futures, PATIENCE).not_done, "an ask hangs"
    failed = [future for future in futures if future.exception()]
    assert all(isinstance(future.exception(), shardbus.UnknownOutcome) for future in failed)
    return [future.result() for future in futures if future not in failed]


@pytest.mark.parametrize("cuts", sized(2, 500))
@pytest.mark.parametrize("link", ["client", "peer"])
def test_asks_end_once_and_in_order_wherever_their_link_is_cut(rig, link, cuts):
    a, b, _ = proxied_pair(rig)
    proxy = rig.proxy(a) if link == "client" else b.proxies["peer"]
    total = failures = 0
    with shardbus.connect(proxy.address if link == "client" else a.address,
                          timeout=PATIENCE) as bus:
        counter = bus.entity("counter", "c")
        for offset in range(0, 500, 500 // cuts):
            operations = [f"{offset}-{number}" for number in range(12)]  # over 500 bytes
            totals = add_through_a_cut(counter, proxy, offset, operations)
            assert totals == sorted(set(totals))
            failures += len(operations) - len(totals)
            assert proxy.cut_after is None

            def repeated(operations=operations):
                with contextlib.suppress(shardbus.UnknownOutcome):
                    return [counter.ask("add", ONE, PATIENCE, one) for one in operations]

            # With its operation id, each has run exactly once after a repeat.
            assert sorted(wait_until(repeated, "the repeats")) == list(range(total + 1, total + 13))
            total += 12
    assert failures >= cuts // 2


def test_late_frames_of_a_replaced_link_are_not_delivered(rig):
    _, b, client = proxied_pair(rig)
    assert client.ask("counter", "c", "add", ONE) == 1
    (old,) = b.proxies["peer"].connections
    old.hold()
    client.send(message("counter", "c", "add", {"amount": 100}))
    wait_until(lambda: b"amount" in b"".join(old.held), "the ask is on its way")
    old.cut(old.near)
    assert client.answer() == error("unknown_outcome")
    assert client.ask("counter", "c", "add", ONE) == 2
    refused = client.counted("no_session", "b")
    old.release()
    wait_until(lambda: client.counted("no_session", "b") > refused, "the old frames are refused")
    assert client.ask("counter", "c", "get") == 2


@pytest.mark.full
@pytest.mark.parametrize("count", sized(1, 12))
def test_large_frames_on_a_narrow_link_are_no_failure(rig, count):
    a, b, client = proxied_pair(rig)
    client.pin("echo", "e", "b")
    b.proxies["peer"].rate = 1_000_000
    payload = bytes(1_040_000)
    with shardbus.connect(a.address, timeout=PATIENCE) as bus:
        futures = [bus.entity("echo", "e").ask_future("echo", payload, 120) for _ in range(count)]
        assert all(future.result() == payload for future in futures)
    assert [client.counted("link_resets", name) for name in "ab"] == [0, 0]


def test_lost_repeated_and_reordered_grants_neither_stall_nor_exceed_the_credit(rig):
    node = rig.node("a", "--ping-interval", "30s")
    worker, client = rig.client(node), rig.client(node)
    worker.greet("worker", types=[["job", 1]], credit=[2, 1 << 20])
    client.greet()
    client.send(b"".join(message("job", f"j{n}", "run", correlation=n, flags=GREETED)
                         for n in range(10)))
    client.sync()
    received = 0
    for grants, allowed in (([], 2), ([2, 2, 1], 2), ([6, 4, 6], 6), ([3], 6), ([10, 8], 10)):
        for grant in grants:
            worker.send(pack(CREDIT, 0, None, grant, 1 << 20))
        for _ in range(received, allowed):
            worker.send(pack(REPLY, 0, worker.receive(ASK)[2]))
        received = allowed
        worker.sync()
    assert sorted(client.receive(REPLY)[2] for _ in range(10)) == list(range(10))


def test_an_ask_that_expires_in_a_queue_is_answered_once_and_never_delivered(rig):
    node = rig.node("a", "--ping-interval", "30s")
    worker, client = rig.client(node), rig.client(node)
    worker.greet("worker", types=[["job", 1]], credit=[0, 0])
    client.greet()
    client.send(message("job", "j", "late", correlation=1, left=50, flags=GREETED))
    answer = client.receive()
    assert answer[:3] == [ERROR, 0, 1] and answer[3] in (code("timeout"), code("expired"))
    worker.send(pack(CREDIT, 0, None, 10, 1 << 20))
    client.send(message("job", "j", "next", correlation=2, flags=GREETED))
    assert worker.receive(ASK)[5] == "next"
    client.sync()


@pytest.mark.parametrize("shift", [3600, -3600])
def test_deadlines_and_sessions_ignore_a_jump_of_the_wall_clock(rig, shift):
    host = rig.host()
    worker, client = rig.client(host), rig.client(host)
    worker.greet("worker", types=[["job", 1]], credit=[10, 1 << 20])
    client.greet()
    client.send(message("job", "j", "run", correlation="long", left=600_000, flags=GREETED))
    port = worker.receive(ASK)[2]
    began = time.monotonic()
    client.send(message("job", "j", "run", correlation="short", left=500, flags=GREETED))
    assert host.do("clock", shift) == "ok"
    answer = client.receive()
    assert answer[:3] == [ERROR, 0, "short"] and time.monotonic() - began >= 0.49
    worker.send(pack(REPLY, 0, port))
    assert client.receive()[:3] == [REPLY, 0, "long"]
    client.sync()
