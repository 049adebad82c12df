"""A node whose answers to watches and queries a test dictates."""

import collections

import msgpack
from daemons import PATIENCE
from fake_broker import ERROR, REPLY, pack
from turn_broker import TurnBroker

WITHDRAW = 22


class WatchBroker(TurnBroker):
    def __init__(self, **options):
        super().__init__(**options)
        self.features = ["lifecycle", "calls"]
        self.waiting = collections.deque()  # of (peer, correlation, request)
        self.pages = []  # the next answers of `$node`: replies or error codes
        self.queries = []

    def wait_asked(self, count=1):
        self.wait_until(lambda: len(self.waiting) >= count, PATIENCE)

    def wait_withdrawn(self, count=1):
        self.wait_until(lambda: self.seen[WITHDRAW] == count, PATIENCE)

    def answer(self, kind, *body):
        """Answers the oldest ask of a watch, and returns its request."""
        self.wait_asked()
        peer, correlation, request = self.waiting.popleft()
        self.do(lambda: self._send(peer, [kind, 0, correlation, *body]))
        return request

    def give(self, value, cursor=b"c"):
        return self.answer(REPLY, pack([cursor, pack(value)]))

    def fail(self, error, text=""):
        return self.answer(ERROR, error.code, text)

    def _take(self, peer, envelope, size, empty):
        if envelope[0] != WITHDRAW:
            super()._take(peer, envelope, size, empty)

    def _route(self, peer, envelope, empty):
        if envelope[3] == "$watch":
            self.waiting.append((peer, envelope[2], msgpack.unpackb(envelope[-1])))
        else:
            super()._route(peer, envelope, empty)

    def _own_entity(self, type_name, entity_id, method, payload):
        if type_name != "$node":
            return super()._own_entity(type_name, entity_id, method, payload)
        self.queries.append(msgpack.unpackb(payload))
        page = self.pages.pop(0)
        return (ERROR, page, "") if isinstance(page, int) else (REPLY, pack(page))
