"""The PUB port."""

import re
import signal
import sys
import time

import msgpack
import pytest
import zmq
from daemons import SOURCE, ctl_json, free_port
from keyed import reload
from plain import ANY, TIMEOUT, curve, flags, push, stored, values
from waiting import wait_until


def test_only_listed_types_are_sent_with_the_cursors_of_followers(cluster, sockets, store):
    node = cluster.add("a", *flags(store), "--builtin-persistence", "events")
    everything, one = sockets.sub(node.daemon, ""), sockets.sub(node.daemon, "topic/1/")
    node.ask("counter", "1", "add", {"amount": 1})
    for topic, value in (("10", "other"), ("1", "a"), ("1", "b")):
        node.ask("topic", topic, "publish", value)
    assert everything.values(3) == ["other", "a", "b"]
    assert one.values(2) == ["a", "b"]
    assert one.events == [("topic/1/", event.cursor, event.event) for event in stored(node, "1")]


def test_a_listed_type_without_events_is_logged(cluster):
    node = cluster.add("a", *flags(), "--pub-type", "kv", "--builtin-persistence", "state")
    node.ask("kv", "a", "set", 1)
    assert "type=kv" in node.daemon.wait_for_line("pub.no_events")


def test_a_misspelt_type_is_logged_once_its_hosts_have_had_time_to_come(cluster, sockets):
    node = cluster.add("a", *flags(), "--pub-type", "topc")
    began = time.monotonic()
    sockets.sub(node.daemon, "")
    assert "type=topc has no host" in node.daemon.wait_for_line("pub.no_events")
    assert time.monotonic() - began > 1.5


def test_many_entities_are_sent_in_order_although_nothing_is_kept(cluster, sockets, store):
    node = cluster.add("a", *flags(store), "--topic-keep-events", "0")
    reader, sender = sockets.sub(node.daemon), sockets.push(node.daemon)
    for number in range(3000):
        push(sender, [number // 300], f"{number % 300:03}")
    reader.values(3000)
    by_topic = sorted(reader.events, key=lambda event: event[0])
    assert [value for _, _, value in by_topic] == list(range(10)) * 300


def test_a_stalled_subscriber_is_cut_off_and_can_tell(cluster, sockets):
    node = cluster.add("a", *flags())
    stalled, reader = sockets.sub(node.daemon, rcvhwm=1, rcvbuf=65536), sockets.sub(node.daemon)
    for number in range(85):
        node.ask("topic", "news", "publish", [number, bytes(1_000_000)])
    assert [value[0] for value in reader.values(85)] == list(range(85))
    wait_until(lambda: node.counter("pub_queued_bytes") == 0)
    assert node.counter("pub_disconnects") == 1
    stalled.read_until(lambda: stalled.count == 85)
    assert 0 < len(stalled.events) < 85
    missed = node.client.entity("topic", "news").history(after=stalled.events[-1][1], limit=1)
    assert missed[0].event[0] == len(stalled.events)


@pytest.mark.full
def test_a_lost_lease_begins_another_run(cluster, sockets, postgres):
    node = cluster.add("a", *flags(postgres.new_database()), "--store-timeout", "1s")
    reader, sender = sockets.sub(node.daemon), sockets.push(node.daemon)
    push(sender, [1])
    assert reader.values(1) == [1]
    run = reader.run
    postgres.kill()
    try:
        push(sender, [2])
        reader.read_until(lambda: reader.run != run)
    finally:
        postgres.start()
    assert reader.values(1) == [1]


def manuals_subscriber(node, pub=None, ready=True):
    page = (SOURCE / "lib/docs/frontend/plain-sockets.md").read_text()
    (program,) = (one for one in re.findall(r"```python\n(.*?)```", page, re.S) if "history" in one)
    program = program.replace("tcp://127.0.0.1:7400", node.address)
    program = program.replace("tcp://127.0.0.1:7404", pub or node.daemon.fields["pub"])
    return node.cluster.spawn(sys.executable, "-uc", program, ready=ready)


def test_the_manuals_subscriber_outlasts_the_expiry_of_what_it_has_read(cluster, sockets):
    node = cluster.add("a", *flags(), "--testing", "--topic-keep-age", "16m")
    node.ask("topic", "news", "publish", "expired")
    node.admin("test_advance", {"ms": 3_600_000})
    node.ask("topic", "news", "publish", "kept")
    reader = manuals_subscriber(node)
    assert reader.first_line == "kept"
    node.admin("test_advance", {"ms": 3_600_000})
    assert values(node) == []
    node.ask("topic", "other", "publish", "changes the heartbeat")
    heartbeats = sockets.connect(zmq.SUB, node.daemon.fields["pub"], subscribe=b"$heartbeat/")
    while msgpack.unpackb(heartbeats.recv_multipart()[2]) < 3:
        pass
    node.ask("topic", "news", "publish", "later")
    assert reader.line() == "later"


def test_the_manuals_subscriber_notices_a_gap_before_its_first_event(cluster, sockets):
    node = cluster.add("a", *flags(), "--topic-keep-events", "1")
    with sockets.context.socket(zmq.XPUB) as port:  # it stands in for the node's
        port.rcvtimeo, port.linger = TIMEOUT * 1000, 0
        port.bind(ANY)
        reader = manuals_subscriber(node, port.last_endpoint.decode(), ready=False)
        assert {port.recv(), port.recv()} == {b"\x01topic/news/", b"\x01$heartbeat/topic/"}
        for text in "abc":
            node.ask("topic", "news", "publish", text)
        wait_until(lambda: values(node) == ["c"], "the others are trimmed")
        port.send_multipart([b"$heartbeat/topic/", b"run", msgpack.packb(3)])
        reader.wait_for_log("HistoryExpired")


def test_the_manuals_subscriber_repairs_what_a_kill_has_cost(cluster, tmp_path):
    pub = f"tcp://127.0.0.1:{free_port()}"
    node = cluster.add("a", *flags(f"sqlite:{tmp_path}/db", pub=pub),
                       listen=f"tcp://127.0.0.1:{free_port()}")
    node.ask("topic", "news", "publish", "before")
    reader = manuals_subscriber(node)
    shown = [reader.first_line]
    node.ask("topic", "news", "publish", {1: "live"})
    shown.append(reader.line())
    reader.send(signal.SIGSTOP)
    node.restart()
    node.ask("topic", "news", "publish", "missed")
    reader.send(signal.SIGCONT)
    assert [*shown, reader.line()] == ["before", "{1: 'live'}", "missed"]
    assert values(node) == ["before", {1: "live"}, "missed"]


@pytest.mark.parametrize("sent", [(2, 3), (3,)])
def test_the_manuals_subscriber_notices_lost_commits_before_a_heartbeat(cluster, sockets, postgres,
                                                                        tmp_path, sent):
    url, backup = postgres.new_database(), str(tmp_path / "kept.sbb")
    node = cluster.add("a", *flags(url), listen=f"tcp://127.0.0.1:{free_port()}")
    with sockets.context.socket(zmq.XPUB) as port:  # it stands in for the node's
        port.rcvtimeo, port.linger = TIMEOUT * 1000, 0
        port.bind(ANY)
        reader = manuals_subscriber(node, port.last_endpoint.decode(), ready=False)
        assert {port.recv(), port.recv()} == {b"\x01topic/news/", b"\x01$heartbeat/topic/"}
        for text in ("kept", "lost"):
            count = node.ask("topic", "news", "publish", text)
            port.send_multipart([b"$heartbeat/topic/", b"run", msgpack.packb(count)])
            assert reader.line() == text
            if text == "kept":
                ctl_json("store", "backup", backup, "--store", url)
        assert node.stop() == 0
        postgres.drop_schema(url)
        ctl_json("store", "restore", backup, "--store", url)
        node.start()
        assert [node.ask("topic", "news", "publish", text) for text in ("new", "next")] == [2, 3]
        for one in node.client.entity("topic", "news").history(after=0, timeout=TIMEOUT):
            if one.revision in sent:
                port.send_multipart([b"topic/news/", one.cursor.encode(), msgpack.packb(one.event)])
        reader.wait_for_log("HistoryChanged")


def test_the_manuals_subscriber_reads_no_history_for_events_that_it_has(cluster, sockets):
    node = cluster.add("a", *flags())
    for text in "abc":
        node.ask("topic", "news", "publish", text)
    first = node.client.entity("topic", "news").history(after=0, timeout=TIMEOUT)
    with sockets.context.socket(zmq.XPUB) as port:  # it stands in for the node's
        port.rcvtimeo, port.linger = TIMEOUT * 1000, 0
        port.bind(ANY)
        reader = manuals_subscriber(node, port.last_endpoint.decode(), ready=False)
        assert {port.recv(), port.recv()} == {b"\x01topic/news/", b"\x01$heartbeat/topic/"}
        port.send_multipart([b"$heartbeat/topic/", b"run", msgpack.packb(3)])
        assert [reader.line() for _ in first] == list("abc")
        # The history has no fourth event, so it is printed only if it comes from the socket.
        cursors = [one.cursor for one in first] + ["4" + first[-1].cursor[1:]]
        port.send_multipart([b"topic/news/", cursors.pop().encode(), msgpack.packb("d")])
        assert reader.line() == "d"
        node.ask("topic", "news", "publish", "d")
        node.ask("topic", "news", "publish", "only in the history")
        for cursor, text in zip([*cursors, "5" + cursors[0][1:]], "abce"):
            port.send_multipart([b"topic/news/", cursor.encode(), msgpack.packb(text)])
        assert reader.line() == "e"


def test_a_key_must_be_allowed_to_follow_every_type(keys, sockets):
    both = keys.admit("both", follow=["topic", "kv"])
    refused = [keys.admit("one", follow=["topic"]), keys.admit("caller", call={"*": ["*"]}),
               keys.make("stranger")]
    with keys.daemon(*flags(), "--pub-type", "kv") as node:
        address = node.ready().fields["pub"]
        others = [sockets.connect(zmq.SUB, address, subscribe=b"", **options)
                  for options in ({}, *(curve(keys, key) for key in refused))]
        for key, reason in zip(refused, ("may_not_follow", "may_not_follow", "unknown_key")):
            node.wait_for_log(f"reason={reason} key={key.public}")
        reader, admin = (sockets.sub(node, **curve(keys, key)) for key in (both, keys.admin))
        sender = sockets.push(node, **curve(keys, keys.admin))
        push(sender, [1])
        assert reader.values(1) == [1]
        keys.change("both", follow=["topic"])
        reload(node)
        push(sender, [2])
        assert admin.values(2) == [1, 2]
        node.wait_for_log(f"reason=may_not_follow key={both.public}")
        reader.read_until(lambda: not reader.socket.poll(0))
        assert reader.values(1) == [1] and not any(other.poll(0) for other in others)


def test_subscriptions_are_bounded(cluster, sockets):
    node = cluster.add("a", *flags())
    reader = sockets.sub(node.daemon, sndhwm=0)
    for number in range(1100):
        reader.socket.subscribe(f"{number:01000}")
    assert "address=127.0.0.1" in node.daemon.wait_for_line("pub.disconnected")
