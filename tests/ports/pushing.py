"""Senders to the PULL port, some of which speak ZMTP by themselves."""

import socket

import msgpack
import zmq
from plain import TIMEOUT

ADD = [b"counter", b"c", b"add", msgpack.packb({"amount": 1})]
GREETING = (b"\xff" + bytes(8) + b"\x7f\x03\x01NULL").ljust(64, b"\0")  # of ZMTP 3.1
READY = b"\x04\x1a\x05READY\x0bSocket-Type\0\0\0\x04PUSH"


def frame(kind, body):
    return bytes([kind, len(body)]) + body


RAW_ADD = b"".join(map(frame, (1, 1, 1, 0), ADD))


def connect_raw(daemon, field="pull"):
    port = int(daemon.fields[field].rpartition(":")[2])
    return socket.create_connection(("127.0.0.1", port), TIMEOUT)


def read_to_end(raw):
    while raw.recv(1024):
        pass


def connect_once(sockets, daemon, **options):
    """Gives a socket that has finished its handshake, and that cannot send once it is cut."""
    sender = sockets.push(daemon, immediate=True, reconnect_ivl=-1, **options)
    assert sender.poll(TIMEOUT * 1000, zmq.POLLOUT)
    return sender
