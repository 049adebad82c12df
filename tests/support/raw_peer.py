"""Peers of a broker that speak raw frames, right or wrong."""

import contextlib
import io
import os
import random
import socket
import threading
import time

import msgpack
import zmq
from daemons import SHADOW, SLOWER
from waiting import wait_until  # noqa: F401  (tests import it from here, too)
from zmq.utils.monitor import recv_monitor_message

GREETED = 1
TELL, ASK, REPLY, ERROR, HELLO, WELCOME, REJECT, NO_SESSION = 1, 2, 3, 4, 10, 11, 12, 13
PING, PONG, CREDIT, LINK, WHO, HERE = 15, 16, 17, 18, 19, 20
GOODBYE, DRAIN, FIN, FIN_ACK, DONE = 14, 23, 24, 25, 26
PATIENCE = 20.0 * SLOWER
GREETING = (b"\xff" + bytes(8) + b"\x7f" + b"\x03\x00" + b"NULL".ljust(20, b"\0") + bytes(32))
READY = b"\x04\x1c\x05READY\x0bSocket-Type\x00\x00\x00\x06DEALER"


def pack(*envelope):
    return msgpack.packb(list(envelope), use_bin_type=True)


def ask(correlation, entity="x", method="echo", payload=b"\xc0", type_name="echo", flags=0):
    return pack(ASK, flags, correlation, type_name, entity.encode(), method, None, None, 10000, 0,
                None, payload)


def tell(entity="x", method="echo", payload=b"\xc0", type_name="echo", flags=0):
    return pack(TELL, flags, None, type_name, entity.encode(), method, None, None, 0, 0, None,
                payload)


def resident(pid):
    """Gives the resident memory of a process in bytes, without the shadow of a sanitizer."""
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        for line in status:
            if line.startswith("VmRSS:"):
                return (int(line.split()[1]) << 10) // SHADOW
    raise AssertionError("no VmRSS")


def descriptors(pid):
    """Gives how many files and sockets a process has open."""
    return len(os.listdir(f"/proc/{pid}/fd"))


def closed_by_other(connection, patience=PATIENCE):
    """Reads until the other side closes a TCP connection; gives what came. Fails if it does not."""
    connection.settimeout(patience)
    got = b""
    with contextlib.suppress(ConnectionResetError):
        while True:
            part = connection.recv(65536)
            if not part:
                break
            got += part
    return got


def tcp(address):
    host, port = address.removeprefix("tcp://").rsplit(":", 1)
    return socket.create_connection((host, int(port)), PATIENCE)


def zmtp(address):
    """Opens a TCP connection that has greeted as a DEALER."""
    connection = tcp(address)
    connection.sendall(GREETING + READY)
    got = b""
    while b"READY" not in got:
        part = connection.recv(4096)
        assert part, "closed in the handshake"
        got += part
    return connection


class RawPeer:
    """A DEALER, or another socket, that sends what it is told to. Use as a context manager."""

    def __init__(self, address, kind=zmq.DEALER, **options):
        self.context = zmq.Context()
        self.socket = self.context.socket(kind)
        self.socket.linger = 0
        for name, value in options.items():
            self.socket.setsockopt(getattr(zmq, name), value)
        self.monitor = self.socket.get_monitor_socket(
            zmq.EVENT_DISCONNECTED | zmq.EVENT_HANDSHAKE_FAILED_NO_DETAIL
            | zmq.EVENT_HANDSHAKE_FAILED_PROTOCOL | zmq.EVENT_HANDSHAKE_FAILED_AUTH)
        self.socket.connect(address)
        self._left = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.disable_monitor()
        self.monitor.close()
        self.socket.close()
        self.context.term()

    def send(self, *parts, **more):
        self.socket.send_multipart(list(parts), **more)

    def next_parts(self, patience=PATIENCE):
        assert self.socket.poll(int(patience * 1000)), f"nothing came in {patience} s"
        return self.socket.recv_multipart()

    def receive(self, *kinds, patience=PATIENCE):
        """Gives the next envelope of one of the kinds (all but CREDIT and PING, if none)."""
        deadline = time.monotonic() + patience
        while True:
            while self._left:
                envelope = self._left.pop(0)
                if envelope[0] == PING:
                    self.send(pack(PONG, 0, None))
                if envelope[0] in kinds or not kinds and envelope[0] not in (PING, CREDIT):
                    return envelope
            parts = self.next_parts(max(0.0, deadline - time.monotonic()))
            unpacker = msgpack.Unpacker(raw=False, unicode_errors="replace",
                                        max_buffer_size=4 << 20)
            unpacker.feed(parts[-1])
            self._left = list(unpacker)

    def is_cut(self, patience=PATIENCE):
        """Waits until the connection is closed."""
        assert self.monitor.poll(int(patience * 1000)), f"still connected after {patience} s"
        return recv_monitor_message(self.monitor)["event"]

    def greet(self, role="client", **more):
        fields = {"version": [1, 0], "role": role, "sender": random.randint(1, 2**53 - 1), **more}
        self.send(pack(HELLO, 0, None, fields))
        answer = self.receive(WELCOME, REJECT)
        assert answer[0] == WELCOME, answer
        return answer[3]

    def call(self, correlation, **more):
        """Asks, and gives the payload of the reply."""
        self.send(ask(correlation, **more))
        answer = self.receive(REPLY, ERROR, NO_SESSION)
        assert answer[0] == REPLY and answer[2] == correlation, answer
        return answer[3]

    def nothing_more(self):
        """Checks that no answer is on its way: what is asked now is answered first."""
        self.send(ask("nothing-more", payload=b"\x01"))
        answer = self.receive()
        assert answer[:3] == [REPLY, 0, "nothing-more"], answer


class NoReply(AssertionError):
    """An ask ended in an error, a disconnect or silence."""


def ask_or_raise(address, type_name, entity, method, payload=None, patience=PATIENCE):
    """Asks over a new connection, and gives the reply. Raises NoReply.

    Starting shardbusctl for each ask takes ten times the CPU.
    """
    what = f"{method} of {type_name}/{entity} at {address}"
    with RawPeer(address) as peer:
        peer.send(ask(1, entity, method, msgpack.packb(payload), type_name))
        poller = zmq.Poller()
        for source in (peer.socket, peer.monitor):
            poller.register(source, zmq.POLLIN)
        if peer.socket not in dict(poller.poll(patience * 1000)):
            raise NoReply(f"{what}: disconnected, or no answer in {patience} s")
        answer = msgpack.Unpacker(io.BytesIO(peer.next_parts()[-1])).unpack()
    if answer[0] != REPLY:
        raise NoReply(f"{what}: {answer}")
    return msgpack.unpackb(answer[3] or b"\xc0")


def ask_once(address, type_name, entity, method, payload=None, patience=PATIENCE):
    """As `ask_or_raise`, for polling and loops: gives None instead of raising."""
    with contextlib.suppress(NoReply):
        return ask_or_raise(address, type_name, entity, method, payload, patience)
    return None


class FakeNode:
    """The front door of a node that answers asks as `answer(method, number)` says: with the kind of
    an envelope and what it has behind the correlation. `number` counts the asks of that method."""

    FIELDS = {"session": 1, "cluster": "shardbus", "cluster_id": 1, "credit": [64, 1 << 20],
              "ping_ms": 2000,  # the node's key is made of its name and incarnation
              "node": ["node-a", 1700000000000000, 3238988543385071, "", "", ""]}

    def __init__(self, answer):
        self._answer = answer
        self._asked = {}
        self._over = threading.Event()
        self._context = zmq.Context()
        self._socket = self._context.socket(zmq.ROUTER)
        self._socket.linger = 0
        self.address = f"tcp://127.0.0.1:{self._socket.bind_to_random_port('tcp://127.0.0.1')}"
        self._thread = threading.Thread(target=self._serve, daemon=True)

    def __enter__(self):
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._over.set()
        self._thread.join()
        self._context.destroy()

    def _serve(self):
        while not self._over.is_set():
            if not self._socket.poll(20):
                continue
            peer, *_, frame = self._socket.recv_multipart()
            unpacker = msgpack.Unpacker(raw=False)
            unpacker.feed(frame)
            while unpacker.tell() < len(frame):
                items = unpacker.read_array_header()
                kind, _ = unpacker.unpack(), unpacker.unpack()
                begin = unpacker.tell()
                unpacker.skip()
                correlation = frame[begin:unpacker.tell()]  # goes back byte for byte
                body = [unpacker.unpack() for _ in range(items - 3)]
                if kind == HELLO:
                    self._send(peer, correlation, WELCOME, self.FIELDS)
                elif kind == ASK:
                    method = body[2]
                    self._asked[method] = self._asked.get(method, 0) + 1
                    self._send(peer, correlation, *self._answer(method, self._asked[method]))

    def _send(self, peer, correlation, kind, *body):
        packer = msgpack.Packer()
        start = packer.pack_array_header(3 + len(body)) + packer.pack(kind) + packer.pack(0)
        rest = b"".join(packer.pack(one) for one in body)
        self._socket.send_multipart([peer, start + correlation + rest])
