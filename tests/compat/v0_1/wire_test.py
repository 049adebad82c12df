"""A client and a worker that speak protocol 1.0 with only pyzmq and msgpack."""

import pytest
import zmq
from msgpack import packb, unpackb

from .harness import PATIENCE, check_shape, fields

TELL, ASK, REPLY, ERROR = 1, 2, 3, 4
HELLO, WELCOME, REJECT, NO_SESSION, GOODBYE, PING, PONG, CREDIT = range(10, 18)
WHO, HERE, TABLE = 19, 20, 31
GREETED = 1
NODE = ("a", int, int, str, str, str)


class Peer:
    def __init__(self, socket):
        self.socket = socket

    def send(self, *envelope):
        self.socket.send(packb(envelope))

    def call(self, kind, flags, correlation, type_name, method, value):
        self.send(kind, flags, correlation, type_name, b"wire", method, None, None,
                  PATIENCE * 1000 if kind == ASK else 0, 0, None, packb(value))

    def receive(self, kind):
        for _ in range(30):
            assert self.socket.poll(PATIENCE * 1000), f"timed out waiting for kind {kind}"
            envelope = unpackb(self.socket.recv())
            if envelope[0] == kind:
                return envelope
            assert envelope[0] not in (ERROR, REJECT), envelope
            if envelope[0] == PING:
                self.send(PONG, 0, None)
        raise AssertionError(f"no envelope of kind {kind} arrived")

    def hello(self, role, sender, **more):
        self.send(HELLO, 0, None, {"version": [1, 0], "role": role, "sender": sender, **more})


@pytest.fixture
def connect(broker):
    context = zmq.Context()
    peers = []

    def new_peer(kind=zmq.DEALER):
        peers.append(Peer(context.socket(kind)))
        peers[-1].socket.connect(broker.address)
        return peers[-1]

    yield new_peer
    context.destroy(linger=0)


def test_req_socket_with_the_short_envelope(connect):
    peer = connect(zmq.REQ)
    for correlation in (1, "text"):
        peer.send(ASK, 0, correlation, "counter", "req", "get")
        # Clients unpack this reply into exactly four variables.
        assert peer.receive(REPLY) == [REPLY, 0, correlation, packb(0)]


def test_without_a_handshake(connect):
    peer = connect()
    peer.send(WHO, 0, None)
    check_shape(peer.receive(HERE)[3], {"cluster": "shardbus", "cluster_id": int, "node": NODE})
    peer.call(TELL, 0, None, "counter", "add", {"amount": 2})
    peer.call(ASK, 0, 1, "counter", "get", None)
    check_shape(peer.receive(REPLY), (REPLY, 0, 1, packb(2)))
    peer.call(ASK, 0, 2, "counter", "missing", None)
    check_shape(peer.receive(ERROR), (ERROR, 0, 2, 3, str))


def test_refusals(connect):
    forgotten, foreign = connect(), connect()
    forgotten.call(ASK, GREETED, 1, "echo", "say", None)
    assert forgotten.receive(NO_SESSION)
    foreign.hello("client", 1, cluster="other")
    check_shape(foreign.receive(REJECT)[3], {"code": 15, "text": str, "retry_after_ms": int})


def test_client_session(connect):
    peer = connect()
    peer.hello("client", 2, table=True)
    welcome = peer.receive(WELCOME)[3]
    check_shape(welcome, {"node": NODE, "cluster": "shardbus", "credit": (int, int),
                          "ping_ms": 2000, **fields(int, "session cluster_id")})
    limits = {"frame_bytes": 1048576, "batch": 1024, "id_bytes": 256, "payload_bytes": 1044480}
    assert all(welcome["limits"][name] >= least for name, least in limits.items())
    check_shape(peer.receive(TABLE)[3:], ([NODE], (int, int, int), [int], [(str, int, list)]))
    peer.socket.send(b"".join(packb([ASK, GREETED, n, "kv", b"batch", "get"]) for n in (1, 2)))
    assert [peer.receive(REPLY)[2:4] for _ in range(2)] == [[1, packb(None)], [2, packb(None)]]
    peer.send(PING, 0, None)
    assert peer.receive(PONG)


def test_worker_session(broker, connect):
    worker, client = connect(), connect()
    worker.hello("worker", 3, types=[["raw", 4]], credit=[4, 1 << 20])
    check_shape(worker.receive(WELCOME)[3], {"worker_lease_ms": int})
    broker.ctl("wait", "--type", "raw")
    for number in range(1, 10):  # more than the initial credit
        client.call(ASK, 0, number, "raw", "negate", number)
        ask = worker.receive(ASK)
        assert ask[3:6] == ["raw", b"wire", "negate"]
        worker.send(REPLY, 0, ask[2], packb(-unpackb(ask[11])))
        worker.send(CREDIT, 0, None, number + 4, (number + 1) << 20)
        assert client.receive(REPLY)[2:4] == [number, packb(-number)]
    worker.send(GOODBYE, 0, None)
