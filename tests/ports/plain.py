"""Brokers with topics and both ports, and the plain sockets that connect to them."""

import time

import msgpack
import zmq
from cluster import PATIENT
from daemons import PATIENCE, SLOWER

TIMEOUT = PATIENCE * SLOWER
ANY = "tcp://127.0.0.1:0"


def flags(store="memory", pull=ANY, pub=ANY):
    return (*PATIENT, "--store", store, "--builtin-topic", "true", "--pull-listen", pull,
            "--pub-listen", pub, "--pub-type", "topic")


def curve(keys, key):
    return {"curve_publickey": key.public.encode(), "curve_secretkey": key.secret.encode(),
            "curve_serverkey": keys.node.public.encode()}


class Sockets:
    def __init__(self, context):
        self.context, self._open = context, []

    def connect(self, kind, address, **options):
        socket = self.context.socket(kind)
        self._open.append(socket)
        socket.rcvtimeo = socket.sndtimeo = TIMEOUT * 1000
        for name, value in options.items():
            setattr(socket, name, value)
        socket.connect(address)
        return socket

    def push(self, daemon, **options):
        return self.connect(zmq.PUSH, daemon.fields["pull"], **options)

    def sub(self, daemon, prefix="topic/", **options):
        return Subscriber(self.connect(zmq.SUB, daemon.fields["pub"], **options), prefix)


class Subscriber:
    """It is subscribed once it is made. `run` and `count` are those of the last heartbeat."""

    def __init__(self, socket, prefix):
        self.socket, self.events, self.run, self.count = socket, [], None, None
        socket.subscribe(prefix)
        socket.subscribe("$heartbeat/topic/")
        self.read_until(lambda: self.run)

    def read_until(self, condition):
        # Heartbeats keep the socket's own timeout from ever running out.
        deadline = time.monotonic() + TIMEOUT
        while not condition():
            topic, cursor, body = self.socket.recv_multipart()
            if topic.startswith(b"$"):
                self.run, self.count = cursor, msgpack.unpackb(body)
                assert time.monotonic() < deadline, f"only {len(self.events)} events have arrived"
            else:
                self.events.append((topic.decode(), cursor.decode(), msgpack.unpackb(body)))
                deadline = time.monotonic() + TIMEOUT

    def values(self, count):
        self.read_until(lambda: len(self.events) >= count)
        return [value for _, _, value in self.events]


def push(socket, values, topic="news"):
    for value in values:
        socket.send_multipart([b"topic", topic.encode(), b"publish", msgpack.packb(value)])


def stored(node, topic="news", after="oldest"):
    """Gives all events of a topic after a position."""
    events = []
    entity = node.client.entity("topic", topic)
    while page := entity.history(after=after, limit=1000, timeout=TIMEOUT):
        events += page
        after = page[-1].revision
    return events


def values(node, topic="news", after="oldest"):
    return [one.event for one in stored(node, topic, after)]
