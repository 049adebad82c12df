"""Stored tells on real nodes: when they are acknowledged, and what then becomes of them."""

import asyncio
import contextlib
import sqlite3
import threading

import msgpack
import pytest
import shardbus
from daemons import PATIENCE, SOURCE, ctl_json
from inbox_worker import Inbox
from members import pause
from raw_peer import ASK, ERROR, GREETED, REPLY, TELL, RawPeer, pack
from several import sql
from waiting import wait_until

BARE = ("--builtin-types", "false")
TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
FIXTURE = SOURCE / "tests/durable/fixtures/stored-tells-v1.sbb"
ONE = {"amount": 1}
WITHDRAW = 22


@pytest.fixture
def node(cluster, database):
    return cluster.add("a", *BARE, "--store", database.url)


def put_all(node, items, name="ann", type_name="inbox"):
    """Sends them all before the first is acknowledged."""
    async def send():
        inbox = node.client.entity(type_name, name)
        await asyncio.gather(*(inbox.enqueue_async("put", item, PATIENCE) for item in items))

    asyncio.run(send())


def drained(queues, inboxes=None):
    wait_until(lambda: queues.count("outbox") == 0, "the queues are drained")
    return [event.value for event in (inboxes or queues).events("inbox")]


def raw_send(peer, payload, method="put", headers=None, generation=None, flags=0):
    peer.send(pack(ASK, flags, 1, "$enqueue", b"ann", method, generation, None, 20000, 0, headers,
                   msgpack.packb(payload)))


def raw_call(peer, *words, **options):
    raw_send(peer, *words, **options)
    return peer.receive(REPLY, ERROR)


def type_names(node):
    return [table["type"] for table in node.admin("shards", {"type": None})]


def test_messages_wait_for_a_first_worker_through_a_crash(cluster, database, node):
    assert type_names(node) == [] and database.count("leases") == 0
    assert "enqueued_messages" not in node.admin("status")["counters"]
    put_all(node, range(1100))
    assert database.count("outbox") == node.counter("enqueued_messages") == 1100
    node.restart()
    with shardbus.Worker(node.address, [Inbox]):
        assert drained(database) == list(range(1100))
    assert node.counter("enqueued_messages") == node.counter("enqueued_bytes") == 0
    [queues] = [row for row in node.ctl_json("store", "status")["types"]
                if row["type"] == "$enqueue"]
    assert queues["operations"] == 0 and database.count("entities") == 1
    assert node.stop() == 0


def test_nothing_is_acknowledged_without_its_commit(database, node):
    put_all(node, [1])
    with database.server.transaction("LOCK shardbus.outbox", database.url):
        with pytest.raises(shardbus.ShardbusError) as refusal:
            node.client.entity("inbox", "ann").enqueue("put", 2, 0.3)
        assert refusal.value.name in ("timeout", "expired")


def test_an_operation_id_belongs_to_one_entity(cluster, database, node):
    ann, operation = node.client.entity("inbox", "ann"), "x" * 63
    ann.enqueue("put", {"a": 1, "b": 2}, PATIENCE, operation + "1")
    assert node.ctl_json("enqueue", "inbox", "ann", "put", '{"b": 2, "a": 1}', "--operation",
                         operation + "1") == {"enqueued": True}
    with pytest.raises(shardbus.OperationConflict, match=f'"{operation}1"'):
        ann.enqueue("put", 5, PATIENCE, operation + "1")
    assert database.count("outbox") == 1
    ann.enqueue("put", 5, PATIENCE, operation + "2")
    node.client.entity("other", "ann").enqueue("put", 5, PATIENCE, operation + "2")
    assert database.count("outbox") == 3
    cluster.worker(node, [Inbox])
    wait_until(lambda: database.events("inbox"), "the other type holds up nothing")


@pytest.mark.parametrize("persistence", ["none", "state"])
def test_an_ask_with_the_id_of_a_stored_tell_gets_its_reply(cluster, database, persistence):
    @shardbus.host("tally", shards=1, persistence=persistence)
    class Tally(Inbox):
        async def add(self, amount):
            self.count += amount
            return self.count

    node = cluster.add("a", "--store", database.url, "--builtin-persistence", persistence)
    cluster.worker(node, [Tally])
    for type_name in ("counter", "tally"):
        ann = node.client.entity(type_name, "ann")
        for operation in ("first", "second"):
            ann.enqueue("add", ONE, PATIENCE, operation)
        drained(database)
        assert ann.ask("add", ONE, PATIENCE, operation="first") == 1
        assert ann.ask("add", ONE, PATIENCE) == 3


def cancel(peer):
    peer.send(pack(WITHDRAW, 0, 1, "$enqueue", b"ann"))
    assert peer.receive(REPLY, ERROR)[3] == shardbus.Cancelled.code


def test_a_cancelled_enqueue_is_stored_only_if_its_commit_has_begun(cluster, database):
    node = cluster.add("a", *BARE, "--store", database.url, "--store-timeout", "60s")
    put_all(node, [0], name="bob", type_name="other")

    def queued():
        return node.admin("entity", {"type": "$enqueue", "id": "ann"})["queued"]

    with RawPeer(node.address) as peer:
        peer.greet(features=["lifecycle", "calls", "enqueue"])
        with database.server.transaction("LOCK shardbus.outbox", database.url):  # so no queue loads
            raw_send(peer, ["inbox", b"\x01"], flags=GREETED)
            wait_until(queued, "it waits for its queue")
            cancel(peer)
            wait_until(lambda: not queued(), "it is withdrawn")
        put_all(node, [2])
        with database.server.transaction("LOCK shardbus.outbox IN SHARE MODE", database.url):
            raw_send(peer, ["inbox", b"\x03"], headers={"op": "third"}, flags=GREETED)
            wait_until(lambda: node.counter("enqueued_messages") == 3, "it waits for its commit")
            cancel(peer)
    put_all(node, [4])
    node.client.entity("inbox", "ann").enqueue("put", 3, PATIENCE, "third")
    cluster.worker(node, [Inbox])
    wait_until(lambda: database.count("outbox") == 1, "only the other type's is left")
    assert [event.value for event in database.events("inbox")] == [2, 3, 4]


def waiting(node):
    return {row["type"]: (row["hosted"], row["entities"], row["messages"], row["oldest_id"])
            for row in node.ctl_json("queues")["queues"]}


def test_messages_without_a_worker_are_listed_and_given_up(cluster, database, node):
    assert waiting(node) == {}
    put_all(node, range(20))
    cluster.add("b", *BARE, "--store", database.url)
    proxy = cluster.add("proxy", *BARE, "--proxy", "true")
    cluster.wait_settled()
    wait_until(lambda: node.owners("$enqueue").count("b") == 32, "the queues are spread")
    put_all(node, range(4200), type_name="inbxo")  # more than one commit takes
    for name in range(20):
        put_all(node, [0], name=str(name), type_name="inbxo")
    assert waiting(proxy) == {"inbox": (False, 1, 20, "ann"), "inbxo": (False, 21, 4220, "ann")}
    assert "inbxo" in node.ctl("queues").stdout
    assert proxy.ctl_json("queues", "--give-up", "inbxo") == {"given_up": 4220, "left": 0}
    assert (database.count("outbox"), database.count("dead_letters")) == (20, 4220)
    assert node.ctl_json("dead-letters", "--type", "inbxo", "--error", "no_such_type",
                         "--remove-all")["removed"] == 4220
    assert node.ctl_json("queues", "--give-up", "inbox")["given_up"] == 20
    put_all(node, ["later"])
    cluster.worker(node, [Inbox])
    assert drained(database) == ["later"]
    assert node.ctl_json("dead-letters", "--redeliver-all")["redelivered"] == 20
    assert drained(database) == ["later", *range(20)]
    assert "has a worker" in node.ctl("queues", "--give-up", "inbox").stderr
    assert node.ctl("queues", "--give-up", "").returncode == 2


def test_a_message_that_may_have_run_is_given_up_as_such(database, node):
    put_all(node, [1, 2])
    node.kill()
    released = msgpack.packb({"$stored": [1, 1 << 50], "op": b"first"}).hex()
    sql(database, f"UPDATE shardbus.outbox SET headers = '\\x{released}' WHERE sequence = 1")
    put_all(node.start(), [3])
    node.ctl_json("queues", "--give-up", "inbox")
    letters = node.ctl_json("dead-letters")["dead_letters"]
    assert [one["error"] for one in letters] == ["timeout", "no_such_type", "no_such_type"]


def test_a_worker_may_stay_away_for_longer_than_operation_ids_are_kept(cluster, database):
    node = cluster.add("a", *BARE, "--store", database.url, "--operation-retention", "3s")
    with shardbus.Worker(node.address, [Inbox]):
        put_all(node, [0])
        assert drained(database) == [0]
    wait_until(lambda: not any(node.owners("inbox")), "the type has no host")
    put_all(node, [1, 2])
    pause(3)
    node.restart()
    cluster.worker(node, [Inbox])
    assert drained(database) == [0, 1, 2] and database.count("dead_letters") == 0


def test_a_message_that_may_have_run_long_ago_is_not_sent_again(cluster, database, node):
    put_all(node, [1, 2])
    node.kill()
    released = msgpack.packb({"$stored": [1, 1000], "op": b"first"}).hex()
    sql(database, f"UPDATE shardbus.outbox SET headers = '\\x{released}' WHERE sequence = 1")
    cluster.worker(node.start(), [Inbox])
    assert drained(database) == [2]
    assert [one["error"] for one in node.ctl_json("dead-letters")["dead_letters"]] == ["timeout"]


def test_failures_are_retried_and_then_become_dead_letters(cluster, database, node, monkeypatch):
    monkeypatch.setattr(Inbox, "failures", 5)
    cluster.worker(node, [Inbox])
    with RawPeer(node.address) as peer:
        for _ in range(2):
            answer = raw_call(peer, ["inbox", b"\xc0"], "describe", {"traceparent": TRACE})
            assert answer[0] == REPLY, answer
    put_all(node, ["last"])
    assert drained(database) == [[None, TRACE], "last"]
    [letter] = node.ctl_json("dead-letters", "--type", "inbox", "--id", "ann")["dead_letters"]
    assert letter["error"] == "handler_failed"
    assert node.ctl_json("dead-letters", "--redeliver-all")["redelivered"] == 1
    node.client.entity("inbox", "bob").ask("forward", "ann", PATIENCE)
    assert drained(database)[2:] == [[None, TRACE], ["inbox", None]]


@pytest.mark.parametrize(("size", "count"), [
    (1_000_000, 67), pytest.param(0, 131_072, marks=pytest.mark.full)])
def test_a_full_queue_refuses_and_spares_the_others(cluster, size, count):
    node = cluster.add("a", *BARE, "--store", "memory")
    for _ in range(count if size else count // 512):
        put_all(node, [bytes(size)] * (1 if size else 512))
    with pytest.raises(shardbus.MailboxFull, match=f"inbox/ann has {count} .* 64 MiB; try again"):
        put_all(node, [bytes(size)])
    put_all(node, [bytes(size)], name="bob")
    put_all(node, [bytes(size)], type_name="other")
    assert (node.counter("enqueued_messages"), node.counter("rollbacks")) == (count + 2, 0)
    [queues] = node.admin("metrics")["types"]
    assert queues["refusals"] == {"mailbox_full": 1}


@pytest.mark.full
def test_a_full_node_keeps_half_of_its_capacity_for_types_with_a_worker(cluster):
    node = cluster.add("a", *BARE, "--store", "memory")
    release = threading.Event()

    @shardbus.host("slow", shards=1)
    class Slow:
        def put(self, _item):
            release.wait()

    def put(type_name, count):
        for number in range(count):
            put_all(node, [bytes(1_000_000)], name=str(number % 3), type_name=type_name)

    cluster.worker(node, [Slow])
    try:
        put("inbox", 134)
        with pytest.raises(shardbus.MailboxFull, match="node 'a' .* 128 MiB .* one for other"):
            put("other", 1)
        put("slow", 134)
        with pytest.raises(shardbus.MailboxFull, match="node 'a' have 268 .* 256 MiB; try again"):
            put("slow", 1)
        assert node.ctl_json("queues", "--give-up", "inbox")["given_up"] == 134
        put("slow", 1)
    finally:
        release.set()


def test_only_valid_requests_reach_a_queue(database, node):
    put_all(node, [1])
    invalid, internal = shardbus.InvalidArgument.code, {"$to": ["inbox", b"\x80"]}
    with RawPeer(node.address) as peer:
        assert "enqueue" in peer.greet(features=["lifecycle", "enqueue"], table=True)["features"]
        for payload in (None, [], ["inbox"], ["", b""], ["x" * 65, b""], ["$node", b""],
                        ["$enqueue", b""], ["inbox", 1]):
            assert raw_call(peer, payload)[3] == invalid, payload
        for method in ("$passivate", "$cancel", "$host", "$watch"):
            assert raw_call(peer, ["inbox", b""], method)[3] == invalid, method
        for headers in ({"op": 5}, {"$read": True}):
            assert raw_call(peer, ["inbox", b""], headers=headers)[3] == invalid
        assert "3072" in raw_call(peer, ["inbox", b""], headers={"x": "x" * 4000})[4]
        for generation in (None, [1, 1, 1]):
            peer.send(pack(TELL, GREETED, None, "$enqueue", b"ann", "put", generation, None, 0, 0,
                           internal, b"\x01"))
            assert raw_call(peer, 1, headers=internal, generation=generation)[3] == invalid
    put_all(node, [2])
    assert database.count("outbox") == 2


def test_a_proxy_without_a_store_enqueues_and_queues_move(cluster, database, node):
    proxy = cluster.add("proxy", *BARE, "--proxy", "true")
    cluster.wait_settled()
    put_all(proxy, range(50))
    other = cluster.add("b", *BARE, "--store", database.url)
    wait_until(lambda: "b" in node.owners("$enqueue"), "the new node has queues")
    assert node.stop() == 0
    put_all(proxy, range(50, 100))
    cluster.worker(other, [Inbox])
    assert drained(database) == list(range(100))


def test_a_cluster_needs_exactly_one_store(cluster):
    node = cluster.add("a", *BARE)
    with pytest.raises(shardbus.ConfigMismatch, match="--store"):
        put_all(node, [1])
    for name in "bc":
        cluster.add(name, *BARE, "--store", "memory")
    cluster.wait_settled()
    with pytest.raises(shardbus.ConfigMismatch, match="different stores"):
        put_all(node, [1])


def test_messages_reach_a_second_database_and_survive_a_restore(cluster, several, node, tmp_path):
    with shardbus.Worker(node.address, [Inbox]):
        node.client.entity("inbox", "ann").ask("put", 0, PATIENCE)
    put_all(node, [1, 2])
    several.add()
    several.store("move", "inbox", "--to", "second")
    assert "stay in the first" in several.refusal("move", "$enqueue", "--to", "second")
    with shardbus.Worker(node.address, [Inbox]):
        assert drained(several.first, several.second) == [0, 1, 2]
    put_all(node, [3])
    assert node.stop() == 0
    several.store("backup", tmp_path / "backup")
    for one in (several.first, several.second):
        one.clear()
    several.store("restore", tmp_path / "backup")
    cluster.worker(node.start(), [Inbox])
    assert drained(several.first) == [0, 1, 2, 3]


def restored_fixture(folder):
    """Has two additions of 1 to the counter `ann`, the first under the operation id `first`."""
    ctl_json("store", "restore", FIXTURE, "--store", f"sqlite:{folder}/q.db")
    return ("--store", f"sqlite:{folder}/q.db", "--builtin-persistence", "state")


def test_the_first_stored_format_is_delivered(cluster, tmp_path):
    node = cluster.add("a", *restored_fixture(tmp_path))
    wait_until(lambda: node.ask("counter", "ann", "get") == 2, "both are applied")
    with pytest.raises(shardbus.OperationConflict):
        node.client.entity("counter", "ann").enqueue("reset", None, PATIENCE, "first")
    node.client.entity("counter", "ann").enqueue("add", ONE, PATIENCE, "first")


def test_a_later_format_is_left_as_it_is(cluster, tmp_path):
    flags = restored_fixture(tmp_path)
    with contextlib.closing(sqlite3.connect(tmp_path / "q.db")) as file, file:
        file.execute("UPDATE outbox SET headers = ?", [msgpack.packb({"$stored": [2, 0]})])
    node = cluster.add("a", *flags)
    node.daemon.wait_for_log("outbox.stalled")
    assert (node.counter("enqueued_messages"), node.ask("counter", "ann", "get")) == (2, 0)
