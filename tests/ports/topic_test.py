"""The built-in type `topic`."""

import concurrent.futures
import json

import msgpack
import pytest
import shardbus
from daemons import run_daemon
from plain import ANY, TIMEOUT, flags, push, values
from waiting import wait_until

MINUTE = 60_000


def publish(node, *messages):
    return [node.ask("topic", "news", "publish", message) for message in messages]


def advance(node, ms):
    node.admin("test_advance", {"ms": ms})


def test_topics_and_ports_are_off_by_default(cluster):
    node = cluster.add("a", "--store", "memory")
    assert node.owners("counter") and not node.owners("topic")
    assert not {"pull", "pub"} & set(node.daemon.fields)
    assert "--builtin-topic true" in node.ctl("ask", "topic", "a", "publish").stderr


@pytest.mark.parametrize(("given", "named"), [
    ("--builtin-topic true", "needs a store"),
    ("--topic-keep-events 5", "topic_keep_events: 5 needs builtin_topic"),
    ("--topic-keep-age 1h", "topic_keep_age: 3600s needs builtin_topic"),
    ("--pub-type topic", "needs pub_listen"),
    (f"--pub-listen {ANY} --store memory", "pub_type"),
    (f"--pub-listen {ANY} --pub-type topic", "set store"),
    (f"--pub-listen {ANY} --pub-type a/b --store memory", "a/b"),
    ("--pull-listen 127.0.0.1:7401", "has the port of peer_listen"),
    ("--pull-listen 0.0.0.0:0 --testing", "only on loopback"),
])
def test_options_that_cannot_work_are_refused(given, named):
    done = run_daemon("--check-config", *given.split())
    assert done.returncode == 2 and named in done.stderr, done.stderr


def test_the_last_messages_survive_a_kill(cluster, store):
    node = cluster.add("a", *flags(store), "--topic-keep-events", "3")
    assert publish(node, 1, 2, None, {"a": [b"\xff"]}) == [1, 2, 3, 4]
    node.restart()
    assert publish(node, "five") == [5]
    assert values(node) == [None, {"a": [b"\xff"]}, "five"]
    with pytest.raises(shardbus.HistoryExpired):
        values(node, after=0)


@pytest.mark.parametrize("threads", "02")
def test_a_message_that_no_reader_could_take_fails_alone(cluster, sockets, threads):
    node = cluster.add("a", *flags(), "--workers", threads)
    sender = sockets.push(node.daemon)
    bad = [b"text", b"\x92\x01", b"\xdd\xff\xff\xff\xff", msgpack.packb(["$patch", 1, 0, {}]),
           msgpack.packb(bytes(1_043_708)), b"\xa1\xff", b"\x81\xa3\xed\xa0\x80\x01",
           b"\xd4\xff\x01", b"\xd7\xff" + b"\xff" * 8, b"\xc7\x0c\xff" + b"\xff" * 12,
           b"\xd4\xf0\x01"]
    for number, payload in enumerate(bad):
        sender.send_multipart([b"topic", b"news", b"publish", payload])
        push(sender, [number])
    push(sender, [bytes(1_043_707)])
    wait_until(lambda: node.ask("topic", "news", "revision") > len(bad))
    assert values(node) == [*range(len(bad)), bytes(1_043_707)]
    assert node.counter("tells_dropped") == len(bad)


def test_timestamps_and_extensions_are_messages(cluster, sockets):
    node = cluster.add("a", *flags())
    messages = [msgpack.Timestamp(1), msgpack.Timestamp(1, 999_999_999),
                msgpack.Timestamp(-1, 999_999_999), msgpack.ExtType(5, b"own")]
    push(sockets.push(node.daemon), messages)
    wait_until(lambda: node.ask("topic", "news", "revision") == len(messages))
    assert len(values(node)) == len(messages)


def test_an_oversized_publish_is_the_callers_mistake(cluster):
    node = cluster.add("a", *flags())
    with pytest.raises(shardbus.InvalidArgument, match="publish at most 1043712"):
        node.client.entity("topic", "news").ask("publish", bytes(1_043_708), TIMEOUT)


def test_a_message_is_nested_only_as_deeply_as_all_readers_take(cluster):
    node = cluster.add("a", *flags())
    message = 0
    for _ in range(16):
        message = [{"in": message}]
    with pytest.raises(shardbus.InvalidArgument, match="more than 32 levels"):
        node.client.entity("topic", "news").ask("publish", [message], TIMEOUT)
    publish(node, message)
    shown = node.ctl("events", "topic", "news", "--follow", "--after", "0", "--count", "1")
    assert json.loads(shown.stdout)["event"] == message, shown.stderr


@pytest.mark.parametrize(("former", "first_use"), [("168h", "publish"), ("168h", "trim"),
                                                   ("0ms", "trim")])
def test_a_shorter_age_applies_from_the_next_use(cluster, tmp_path, former, first_use):
    store = f"sqlite:{tmp_path}/db"
    node = cluster.add("a", *flags(store), "--topic-keep-age", former)
    publish(node, 1)
    assert node.stop() == 0
    node = cluster.add("b", *flags(store), "--topic-keep-age", "500ms")
    node.ask("topic", "news", first_use)
    news = node.client.entity("topic", "news")
    wait_until(lambda: not news.history(after="oldest", timeout=TIMEOUT))


def test_a_trim_does_not_store_a_purged_topic(cluster, store):
    node = cluster.add("a", *flags(store), "--topic-keep-events", "1")
    publish(node, 1, 2)
    node.ctl_json("purge", "topic", "news")
    assert node.ask("topic", "news", "trim") == 3
    assert node.admin("stored_ids", {"type": "topic"})["ids"] == []


def test_an_idle_topic_loses_each_message_at_its_age(cluster):
    node = cluster.add("a", *flags(), "--testing", "--topic-keep-age", "16m")
    publish(node, 1, 2)
    advance(node, 10 * MINUTE)
    publish(node, 3)
    for minutes, left in ((6, [1, 2, 3]), (2, [3]), (8, [3]), (2, [])):
        advance(node, minutes * MINUTE)
        assert values(node) == left
    assert publish(node, 4) == [4]
    assert values(node, after=3) == [4]
    advance(node, 18 * MINUTE)
    assert values(node) == []


def test_messages_expire_after_a_kill(cluster, store):
    node = cluster.add("a", *flags(store), "--topic-keep-age", "500ms")
    publish(node, 1, 2)
    node.restart()
    news = node.client.entity("topic", "news")
    wait_until(lambda: not news.history(after="oldest", timeout=TIMEOUT))
    assert publish(node, 3) == [3]


def test_an_idle_topic_comes_down_to_its_count(cluster):
    node = cluster.add("a", *flags(), "--testing", "--topic-keep-events", "48")
    publish(node, *range(53))
    assert values(node) == list(range(3, 53))
    advance(node, MINUTE)
    assert values(node) == list(range(5, 53))


def test_what_was_spared_for_a_subscriber_goes_later(cluster, sockets):
    node = cluster.add("a", *flags(), "--testing", "--topic-keep-events", "0")
    reader = sockets.sub(node.daemon)
    publish(node, 1, 2)
    assert reader.values(2) == [1, 2]
    advance(node, MINUTE)
    assert values(node) == []


def test_a_follower_outlasts_the_age_of_its_last_message(cluster):
    node = cluster.add("a", *flags(), "--testing", "--topic-keep-age", "1m")
    with node.client.entity("topic", "news").follow() as follower:
        for number in range(3):
            publish(node, number)
            assert follower.next(TIMEOUT).event == number
            advance(node, 2 * MINUTE)


@pytest.mark.full
def test_a_follower_keeps_its_place_through_one_long_wait(cluster):
    node = cluster.add("a", *flags(), "--topic-keep-age", "20s")
    publish(node, 1, 2, 3)
    with node.client.entity("topic", "news").follow(after=2) as follower:
        assert follower.next(TIMEOUT).event == 3
        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting = pool.submit(follower.next, 2 * TIMEOUT)
            wait_until(lambda: 1 not in values(node), patience=2 * TIMEOUT)
            publish(node, 4)
            assert waiting.result().event == 4


@pytest.mark.full
def test_a_long_history_expires_in_several_commits(cluster, sockets):
    node = cluster.add("a", *flags(), "--testing", "--testing-recover", "false",
                       "--topic-keep-age", "1s")
    push(sockets.push(node.daemon), range(70_000))
    wait_until(lambda: node.ask("topic", "news", "revision") == 70_000)
    advance(node, 2000)
    assert values(node) == []
