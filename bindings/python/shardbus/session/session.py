"""A client's or worker's side of a session as a pure state machine: no socket, thread or clock.

The driver (link.py) hands in frames and the time, sends what `take_frames` gives, makes a new
socket when `rebuild_at` is reached, and wakes up at `next_deadline`. Rules: PROTOCOL.md sections 4,
5 and 10.
"""

from __future__ import annotations

import collections
import logging
import math
from typing import Optional

from .. import wire
from ..call import Call
from .channel import ANSWERS, SILENT_PINGS, Channel
from .closing import ClosingSession
from ..error_table import (ConfigMismatch, Malformed, NotAuthorised, NotReady, Overloaded, Stopped,
                           TooLarge, UnknownOutcome, VersionMismatch)
from ..errors import error_from_code
from .goodbye_0_3 import TimedGoodbye
from .last_round import LastRound
from .outbox import Free
from .paused_targets import PausedTargets
from .rejections import Rejections
from .settings import Settings, hello
from ..wire import Kind
from ..wire.bodies import StopLosses

LOG = logging.getLogger("shardbus")

HELLO_INTERVAL = 1.0
HELLO_PATIENCE = 3.0
REJECTED_PAUSE = 5.0  # where the node does not say when trying again makes sense
LEASE_PINGS = 4  # so often within a worker's lease the node is asked to renew it

# What the handler gets.
HANDED_ON = frozenset({Kind.TELL, Kind.ASK, Kind.RESTORE, Kind.RELEASE,
                       Kind.INVOKE, Kind.ACTIVATE, Kind.DEACTIVATE, Kind.CANCEL, Kind.PART,
                       Kind.TABLE, Kind.MOVED, Kind.FENCE_OK, Kind.PATH_LOST, Kind.ABORT,
                       Kind.PART_ACK, Kind.CLOCK, Kind.DROP})


class Handler:
    """What a session tells its owner: a worker, or the routing of a client."""

    def session_opened(self) -> None:
        """A session began."""

    def session_lost(self) -> None:
        """The session is over, and with it everything that the node gave us."""

    def session_drained(self, closing: ClosingSession) -> None:
        """The node takes nothing more. What was sent on the session now belongs to `closing`."""

    def session_refused(self) -> None:
        """An attempt to begin a session failed; the next one is at `rebuild_at`."""

    def received(self, envelope: wire.Envelope) -> None:
        """A message or a command for entities, or news about owners."""

    def invoked(self, invokes: wire.Invokes) -> None:
        """Turns for a worker's entities."""

    def given_back(self, losses: StopLosses | None) -> None:
        """The node has all that `give_back` gave up, but no host for the `losses`."""

    def lease_renewed(self) -> None:
        """Handlers may begin again, in case they might not."""

    def answers_drained(self) -> None:
        """`Session.answers` is no longer full. The session must not be called from here."""


class Session(Channel):
    """Sends calls in order, to one node after another. A drained session goes on in `closing`."""

    def __init__(self, settings: Settings, handler: Optional[Handler] = None):
        super().__init__(settings, collections.Counter(), lambda: self.handler.answers_drained())
        self.handler = handler or Handler()
        self.payload_limit = wire.PAYLOAD_BYTES
        self.rebuild_at = 0.0
        self.reached_node = False  # on any attempt so far; the driver sets it
        self.closing: tuple = ()  # replaced as a whole: other threads read it
        self._more_records = False  # the address has some that were not tried yet
        self._rejections = Rejections(settings.addresses)
        self.paused = PausedTargets()
        self._goodbye: Optional[TimedGoodbye] = None
        self._stops_at = math.inf
        self._giving_back = self._given_back = False
        self._last_round = LastRound()
        self.replies_cut = 0  # by a worker's stop: unsent, or not known to have been read
        # Of a worker: until then nobody else has its entities, should the node stand still.
        self.lease_until = math.inf
        self._hello_at = self._patience_ends = 0.0

    # --- from the application ---

    @property
    def flushed(self) -> int:
        """Counts the messages that have left the queue."""
        return self.outbox.flushed

    @property
    def has_calls(self) -> bool:
        """Whether the `calls` feature is in use. Any thread may ask."""
        return self.outbox.may_withdraw

    @property
    def refused(self) -> bool:
        """True if every address has rejected us permanently since the last session."""
        return self._rejections.final

    @property
    def sessions(self) -> tuple:
        """Gives the sessions that need a socket."""
        return (self, *self.closing)

    @property
    def moving(self) -> bool:
        """True from a DRAIN until the next session begins."""
        return self._rejections.moving

    @property
    def owes_work(self) -> bool:
        """Whether messages may wait for a stopping worker that its node has sent away."""
        return self._giving_back and self._last_round.open and self.state != "stopped"

    @property
    def wants_node(self) -> bool:
        """A stopping worker connects again only for what a DRAIN has kept it from doing."""
        has_unsent = self.moving and bool(self.outbox.waiting)
        return not self._giving_back or self.owes_work or has_unsent

    def begin_move(self) -> None:
        self._rejections.begin_move()

    def call(self, call: Call, now: float, accepted: bool = False) -> None:
        """Sends a tell or an ask as soon as session and credit allow it, in the order of calls.

        Raises Stopped, Overloaded or TooLarge; then nothing was sent, and `done` is not called.
        What was accepted before is not refused for want of room.
        """
        if self.state == "stopped":
            raise Stopped()
        if not accepted and self.waiting >= self.settings.max_waiting:
            raise Overloaded(f"{self.waiting} messages wait for the node already")
        if len(call.payload) > self.payload_limit:
            raise TooLarge(f"payload of {len(call.payload)} bytes, limit {self.payload_limit}")
        self.outbox.add(call)
        self.flush(now)

    def send_run(self, source: collections.deque, now: float) -> int:
        """Takes the calls at the head of `source` that can go at once; see Outbox.send_run."""
        sending = self.state == "open" and self._goodbye is None
        return self.outbox.send_run(source, now, self.welcome) if sending else 0

    def answer(self, envelope: bytes, now: float) -> None:
        """Sends a reply or an error of a worker. Never refused: the node asked for it."""
        if self.state == "open":
            if not self.outbox.add_answer(envelope):
                self.flush(now)
        elif self.moving and self.state != "stopped" and type(envelope) is not Free:
            self.outbox.queue_answer(envelope)
            self.flush(now)

    def answer_free(self, envelope: bytes, now: float) -> None:
        """Sends what needs no credit, but not before what was handed over before."""
        self.answer(Free(envelope), now)

    def leased(self, now: float) -> bool:
        """Whether a worker may begin a handler. Any thread may ask."""
        return now < self.lease_until

    def give_back(self, now: float = 0.0, deadline: float = math.inf) -> bool:
        """Asks the node to take all of a worker's entities back. False: it has none of them."""
        self._giving_back = self.paused.leaving = True
        self.paused.version += 1
        self._stops_at = deadline
        timed = deadline < math.inf and self.state == "open" and self.welcome.close
        time_left = [int(min(max(deadline - now, 0) * 1000, 2 ** 32 - 1))] if timed else []
        self.send(wire.envelope(Kind.OFFER, [], *time_left))
        if self.owes_work and self.state == "closed":
            self.rebuild_at = now
        # The next node may already have the HELLO, and then gives us entities.
        awaits_welcome = self.state == "greeting" and (self.moving or self.reached_node)
        return self.state == "open" or self.owes_work or awaits_welcome

    def take_back(self) -> list:
        """Gives the calls that were not sent, in order, and forgets them."""
        return self.outbox.take_back()

    def deny_unsent(self, reason: str) -> None:
        """Ends the asks that wait for a session with NotAuthorised. Tells go on waiting."""
        self.outbox.deny_unsent(reason)

    def stop(self) -> None:
        """Says goodbye; every ask that is still open ends."""
        self.send(wire.envelope(Kind.GOODBYE))
        self._cut_replies(self.outbox.unsent_replies + self._unread_replies)
        self.state = "stopped"
        for closing in self.closing:
            closing.stop()
        self._asks.fail_all(self._asks.sent, UnknownOutcome, "stopped")
        self._asks.fail_all(self._asks.unsent, Stopped, "")
        self.take_back()  # the link's ledger reports the tells

    @property
    def _unread_replies(self) -> int:
        return self.outbox.replies_sent - self._replies_read if self.state == "open" else 0

    def _cut_replies(self, count: int) -> None:
        if count and self._giving_back:
            self.replies_cut += count
            self.counters["replies_dropped"] += count

    # --- from the driver ---

    def connected(self, now: float, address: str = "", more_records: bool = False) -> None:
        """There is a new socket, to `address`: greet."""
        if self.state == "stopped":
            return
        self.address, self._more_records = address, more_records
        self.rebuild_at = None
        if self.owes_work:
            self._last_round.attempt_began(address, more_records)
        self._greet(now)

    def disconnected(self, now: float) -> None:
        """The connection broke, or none could be made: go on with another socket."""
        if self.state == "open":
            self._warn_if_paused(now)
            self._lose("the connection broke")
            self._close(now)
        elif self.state == "greeting":
            self._attempt_failed(now)

    def authentication_failed(self, reason: str, now: float) -> None:
        pause_ms = int(self._rejections.key_pause * 1000)
        self._take_reject(wire.Refusal(NotAuthorised.code, reason, pause_ms), now)

    def tick(self, now: float) -> None:
        slept = now - self._ticked_at
        self._ticked_at = now
        if self.state == "greeting":
            self._keep_greeting(now)
        elif self.state == "open":
            self._watch(now, slept)
            self._leave_if_done(now)
        self._asks.expire(now, self.rejection)
        for closing in self.closing:
            closing.tick(now)

    def next_deadline(self) -> Optional[float]:
        times = [super().next_deadline(), *(one.next_deadline() for one in self.closing)]
        if self.state != "stopped":
            times.append(self.rebuild_at)
        if self.state == "greeting":
            times.append(min(self._hello_at, self._patience_ends))
        if self.state == "open" and self.welcome.worker_lease_ms:
            times.append(self._pinged_at + self._lease / LEASE_PINGS)
        if self.state == "open" and self._goodbye is not None:
            times.append(self._goodbye.ends_at)
        return min((time for time in times if time is not None), default=None)

    def receive(self, parts: list, now: float) -> int:
        count = super().receive(parts, now)
        self._leave_if_done(now)
        return count

    # --- greeting ---

    def _greet(self, now: float) -> None:
        self.state = "greeting"
        self.welcome, self.payload_limit = None, wire.PAYLOAD_BYTES
        self._goodbye = None
        self._out.clear()
        self._patience_ends = now + HELLO_PATIENCE
        self._hello_at = now
        self._keep_greeting(now)

    def _keep_greeting(self, now: float) -> None:
        if now >= self._patience_ends:
            self.counters["no_welcome"] += 1
            self._attempt_failed(now)
        elif now >= self._hello_at:
            self._hello_at = now + HELLO_INTERVAL
            self._out.append(self._hello())

    def _attempt_failed(self, now: float) -> None:
        self._close(now + self._rejections.short_pause(self._more_records))

    def _hello(self) -> bytes:
        if self.owes_work:
            return hello(self.settings, stopping=True)
        # Any other stopping worker connects only to deliver what it has left.
        return hello(self.settings._replace(types=(), behaviours=None) if self._giving_back
                     else self.settings)

    def _take_welcome(self, welcome: wire.Welcome, now: float) -> None:
        if self.state == "open" and self.welcome.session == welcome.session:
            return  # the answer to a repeated HELLO
        if self.state == "open":
            self._lose("the node began another session")
        for feature, settings in self.settings.needs:
            if settings and not getattr(welcome, feature):
                self._decline(welcome, feature, settings, now)
                return
        self.state = "open"
        self.welcome, self.payload_limit = welcome, welcome.payload_bytes
        self.rejection = None
        self._rejections.session_opened()
        self._last_round = LastRound()
        self.rebuild_at = None
        self._ticked_at = self._pinged_at = self._sent_at = now
        self._pings.clear()
        self._replies_read = self.outbox.replies_sent
        # The node was there after our HELLO left; when it spoke, nobody can tell.
        greeted = self._hello_at - HELLO_INTERVAL
        self.lease_until = greeted + self._lease if self._lease else math.inf
        self.outbox.may_withdraw = welcome.calls
        self.outbox.session_opened(welcome.credit)
        self.handler.session_opened()
        if self._giving_back:
            self.give_back(now, self._stops_at)
        self.flush(now)

    def _decline(self, welcome: wire.Welcome, feature: str, settings: str, now: float) -> None:
        text = (f"node {welcome.node.name} lacks the {feature} feature, needed by "
                f"{settings}; upgrade the node or remove these settings")
        if self.state == "open":
            self.state = "greeting"
        error = VersionMismatch if feature == wire.ENQUEUE else ConfigMismatch
        self._take_reject(wire.Refusal(error.code, text, 0), now)
        self._out.append(wire.envelope(Kind.GOODBYE))

    def _take_reject(self, refusal: wire.Refusal, now: float) -> None:
        if self.state != "greeting":
            return
        self.rejection = error_from_code(refusal.code, refusal.text)
        if self.moving and refusal.code == NotReady.code:  # to be expected during a restart
            self._attempt_failed(now)
            return
        if self._more_records:
            pause, what_next = self._rejections.short_pause(True), "going on with its next record"
        else:
            pause, what_next = self._rejections.add(self.address, self.rejection.retry == "no",
                                                    refusal.retry_after_ms / 1000 or REJECTED_PAUSE,
                                                    refusal.code == NotAuthorised.code)
        restarts = self._rejections.moving and self.rejection.name == "not_ready"
        log = LOG.info if restarts else LOG.warning
        log("rejected by %s: %s; %s", self.address or "the node", self.rejection, what_next)
        self._close(now + pause)

    # --- the end of a session ---

    def _close(self, rebuild_at: float) -> None:
        refused = self.state == "greeting"
        self.state = "closed"
        self._last_round.attempt_failed()
        self.rebuild_at = rebuild_at if self.wants_node else None
        self._out.clear()
        if refused:
            self.handler.session_refused()

    def _lose(self, why: str) -> None:
        """What was sent and has no answer may have happened; what was not sent stays."""
        self.counters["sessions_lost"] += 1
        LOG.info("session with %s lost: %s", self.peer, why)
        self.paused.replace(())
        self._cut_replies(self.outbox.unsent_replies)
        self.outbox.session_lost(why)
        self.handler.session_lost()

    def _take_no_session(self, refusal: wire.Refusal, now: float) -> None:
        # While greeting it speaks of what was sent before the HELLO.
        if self.state != "open":
            return
        if refusal.code == NotAuthorised.code:
            LOG.warning("%s ended the session: %s", self.peer, NotAuthorised(refusal.text))
        self._warn_if_paused(now)
        self._lose(str(error_from_code(refusal.code, refusal.text)))
        if self._giving_back or self._goodbye is not None:
            self._close(now)
        else:
            self._greet(now)

    def _take_drain(self, last_host: bool, now: float) -> None:
        if self.state != "open" or not self.welcome.close:
            return
        LOG.info("%s closes the session; moving to the next node", self.peer)
        last_host = last_host and not self._given_back
        self._last_round = LastRound(self.settings.addresses if last_host else ())
        on_goodbye = (lambda _: None) if last_host else self.handler.given_back
        closing = ClosingSession(self, self._closing_changed,
                                 on_goodbye if self._giving_back else None)
        self.closing += (closing,)
        self.outbox.holds_calls = True
        self.paused.replace(())
        self.begin_move()
        self._close(now)
        self.handler.session_drained(closing)

    def _closing_changed(self, now: float) -> None:
        self.closing = tuple(one for one in self.closing if one.state == "open")
        self.outbox.holds_calls = any(one.holds_calls for one in self.closing)
        self.flush(now)

    def _take_goodbye(self, losses: StopLosses | None, now: float) -> None:
        if self._giving_back:
            self._given_back = True
            self.handler.given_back(losses)
        elif self.state == "open" and self.welcome.close:
            self._lose("the node said goodbye")
            self._close(now)
        elif self.state == "open" and self._goodbye is None:
            self._goodbye = TimedGoodbye(self, now)
            self._leave_if_done(now)

    def _leave_if_done(self, now: float) -> None:
        if self._goodbye is not None and self.state == "open" and self._goodbye.advance(now):
            self._lose("the node said goodbye")
            self._close(now + self._rejections.short_pause())

    def _renew_lease(self, pinged_at: Optional[float]) -> None:
        if pinged_at is not None and self._lease:
            self.lease_until = pinged_at + self._lease
            self.handler.lease_renewed()

    def _watch(self, now: float, slept: float) -> None:
        if self._lease and now - self._pinged_at >= self._lease / LEASE_PINGS:
            self.ping(now)
        if self._giving_back and self._unread_replies and not self._pings:
            self.ping(now)
        if slept > 2 * self._interval:
            self._warn_if_paused(now)
        if not self._keep_alive(now, slept):
            self._lose("the node is silent")
            self._close(now)

    def _warn_if_paused(self, now: float) -> None:
        """Only the worker can tell its own standstill from a fault of the network."""
        process, ping_ms = self.settings.process, self.welcome.ping_ms
        if not (process and ping_ms):
            return
        allowed = max(SILENT_PINGS * ping_ms, process["max_pause_ms"]) / 1000
        if now - self._sent_at >= allowed:
            LOG.warning("this process stood still for %.1f s, and %s drops a worker and its "
                        "entities after %g s; if a native call keeps the interpreter lock that "
                        "long, raise Worker(max_pause=...) or --max-pause",
                        now - self._sent_at, self.peer, allowed)

    # --- what is received ---

    def _take(self, envelope: wire.Envelope, now: float) -> None:
        kind, value = envelope.kind, envelope.value
        if kind in HANDED_ON:
            if self.state == "open":
                self.handler.received(envelope)
            self.paused.version += kind is Kind.CANCEL
        elif kind is Kind.PRESSURE and self.settings.role == "worker":
            self.paused.replace(value if self.state == "open" else ())
        elif kind in ANSWERS:
            if self.settings.role == "worker" and self.state == "open":
                self.handler.received(envelope)  # for its credit
            self._take_answer(envelope)
        elif kind == Kind.PING:
            self.send(wire.envelope(Kind.PONG))
        elif kind == Kind.PONG:
            self._renew_lease(self._take_pong())
        elif kind == Kind.WELCOME:
            self._take_welcome(value, now)
        elif kind == Kind.REJECT:
            self._take_reject(value, now)
        elif kind == Kind.NO_SESSION:
            self._take_no_session(value, now)
        elif kind == Kind.GOODBYE:
            self._take_goodbye(value, now)
        elif kind == Kind.DRAIN:
            self._take_drain(value, now)
        elif kind == Kind.CREDIT:
            self.outbox.grant(value)
            self.flush(now)

    def _take_invokes(self, invokes: wire.Invokes) -> None:
        if self.state == "open":
            self.handler.invoked(invokes)

    def _refuse(self, item: wire.Bad) -> bool:
        was_answer = super()._refuse(item)
        if not was_answer and item.correlation is not None and self.settings.role == "worker":
            code = TooLarge.code if item.error == "too_large" else Malformed.code
            self.outbox.queue_answer(wire.error(item.correlation, code))
        return was_answer

    # --- what is sent ---

    def flush(self, now: float) -> None:
        if self.state == "open":
            if self._goodbye is None or self._goodbye.may_send:
                self.outbox.flush(now, self.welcome)
        elif self.state == "closed" and self.rebuild_at is None and self.wants_node:
            self.rebuild_at = now
