"""Gossip that is lost, repeated or reordered, and subscribers that misbehave."""

import contextlib
import random

import msgpack
import pytest
import zmq
from daemons import environment
from keyed import Keys
from proxy import COMMAND, ZMTP_PING, frame, reset, unchanged
from raw_peer import GREETING, RawPeer, closed_by_other, descriptors, resident, tcp, wait_until
from rig import (
    MIB,
    ONE,
    PATIENT,
    envelopes,
    fixture_rig,  # noqa: F401
    wait_for_descriptors,
)

BEGIN, TABLE_PART, TABLE_DELTA = 50, 60, 63
SUB_READY = frame(b"\x05READY\x0bSocket-Type\0\0\0\x03SUB", COMMAND)
QUICK = ("--gossip-interval", "50ms")


def subscriber(address):
    """Opens a TCP connection that has greeted as a SUB socket."""
    connection = tcp(address)
    connection.sendall(GREETING + SUB_READY)
    got = b""
    while b"READY" not in got:
        part = connection.recv(4096)
        assert part, "closed in the handshake"
        got += part
    return connection


def subscribe(topic):
    return frame(b"\x01" + topic)


def holds(kind, body):
    return any(envelope[0] == kind for envelope in envelopes(body))


class Trio:
    """Three nodes behind proxies; a coordinates."""

    def __init__(self, rig, edit=unchanged):
        first = rig.proxied_node("a", *QUICK, edit=unchanged)
        first.proxies["gossip"].edit = edit
        self.nodes, self.client = [first], rig.client(first)
        self.client.order("suspend")
        for name in "bc":
            self.nodes.append(rig.proxied_node(name, *QUICK, seed=first, edit=unchanged))
            self.nodes[-1].proxies["gossip"].edit = edit
        self._clients = [rig.client(node) for node in self.nodes]

    def move(self, rounds):
        """Moves a counter between a and b, so that c can learn of it only from others."""
        for number in range(rounds):
            self.client.pin("counter", "c", "ba"[number % 2])
            assert self.client.ask("counter", "c", "add", ONE) == number + 1

    def assert_converges(self, total):
        def tables():
            return [[(one["type"], [row[:3] for row in one["shards"]])
                     for one in client.admin("shards", {"type": None})] for client in self._clients]

        def agree():
            first, *others = tables()
            return first and others == [first, first]

        wait_until(agree, "all nodes have the same owners and generations")
        assert [client.ask("counter", "c", "get") for client in self._clients] == [total] * 3


def test_tables_converge_when_half_of_all_gossip_is_lost(rig):
    source, lost = random.Random(34), []

    def lose(body):
        return [body] if source.random() < 0.5 else lost.append(body) or []

    cluster = Trio(rig, lose)
    cluster.move(7)
    cluster.assert_converges(7)
    assert len(lost) > 10


def without_deltas(body):
    rest = [envelope for envelope in envelopes(body) if envelope[0] != TABLE_DELTA]
    return [b"".join(map(msgpack.packb, rest))] if rest else []


@pytest.mark.full
@pytest.mark.parametrize("fault", ["replayed", "lost", "gaps"])
def test_tables_converge_whatever_happens_to_deltas(rig, fault):
    deltas, source = [], random.Random(36)

    def edit(body):
        if not holds(TABLE_DELTA, body):
            return [body]
        deltas.append(body)
        if fault == "replayed":  # twice, and then older ones in reverse order
            return [body, *deltas[:-6:-1]]
        return [body] if fault == "gaps" and source.random() < 0.5 else without_deltas(body)

    cluster = Trio(rig, edit)
    cluster.move(7)
    cluster.assert_converges(7)
    assert len(deltas) >= 7


def test_a_late_joiner_gets_the_table_although_its_first_copy_is_lost(rig):
    lost = []

    def lose_a_table(body):
        return [body] if lost or not holds(TABLE_PART, body) else lost.append(body) or []

    a = rig.node("a", *QUICK, *PATIENT)
    client = rig.client(a)
    assert client.ask("counter", "c", "add", ONE) == 1
    client.order("suspend")
    late = rig.client(rig.proxied_node("late", *QUICK, seed=a, edit=lose_a_table))
    wait_until(lambda: late.admin("owners", {}) == client.admin("owners", {}), "the same table")
    assert lost and late.ask("counter", "c", "get") == 1


@pytest.mark.full
def test_a_subscriber_that_never_reads_holds_up_nobody(rig):
    cluster = Trio(rig)
    proxy = cluster.nodes[0].proxies["gossip"]
    with RawPeer(cluster.nodes[0].fields["gossip"], zmq.SUB, SUBSCRIBE=b"", RCVHWM=1, RCVBUF=1024):
        wait_until(lambda: len(proxy.connections) == 3, "all have subscribed")
        proxy.edit = without_deltas  # as a full queue would drop them
        cluster.move(5)
        cluster.assert_converges(5)


def test_an_owner_ignores_the_commands_of_an_older_term(rig):
    aged = []

    def age(body):
        found = envelopes(body)
        for envelope in found:
            if envelope[0] == BEGIN:
                envelope[5][0] -= 1
                aged.append(envelope)
        return [b"".join(map(msgpack.packb, found))]

    a = rig.node("a", *PATIENT, "--handoff-timeout", "600s")
    b, client = rig.proxied_node("b", seed=a, edit=unchanged), rig.client(a)
    client.order("suspend")
    client.pin("counter", "c", "b")
    assert client.ask("counter", "c", "add", ONE) == 1 and client.admin("status")["term"] > 1
    where = {"type": "counter", "id": b"c"}
    b.proxies["peer"].edit = age
    client.order("pin", type="counter", shard=client.admin("where", where)["shard"], node="a")
    wait_until(lambda: len(aged) >= 3, "the coordinator repeats its command")
    assert client.admin("status", node="b")["entities"] == 1
    b.proxies["peer"].edit = unchanged
    wait_until(lambda: client.admin("where", where)["owner"] == "a", "the real command is obeyed")
    assert client.ask("counter", "c", "get") == 1


@pytest.mark.full
def test_nodes_subscribe_without_a_topic(rig):
    a = rig.proxied_node("a", edit=unchanged)
    rig.node("b", *PATIENT, seed=a)

    def subscriptions():
        return {one for one in a.proxies["gossip"].commands if one.startswith(b"\x09SUBSCRIBE")}

    assert wait_until(subscriptions, "b subscribes") == {b"\x09SUBSCRIBE"}


def wait_for_gossip(connection):
    """Returns once the node has processed the subscriptions so far, or closed the connection."""
    with contextlib.suppress(ConnectionError):
        connection.sendall(subscribe(b""))
        connection.recv(1)


def test_a_topic_of_one_byte_selects_the_digests(rig):
    node = rig.node("a", *QUICK)
    with subscriber(node.fields["gossip"]) as connection:
        connection.sendall(subscribe(b"\xdc"))
        got = b""
        while got.count(b"\xdc\x00") < 10:
            part = connection.recv(4096)
            assert part, "the subscriber was cut"
            got += part


@pytest.mark.parametrize("size", [
    256, *(pytest.param(one, marks=pytest.mark.full) for one in (245, 246, 255, 1_000_000))])
def test_a_long_topic_does_no_harm(rig, size):
    node = rig.node("a", *QUICK)
    client = rig.client(node)
    client.call(1)
    before, memory = descriptors(node.process.pid), resident(node.process.pid)
    with subscriber(node.fields["gossip"]) as connection:
        with contextlib.suppress(ConnectionError):
            connection.sendall(subscribe(b"t" * size))
        wait_for_gossip(connection)
        assert resident(node.process.pid) - memory < 16 * MIB
    wait_for_descriptors(node, before)
    client.call(2)
    node.process.terminate()
    assert node.wait() == 0, node.log()


def test_a_subscriber_with_zmtp_heartbeats_may_flood_and_reset(rig):
    """libzmq aborts if this happens to a socket whose receive queue is full."""
    node = rig.node("a")
    client = rig.client(node)
    client.call(1)
    before = descriptors(node.process.pid)
    for _ in range(5):
        connection = subscriber(node.fields["gossip"])
        connection.sendall((subscribe(b"x") * 100 + ZMTP_PING) * 100)
        assert connection.recv(1), "a heartbeat is answered"
        reset(connection)
        wait_for_descriptors(node, before)
    client.call(2)


def test_subscriptions_without_a_node_key_cost_nothing(rig, tmp_path):
    keys = Keys(tmp_path)
    # The address sanitizer's quarantine and fake stacks alone would exceed the limit below.
    env = environment()
    env["ASAN_OPTIONS"] = (env.get("ASAN_OPTIONS", "")
                           + ":quarantine_size_mb=0:detect_stack_use_after_return=0")
    node = rig.node("a", *keys.options(), env=env)
    gossip, source = node.fields["gossip"], random.Random(39)
    topics = [source.randbytes(60) for _ in range(100_000)]
    before = resident(node.process.pid)
    with tcp(gossip) as plain, contextlib.suppress(ConnectionError):
        plain.sendall(GREETING + SUB_READY + b"".join(map(subscribe, topics)))
        assert b"READY" not in closed_by_other(plain)
    for key in (keys.make("stranger"), keys.admin):
        with keys.peer(gossip, key, zmq.XSUB, SNDHWM=0) as peer:
            for topic in (b"", *topics[:2000]):
                peer.socket.send(b"\x01" + topic)
            assert peer.is_cut() == zmq.EVENT_HANDSHAKE_FAILED_AUTH
            assert not peer.socket.poll(0)
    with keys.peer(gossip, keys.node, zmq.SUB, SUBSCRIBE=b"") as member:
        assert member.next_parts()
    assert resident(node.process.pid) - before < 2 * MIB
