"""What is written after a subscriber's worker has started is delivered, whoever writes it."""

import concurrent.futures
import time

import msgpack
import pytest
import shardbus
import zmq
from archives import archive, await_row, kept, operate
from proxy import Proxy
from raw_peer import HELLO, HERE, REJECT, WHO, pack
from rooms import TIMEOUT, post, serving
from waiting import wait_until

Late = archive("late", "room", after="now")


@pytest.mark.parametrize("after", [0, "oldest", "now"])
def test_events_that_are_trimmed_at_once_are_spared(pair, after):
    def start_and_write():
        began = time.monotonic()
        pair.start(archive("late", "brief", after=after, on_notice="note"))
        took = time.monotonic() - began
        post(pair.brief, *range(10))
        return took

    with concurrent.futures.ThreadPoolExecutor() as pool, pair.first.list_is("held"):
        written = pool.submit(start_and_write)
        pair.first.await_held_call()
        post(pair.room, "the other node still writes")
    outcomes = [list(map(str, range(10)))]
    if written.result() >= 2 and after == 0:  # on a slow machine, it has started anyway
        outcomes.append(["(expired 10)"])
    assert pair.delivered("brief") in outcomes


def test_now_is_refused_until_the_owner_of_its_sources_knows_it(pair):
    late = archive("late", "brief", after="now")
    pair.other.pause()
    try:
        pair.expect_refusal(late, "the member b has not read")
    finally:
        pair.other.resume()
    pair.start(late)
    post(pair.brief, *range(10))
    assert pair.delivered("brief") == list(map(str, range(10)))


def test_a_second_worker_does_not_take_a_stored_subscription_for_a_known_one(pair):
    third = pair.cluster.add("c")
    pair.cluster.wait()
    pair.other.pause()
    try:
        for node in (pair.node, third):
            pair.expect_refusal(Late, "the member b has not read", node)
    finally:
        pair.other.resume()


@pytest.mark.parametrize("after", ["oldest", "now"])
def test_one_that_would_not_report_a_gap_is_refused_while_it_cannot_be_stored(pair, after):
    late = archive("late", "brief", after=after)
    with pair.first.list_is("refused"):
        pair.expect_refusal(late, "out of order")
    pair.start(late)
    post(pair.brief, *range(10))
    assert pair.delivered("brief") == list(map(str, range(10)))


@pytest.mark.parametrize("fault", ["held", "refused"])
def test_a_subscriber_that_needs_every_event_starts_during_an_outage(pair, fault):
    with pair.first.list_is(fault):
        pair.start(archive("late", "room"))
        post(pair.room, "second")
    assert pair.delivered() == ["unwanted", "second"]


def test_an_earlier_refusal_does_not_cut_the_next_wait_short(pair):
    with pair.first.list_is("refused"):
        pair.expect_refusal(Late, "out of order")
        pair.first.sql("SELECT pg_sleep(3)")  # the node gives up 2 s after the worker
        began = time.monotonic()
        pair.start(archive("late", "room"))
    assert time.monotonic() - began >= 2


def test_a_worker_is_answered_before_it_tries_its_next_address(pair):
    class Distant(Proxy):
        def forwarding(self, connection, inbound, data):
            time.sleep(0.04)

    links = [pair.cluster.enter_context(Distant(int(node.address.rpartition(":")[2])))
             for node in (pair.node, pair.other)]
    with pair.first.list_is("refused"):
        worker = shardbus.Worker([link.address for link in links], [archive("late", "room")])
        pair.cluster.callback(worker.start(TIMEOUT).stop)
    assert pair.delivered() == ["unwanted"]


def test_a_subscription_is_not_removed_behind_the_back_of_a_member(pair):
    """That member would take it for begun, and welcome its next worker at once."""
    def remove():
        return pair.node.ctl("subscriptions", "remove", "late", "brief", "--yes")

    late = archive("late", "brief", after="now")
    pair.start(late).stop()
    await_row(pair.node, "late", state="no_receiver")
    pair.other.pause()
    try:
        assert "the member b has not read" in remove().stderr
    finally:
        pair.other.resume()
    with pair.first.list_is("refused"):
        pair.start(late).stop()  # it has still begun
    wait_until(lambda: remove().returncode == 0, "it is removed", TIMEOUT)
    pair.start(late, pair.other)
    post(pair.brief, *range(10))
    assert pair.delivered("brief") == list(map(str, range(10)))


def test_a_removal_sees_a_worker_whose_release_is_not_stored_yet(pair):
    pair.start(Late).stop()
    await_row(pair.node, "late", state="no_receiver")
    with pair.first.list_is("refused", of="$releases"):
        pair.start(archive("late", "room", after="now", on_notice="note"), pair.other)
        refused = pair.node.ctl("subscriptions", "remove", "late", "room", "--yes")
    assert refused.returncode != 0 and "declares it" in refused.stderr


def test_a_known_subscription_needs_neither_the_store_nor_the_other_members(pair):
    pair.start(Late).stop()
    pair.other.pause()
    try:
        with pair.first.list_is("refused"):
            pair.start(Late)
    finally:
        pair.other.resume()
    post(pair.room, "wanted")
    assert pair.delivered() == ["wanted"]


def test_other_workers_do_not_wait_behind_a_new_subscriber(pair):
    @shardbus.host("other", shards=1)
    class Other:
        def greet(self):
            return "hello"

    with concurrent.futures.ThreadPoolExecutor() as pool, pair.first.list_is("held"):
        started = pool.submit(pair.start, Late)
        pair.first.await_held_call()
        pair.start(Other)
        assert pair.node.client.entity("other", "a").ask("greet", None, TIMEOUT) == "hello"
        assert not started.done()
    started.result()


def next_envelope(socket):
    assert socket.poll(TIMEOUT * 1000)
    unpacker = msgpack.Unpacker()
    unpacker.feed(socket.recv_multipart()[-1])
    return next(unpacker)


def hello_of(subscriber, context):
    with context.socket(zmq.ROUTER) as door, concurrent.futures.ThreadPoolExecutor() as pool:
        port = door.bind_to_random_port("tcp://127.0.0.1")
        worker = shardbus.Worker(f"tcp://127.0.0.1:{port}", [subscriber])
        pool.submit(worker.start, TIMEOUT)
        kind, _, _, fields = next_envelope(door)
        worker.link.stop_waiting()
    worker.stop()
    assert kind == HELLO
    return fields


def test_a_node_holds_back_only_so_many_workers(pair):
    """The node answers the WHO behind a HELLO first only if it holds that HELLO."""
    context = zmq.Context()
    pair.cluster.callback(context.destroy, linger=0)
    hello, workers = hello_of(Late, context), [context.socket(zmq.DEALER) for _ in range(300)]
    for socket in workers:
        socket.connect(pair.node.address)
        socket.send(pack(WHO, 0, None))
    assert all(next_envelope(socket)[0] == HERE for socket in workers)
    with pair.first.list_is("held"):
        for sender, socket in enumerate(workers, 1):
            socket.send(pack(HELLO, 0, None, {**hello, "sender": sender}))
            socket.send(pack(WHO, 0, None))
        answers = [[next_envelope(socket)[0] for _ in range(2)] for socket in workers]
    assert 0 < answers.count([HERE, REJECT]) <= 256
    assert all(REJECT in kinds for kinds in answers)


@pytest.mark.parametrize("step_ms", [-10_000, 10_000])
def test_a_clock_that_is_stepped_loses_no_event(pair, step_ms):
    pair.start(Late)
    pair.first.step(step_ms)
    post(pair.room, "wanted")
    assert pair.delivered() == ["wanted"]


def test_a_database_whose_clock_is_behind_loses_no_event(pair):
    second = pair.add_database()
    pair.order("move", "room", "--to", "second")
    second.step(-15_000)
    post(pair.room, "unwanted")
    pair.start(Late)
    post(pair.room, "wanted")
    assert pair.delivered() == ["wanted"]


def test_now_does_not_reach_back_by_a_slow_write_of_the_list(postgres):
    url = postgres.new_database()
    with serving(url) as node:
        room = node.client.entity("room", "a")
        post(room, "unwanted")
        postgres.sql("""
            CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
              PERFORM pg_sleep(1.5) FROM shardbus.types
              WHERE type = NEW.type AND name = '$subscriptions';
              RETURN NULL;
            END $$;
            CREATE TRIGGER linger AFTER UPDATE ON shardbus.leases FOR EACH ROW
            WHEN (NEW.epoch > OLD.epoch) EXECUTE FUNCTION linger();
            SELECT pg_sleep(0.5);  -- the age of the event""", url)
        worker = shardbus.Worker(node.address, [Late]).start(TIMEOUT)
        try:
            post(room, "wanted")
            operate(node, "wait", "late", "room")
            assert kept(node, "late", "a") == ["wanted"]
        finally:
            worker.stop()
