"""A FakeBroker with the `lifecycle` feature, which sends exactly the turns that a test dictates."""

import contextlib
import itertools

import msgpack
from fake_broker import ASK, ERROR, NODE, REPLY, TELL, WELCOME, FakeBroker, pack

INVOKE, ACTIVATE, DEACTIVATE, CANCEL, COMPLETED = range(74, 79)
DONE, FAILED, SKIPPED, INACTIVE, EXPIRED = range(5)


class TurnBroker(FakeBroker):
    def __init__(self, **options):
        super().__init__(**options)
        self.features = ["lifecycle"]
        self.deduplicates = True
        self.reports = {}  # turn -> (outcome, data), in order of arrival
        self.times = {}  # turn -> microseconds, with the `slots` feature
        self.releases = []  # turns
        self.answers = {}  # turn -> {index of the call: value, or ("error", code)}
        self.messages = []  # (method, time_left_ms, headers) of the tells and asks received
        self.advice = []  # further elements of the errors below
        self.errors = []  # codes with which the next asks fail
        self.activation, self.id = 7, b"p"  # of the next turns
        self._frame = None
        self._turns = itertools.count(1)

    def invoke(self, method, *payloads, concurrent=False, left=0, headers=None):
        turn = next(self._turns)
        calls = [[[NODE[2], turn * 1000 + index], method, left, headers, pack(payload)]
                 for index, payload in enumerate(payloads or [None])]
        return self._turn(INVOKE, turn, concurrent, calls)

    def activate(self, state):
        return self._turn(ACTIVATE, next(self._turns), pack(state))

    def deactivate(self, reason):
        return self._turn(DEACTIVATE, next(self._turns), reason)

    def cancel(self, discard=False):
        self.send_to_all(pack([CANCEL, 0, None, 7, discard]))

    def outcome(self, turn):
        self.wait_until(lambda: turn in self.reports)
        return self.reports[turn][0]

    def state(self, turn):
        assert self.outcome(turn) == DONE
        return self.reports[turn][1] and msgpack.unpackb(self.reports[turn][1])

    def replies(self, turn):
        self.outcome(turn)
        return [value for _, value in sorted(self.answers.get(turn, {}).items())]

    @contextlib.contextmanager
    def one_frame(self):
        self._frame = frame = []
        yield
        self._frame = None
        self.send_to_all(b"".join(frame))

    def _turn(self, kind, turn, *rest):
        send = self.send_to_all if self._frame is None else self._frame.append
        send(pack([kind, 0, None, turn, self.activation, "probe", self.id, *rest]))
        return turn

    def _send(self, peer, envelope, empty=False):
        if envelope[0] == WELCOME:
            envelope[3]["features"] = self.features
        super()._send(peer, envelope, empty)

    def _take(self, peer, envelope, size, empty):
        kind, _, correlation, *body = envelope
        if kind == COMPLETED:
            for turn, _ in body[1] if body[1:] else ():
                assert turn not in self.releases and turn not in self.reports
                self.releases.append(turn)
            for turn, outcome, data, *time in body[0]:
                assert turn not in self.reports
                self.times.update(zip([turn], time))
                self.reports[turn] = [outcome, data]
        elif kind in (REPLY, ERROR):
            turn, index = divmod(correlation[1], 1000)
            value = msgpack.unpackb(body[0]) if kind == REPLY else ("error", body[0])
            self.answers.setdefault(turn, {})[index] = value
        elif kind in (TELL, ASK) and body[0] != "$node":
            self.messages.append((body[2], body[5], body[7] or {}))
        super()._take(peer, envelope, size, empty)

    def _own_entity(self, type_name, entity_id, method, payload):
        if type_name == "$node":
            return REPLY, pack(self.deduplicates)
        if self.errors:
            return ERROR, self.errors.pop(0), "", *self.advice
        return super()._own_entity(type_name, entity_id, method, payload)
