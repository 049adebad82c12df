"""A node that says only what a test tells it to."""

import contextlib
import io
import itertools

import msgpack
import zmq
from ports import free_port
from raw_peer import DRAIN, FIN, HELLO, PING, PONG, WELCOME

OFFER, INVOKE, ACTIVATE, DEACTIVATE, CANCEL, COMPLETED, EFFECT = range(73, 80)
DROP = 84
FEATURES = ["lifecycle", "durable", "transfer", "calls", "workers", "close"]
PATIENCE_MS = 60_000


class MockNode(contextlib.ExitStack):
    """Its port refuses connections until `listen`. It speaks to the peer of the latest `hello`."""

    def __init__(self):
        super().__init__()
        self.address = f"tcp://127.0.0.1:{free_port()}"
        self.socket = self.enter_context(self.enter_context(zmq.Context()).socket(zmq.ROUTER))
        self.socket.linger = 0
        self._untaken, self._peer, self._turns = [], None, itertools.count(1)

    def listen(self):
        self.socket.bind(self.address)
        return self

    def say(self, *envelopes):
        """A number stands for an envelope without a body. All share one frame."""
        self.socket.send_multipart([self._peer, b"".join(
            msgpack.packb([one, 0, None] if isinstance(one, int) else one) for one in envelopes)])

    def take(self, *kinds):
        """Waits for the next envelope of one of these kinds."""
        while not (found := [one for one in self._untaken if one[1][0] in kinds]):
            assert self.socket.poll(PATIENCE_MS), f"none of {kinds} after {self._untaken}"
            peer, frame = self.socket.recv_multipart()
            self._untaken += [(peer, one) for one in msgpack.Unpacker(io.BytesIO(frame))]
        self._untaken.remove(found[0])
        peer, envelope = found[0]
        if envelope[0] == HELLO:
            if peer == self._peer:  # a repeat
                return self.take(*kinds)
            self._peer = peer
        return envelope

    def has(self, kind):
        """Whether the peer has sent one, once it has read all that was sent to it."""
        for _ in range(2):
            self.say(PING)
            self.take(PONG)
        return any(envelope[0] == kind for _, envelope in self._untaken)

    def hello(self):
        return self.take(HELLO)[3]

    def welcome(self, credit=1000, features=FEATURES):
        self.say([WELCOME, 0, None, {
            "session": 1, "node": ["mock", 1, 1, "", "", ""], "cluster": "shardbus",
            "ping_ms": 0, "credit": [credit, 1 << 30], "features": features}])

    def accept(self, credit=1000, features=FEATURES):
        """On a busy machine, the peer may have given up its first connection by now."""
        while (envelope := self.take(HELLO, PONG))[0] == HELLO:
            hello = envelope[3]
            self.welcome(credit, features)
            self.say(PING)
        return hello

    def drain(self, *following, last_host=False):
        self.say([DRAIN, 0, None, True] if last_host else DRAIN, *following)
        self.take(FIN)

    def start(self, kind, type_name, activation, *rest):
        self.say([kind, 0, None, next(self._turns), activation, type_name, b"%d" % activation,
                  *rest])

    def turn(self, *turn):
        self.start(*turn)
        ((_, outcome, data),) = self.take(COMPLETED)[3]
        assert outcome == 0, data
