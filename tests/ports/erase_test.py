"""What the PUB port sends of an entity that is erased before its events have left."""

import msgpack
import pytest
import shardbus
from plain import flags
from waiting import wait_until


@shardbus.define("order", shards=4)
class Order:
    state: int

    def __init__(self, ctx):
        self.ctx, self.state = ctx, 0

    def apply(self, _event):
        self.state += 1

    def add(self, value: int, padding: int = 0):
        self.ctx.emit([value, bytes(padding)])

    def close(self, value: int):
        self.add(value)
        self.ctx.erase()

    def erase(self):
        self.ctx.erase()


@shardbus.define("audit", shards=4)
class Audit:
    state: int = 0

    @shardbus.subscribes("order")
    def record(self, _item):
        self.state += 1


def start(cluster, store="memory", classes=(Order,)):
    node = cluster.add("a", *flags(store), "--pub-type", "order")
    cluster.worker(node, list(classes))
    cluster.wait(types=["order"])
    return node


def numbers(reader, count):
    return [value[0] for value in reader.values(count)]


def test_the_last_event_of_an_erasing_handler_is_sent(cluster, sockets, store):
    node = start(cluster, store)
    reader = sockets.sub(node.daemon, "order/")
    node.ask("order", "a", "add", {"value": 1})
    node.ask("order", "a", "close", {"value": 2})
    assert numbers(reader, 2) == [1, 2]
    (_, epoch, added_ms, _), (revision, same, closed_ms, _) = (
        map(int, cursor.split("-")) for _, cursor, _ in reader.events)
    assert (revision, same) == (2, epoch) and closed_ms >= added_ms
    assert node.client.entity("order", "a").history(after="oldest") == []


@pytest.mark.parametrize("classes", [(Order,), (Order, Audit)])
def test_bursts_with_erases_and_reused_ids_are_sent_whole(cluster, sockets, store, classes):
    node = start(cluster, store, classes)
    reader, sender = sockets.sub(node.daemon, "order/"), sockets.push(node.daemon)
    ids = [f"{number:02}".encode() for number in range(30)]
    for value in range(40):
        for entity in ids:
            method = b"close" if value % 7 == 6 else b"add"
            sender.send_multipart([b"order", entity, method, msgpack.packb({"value": value})])
            if value % 10 == 9:
                sender.send_multipart([b"order", entity, b"erase", b""])
    reader.values(40 * len(ids))
    by_id = sorted(reader.events, key=lambda event: event[0])
    assert [value[0] for _, _, value in by_id] == list(range(40)) * len(ids)
    assert node.counter("pub_skipped") == 0


def test_an_erase_is_no_gap_in_the_heartbeats(cluster, sockets):
    node = start(cluster)
    reader = sockets.sub(node.daemon, "order/")
    heartbeats = sockets.sub(node.daemon, "$heartbeat/order/").socket
    node.ask("order", "a", "close", {"value": 1})
    node.ask("order", "a", "add", {"value": 2})
    assert numbers(reader, 2) == [1, 2]

    def count():
        topic, _, body = heartbeats.recv_multipart()
        return msgpack.unpackb(body) if topic == b"$heartbeat/order/" else 0

    assert wait_until(lambda: (told := count()) >= 2 and told) == 2


def test_what_waits_for_a_stalled_subscriber_is_sent_or_counted(cluster, sockets):
    node = start(cluster)
    sockets.sub(node.daemon, "order/", rcvhwm=1, rcvbuf=65536)
    reader = sockets.sub(node.daemon, "order/")
    for value in range(120):
        node.ask("order", str(value), "add", {"value": value, "padding": 1_000_000})
        node.ask("order", str(value), "erase")
    wait_until(lambda: node.counter("pub_events") + node.counter("pub_skipped") >= 120)
    wait_until(lambda: node.counter("pub_waiting") == 0)
    received = numbers(reader, node.counter("pub_events"))
    assert received == sorted(set(received))
    assert len(received) + node.counter("pub_skipped") >= 120
