"""A client's or worker's side of a session as a pure state machine: no socket, thread or clock.

The driver (link.py) hands in frames and the time, sends what `take_frames` gives, makes a new
socket when `rebuild_at` is reached, and wakes up at `next_deadline`. Rules: PROTOCOL.md sections 4,
5 and 10.
"""

from __future__ import annotations

import collections
import logging
import math
from typing import NamedTuple, Optional

from .. import wire
from .answer_backlog import AnswerBacklog
from ..call import Call
from .credentials import Credentials
from ..error_table import (ConfigMismatch, Malformed, NotAuthorised, Overloaded, Stopped, TooLarge,
                           UnknownOutcome)
from ..errors import ShardbusError, error_from_code
from .outbox import FLUSH_BYTES, Free, Outbox
from .paused_targets import PausedTargets
from .rejections import RECONNECT_PAUSE, Rejections
from ..replies import decode_error
from ..wire import Kind

LOG = logging.getLogger("shardbus")

HELLO_INTERVAL = 1.0
HELLO_PATIENCE = 3.0
REJECTED_PAUSE = 5.0  # where the node does not say when trying again makes sense
LEAVE_PATIENCE = 2.0  # seconds in which a node that said goodbye answers what it has
SILENT_PINGS = 4
LEASE_PINGS = 4  # so often within a worker's lease the node is asked to renew it
MAX_WAITING_BYTES = 256 << 20
# Envelopes that are read before their results are sent. With more, all asks in flight travel as one
# group, and client, worker and database take turns instead of working at the same time.
SLICE = 64

# What the handler gets.
HANDED_ON = frozenset({Kind.TELL, Kind.ASK, Kind.RESTORE, Kind.RELEASE,
                       Kind.INVOKE, Kind.ACTIVATE, Kind.DEACTIVATE, Kind.CANCEL, Kind.PART,
                       Kind.TABLE, Kind.MOVED, Kind.FENCE_OK, Kind.PATH_LOST, Kind.ABORT,
                       Kind.PART_ACK, Kind.CLOCK})
ANSWERS = frozenset({Kind.REPLY, Kind.ERROR})


class Settings(NamedTuple):
    role: str  # "client" or "worker"
    sender: int
    name: str = ""
    cluster: str = ""
    types: tuple = ()  # of (name, shard_count)
    credit: tuple = (0, 0)
    max_batch: int = SLICE
    max_waiting: int = 4096  # messages without credit or session
    addresses: tuple = ()  # of nodes, tried in turn
    first: int = 0  # where in `addresses` to begin; taken modulo their number
    table: bool = False  # whether we want to know the owners of shards
    behaviours: Optional[dict] = None  # by type name
    needs: tuple = ()  # of (feature, the settings that rule out a node without it)
    max_waiting_bytes: int = MAX_WAITING_BYTES  # payloads of the calls among `max_waiting`
    credentials: Optional[Credentials] = None
    process: Optional[dict] = None  # what a worker says about itself (WORKERS.md)


class Handler:
    """What a session tells its owner: a worker, or the routing of a client."""

    def session_opened(self) -> None:
        """A session began."""

    def session_lost(self) -> None:
        """The session is over, and with it everything that the node gave us."""

    def session_refused(self) -> None:
        """An attempt to begin a session failed; the next one is at `rebuild_at`."""

    def received(self, envelope: wire.Envelope) -> None:
        """A message or a command for entities, or news about owners."""

    def invoked(self, invokes: wire.Invokes) -> None:
        """Turns for a worker's entities."""

    def given_back(self, lost_states: dict) -> None:
        """The node has all that `give_back` gave up, but no host for so many states of a type."""

    def lease_renewed(self) -> None:
        """Handlers may begin again, in case they might not."""

    def answers_drained(self) -> None:
        """`Session.answers` is no longer full. The session must not be called from here."""


class Session:
    def __init__(self, settings: Settings, handler: Optional[Handler] = None):
        self.settings = settings
        self.handler = handler or Handler()
        self.state = "closed"  # closed, greeting, open, stopped
        self.welcome: Optional[wire.Welcome] = None
        self.payload_limit = wire.PAYLOAD_BYTES
        self.rejection: Optional[ShardbusError] = None
        self.rebuild_at: Optional[float] = 0.0
        self.address = ""  # of the node that this is, or will be, a session with
        self._more_records = False  # the address has some that were not tried yet
        self._rejections = Rejections(settings.addresses)
        self.counters: collections.Counter = collections.Counter()
        self.answers = AnswerBacklog(lambda: self.handler.answers_drained())
        self.paused = PausedTargets()
        self.outbox = Outbox(self.answers, self.counters, lambda: self.peer)
        self._asks, self._tells, self._out = self.outbox.asks, self.outbox.tells, self.outbox.ready
        self._leaves_at: Optional[float] = None  # the node said goodbye: until then for answers
        self._only_confirming = False  # after that goodbye, nothing but tells is outstanding
        self._giving_back = False
        # Of a worker: until then nobody else has its entities, should the node stand still.
        self.lease_until = math.inf
        # Those without an answer, as (time, tells sent before it, bytes overdrawn before it).
        self._pings: collections.deque = collections.deque()
        self._hello_at = self._patience_ends = 0.0
        self._heard_at = self._sent_at = self._pinged_at = self._ticked_at = 0.0

    # --- from the application ---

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
        """Gives the sessions that need a socket: this one."""
        return (self,)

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
        sending = self.state == "open" and self._leaves_at is None
        return self.outbox.send_run(source, now, self.welcome) if sending else 0

    def answer(self, envelope: bytes, now: float) -> None:
        """Sends a reply or an error of a worker. Never refused: the node asked for it."""
        if self.state == "open" and not self.outbox.add_answer(envelope):
            self.flush(now)

    def answer_free(self, envelope: bytes, now: float) -> None:
        """Sends what needs no credit, but not before what was handed over before."""
        self.answer(Free(envelope), now)

    def send(self, envelope: bytes) -> None:
        """Sends what needs no credit; ignored without a session."""
        if self.state == "open":
            self._out.append(envelope)

    def leased(self, now: float) -> bool:
        """Whether a worker may begin a handler. Any thread may ask."""
        return now < self.lease_until

    def give_back(self) -> bool:
        """Asks the node to take all of a worker's entities back. False: it has none of them."""
        self._giving_back = self.paused.leaving = True
        self.paused.version += 1
        self.send(wire.envelope(Kind.OFFER, []))
        return self.state == "open"

    def take_back(self) -> list:
        """Gives the calls that were not sent, in order, and forgets them."""
        return self.outbox.take_back()

    def deny_unsent(self, reason: str) -> None:
        """Ends the asks that wait for a session with NotAuthorised. Tells go on waiting."""
        self.outbox.deny_unsent(reason)

    def stop(self) -> None:
        """Says goodbye; every ask that is still open ends."""
        self.send(wire.envelope(Kind.GOODBYE))
        self.state = "stopped"
        self._asks.fail_all(self._asks.sent, UnknownOutcome, "stopped")
        self._asks.fail_all(self._asks.unsent, Stopped, "")
        self.take_back()  # the link's ledger reports the tells

    # --- from the driver ---

    def connected(self, now: float, address: str = "", more_records: bool = False) -> None:
        """There is a new socket, to `address`: greet."""
        if self.state == "stopped":
            return
        self.address, self._more_records = address, more_records
        self.rebuild_at = None
        self._greet(now)

    def disconnected(self, now: float) -> None:
        """The connection broke, or none could be made: go on with another socket."""
        if self.state == "open":
            self._warn_if_paused(now)
            self._lose("the connection broke")
            self._close(now)
        elif self.state == "greeting":
            self._close(now + RECONNECT_PAUSE)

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

    def next_deadline(self) -> Optional[float]:
        expiry = self._asks.next_deadline()
        times = [] if expiry is None else [expiry]
        if self.rebuild_at is not None and self.state != "stopped":
            times.append(self.rebuild_at)
        if self.state == "greeting":
            times.append(min(self._hello_at, self._patience_ends))
        elif self.state == "open" and self.welcome.ping_ms:
            times.append(self._quiet_since + self.welcome.ping_ms / 1000)
        if self.state == "open" and self.welcome.worker_lease_ms:
            times.append(self._pinged_at + self._lease / LEASE_PINGS)
        if self.state == "open" and self._leaves_at is not None:
            times.append(self._leaves_at)
        return min(times, default=None)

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

    def take_frames(self) -> list:
        """Gives what is to be sent, in frames as large as the node takes them."""
        batch = self.welcome.batch if self.state == "open" and self.welcome else 1
        frames = self.outbox.take_frames(
            batch, self.welcome.frame_bytes if self.welcome else FLUSH_BYTES)
        if frames:
            self._sent_at = self._ticked_at  # the driver ticks before it sends
        return frames

    def receive(self, parts: list, now: float) -> int:
        """Takes one ZeroMQ message, and returns how many plain replies or invokes it had."""
        self._heard_at, count = now, 0
        if len(parts) == 2 and not parts[0]:
            parts = parts[1:]
        if len(parts) != 1:
            self.counters["bad_frame"] += 1
            return 0
        # A worker needs each reply's envelope, for its credit.
        is_client = self.settings.role == "client"
        for item in wire.read_frame(parts[0], runs=is_client, invokes=not is_client):
            count += len(item) if isinstance(item, list) else 0
            if type(item) is list:
                self._take_replies(item)
            elif type(item) is wire.Invokes:
                if self.state == "open":
                    self.handler.invoked(item)
            elif isinstance(item, wire.Bad):
                self._refuse(item)
            else:
                self._take(item, now)
        self._leave_if_done(now)
        return count

    # --- greeting ---

    def _greet(self, now: float) -> None:
        self.state = "greeting"
        self.welcome, self.payload_limit = None, wire.PAYLOAD_BYTES
        self._leaves_at, self._only_confirming = None, False
        self._out.clear()
        self._patience_ends = now + HELLO_PATIENCE
        self._hello_at = now
        self._keep_greeting(now)

    def _keep_greeting(self, now: float) -> None:
        if now >= self._patience_ends:
            self.counters["no_welcome"] += 1
            self._close(now + RECONNECT_PAUSE)
        elif now >= self._hello_at:
            self._hello_at = now + HELLO_INTERVAL
            self._out.append(self._hello())

    def _hello(self) -> bytes:
        own = self.settings
        fields: dict = {"version": [1, 0], "role": own.role, "cluster": own.cluster,
                        "sender": own.sender, "name": own.name, "max_batch": own.max_batch,
                        "features": [wire.LIFECYCLE, wire.DURABLE, wire.CALLS, wire.ENQUEUE]}
        if own.behaviours:
            fields["behaviours"] = own.behaviours
        if own.process:
            fields["process"] = own.process
        if own.table:
            fields["table"] = True
            fields["features"].append(wire.MAPS)
        if own.role == "worker":
            fields["features"] += (wire.TRANSFER, wire.PRESSURE, wire.PATCHES, wire.WORKERS,
                                   wire.CLOCK, wire.SLOTS)
            if dict(own.needs).get(wire.VIEWS):
                fields["features"].append(wire.VIEWS)
            fields["types"] = [list(hosted) for hosted in own.types]
            fields["credit"] = list(own.credit)
        return wire.envelope(Kind.HELLO, fields)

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
        self.rebuild_at = None
        self._ticked_at = self._pinged_at = self._sent_at = now
        self._pings.clear()
        # The node was there after our HELLO left; when it spoke, nobody can tell.
        greeted = self._hello_at - HELLO_INTERVAL
        self.lease_until = greeted + self._lease if self._lease else math.inf
        self.outbox.may_withdraw = welcome.calls
        self.outbox.session_opened(welcome.credit)
        self.handler.session_opened()
        self.flush(now)

    def _decline(self, welcome: wire.Welcome, feature: str, settings: str, now: float) -> None:
        text = (f"node {welcome.node.name} lacks the {feature} feature, needed by "
                f"{settings}; upgrade the node or remove these settings")
        if self.state == "open":
            self.state = "greeting"
        self._take_reject(wire.Refusal(ConfigMismatch.code, text, 0), now)
        self._out.append(wire.envelope(Kind.GOODBYE))

    def _take_reject(self, refusal: wire.Refusal, now: float) -> None:
        if self.state != "greeting":
            return
        self.rejection = error_from_code(refusal.code, refusal.text)
        pause, what_next = RECONNECT_PAUSE, "going on with its next record"
        if not self._more_records:
            pause, what_next = self._rejections.add(self.address, self.rejection.retry == "no",
                                                    refusal.retry_after_ms / 1000 or REJECTED_PAUSE,
                                                    refusal.code == NotAuthorised.code)
        LOG.warning("rejected by %s: %s; %s", self.address or "the node", self.rejection, what_next)
        self._close(now + pause)

    # --- the end of a session ---

    def _close(self, rebuild_at: float) -> None:
        refused = self.state == "greeting"
        self.state = "closed"
        self.rebuild_at = None if self._giving_back else rebuild_at
        self._out.clear()
        if refused:
            self.handler.session_refused()

    def _lose(self, why: str) -> None:
        """What was sent and has no answer may have happened; what was not sent stays."""
        self.counters["sessions_lost"] += 1
        LOG.info("session with %s lost: %s", self.peer, why)
        self.paused.replace(())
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
        if self._giving_back or self._leaves_at is not None:
            self._close(now)
        else:
            self._greet(now)

    def _take_goodbye(self, lost_states: dict, now: float) -> None:
        """The node is about to stop: what was sent is still answered, the rest goes elsewhere."""
        if self._giving_back:
            self.handler.given_back(lost_states)
            return
        if self.state == "open" and self._leaves_at is None:
            self._leaves_at = now + LEAVE_PATIENCE
            self._leave_if_done(now)

    def _leave_if_done(self, now: float) -> None:
        if self._leaves_at is None or self.state != "open":
            return
        # A watch continues at the next node, so calls need not wait for its answer.
        if now < self._leaves_at and any(call.type != wire.WATCH_TYPE
                                         for call, _ in reversed(self._asks.sent.values())):
            return
        if now < self._leaves_at and self._tells.unconfirmed:  # closing could discard them
            self._only_confirming = True
            self.confirm_tells(now)
        else:
            self._lose("the node said goodbye")
            self._close(now + RECONNECT_PAUSE)

    @property
    def _lease(self) -> float:
        return self.welcome.worker_lease_ms / 1000 if self.welcome else 0.0

    def ping(self, now: float) -> None:
        """Asks the node for an answer that comes once it has read all that was sent."""
        if self.state == "open":
            self._pinged_at = now
            self._pings.append((now, self._tells.total, self.answers.overdrawn))
            self.send(wire.envelope(Kind.PING))

    def _take_pong(self) -> None:
        sent, tells, overdrawn = self._pings.popleft() if self._pings else (None, 0, 0)
        self._tells.confirm(tells)
        self.answers.confirm(overdrawn)
        if sent is not None and self._lease:
            self.lease_until = sent + self._lease
            self.handler.lease_renewed()

    def _watch(self, now: float, slept: float) -> None:
        if self._lease and now - self._pinged_at >= self._lease / LEASE_PINGS:
            self.ping(now)
        interval = self.welcome.ping_ms / 1000
        if not interval:
            return
        if slept > 2 * interval:
            self._heard_at = now  # it was us who did not listen
            self._warn_if_paused(now)
        silence = now - self._heard_at
        # A node that is paused for less than the lease keeps its shards, so keep their entities.
        if silence >= max(SILENT_PINGS * interval, self._lease):
            self._lose("the node is silent")
            self._close(now)
        elif now - self._quiet_since >= interval:
            self.ping(now)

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

    @property
    def _quiet_since(self) -> float:
        """Since when one side has said nothing and we have not asked.

        Our own silence counts: tables may come all the time from a node that hears nothing of us.
        """
        return max(min(self._heard_at, self._sent_at), self._pinged_at)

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
            self._take_answer(envelope)
        elif kind == Kind.PING:
            self.send(wire.envelope(Kind.PONG))
        elif kind == Kind.PONG:
            self._take_pong()
        elif kind == Kind.WELCOME:
            self._take_welcome(value, now)
        elif kind == Kind.REJECT:
            self._take_reject(value, now)
        elif kind == Kind.NO_SESSION:
            self._take_no_session(value, now)
        elif kind == Kind.GOODBYE:
            self._take_goodbye(value or {}, now)
        elif kind == Kind.CREDIT:
            self.outbox.grant(value)
            self.flush(now)

    def _take_answer(self, envelope: wire.Envelope) -> None:
        correlation, code, text, payload, _, _ = answer = envelope.value
        if self.settings.role == "worker" and self.state == "open":
            self.handler.received(envelope)  # for its credit
        ask, tells_before = self._asks.pop(correlation)
        if ask is None:
            self.counters["refusals" if correlation is None else "late_answers"] += 1
            if correlation is None and code and not self._tells.deny(answer):
                LOG.warning("the node refused something: %s", error_from_code(code, text))
            return
        self._tells.confirm(tells_before)
        if code:
            ask.done(None, decode_error(answer, ask.type, self.welcome))
        else:
            ask.done(payload, None)

    def _take_replies(self, replies: list) -> None:
        pop, confirmed = self._asks.sent.pop, 0
        for _, _, correlation, payload in replies:
            ask, tells_before = pop(correlation, (None, 0))
            if tells_before > confirmed:
                confirmed = tells_before
                self._tells.confirm(confirmed)
            if ask is None:
                self.counters["late_answers"] += 1
            else:
                ask.done(payload, None)

    def _refuse(self, item: wire.Bad) -> None:
        self.counters[item.error] += 1
        correlation = item.correlation
        if self._asks.fail(correlation, UnknownOutcome("an unreadable answer")):
            return
        if correlation is not None and self.settings.role == "worker":
            code = TooLarge.code if item.error == "too_large" else Malformed.code
            self.outbox.queue_answer(wire.error(correlation, code))

    # --- what is sent ---

    def flush(self, now: float) -> None:
        # With a table the routes say what still goes through this node, and in which order; a
        # worker has answers to give.
        own = self.settings
        if self._leaves_at is not None and (
                self._only_confirming or own.role == "client" and not own.table):
            return
        if self.state == "open":
            self.outbox.flush(now, self.welcome)
