"""What the PUB port sends of an entity that is erased before its events have left."""

import msgpack
import pytest
import shardbus
from orders import Order, numbers, start
from waiting import wait_until


@shardbus.define("audit", shards=4)
class Audit:
    state: int = 0

    @shardbus.subscribes("order")
    def record(self, _item):
        self.state += 1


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
    node = start(cluster, store, classes=classes)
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


def test_what_does_not_fit_in_memory_is_read_from_the_store(cluster, sockets, store):
    node = start(cluster, store)
    reader = sockets.sub(node.daemon, "order/")
    node.ask("order", "a", "add_megabytes", {"count": 24})
    node.ask("order", "a", "add", {"value": 24})
    assert numbers(reader, 25) == list(range(25))
    last = node.client.entity("order", "a").history(after=reader.events[23][1])
    assert [one.cursor for one in last] == [reader.events[24][1]]


def test_erased_events_that_do_not_fit_in_memory_are_counted(cluster, sockets):
    node = start(cluster)
    reader = sockets.sub(node.daemon, "order/")
    for entity in (1, 2):  # the second one finds the memory free again
        node.ask("order", str(entity), "add_megabytes", {"count": 40, "erases": True})
        assert numbers(reader, 33 * entity) == list(range(33)) * entity
        wait_until(lambda: node.counter("pub_waiting") == 0)
        assert node.counter("pub_skipped") == 7 * entity


def test_an_event_is_sent_without_a_read_of_the_store(cluster, sockets, postgres):
    """So an erase or a trim by the shard's next owner cannot come before it."""
    url = postgres.new_database()
    node = start(cluster, url)
    postgres.sql("""
        CREATE FUNCTION public.spoil() RETURNS trigger LANGUAGE plpgsql AS
          $$ BEGIN NEW.data = 'spoilt'; RETURN NEW; END $$;
        CREATE TRIGGER spoil BEFORE INSERT ON shardbus.events
          FOR EACH ROW EXECUTE FUNCTION public.spoil()""", url)
    reader = sockets.sub(node.daemon, "order/")
    node.ask("order", "a", "add", {"value": 1})
    assert numbers(reader, 1) == [1]


def test_erased_events_wait_while_a_stalled_subscriber_fills_the_port(cluster, sockets, store):
    node = start(cluster, store)
    sockets.sub(node.daemon, "order/", rcvhwm=1, rcvbuf=65536)
    reader = sockets.sub(node.daemon, "order/")
    for value in range(75):  # The port holds 67 of these, and 16 more can wait.
        node.ask("order", f"{value:02}", "add", {"value": value, "padding": 1_000_000})
        node.ask("order", f"{value:02}", "erase")
    assert numbers(reader, 75) == list(range(75))
    assert node.counter("pub_skipped") == 0


def test_an_erase_is_not_counted_while_nobody_subscribes(cluster, sockets):
    node = start(cluster)
    node.ask("order", "a", "close", {"value": 1})
    node.ask("order", "a", "add", {"value": 2})
    node.ask("order", "a", "erase")
    heartbeats = sockets.sub(node.daemon, "$heartbeat/order/").socket
    while (frames := heartbeats.recv_multipart())[0] != b"$heartbeat/order/":
        pass
    assert msgpack.unpackb(frames[2]) == 2
