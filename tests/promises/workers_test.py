"""PROTOCOL.md sections 6.1, 6.4 and 10.3, as a worker without features sees them."""

import itertools

import msgpack
import pytest
from caller import GOODBYE, OFFER, RELEASE, RELEASED, RESTORE, code, error, message
from raw_peer import ASK, ERROR, HELLO, REJECT, REPLY, TELL, pack, wait_until

NUMBERS = itertools.count()


@pytest.fixture(name="name")
def fixture_name():
    return f"type{next(NUMBERS)}"


@pytest.fixture(name="host")
def fixture_host(node, connect):
    def host(*types):
        worker = connect(node)
        worker.greet("worker", types=types, credit=[1000, 1 << 20])
        return worker

    return host


def test_an_ask_arrives_with_a_port_its_headers_and_the_default_time(node, connect, host, name):
    worker, client = host([name, 1]), connect(node)
    headers = {"traceparent": "00-ab", "tracestate": "k=v", "own": [1, {"x": b"\xff"}]}
    client.send(message(name, "e", "m", 5, left=0, headers=headers))
    _, _, port, *body = worker.receive(ASK)
    assert port[0] == worker.admin("status")["key"]
    assert body[:3] == [name, b"e", "m"] and 0 < body[5] <= 5000 and body[7:9] == [headers, b"\5"]
    client.send(message(name, "e", "m", kind=TELL, left=0))
    told = worker.receive(TELL)
    assert (told[2], told[8]) == (None, 0)


@pytest.mark.parametrize("answer, seen", [
    ([REPLY], [REPLY, b""]), ([ERROR, 60000, "mine"], [ERROR, 60000, "mine"]),
    ([ERROR, code("no_reply")], [ERROR, code("no_reply"), ""]),
    ([ERROR, code("too_large"), "x"], [ERROR, code("handler_failed"), "x"])])
def test_only_the_first_answer_counts(node, connect, host, name, answer, seen):
    worker, client = host([name, 1]), connect(node)
    client.greet()
    client.send(message(name, "e", "m"))
    port = worker.receive(ASK)[2]
    worker.send(pack(answer[0], 0, port, *answer[1:]) + pack(REPLY, 0, port, b"\1"))
    worker.sync()
    assert client.receive() == [seen[0], 0, 1, *seen[1:]]
    client.sync()


def test_any_worker_can_answer_a_port(node, connect, host, name):
    worker, other, client = host([name, 1]), host(), connect(node)
    client.send(message(name, "e", "m"))
    other.send(pack(REPLY, 0, worker.receive(ASK)[2], b"\7"))
    assert client.answer() == 7


def test_the_node_reports_a_timeout(node, connect, host, name):
    worker, client = host([name, 1]), connect(node)
    client.send(message(name, "e", "first", kind=TELL))
    worker.receive(TELL)
    assert client.ask(name, "e", "m", left=50) == error("timeout")


def test_a_script_has_64_open_asks(node, connect, host, name):
    host([name, 1])
    client = connect(node)
    client.send(b"".join(message(name, "e", "m", correlation=n) for n in range(65)))
    assert client.receive()[:4] == [ERROR, 0, 64, code("overloaded")]


def test_omitted_settings_equal_their_defaults(host, name):
    host([name, 4])
    host([name, 4, "least-shards", "", False, False, "", [True, 1, 0]])


@pytest.mark.parametrize("settings", [
    [8], [4, "ring"], [4, "least-shards", "gpu"], [4, "least-shards", "", True],
    [4, "least-shards", "", False, True], [4, "least-shards", "", False, False, "mine"],
    [4, "least-shards", "", False, False, "", [False, 1, 0]]], ids=str)
def test_other_settings_are_rejected_in_hello_and_offer(node, connect, host, name, settings):
    host([name, 4])
    late, offering = connect(node), host()
    late.send(pack(HELLO, 0, None,
                   {"version": [1, 0], "role": "worker", "types": [[name, *settings]]}))
    offering.send(pack(OFFER, 0, None, [[name, *settings]]))
    for peer in (late, offering):
        assert peer.receive(REJECT)[3]["code"] == code("config_mismatch")
    offering.sync()


def test_an_unknown_strategy_places_like_the_default(node, connect, host, name):
    worker = host([name, 4, "of-a-later-version"])
    connect(node).send(message(name, "e", "m"))
    assert worker.receive(ASK)[3] == name


@pytest.mark.parametrize("reserved", ["$node", "$mine"])
def test_a_worker_cannot_host_a_reserved_type(node, connect, reserved):
    worker = connect(node)
    worker.send(pack(HELLO, 0, None,
                     {"version": [1, 0], "role": "worker", "types": [[reserved, 1]]}))
    assert worker.receive()[0] == REJECT


def test_offer_adds_a_type(node, connect, host, name):
    worker = host()
    worker.send(pack(OFFER, 0, None, [[name, 2]]))
    connect(node).send(message(name, "e", "m"))
    assert worker.receive(ASK)[3] == name


def test_workers_share_the_shards_and_an_entity_stays_with_one(node, connect, host, name):
    workers, client = [host([name, 8]), host([name, 8])], connect(node)
    seen = [[], []]
    for number in [*range(20)] * 2:
        client.send(message(name, str(number), "m", kind=TELL))

    def all_arrived():
        for worker, ids in zip(workers, seen):
            while worker.socket.poll(0):
                ids.append(msgpack.unpackb(worker.socket.recv())[4])
        return len(seen[0] + seen[1]) == 40

    wait_until(all_arrived, "every tell arrives")
    assert seen[0] and seen[1] and not set(seen[0]) & set(seen[1])


def test_a_leaving_worker_passes_on_state_then_returned_and_new_messages(node, connect, host, name):
    old, client = host([name, 1]), connect(node)
    client.greet()
    client.send(message(name, "e", "unstarted"))
    unstarted = old.receive(ASK)
    new = host([name, 1])
    old.send(pack(OFFER, 0, None, []))
    assert old.receive() == [RELEASE, 0, None, name, 0, 1]
    client.send(message(name, "e", "later", kind=TELL))
    client.sync()
    old.send(pack(RELEASED, 0, None, name, 0, [], True, [pack(*unstarted)]))
    old.sync()
    new.sync()
    old.send(pack(RELEASED, 0, None, name, 0, [[b"e", b"state"]]))
    assert old.receive() == [GOODBYE, 0, None]
    assert new.receive() == [RESTORE, 0, None, name, b"e", b"state"]
    first, second = new.receive(), new.receive()
    assert (first[5], second[5]) == ("unstarted", "later")
    new.send(pack(REPLY, 0, first[2], b"\3"))
    assert client.answer() == 3
    old.send(pack(RELEASED, 0, None, name, 0, [[b"e", b"late"]]))
    assert old.receive()[:4] == [ERROR, 0, None, code("stale_owner")]
