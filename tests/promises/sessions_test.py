"""PROTOCOL.md sections 2 to 7, as a client sees them."""

import re
import signal

import msgpack
import pytest
import zmq
from caller import GOODBYE, PROTOCOL, code, envelopes, error, message
from daemons import Daemon, free_port
from raw_peer import (
    ASK,
    ERROR,
    GREETED,
    HELLO,
    NO_SESSION,
    PING,
    REJECT,
    REPLY,
    TELL,
    WELCOME,
    pack,
    wait_until,
)


def hello(**fields):
    return pack(HELLO, 0, None, {"version": [1, 0], "role": "client", **fields})


def echoes(count, flags=GREETED):
    return b"".join(message("echo", "e", "x", correlation=n, flags=flags) for n in range(count))


@pytest.mark.parametrize("greeting, most", [(None, 1), ({}, 1), ({"max_batch": 3}, 3)])
def test_frames_hold_at_most_max_batch_envelopes(node, connect, greeting, most):
    peer, sizes = connect(node), []
    if greeting is not None:
        peer.greet(**greeting)
    peer.send(echoes(30, flags=0))
    while sum(sizes) < 30:
        sizes.append(len(envelopes(peer.next_parts()[0])))
    assert max(sizes) == most


def test_envelopes_beyond_the_batch_limit_are_malformed(node, connect):
    peer = connect(node)
    batch = peer.greet(max_batch=1024)["limits"]["batch"]
    peer.send(echoes(batch + 5))
    answers = [peer.receive() for _ in range(batch + 1)]
    assert [one[2] for one in answers if one[0] == REPLY] == list(range(batch))
    assert [one[2:4] for one in answers if one[0] == ERROR] == [[None, code("malformed")]]
    peer.sync()


def test_the_sixteenth_bad_frame_closes_the_connection(node, connect):
    peer = connect(node)
    peer.greet()
    for _ in range(15):
        peer.send(b"a", b"b")
    assert peer.answer() == error("bad_frame")
    peer.sync()
    peer.send(b"a", b"b")
    peer.is_cut()


def test_a_req_socket_gets_one_message_per_hello_or_ask(node, connect):
    peer = connect(node, zmq.REQ)
    peer.greet()
    assert [peer.ask("echo", "e", "x", n, flags=GREETED) for n in range(5)] == list(range(5))


@pytest.mark.parametrize("encoded", [b"\xcf" + bytes(7) + b"\x01", b"\xd0\xff", b"\xda\x00\x01a",
                                     b"\xc4\x02\xff\x00"])
def test_a_correlation_is_echoed_byte_for_byte(node, connect, encoded):
    peer = connect(node)
    peer.send(b"\x96\x02\x00" + encoded + b"\xa4echo\xa1e\xa1x")
    assert peer.next_parts()[0].startswith(b"\x94\x03\x00" + encoded)


def test_nesting_is_limited_to_32_containers(node, connect):
    peer, value = connect(node), 0
    for _ in range(30):  # inside the envelope and its headers
        value = [value]
    assert peer.ask("echo", "e", "x", 1, headers={"a": value}) == 1
    assert peer.ask("echo", "e", "x", 1, headers={"a": [value]}) == error("malformed")


def test_the_minor_version_and_unknown_keys_are_ignored(node, connect):
    assert connect(node).greet(version=[1, 99], later={"x": 1})["cluster"] == "shardbus"


def test_hello_is_rejected_for_a_nodes_role_or_key(node, connect):
    own = connect(node).greet()["node"]
    for fields in ({"role": "node", "node": own}, {"sender": own[2]}):
        peer = connect(node)
        peer.send(hello(**fields))
        kind, _, _, body = peer.receive()
        assert (kind, body["code"], body["retry_after_ms"]) == (REJECT, code("invalid_argument"), 0)


def test_hello_with_another_sender_starts_another_session(node, connect):
    peer = connect(node)
    assert peer.greet(sender=5)["session"] != peer.greet(sender=6)["session"]


def test_a_full_node_is_busy_until_a_client_says_goodbye(connect):
    with Daemon("--sessions", "1") as small:
        first, second = connect(small.ready()), connect(small)
        first.greet()
        second.send(hello())
        kind, _, _, body = second.receive()
        assert (kind, body["code"]) == (REJECT, code("busy")) and body["retry_after_ms"] > 0
        assert second.ask("echo", "e", "x") == error("busy")
        first.send(pack(GOODBYE, 0, None))
        first.send(pack(PING, 0, None))
        assert first.receive()[0] == NO_SESSION
        second.send(hello())
        assert second.receive()[0] == WELCOME


def test_a_silent_session_ends_unless_it_is_a_client_with_an_open_ask(connect):
    address = f"tcp://127.0.0.1:{free_port()}"
    with Daemon("--ping-interval", "100ms", "--min-members", "2", listen=address) as quick:
        quick.fields["listen"] = address
        script = connect(quick)
        wait_until(lambda: script.admin("status")["held_back"], "asks wait for a second member")
        waiting, idle, worker = connect(quick), connect(quick), connect(quick)
        unanswered = message("echo", "e", "x", flags=GREETED)
        for peer, fields in ((waiting, {}), (worker, {"role": "worker"})):
            peer.send(hello(**fields) + unanswered)
            assert peer.receive()[0] == WELCOME
        assert idle.greet()["ping_ms"] == 100
        idle.is_cut()
        worker.is_cut()
        waiting.sync()


def test_a_stopping_node_says_goodbye_to_sessions_but_not_to_scripts(connect):
    with Daemon() as leaving:
        client, script = connect(leaving.ready()), connect(leaving)
        client.greet()
        assert script.ask("echo", "e", "x", 1) == 1
        leaving.send(signal.SIGTERM)
        assert client.receive() == [GOODBYE, 0, None]
        assert leaving.wait() == 0
        assert not script.socket.poll(0)


def test_a_tell_gets_no_answer_even_if_its_handler_is_missing(node, connect):
    peer = connect(node)
    peer.send(message("counter", "told", "missing", kind=TELL))
    peer.send(pack(TELL, 0, None, "counter", "told", "reset"))
    peer.send(message("counter", "told", "get", correlation="last"))
    assert peer.receive() == [REPLY, 0, "last", b"\0"]


def test_operation_ids(node, connect):
    def add(entity, operation):
        return peer.ask("counter", entity, "add", {"amount": 1}, headers={"op": operation})

    peer = connect(node)
    assert [add("once", op) for op in ("x" * 64, b"x" * 64, "", "", None)] == [1, 1, 2, 3, 4]
    assert add("other", "x" * 64) == 1
    assert add("once", "x" * 65) == error("invalid_argument")
    assert add("once", 5) == error("invalid_argument")


def test_a_node_hashes_ids_as_the_table_says(node, connect):
    peer = connect(node)
    rows = re.findall(r"^\| `(.*)` \| `(.*)` \| (\w{16}) \| (\d+) \|$", PROTOCOL, re.M)
    assert len(rows) == 8
    for entity, tag, digest, shard in rows:
        found = peer.admin("where", {"type": "counter", "id": entity.encode()})
        assert [found[key] for key in ("tag", "hash", "shard", "shard_count")] == [
            tag.encode(), digest, int(shard), 256]


def test_welcome_has_the_keys_and_limits_of_its_table(node, connect):
    table = PROTOCOL.partition("**welcome (11)**")[2].split("\n\n")[1]
    welcome = connect(node).greet("worker", features=["lifecycle", "unknown"])
    assert set(welcome) == set(re.findall(r"^\| (\w+) \|", table, re.M)[1:])
    assert welcome["features"] == ["lifecycle"]
    for name, value in welcome["limits"].items():
        assert re.search(rf"\| {value} \|.*`limits.{name}`", PROTOCOL)


def test_other_kinds_need_a_session(node, connect):
    peer = connect(node)
    for frame in (pack(PING, 0, None), pack(REPLY, 0, 1), pack(ASK, GREETED, 1, "echo", "e", "x")):
        peer.send(frame)
        assert peer.receive()[0] == NO_SESSION
    assert msgpack.unpackb(peer.call(1)) is None
