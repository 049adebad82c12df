"""The PULL port."""

import itertools
import re
import threading

import msgpack
import pytest
import shardbus
import zmq
from daemons import SLOWER, free_port, run_daemon
from keyed import reload
from plain import ANY, TIMEOUT, curve, flags, push, values
from pushing import ADD, GREETING, connect_raw
from waiting import wait_until


def test_each_senders_tells_arrive_in_order_on_any_node(cluster, sockets, postgres):
    cluster.flags += flags(postgres.new_database())
    first, second = cluster.form("a", "b")
    topics = {first.where("topic", name)["owner"]: name for name in "abcdefghijkl"}.values()
    assert len(topics) == 2
    readers = [sockets.sub(node.daemon) for node in cluster]
    for topic in topics:
        with sockets.push(first.daemon) as sender:
            push(sender, range(2000), topic)
    assert [reader.values(2000) for reader in readers] == [list(range(2000))] * 2
    assert [values(second, topic) for topic in topics] == [list(range(2000))] * 2


def test_a_taken_port_is_named(cluster):
    taken = cluster.add("a", "--pull-listen", ANY).daemon.fields["pull"]
    done = run_daemon("--listen", ANY, "--pull-listen", taken)
    assert done.returncode != 0 and "address_in_use" in done.stderr and "pull_listen" in done.stderr


def test_bad_messages_are_counted_and_logged(cluster, sockets):
    node = cluster.add("a", "--pull-listen", ANY)
    sender = sockets.push(node.daemon)
    bad = [[b""], ADD[:3], ADD * 2, [b"", *ADD[1:]], [b"\xff", *ADD[1:]],
           [b"counter", bytes(257), *ADD[2:]], [*ADD[:3], bytes(1 << 20)],
           [b"counter", b"c", b"$purge", b""], [b"$node\nforged\x1b", b"", b"down", b""]]
    for frames in bad:
        sender.send_multipart(frames)
        sender.send_multipart(ADD)
    wait_until(lambda: node.ask("counter", "c", "get") == len(bad))
    assert node.counter("pull_bad_messages") == node.counter("pull_messages") == len(bad)
    line = node.daemon.wait_for_line("forged")
    assert "pull.bad_message" in line and "address=127.0.0.1" in line and "\x1b" not in line


@pytest.mark.parametrize(("type_name", "method", "reason", "threads"), [
    ("countre", "add", "no_such_type", "0"),
    ("counter", "ad", "no_such_method", "0"),
    ("counter", "ad", "no_such_method", "2"),
    ("counter", "add", "decode_failed", "0"),
    ("topic", "publsh", "no_such_method", "0"),
    ("topic", "publish", "decode_failed", "2")])
def test_the_log_names_a_tell_that_cannot_run(cluster, sockets, type_name, method, reason, threads):
    node = cluster.add("a", *flags(), "--workers", threads)
    frames = [type_name.encode(), b"x\ny", method.encode(), b"\xc1"]
    sockets.push(node.daemon).send_multipart(frames)
    line = node.daemon.wait_for_line("delivery.tell_dropped")
    assert re.search(rf"reason={reason} text=\S.* type={type_name} id=x y method={method}$", line)
    assert node.counter("tells_dropped") == 1


@pytest.mark.parametrize("persistence", ["none", "state"])
def test_the_log_leads_to_the_worker_that_cannot_run_a_tell(cluster, sockets, caplog, persistence):
    @shardbus.define("desk", shards=1, persistence=persistence)
    class Desk:
        state: int = 0

        def take(self, value: int):
            self.state = value

    node = cluster.add("a", *flags())
    cluster.worker(node, [Desk], name="porter")
    cluster.wait(types=["desk"])
    sockets.push(node.daemon).send_multipart([b"desk", b"ann", b"take", b"\xc1"])
    assert re.search(r"text=\S.* worker=porter$", node.daemon.wait_for_line("tell_dropped"))
    assert "desk 'ann': the tell 'take' cannot run" in caplog.text


@pytest.mark.parametrize("sizes", [[3 << 20], [1 << 20] * 6], ids=["frame", "message"])
def test_an_oversized_message_ends_only_its_connection(cluster, sockets, sizes):
    node = cluster.add("a", "--pull-listen", ANY)
    other = sockets.push(node.daemon)
    sockets.push(node.daemon).send_multipart([bytes(size) for size in sizes])
    node.daemon.wait_for_log("pull.disconnected")
    other.send_multipart(ADD)
    wait_until(lambda: node.ask("counter", "c", "get") == 1)
    assert node.counter("pull_disconnects") == 1


def host_slow_type(cluster, node):
    """Gives the event for which its handlers wait, and the numbers that they have taken."""
    released, seen = threading.Event(), []

    @shardbus.define("slow", shards=1)
    class Slow:
        state: int

        def take(self, value: list):
            assert released.wait(TIMEOUT)
            seen.append(value[0])

    cluster.worker(node, [Slow])
    cluster.callback(released.set)
    cluster.wait(types=["slow"])
    return released, seen


def test_a_slow_entity_stops_only_its_sender_and_loses_nothing(cluster, sockets):
    node = cluster.add("a", *flags())
    released, seen = host_slow_type(cluster, node)
    sender, sent = sockets.push(node.daemon, sndhwm=10), 0
    while (writable := sender.poll(200, zmq.POLLOUT)) or not node.counter("pull_waiting"):
        assert sent < 20_000, "the sender is never stopped"
        if writable:
            message = msgpack.packb({"value": [sent, bytes(8000)]})
            sender.send_multipart([b"slow", b"", b"take", message])
            sent += 1
    sockets.push(node.daemon).send_multipart(ADD)
    wait_until(lambda: node.ask("counter", "c", "get") == 1)
    assert node.counter("pull_waiting_bytes") < 1 << 20
    released.set()
    wait_until(lambda: len(seen) >= sent)
    assert seen == list(range(sent))


def test_a_graceful_stop_stores_and_publishes_all_that_was_sent(cluster, sockets, store):
    node = cluster.add("a", *flags(store, pull=f"127.0.0.1:{free_port()}"), "--client-rate", "5",
                       "--leave-timeout", "60s")
    reader, idle = sockets.sub(node.daemon), sockets.push(node.daemon)
    # The end of the context waits until all is written.
    with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
        sender.connect(node.daemon.fields["pull"])
        push(sender, range(5000))
    wait_until(lambda: node.counter("pull_waiting"))
    assert node.counter("pull_messages") < 5000
    assert node.stop() == 0
    reader.read_until(lambda: reader.count == 5000)
    assert reader.values(5000) == list(range(5000))
    push(idle, [5000])
    node.start()
    wait_until(lambda: node.ask("topic", "news", "revision") == 5001)
    assert values(node) == list(range(5001))


def test_a_node_that_leaves_hands_its_input_to_the_others(cluster, sockets, postgres):
    cluster.flags += [*flags(postgres.new_database()), "--client-rate", "5",
                      "--leave-timeout", "60s"]
    stays, leaves = cluster.form("a", "b")
    readers = [sockets.sub(node.daemon) for node in cluster]
    with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
        sender.connect(leaves.daemon.fields["pull"])
        for topic in "abcdefgh":
            push(sender, range(600), topic)
    wait_until(lambda: leaves.counter("pull_waiting"))
    assert leaves.stop() == 0
    for topic in "abcdefgh":
        wait_until(lambda topic=topic: values(stays, topic) == list(range(600)))

    def received():
        for reader in readers:
            reader.read_until(lambda reader=reader: not reader.socket.poll(0))
        return [event for reader in readers for event in reader.events]

    wait_until(lambda: len(received()) >= 4800)
    assert sorted((topic, value) for topic, _, value in received()) == [
        (f"topic/{topic}/", value) for topic in "abcdefgh" for value in range(600)]


@pytest.mark.parametrize(("names", "stopping"), [
    ("a", 1), pytest.param("ab", 1, marks=pytest.mark.full), ("ab", 2)])
def test_input_may_take_over_half_of_a_stop(cluster, postgres, names, stopping):
    deadline = 16 * SLOWER
    cluster.flags += [*flags(postgres.new_database()), "--buffered-messages", "64",
                      "--leave-timeout", f"{deadline}s"]
    nodes = cluster.start(*names)
    released, seen = host_slow_type(cluster, nodes[0])
    with zmq.Context() as context, context.socket(zmq.PUSH) as sender:
        sender.connect(nodes[-1].daemon.fields["pull"])
        sent = 0
        while not nodes[-1].counter("pull_waiting") or sent < 400:
            assert sent < 20_000, "the sender is never stopped"
            sender.send_multipart([b"slow", b"", b"take", msgpack.packb({"value": [sent]})])
            sent += 1
    threading.Timer(0.53 * deadline, released.set).start()
    for node in nodes[-stopping:]:
        node.daemon.terminate()
    assert [node.wait_ended() for node in nodes[-stopping:]] == [0] * stopping
    wait_until(lambda: len(seen) >= sent)
    assert seen == list(range(sent))


def test_a_stop_that_cannot_take_all_input_says_so(cluster, sockets):
    node = cluster.add("a", "--pull-listen", ANY, "--buffered-messages", "1",
                       "--leave-timeout", "200ms")
    sender = sockets.push(node.daemon)
    for _ in range(500):
        sender.send_multipart([b"unhosted", *ADD[1:]])
    wait_until(lambda: node.counter("pull_waiting") > 10)
    assert node.stop() == 6
    assert re.search(r"at least \d\d+ messages were left at the PULL port", node.log())


def test_a_kill_repeats_and_reorders_nothing(cluster, sockets, tmp_path):
    node = cluster.add("a", *flags(f"sqlite:{tmp_path}/db", pull=f"127.0.0.1:{free_port()}"))
    sender, reader = sockets.push(node.daemon), sockets.sub(node.daemon)
    push(sender, range(3000))
    published = reader.values(10)
    node.restart()
    numbers = itertools.count(3000)
    wait_until(lambda: push(sender, [next(numbers)]) or values(node)[-1] >= 3000)
    kept = values(node)
    assert kept == sorted(set(kept)) and kept[:10] == published


def test_keys_and_rights_apply_through_reloads(keys, sockets):
    def send_until(name, count, frames=ADD):
        sender.send_multipart(frames)
        wait_until(lambda: keys.counted(node, name) == count)

    meter = keys.admit("meter", call={"counter": ["add"]})
    with keys.daemon("--pull-listen", ANY) as node:
        node.ready()
        # A real socket without a key may hang up before the node has seen its greeting.
        with connect_raw(node) as raw:
            raw.sendall(GREETING)
            assert "port=pull" in node.wait_for_line("reason=no_key")
        with sockets.push(node, linger=0, **curve(keys, keys.make("stranger"))):
            node.wait_for_log("port=pull address=127.0.0.1 reason=unknown_key")
        sender = sockets.push(node, **curve(keys, meter))
        send_until("pull_messages", 1)
        send_until("denied", 1, [b"counter", b"c", b"reset", b""])
        keys.change("meter", call={})
        reload(node)
        send_until("denied", 2)
        keys.revoke("meter")
        reload(node)
        sender.send_multipart(ADD)
        node.wait_for_log(f"key={meter.public}")
        assert keys.counted(node, "pull_messages") == 1
