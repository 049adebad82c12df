"""Routing ids, repeated handshakes, restarts and duplicate nodes."""

import signal

import pytest
import zmq
from daemons import Daemon, free_port
from keyed import Keys
from raw_peer import (
    ASK,
    ERROR,
    GREETED,
    HELLO,
    NO_SESSION,
    PING,
    PONG,
    REJECT,
    REPLY,
    RawPeer,
    ask,
    descriptors,
    pack,
    wait_until,
)
from rig import (
    ONE,
    PATIENT,
    code,
    error,
    fixture_rig,  # noqa: F401
    message,
    node_info,
    sized,
    wait_for_descriptors,
)

JOIN = 57


def test_restarts_and_twins_with_a_fixed_identity_leave_nothing_behind(rig):
    node = rig.node("a")
    client = rig.client(node)
    client.call(1)
    before = descriptors(node.process.pid)
    with RawPeer(node.address, IDENTITY=b"kiosk") as first:
        first.send(ask(1))
        assert first.receive()[3] == code("identity_set")
        for number in range(60):  # libzmq gives a twin no route, so it gets no answer
            with RawPeer(node.address, IDENTITY=b"kiosk", IMMEDIATE=1) as twin:
                twin.send(message("counter", "c", "add", ONE))
                client.call(number)
    wait_for_descriptors(node, before)
    assert client.ask("counter", "c", "get") == 0


def test_no_answer_shows_a_routing_id(rig):
    """Whoever knew its own id could claim the next one, which aborts libzmq."""
    node, number = rig.node("a"), 0x5A17C3E9
    with RawPeer(node.address, IDENTITY=b"\0" + number.to_bytes(4, "big")) as client:
        frames = []
        for parts in ([pack(HELLO, 0, None, {"version": [1, 0], "role": "client"})], [ask(1)],
                      [b"\xc1"], [b"a", b"b"], [message("$node", "", "status")],
                      [message("$node", "", "metrics")], [message("$node", "", "traffic")]):
            client.send(*parts)
            frames += client.next_parts()
    shown = b"".join(frames) + "\n".join(node.lines()).encode()
    for order in ("big", "little"):
        value = int.from_bytes(number.to_bytes(4, "big"), order)
        for form in (number.to_bytes(4, order), b"%d" % value, b"%x" % value):
            assert form not in shown


def test_an_ask_of_a_session_from_before_a_restart_runs_once_after_the_handshake(rig):
    address = f"tcp://127.0.0.1:{free_port()}"
    with Daemon("--name", "a", listen=address) as first:
        client = rig.client(first.ready())
        old = client.greet()["session"]
    client.is_cut()
    rig.node("a", listen=address)
    client.send(message("counter", "c", "add", ONE, flags=GREETED))
    assert client.receive()[0] == NO_SESSION
    assert client.greet()["session"] != old
    assert client.ask("counter", "c", "add", ONE, flags=GREETED) == 1


def test_a_restarted_node_ends_the_asks_and_sessions_of_its_predecessor(rig):
    a, address = rig.node("a", *PATIENT), f"tcp://127.0.0.1:{free_port()}"
    b = rig.node("b", *PATIENT, "--ping-interval", "30s", seed=a, listen=address)
    client, worker = rig.client(a), rig.client(b)
    old = worker.greet("worker", types=[["job", 1]], credit=[10, 1 << 20])["node"]
    wait_until(lambda: client.admin("where", {"type": "job", "id": b"j"}).get("owner"), "a host")
    client.send(message("job", "j", "run", left=600_000))
    worker.receive(ASK)
    b.send(signal.SIGKILL)
    b.wait()
    rig.node("b", *PATIENT, seed=a, listen=address)
    assert client.answer() == error("unknown_outcome")
    wait_until(lambda: client.admin("status")["up"] == 2, "b is a member again")
    assert client.admin("status", node="b")["incarnation"] > old[1]
    with RawPeer(a.fields["peer"]) as ghost:
        for info in (old, node_info("b", old[1] - 1, address)):
            ghost.send(pack(HELLO, 0, None, {"version": [1, 0], "role": "node",
                                             "cluster": "shardbus", "node": info}))
            assert ghost.receive(REJECT)[3]["code"] == code("stale_incarnation")
    client.nothing_more()


def test_a_second_process_with_the_name_of_a_member_is_refused(rig):
    a = rig.node("a", *PATIENT)
    b, client = rig.node("b", *PATIENT, seed=a), rig.client(a)
    client.pin("counter", "c", "b")
    assert client.ask("counter", "c", "add", ONE) == 1
    with Daemon("--name", "b", "--seeds", a.address, *PATIENT) as copy:
        copy.wait_for_log("duplicate_node")
        assert client.admin("status", node="b")["listen"] == b.address
        assert client.ask("counter", "c", "add", ONE) == 2


def test_repeated_hellos_give_one_session_and_one_window_of_credit(rig):
    client = rig.client(rig.node("a", "--client-credit", "16"))
    welcomes = [client.greet(sender=7) for _ in range(5)]
    assert all(one["session"] == welcomes[0]["session"] for one in welcomes)
    assert [one["credit"][0] for one in welcomes] == [16] * 5
    client.send(b"".join(ask(number, flags=GREETED) for number in range(32)))
    answers = {one[2]: one for one in (client.receive(REPLY, ERROR) for _ in range(32))}
    assert [answers[number][0] for number in range(32)] == [REPLY] * 16 + [ERROR] * 16
    assert client.admin("status")["sessions"] == 1


@pytest.mark.full
@pytest.mark.parametrize("seconds", sized(2.5, 60))
def test_a_paused_node_keeps_the_sessions_of_clients_that_went_on_pinging(rig, seconds):
    node = rig.node("a", *PATIENT, "--ping-interval", "500ms")
    clients = [rig.client(node) for _ in range(20)]
    for client in clients:
        client.greet()
    for client in clients:
        client.send(pack(PING, 0, None))
    for client in clients:
        client.receive(PONG)
    node.send(signal.SIGSTOP)
    for _ in range(int(seconds * 2)):
        assert not clients[0].socket.poll(500)
        for client in clients:
            client.send(pack(PING, 0, None))
    node.send(signal.SIGCONT)
    for client in clients:
        client.send(ask(1, flags=GREETED))
    assert [client.receive(REPLY, NO_SESSION)[0] for client in clients] == [REPLY] * 20


def test_a_routing_id_does_not_get_an_unknown_key_past_the_handshake(rig, tmp_path):
    keys, identity = Keys(tmp_path), b"\0\x01\x02\x03\x04"
    node = rig.node("a", *keys.options())
    with keys.peer(node.address, keys.make("stranger"), IDENTITY=identity) as stranger:
        stranger.send(message("counter", "c", "add", ONE))
        assert stranger.is_cut() == zmq.EVENT_HANDSHAKE_FAILED_AUTH
        with keys.peer(node.address, IDENTITY=identity) as client:  # the id is still free
            assert client.call(1, entity="c", method="get", type_name="counter") == b"\0"


def test_a_client_key_cannot_speak_as_a_node(rig, tmp_path):
    keys = Keys(tmp_path)
    node = rig.node("a", *keys.options())
    as_node = {"version": [1, 0], "role": "node", "cluster": "shardbus", "node": node_info("b", 1)}
    with keys.peer(node.fields["peer"]) as peer:
        peer.send(pack(HELLO, 0, None, as_node))
        assert peer.is_cut() == zmq.EVENT_HANDSHAKE_FAILED_AUTH
    node.wait_for_log("reason=not_a_node_key")
    with keys.peer(node.address) as client:
        own = client.greet()["node"]
        for fields in (as_node, {"version": [1, 0], "role": "client", "sender": own[2]}):
            client.send(pack(HELLO, 0, None, fields))
            assert client.receive()[0] == REJECT
        client.send(pack(JOIN, 0, "join", "shardbus", as_node["node"], [], []))
        assert client.receive()[:4] == [ERROR, 0, "join", code("not_authorised")]
    assert keys.ctl_json("status", node=node.address)["members"] == 1
