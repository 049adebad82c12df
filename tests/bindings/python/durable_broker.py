"""A TurnBroker with the `durable` feature."""

import collections

import msgpack
from fake_broker import ASK, ERROR, REPLY, TELL
from turn_broker import COMPLETED, DONE, TurnBroker

EFFECT, PART = 79, 80
Changes = collections.namedtuple("Changes", "version state events erase tells reminders replies")


class DurableBroker(TurnBroker):
    def __init__(self, **options):
        super().__init__(**options)
        self.features = ["lifecycle", "durable"]
        self.order = []
        self.excess = collections.defaultdict(bytes)

    def changes(self, turn):
        assert self.outcome(turn) == DONE, self.reports[turn]
        data = self.reports[turn][1]
        return data and Changes(*msgpack.unpackb(self.excess[turn] + data)[:len(Changes._fields)])

    def _take(self, peer, envelope, size, empty):
        if envelope[0] in (TELL, ASK, REPLY, ERROR, COMPLETED, EFFECT):
            self.order.append(envelope[0])
        if envelope[0] == PART:
            self.excess[envelope[3]] += envelope[4]
        elif envelope[0] != EFFECT:
            super()._take(peer, envelope, size, empty)

    def _take_counted(self, peer, session, envelope, size, empty):
        if envelope[0] in (TELL, ASK):
            super()._take_counted(peer, session, envelope, size, empty)
