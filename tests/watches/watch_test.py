"""Watches on one or two nodes: executions, passivation, rights and bad input."""

import collections
import contextlib
import json
from decimal import Decimal

import msgpack
import pytest
import shardbus
from cluster import PATIENT, Cluster
from daemons import BIN, PATIENCE
from keyed import Keys, reload
from raw_peer import ERROR, REPLY, RawPeer, ask, pack
from waiting import wait_until

READS = collections.Counter()


@shardbus.host("meter", persistence="state", shards=4)
class Meter:
    state: int = 0

    def add(self, amount):
        self.state += amount
        if amount < 0:
            raise shardbus.Rejected("negative")

    @shardbus.read_only
    def get(self, label):
        READS[label] += 1
        if self.state == 13:
            raise shardbus.Rejected("unlucky", {"at": 13})
        return self.state


@pytest.fixture(name="node", scope="module")
def fixture_node(tmp_path_factory):
    store = f"sqlite:{tmp_path_factory.mktemp('watches')}/db"
    with Cluster("--store", store, "--client-credit", "64", *PATIENT) as cluster:
        node, = cluster.start("a")
        cluster.worker(node, [Meter])
        cluster.wait(types=["meter"])
        yield node


def poll(number, entity, cursor=None, type_name="counter", method="get"):
    return ask(number, entity, "next", pack(type_name, method, b"", cursor), "$watch")


def settle(meter, label):
    """Waits for the reads of watchers that had to join again, as after a stall of this process."""
    with meter.watch("get", label) as last:
        last.next(timeout=PATIENCE)


def test_watchers_share_one_execution_and_hold_no_credit(node):
    meter = node.client.entity("meter", "shared")
    with contextlib.ExitStack() as stack:
        watches = [stack.enter_context(meter.watch("get", "shared")) for _ in range(200)]
        assert {watch.next(timeout=PATIENCE) for watch in watches} == {0}
        for total in range(1, 4):
            for watch in watches:
                with pytest.raises(shardbus.Timeout):
                    watch.next(timeout=0.001)
            wait_until(lambda: node.counter("watchers") == 200, "all wait")
            settle(meter, "shared")
            before = READS["shared"]
            meter.ask("add", 1)
            assert {watch.next(timeout=PATIENCE) for watch in watches} == {total}
            assert READS["shared"] == before + 1
    wait_until(lambda: node.counter("watcher_bytes") == 0, "the value is freed")


def test_a_watch_survives_passivation_and_shows_no_rolled_back_value(node):
    meter = node.client.entity("meter", "idle")
    with meter.watch("get", "idle") as watch:
        assert watch.next(timeout=PATIENCE) == 0
        with pytest.raises(shardbus.Timeout):
            watch.next(timeout=0.01)
        wait_until(lambda: node.counter("watchers") == 1, "it waits")
        settle(meter, "idle")
        assert (meter.passivate(), meter.passivate()) == (True, False)
        with pytest.raises(shardbus.Rejected):
            meter.ask("add", -1)
        meter.ask("add", 2)
        assert watch.next(timeout=PATIENCE) == 2
        meter.ask("add", 11)
        with pytest.raises(shardbus.Rejected) as error:
            watch.next(timeout=PATIENCE)
        assert (error.value.reason, error.value.details) == ("unlucky", {"at": 13})


@pytest.mark.parametrize("words, text", [
    (("meter", "x", "add", "1"), "is not read-only"), (("meter", "x", "gte"), "does not exist"),
    (("meter", "x", "$passivate"), "do not start with $"), (("metre", "x", "get"), "metre"),
    (("meter", "x", "get", "{"), "JSON")])
def test_mistakes_are_named_and_run_nothing(node, words, text):
    done = node.ctl("watch", *words)
    assert done.returncode != 0 and text in done.stderr
    assert not node.client.entity("meter", "x").passivate()


@pytest.mark.parametrize("cursor", [b"", b"x", b"\xff" * 32, bytes(32)])
def test_an_invented_cursor_starts_again(node, cursor):
    with RawPeer(node.address) as peer:
        peer.send(poll(1, "invented", cursor))
        assert msgpack.unpackb(peer.receive(REPLY, ERROR)[3])[1] == b"\0"


def test_a_watch_outlasts_a_release_that_cannot_recover_its_entity(node):
    @shardbus.host("fragile", persistence="state", shards=1)
    class Fragile:
        failures = 0

        def __init__(self, _):
            self.value = 0

        def add(self):
            self.value += 1

        @shardbus.read_only
        def get(self) -> Decimal:
            return Decimal(self.value)

        def save(self):
            return self.value

        def load(self, value):
            Fragile.failures += 1
            assert Fragile.failures > 2
            self.value = value + 1

    entity = node.client.entity(Fragile, "x")
    with entity.watch("get") as watch:
        with shardbus.Worker(node.address, [Fragile]):
            node.cluster.wait(types=["fragile"])
            entity.ask("add", timeout=PATIENCE)
            assert watch.next(timeout=PATIENCE) == Decimal(1)
        node.cluster.worker(node, [Fragile])
        assert watch.next(timeout=PATIENCE) == Decimal(2)


def test_a_withdrawn_ask_is_answered(node):
    with RawPeer(node.address) as peer:
        peer.greet(features=["calls", "lifecycle"])
        peer.send(poll(1, "withdrawn"))
        cursor, _ = msgpack.unpackb(peer.receive(REPLY)[3])
        peer.send(poll(2, "withdrawn", cursor) + pack(22, 0, 2, "$watch", b"withdrawn"))
        assert peer.receive(REPLY, ERROR)[2:4] == [2, 45]


def test_watches_leave_half_of_a_rate_to_other_calls():
    with Cluster("--client-rate", "10") as cluster, RawPeer(cluster.add("a").address) as peer:
        peer.send(b"".join(poll(number, "x") for number in range(20)) + ask(20))
        answers = {answer[2]: answer[0] for answer in (peer.receive() for _ in range(21))}
        assert (answers[0], answers[19], answers[20]) == (REPLY, ERROR, REPLY)


def test_shardbusctl_follows_an_entity_whose_node_stops():
    with Cluster(*PATIENT, "--leave-timeout", "50s") as cluster:
        a, b = cluster.form("a", "b")
        entity = next(name for name in map(str, range(999))
                      if a.where("counter", name)["owner"] == "b")
        watch = cluster.spawn(BIN / "shardbusctl", "--node", a.address, "--timeout", "60s",
                              "--json", "watch", "counter", entity, "get", "--count", "3")
        assert json.loads(watch.first_line) == {"value": 0}
        a.ask("counter", entity, "add", {"amount": 1})
        assert json.loads(watch.line()) == {"value": 1}
        assert b.stop() == 0
        a.ask("counter", entity, "add", {"amount": 1})
        assert json.loads(watch.line()) == {"value": 2}
        assert watch.wait() == 0


def test_a_watch_needs_the_right_of_its_method_and_ends_without_it(tmp_path):
    keys = Keys(tmp_path)
    shop = keys.admit("shop", call={"counter": ["get"]})
    with keys.daemon() as node, shardbus.connect(
            node.ready().address, timeout=PATIENCE, **keys.client(shop)) as bus:
        with pytest.raises(shardbus.NotAuthorised, match="kv.get"):
            bus.entity("kv", "x").watch("get").next(timeout=PATIENCE)
        watch = bus.entity("counter", "x").watch("get")
        assert watch.next(timeout=PATIENCE) == 0
        with pytest.raises(shardbus.Timeout):
            watch.next(timeout=0.01)
        wait_until(lambda: keys.counted(node, "watchers") == 1, "it waits")
        keys.change("shop", call={"counter": ["add"]})
        reload(node)
        bus.entity("counter", "x").ask("add", {"amount": 1})
        with pytest.raises(shardbus.NotAuthorised):
            watch.next(timeout=PATIENCE)


def test_a_query_needs_the_right_for_every_type_that_it_names(tmp_path):
    keys = Keys(tmp_path)
    shop = keys.admit("shop", query=["counter"], call={"*": ["*"]})
    allowed, other = (msgpack.packb({"type": name}) for name in ("counter", "kv"))
    with (keys.daemon("--store", f"sqlite:{tmp_path}/db", "--builtin-persistence", "state") as node,
          keys.peer(node.ready().address, shop) as peer):
        listed = peer.call(1, entity="", type_name="$node", method="stored_ids", payload=allowed)
        assert msgpack.unpackb(listed)["ids"] == []
        for method in ("query", "stored_ids"):
            for payload in (other, b"\x82" + allowed[1:] + other[1:], b"\x80", b"\x91\xa2kv"):
                peer.send(ask(2, "", method, payload, "$node"))
                assert peer.receive(REPLY, ERROR)[3] == shardbus.NotAuthorised.code
