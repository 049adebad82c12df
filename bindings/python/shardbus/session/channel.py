"""What a session does until its very end: it reads answers and exchanges heartbeats. Pure."""

from __future__ import annotations

import abc
import collections
import logging
from collections.abc import Callable, Iterator
from typing import Any

from .. import wire
from ..error_table import UnknownOutcome
from ..errors import ShardbusError, error_from_code
from ..replies import decode_error
from ..wire import Kind
from .answer_backlog import AnswerBacklog
from .outbox import FLUSH_BYTES, Outbox
from .settings import Settings

LOG = logging.getLogger("shardbus")

SILENT_PINGS = 4
ANSWERS = frozenset({Kind.REPLY, Kind.ERROR})


class Channel(abc.ABC):
    """The user of one socket. It ends each answered ask once, and notices a silent node."""

    def __init__(self, settings: Settings, counters: collections.Counter[str],
                 answers_drained: Callable[[], None] = lambda: None) -> None:
        self.settings = settings
        self.state = "closed"  # closed, greeting, open, stopped
        self.welcome: wire.Welcome | None = None
        self.rejection: ShardbusError | None = None
        self.rebuild_at: float | None = None  # when it wants a new socket
        self.successor: Channel | None = None  # the driver must pass the socket on to it
        self.address = ""  # of the node that this is, or will be, a session with
        self.counters = counters
        self.answers = AnswerBacklog(answers_drained)
        self.outbox = Outbox(self.answers, counters, lambda: self.peer)
        self._asks, self._tells, self._out = self.outbox.asks, self.outbox.tells, self.outbox.ready
        # Those without an answer, with their time and the tells, overdraft and replies until then.
        self._pings: collections.deque[tuple[float, int, int, int]] = collections.deque()
        self._replies_read = 0  # of `outbox.replies_sent`
        self._heard_at = self._sent_at = self._pinged_at = self._ticked_at = 0.0

    @property
    def peer(self) -> str:
        """Gives the name and address of the node, for people."""
        name = self.welcome.node.name if self.welcome else "no node"
        return f"{name} ({self.address})" if self.address else name

    @property
    def waiting(self) -> int:
        return len(self.outbox.waiting)

    @property
    def waiting_bytes(self) -> int:
        return self.outbox.tell_bytes + self._asks.unsent_bytes

    def send(self, envelope: bytes) -> None:
        """Sends what needs no credit; ignored without a session."""
        if self.state == "open":
            self._out.append(envelope)

    def confirm_tells(self, now: float) -> None:
        """Sends a PING whose PONG confirms the tells before it; one per round trip at most."""
        if not self._pings and (self._tells.unconfirmed or self.answers.needs_confirmation):
            self.ping(now)

    @property
    def owes_word(self) -> bool:
        return self.state == "open" and bool(self._pings)

    def responsive(self, now: float) -> bool:
        """True if the node is being pinged and has answered every PING. Any thread may ask."""
        welcome = self.welcome
        return (self.state == "open" and welcome is not None and not self._pings
                and now - self._heard_at < SILENT_PINGS * welcome.ping_ms / 1000)

    def take_frames(self) -> list[bytes]:
        """Gives what is to be sent, in frames as large as the node takes them."""
        batch = self.welcome.batch if self.state == "open" and self.welcome else 1
        frames = self.outbox.take_frames(
            batch, self.welcome.frame_bytes if self.welcome else FLUSH_BYTES)
        if frames:
            self._sent_at = self._ticked_at  # the driver ticks before it sends
        return frames

    def next_deadline(self) -> float | None:
        expiry = self._asks.next_deadline()
        if self.state != "open" or not self._interval:
            return expiry
        ping_at = self._quiet_since + self._interval
        return ping_at if expiry is None else min(expiry, ping_at)

    def _continue_from(self, other: Channel) -> None:
        """Takes over the open session of `other`, with everything that was sent on it."""
        self.state, self.welcome, self.address = "open", other.welcome, other.address
        self._heard_at, self._sent_at = other._heard_at, other._sent_at
        self._pinged_at, self._ticked_at = other._pinged_at, other._ticked_at
        self._pings.extend((sent, tells, 0, 0) for sent, tells, _, _ in other._pings)
        other.outbox.move_sent(self.outbox)
        self._tells, other._tells = self.outbox.tells, other.outbox.tells
        other.successor = self

    # --- heartbeats ---

    @property
    def _interval(self) -> float:
        return self.welcome.ping_ms / 1000 if self.welcome else 0.0

    @property
    def _quiet_since(self) -> float:
        """Since when one side has said nothing and we have not asked.

        Our own silence counts: tables may come all the time from a node that hears nothing of us.
        """
        return max(min(self._heard_at, self._sent_at), self._pinged_at)

    @property
    def _lease(self) -> float:
        return self.welcome.worker_lease_ms / 1000 if self.welcome else 0.0

    def ping(self, now: float) -> None:
        """Asks the node for an answer that comes once it has read all that was sent."""
        if self.state == "open":
            self._pinged_at = now
            self._pings.append((now, self._tells.total, self.answers.overdrawn,
                                self.outbox.replies_sent))
            self.send(wire.envelope(Kind.PING))

    def _take_pong(self) -> float | None:
        """Returns when its PING was sent."""
        if not self._pings:
            return None
        sent, tells, overdrawn, self._replies_read = self._pings.popleft()
        self._tells.confirm(tells)
        self.answers.confirm(overdrawn)
        return sent

    def _keep_alive(self, now: float, slept: float) -> bool:
        """Sends a PING if one is due. False if the node has been silent for too long."""
        interval = self._interval
        if not interval:
            return True
        if slept > 2 * interval:
            self._heard_at = now  # it was us who did not listen
        # A node that is paused for less than the lease keeps its shards, so keep their entities.
        if now - self._heard_at >= max(SILENT_PINGS * interval, self._lease):
            return False
        if now - self._quiet_since >= interval:
            self.ping(now)
        return True

    # --- what is received ---

    def receive(self, parts: list[bytes], now: float) -> int:
        """Takes one ZeroMQ message, and returns how many plain replies or invokes it had."""
        self._heard_at = now
        if len(parts) == 2 and not parts[0]:
            parts = parts[1:]
        if len(parts) != 1:
            self.counters["bad_frame"] += 1
            return 0
        # A worker needs each reply's envelope, for its credit.
        is_client = self.settings.role == "client"
        return self._read(wire.read_frame(parts[0], runs=is_client, invokes=not is_client), now)

    def _read(self, items: Iterator[Any], now: float) -> int:
        count = 0
        for item in items:
            count += len(item) if isinstance(item, list) else 0
            if type(item) is list:
                self._take_replies(item)
            elif type(item) is wire.Invokes:
                self._take_invokes(item)
            elif isinstance(item, wire.Bad):
                self._refuse(item)
            else:
                self._take(item, now)
                if self.successor is not None:
                    return count + self.successor._read(items, now)
        return count

    @abc.abstractmethod
    def _take(self, envelope: wire.Envelope, now: float) -> None: ...

    @abc.abstractmethod
    def _take_invokes(self, invokes: wire.Invokes) -> None: ...

    def _take_answer(self, envelope: wire.Envelope) -> None:
        correlation, code, text, payload, _, _ = answer = envelope.value
        ask, tells_before = self._asks.pop(correlation)
        if ask is None:
            self.counters["refusals" if correlation is None else "late_answers"] += 1
            if correlation is None and code and not self._tells.deny(answer):
                LOG.warning("the node refused something: %s", error_from_code(code, text))
            return
        self._tells.confirm(tells_before)
        if code:
            ask.done(None, decode_error(answer, ask.type, self.welcome, ask.payload))
        else:
            ask.done(payload, None)

    def _take_replies(self, replies: list[Any]) -> None:
        pop: Any = self._asks.sent.pop
        confirmed = 0
        for _, _, correlation, payload in replies:
            ask, tells_before = pop(correlation, (None, 0))
            if tells_before > confirmed:
                confirmed = tells_before
                self._tells.confirm(confirmed)
            if ask is None:
                self.counters["late_answers"] += 1
            else:
                ask.done(payload, None)

    def _refuse(self, item: wire.Bad) -> bool:
        """True if it was meant as the answer to an ask."""
        self.counters[item.error] += 1
        return self._asks.fail(item.correlation, UnknownOutcome("an unreadable answer"))
