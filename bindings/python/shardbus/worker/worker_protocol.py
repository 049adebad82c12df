"""What a worker's session does with and without the `lifecycle` feature: credit and leaving.

Everything here runs on the link's thread, except the `post` methods.
"""

from __future__ import annotations

import contextvars
import logging
import math
import threading
from datetime import datetime
from typing import TYPE_CHECKING

from .. import clock, wire
from ..session.closing import ClosingSession
from ..session.session import Handler, Session
from ..wire.bodies import StopLosses
from .activation import Activation
from .binding import EntityClass
from .context import Context
from .durable_activation import DurableActivation
from .durable_context import DurableContext
from .executor import Executor
from .revocations import Revocations
from .shard_delivery import ShardDelivery
from .stop_report import Losses
from .turn_delivery import TurnDelivery

if TYPE_CHECKING:
    from .worker import Worker

LOG = logging.getLogger("shardbus")
DROP_LOG_SECONDS = 10.0


class Credit:
    """Lets the node send one window ahead, while unfinished messages stay within `backlog`.

    The node has one queue per worker. Reading past a busy entity's messages is the only way to
    reach those of the others.
    """

    def __init__(self, session: Session, backlog: tuple[int, int]) -> None:
        self._session = session
        self._window = session.settings.credit
        self._step = [max(1, part // 4) for part in self._window]
        self._due = (self._window[0] + self._step[0], self._window[1] + self._step[1])
        self._by_window = list(self._window)
        self._by_backlog = list(backlog)
        self._withheld = False  # the backlog allows less than the window

    def received(self, count: int, size: int) -> None:
        self._by_window[0] += count
        self._by_window[1] += size
        self._renew()

    def finished(self, size: int) -> None:
        self._by_backlog[0] += 1
        self._by_backlog[1] += size
        if self._withheld:
            self._renew()

    def _renew(self) -> None:
        count = min(self._by_window[0], self._by_backlog[0])
        total = min(self._by_window[1], self._by_backlog[1])
        self._withheld = [count, total] != self._by_window
        if count >= self._due[0] or total >= self._due[1]:
            self._due = (count + self._step[0], total + self._step[1])
            self._session.send(wire.envelope(wire.Kind.CREDIT, count, total))


class WorkerProtocol(Handler):
    def __init__(self, worker: Worker, classes: dict[str, EntityClass], executor: Executor,
                 variables: contextvars.Context, backlog: tuple[int, int]) -> None:
        self.worker = worker
        self.session = worker._session
        self.classes = classes
        self._variables = variables
        self._backlog = backlog
        self.credit = Credit(self.session, backlog)
        self.epoch = 0  # changes with the session; output of an older epoch is discarded
        self._answers_from = 1  # except replies from this epoch on: no session was lost since
        self.ask_capacity = 0  # at the last node; it holds while the worker moves to the next
        self.finish_up_to = math.inf  # the last arrival that a leaving worker handles itself
        self._stops: list[threading.Event] = []  # one for each call that waits for its end
        self.leaving = self._node_has_all = False
        self.losses = Losses(self.session, worker.link.queue.tells)  # since it began to leave
        self.revoked = Revocations()
        self.test_time: datetime | None = None  # of a node that was started for testing
        self._arrived = self._arrived_before_stop = 0
        self._log_drops_at = 0.0
        # A session uses one of them, but handlers of an earlier session may still be running.
        self.shards = ShardDelivery(self, executor)
        self.turns = TurnDelivery(self, executor)
        self._modes: tuple[ShardDelivery | TurnDelivery, ...] = (self.shards, self.turns)

    # --- from the session ---

    def session_opened(self) -> None:
        LOG.info("serving %s at %s", ", ".join(self.classes), self.session.peer)
        self.epoch = self.session.outbox.epoch
        self.credit = Credit(self.session, self._backlog)
        self.test_time = None
        welcome = self.session.welcome
        assert welcome is not None
        self.turns.has_slots = welcome.slots
        # A node with `calls` excuses 16 windows of long asks.
        self.ask_capacity = 15 * welcome.credit[0] if welcome.calls else welcome.credit[0] // 2

    def session_lost(self) -> None:
        self._answers_from, self.ask_capacity = self.session.outbox.epoch + 1, 0
        self._drop_entities()

    def session_drained(self, closing: ClosingSession) -> None:
        self._drop_entities()

    def session_refused(self) -> None:
        self.given_back(None)

    def _drop_entities(self) -> None:
        self.epoch = self.session.outbox.epoch
        for mode in self._modes:
            mode.session_lost()
        self.given_back(None)

    def lease_renewed(self) -> None:
        for mode in self._modes:
            mode.resume()

    def answers_drained(self) -> None:
        self.worker.link.call(self.lease_renewed)

    def given_back(self, losses: StopLosses | None) -> None:
        if self.leaving and not self.session.owes_work:
            if losses is not None:
                self.losses.without_host.update(losses.states)
                self.losses.unhandled_tells = losses.tells
                self.losses.unanswered_asks = losses.replies
                self.losses.uncounted = False
            self._node_has_all = True
            self.idle()

    def invoked(self, invokes: wire.Invokes) -> None:
        first = self._arrived + 1
        self._arrived += len(invokes)
        self.credit.received(len(invokes), sum([size for _, size in invokes]))
        self.turns.put(invokes, first)

    def received(self, envelope: wire.Envelope) -> None:
        value, size = envelope.value, envelope.size
        if envelope.kind in wire.COUNTED:
            self.credit.received(1, size)
            if isinstance(value, wire.Reply):
                self.credit.finished(size)
                return
            self._arrived += 1
        if isinstance(value, wire.TurnRequest):
            self.turns.put([(value, size)], self._arrived)
        elif isinstance(value, wire.Cancel):
            self.turns.cancel(value)
        elif isinstance(value, wire.Part):
            self.turns.parts.add(value)
        elif envelope.kind is wire.Kind.ABORT:
            self.turns.abort(*value)
        elif envelope.kind is wire.Kind.DROP:
            self.turns.drop(value)
        elif envelope.kind is wire.Kind.CLOCK:
            self._set_clock(*value)
        elif envelope.kind is wire.Kind.PART_ACK:
            self.turns.parts.acknowledged(value)
        else:
            self.shards.received(value, size, self._arrived)

    def _set_clock(self, unix_ms: int, flush: int) -> None:
        self.test_time = clock.from_unix_ms(unix_ms)
        if flush:
            self.worker.entity("$node", "").ask_future("test_flushed", flush, timeout=None)

    # --- from entities ---

    def continues(self, epoch: int) -> bool:
        """True unless the session `epoch` or a later one was lost. Any thread may ask."""
        return self._answers_from <= epoch <= self.epoch

    def post_answer(self, envelope: bytes, epoch: int | None) -> None:
        """Sends a reply or error, unless the session `epoch` or a later one was lost."""
        def send() -> None:
            if epoch is not None and self.continues(epoch):
                self.session.answer(envelope, clock.now())
            else:
                self.answers_dropped(1)
            self.session.answers.change(0, -len(envelope))

        self.session.answers.change(0, len(envelope))  # the link may lag behind the handlers
        self.worker.link.call_soon(send)

    def post_effect(self, envelope: bytes, epoch: int) -> None:
        self.worker.link.call(lambda: self.session.send(envelope) if epoch == self.epoch else None)

    # --- from both modes ---

    def new_activation(self, type_name: str, entity_id: bytes) -> Activation:
        kind = self.classes[type_name]
        if kind.durable:
            durable = DurableContext(self.worker, type_name, entity_id, self.epoch)
            return DurableActivation(kind, durable, self._variables)
        context = Context(self.worker, type_name, entity_id, self.epoch)
        return Activation(kind, context, self._variables)

    def answers_dropped(self, count: int) -> None:
        """The node never sees these, so only the worker can count them."""
        self.session.counters["replies_dropped"] += count
        if count and clock.now() >= self._log_drops_at:
            self._log_drops_at = clock.now() + DROP_LOG_SECONDS
            LOG.warning("a reply was dropped because its entity was discarded or its session "
                        "ended (%d so far)", self.session.counters["replies_dropped"])

    def idle(self) -> None:
        if self._node_has_all and not any(mode.busy for mode in self._modes):
            self._end_stops()

    def _end_stops(self) -> None:
        while self._stops:
            self._stops.pop().set()

    # --- from the worker, as it stops ---

    def leave(self, left: threading.Event, timeout: float) -> None:
        """Returns all shards to the node, and sets `left` when nothing remains.

        There may be no other host, so the oldest window of messages is still handled here. The
        whole backlog could outlast the node's handoff_timeout, which would lose the state.
        """
        self._stops.append(left)
        if not self.leaving:
            self._arrived_before_stop = self._arrived
        self.leaving = True
        self.losses.begin()
        window = self.session.settings.credit[0]
        oldest = sorted(arrival for mode in self._modes for arrival in mode.unfinished())
        room = window - len(oldest)
        self.finish_up_to = self._arrived + room if room >= 0 else oldest[window - 1]
        now = clock.now()
        if not self.session.give_back(now, now + timeout):
            self._node_has_all = True
        self.idle()

    def return_unstarted(self) -> None:
        self.finish_up_to = 0
        for mode in self._modes:
            mode.return_unstarted()

    def abandon(self) -> None:
        names = [str(slot.activation) for mode in self._modes for slot in mode.busy]
        LOG.warning("the worker stops before it has given everything back; handlers run in: %s",
                    ", ".join(names) or "none")
        # Only a last host gets new work during its stop.
        self.losses.uncounted = (not self._node_has_all
                                 and self._arrived > self._arrived_before_stop
                                 and not all(kind.durable for kind in self.classes.values()))
        for mode in self._modes:
            mode.drop_all()
        self._end_stops()
