"""What a session sends: the queue that waits for credit, and the frames. Pure."""

from __future__ import annotations

import collections
from collections.abc import Callable
from typing import Any

from .. import wire
from ..call import Call, cannot_deduplicate
from ..error_table import Cancelled, Expired, NotAuthorised, StaleOwner, UnknownOutcome
from ..errors import ShardbusError
from .answer_backlog import AnswerBacklog
from .open_asks import OpenAsks
from .tell_ledger import SentTells, refuse

FLUSH_BYTES = 64 << 10


class Free(bytes):
    """An envelope that waits in the queue like others but costs no credit."""


class Outbox:
    """The session decides when sending is allowed. Methods that send get its WELCOME."""

    def __init__(self, answers: AnswerBacklog, counters: collections.Counter[str],
                 peer: Callable[[], str]) -> None:
        self.asks = OpenAsks()
        self.tells = SentTells()
        self.epoch = 0  # changes when a session begins or ends
        self.flushed = 0  # messages that left the queue, ever
        self.replies_sent = 0  # ever
        self.tell_bytes = 0  # payloads of those that wait
        # Correlations of asks, tells as Call, answers of a worker as bytes.
        self.waiting: collections.deque[int | Call | bytes] = collections.deque()
        self.ready: collections.deque[bytes] = collections.deque()  # for the next frames
        self.may_withdraw = False  # the node has the `calls` feature
        self.holds_calls = False  # they could overtake those of a closing session
        self.is_closing = False  # it belongs to such a session
        self._answers = answers
        self._counters = counters
        self._peer = peer
        self.pack = wire.packer()
        self._granted = (0, 0)
        self._count = self._bytes = 0  # spent

    @property
    def unsent_replies(self) -> int:
        return sum(type(item) is bytes for item in self.waiting)

    def session_opened(self, credit: tuple[int, int]) -> None:
        self.epoch += 1
        self._granted, self._count, self._bytes = credit, 0, 0
        self.ready.clear()
        if self.holds_calls:
            self.waiting = collections.deque(
                sorted(self.waiting, key=lambda item: type(item) is not bytes))

    def session_lost(self, why: str) -> None:
        """What was sent and has no answer may have happened; calls that were not sent stay."""
        self.epoch += 1
        self.tells.lose(self._peer(), why)
        self.asks.fail_all(self.asks.sent, UnknownOutcome, why)
        self._drop_answers(bytes)

    def move_sent(self, closing: Outbox) -> None:
        """Passes on what was sent. Unsent calls and replies stay, for the next node."""
        self.epoch += 1
        closing.is_closing, closing.may_withdraw = True, self.may_withdraw
        closing.tells, self.tells = self.tells, closing.tells
        closing.ready.extend(self.ready)
        self.ready.clear()
        self.asks.move_sent(closing.asks)
        for call, _ in closing.asks.sent.values():
            if call.handle is not None and call.handle.outbox is self:
                call.handle.outbox = closing
        self._drop_answers(Free)  # fences and reports mean nothing to another node

    def _drop_answers(self, kind: type[bytes]) -> None:
        sizes = [len(item) for item in self.waiting if isinstance(item, kind)]
        self._drop_waiting(kind)
        self._answers.change(-len(sizes), -sum(sizes))
        self._answers.confirm(self._answers.overdrawn)

    def grant(self, credit: tuple[int, int]) -> None:
        self._granted = (max(self._granted[0], credit[0]), max(self._granted[1], credit[1]))

    def add(self, call: Call) -> None:
        if call.done is None:
            self.waiting.append(call)
            self.tell_bytes += len(call.payload)
            return
        self.waiting.append(self.open_ask(call))

    def open_ask(self, call: Call) -> int:
        """Returns its correlation, and does not queue it."""
        number = self.asks.add(call)
        if call.handle is not None:
            call.handle.outbox, call.handle.correlation = self, number
        return number

    def send_run(self, source: collections.deque[Any], now: float, welcome: wire.Welcome) -> int:
        """Moves a run of calls from the head of `source` into frames. Returns their payload size.

        This equals `add` and `flush` for each, at a fraction of the cost. It stops at an item that
        needs a decision: no call, a repeated or late one, an entity's, or one beyond the limits.
        """
        if self.waiting or self.holds_calls:
            return 0
        asks, pack, ready, tells = self.asks, self.pack, self.ready, self.tells
        count, size = self._count, self._bytes
        most_count, most_size = self._granted
        most_payload, payload_bytes = welcome.payload_bytes, 0
        try:
            while source and count < most_count and type(call := source[0]) is Call:
                (name, entity_id, method, payload, deadline, done, headers, _, repeats, origin,
                 handle, batch) = call
                deadline = None if done is None else deadline
                left = 0 if deadline is None else int((deadline - now) * 1000)
                if (repeats or origin or len(payload) > most_payload
                        or (handle is not None and handle.cancelled)
                        or (deadline is not None and not 0 < left <= wire.TIME_LEFT_MS)):
                    break
                number = None if done is None else asks.newest + 1
                envelope = pack((2 if number else 1, wire.FLAG_GREETED, number, name, entity_id,
                                 method, None, None, left, 0, headers, payload))
                if size + len(envelope) > most_size:
                    break
                if number is None:
                    tells.add(batch)
                else:
                    asks.newest, asks.sent[number] = number, (call, tells.total)
                    if handle is not None:
                        handle.outbox, handle.correlation = self, number
                    if deadline is not None and deadline < asks.soonest:
                        asks.soonest = deadline
                source.popleft()
                ready.append(envelope)
                count += 1
                size += len(envelope)
                payload_bytes += len(payload)
        except (TypeError, ValueError, OverflowError):
            pass  # the call cannot be encoded, and `flush` will say so
        self.flushed += count - self._count
        self._count, self._bytes = count, size
        return payload_bytes

    def add_answer(self, envelope: bytes) -> bool:
        """Sends it if it has credit and need not wait for calls. False: it was queued."""
        if ((not self.waiting or self.holds_calls) and type(envelope) is bytes
                and self._spend(envelope)):
            self.flushed += 1
            self.replies_sent += 1
            return True
        self.queue_answer(envelope)
        return False

    def holds_only_others(self, activation: int) -> bool:
        """True if calls await a FIN_ACK, and nothing that waits can be from this activation."""
        def may_be_own(item: int | Call | bytes) -> bool:
            call = self.asks.unsent.get(item) if isinstance(item, int) else item
            if not isinstance(call, Call):
                return type(call) is bytes
            return call.origin is None or (call.origin.epoch == self.epoch
                                           and (call.headers or {}).get("$act") == activation)

        return self.holds_calls and not any(map(may_be_own, self.waiting))

    def queue_answer(self, envelope: bytes) -> None:
        self.waiting.append(envelope)
        self._answers.change(1, len(envelope))

    def send_now(self, envelope: bytes) -> None:
        """Overdraws the credit if necessary: a durable turn's report must not overtake it."""
        self.replies_sent += 1
        self.ready.append(envelope)
        self._count += 1
        self._bytes += len(envelope)
        if self._bytes > self._granted[1]:
            self._answers.overdraw(len(envelope))

    def flush(self, now: float, welcome: wire.Welcome) -> None:
        """Sends from the queue while the credit lasts."""
        while self.waiting:
            item = self.waiting[0]
            if isinstance(item, int):
                ask = self.asks.unsent.get(item)  # None if it has ended meanwhile
                if ask is not None and not self._send(item, ask, now, welcome):
                    return
            elif isinstance(item, Call):
                if not self._send(None, item, now, welcome):
                    return
                self.tell_bytes -= len(item.payload)
            else:
                if isinstance(item, Free):
                    self.ready.append(item)
                elif self._spend(item):
                    self.replies_sent += 1
                else:
                    return
                self._answers.change(-1, -len(item))
            self.waiting.popleft()
            self.flushed += 1

    def cancel(self, correlations: list[int]) -> None:
        """Ends the asks that are unsent. The others stay open until the node answers them."""
        unsent = self.asks.unsent.keys() & correlations
        self.asks.fail_all(unsent, Cancelled, "")
        for number in correlations:
            if number in self.asks.sent and self.may_withdraw:
                address = self.asks.sent[number][0][:2]
                self.ready.append(wire.envelope(wire.Kind.WITHDRAW, *address, correlation=number))
        if unsent:
            self.flushed += len(unsent)
            self.waiting = collections.deque(
                item for item in self.waiting if type(item) is not int or item not in unsent)

    def take_back(self) -> list[Call]:
        """Returns the calls that were not sent, in order, and forgets them."""
        items = [self.asks.pop(item)[0] if isinstance(item, int) else item
                 for item in self.waiting if not isinstance(item, bytes)]
        self.waiting.clear()
        self.tell_bytes = 0
        return list(filter(None, items))

    def deny_unsent(self, reason: str) -> None:
        if self.asks.unsent:
            self.asks.fail_all(self.asks.unsent, NotAuthorised, reason)
            self._drop_waiting(int)

    def take_frames(self, most_count: int, most_bytes: int) -> list[bytes]:
        ready, frames, most = self.ready, [], min(FLUSH_BYTES, most_bytes)
        if 0 < len(ready) <= most_count and sum(map(len, ready)) <= most:  # saves the loop
            frames.append(b"".join(ready))
            ready.clear()
        while ready:
            frame = [ready.popleft()]
            size = len(frame[0])
            while ready and len(frame) < most_count and size + len(ready[0]) <= most:
                size += len(ready[0])
                frame.append(ready.popleft())
            frames.append(b"".join(frame))
        return frames

    def _drop_waiting(self, kind: type) -> None:
        self.waiting = collections.deque(
            item for item in self.waiting if not isinstance(item, kind))

    def _send(self, number: int | None, call: Call, now: float, welcome: wire.Welcome) -> bool:
        """Sends the call, or ends it if it must not be sent. False: it has to wait."""
        (name, entity_id, method, payload, deadline, _, headers, generation, repeats, origin,
         handle, batch) = call
        if origin and origin.epoch != self.epoch:  # its number may now be another entity's
            headers = {key: item for key, item in (headers or {}).items()
                       if key not in ("$act", "$chain")} or None
        left = 0  # no limit
        if number and deadline is not None:
            left = int(max(0, min((deadline - now) * 1000, wire.TIME_LEFT_MS))) or -1
        error: ShardbusError
        if handle is not None and handle.cancelled:
            error = Cancelled()
        elif repeats and not welcome.lifecycle:
            error = cannot_deduplicate(f"node {self._peer()}")
        elif origin and origin.epoch != self.epoch and origin.durable and not origin.handed_off():
            error = StaleOwner(  # it may reveal changes that were never committed
                f"a message to {name} was not sent, because its durable sender ended with the "
                "previous session; send it again from the new object")
        elif left < 0:
            error = Expired()
        elif self.holds_calls:
            return False
        else:
            rest = (headers, wire.FLAG_GREETED, generation, self.pack)
            sent = self._spend(wire.ask(number, name, entity_id, method, payload, left, *rest)
                               if number else wire.tell(name, entity_id, method, payload, *rest))
            if sent and number:
                self.asks.sent[number] = (self.asks.pop(number)[0], self.tells.total)
            elif sent:
                self.tells.add(batch)
            return sent
        self.asks.pop(number)
        refuse(call, error, self._counters)
        return True

    def _spend(self, envelope: bytes) -> bool:
        if self._count >= self._granted[0] or self._bytes + len(envelope) > self._granted[1]:
            self._counters["waits_for_credit"] += 1
            return False
        self.ready.append(envelope)
        self._count += 1
        self._bytes += len(envelope)
        return True
