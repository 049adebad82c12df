"""The worker's side of PROTOCOL.md section 10.3: credit, restore, release and leaving.

Everything here runs on the link's thread.
"""

from __future__ import annotations

import contextvars
import logging
import math
import threading
from collections.abc import Iterable
from typing import TYPE_CHECKING

from . import clock, wire
from .activation import Activation
from .binding import EntityClass
from .context import Context
from .error_table import NoSuchType, StaleOwner, Timeout
from .errors import ShardbusError
from .executor import Executor
from .hashing import shard_of
from .mailboxes import Delivery, Mailbox, Mailboxes
from .move import Move
from .session import Handler, Session

if TYPE_CHECKING:
    from .worker import Worker

LOG = logging.getLogger("shardbus")

SLOW_RELEASE_SECONDS = 0.5


class Credit:
    """Lets the node send one window ahead, while unfinished messages stay within `backlog`.

    The node has one queue per worker. Reading past a busy entity's messages is the only way to
    reach those of the others.
    """

    def __init__(self, session: Session, backlog: tuple[int, int]) -> None:
        self._session = session
        self._window = self._granted = session.settings.credit
        self._step = [max(1, part // 4) for part in self._window]
        self._by_window = list(self._window)
        self._by_backlog = list(backlog)

    def received(self, size: int) -> None:
        self._add(self._by_window, size)

    def finished(self, size: int) -> None:
        self._add(self._by_backlog, size)

    def _add(self, limit: list[int], size: int) -> None:
        limit[0] += 1
        limit[1] += size
        count = min(self._by_window[0], self._by_backlog[0])
        total = min(self._by_window[1], self._by_backlog[1])
        if count - self._granted[0] >= self._step[0] or total - self._granted[1] >= self._step[1]:
            self._granted = (count, total)
            self._session.grant(count, total)


def _names(boxes: Iterable[Mailbox]) -> str:
    return ", ".join(str(box.activation) for box in boxes)


class WorkerProtocol(Handler):
    def __init__(self, worker: Worker, classes: dict[str, EntityClass], executor: Executor,
                 variables: contextvars.Context, backlog: tuple[int, int]) -> None:
        self._worker = worker
        self._session = worker._session
        self._classes = classes
        self._variables = variables
        self._backlog = backlog
        self._credit = Credit(self._session, backlog)
        self.mailboxes = Mailboxes(executor, self, worker.link.call)
        self.epoch = 0  # changes with the session; output of an older epoch is discarded
        self._entities: dict[tuple[str, bytes], Mailbox] = {}
        self._shards: dict[tuple[str, int], list[Mailbox]] = {}
        self._left: threading.Event | None = None  # exists once the worker is leaving
        self._node_has_all = False
        self._arrived = 0
        self._finish_up_to = 0  # number of the last message that a leaving worker handles itself

    # --- from the session ---

    def session_opened(self) -> None:
        LOG.info("serving %s at %s", ", ".join(self._classes), self._session.peer)
        self.epoch += 1
        self._credit = Credit(self._session, self._backlog)

    def session_lost(self) -> None:
        stuck = _names(box for box in self.mailboxes.busy if box.move is not None)
        if stuck:
            LOG.warning("the session ended during a handoff; these entities were still busy and "
                        "lose their state: %s", stuck)
        self.epoch += 1
        self._entities.clear()
        self._shards.clear()
        self.mailboxes.drop_all()
        self.given_back()

    def lease_renewed(self) -> None:
        self.mailboxes.resume()
        self._report_slow_releases()

    def given_back(self) -> None:
        if self._left is not None:
            self._node_has_all = True
            self.idle()

    def received(self, envelope: wire.Envelope) -> None:
        value = envelope.value
        if isinstance(value, wire.Message):
            self._credit.received(envelope.size)
            self._deliver(value, envelope.size)
        elif isinstance(value, wire.Reply):
            self._credit.received(envelope.size)
            self._credit.finished(envelope.size)
        elif isinstance(value, wire.Restore) and value.type in self._classes:
            self.mailboxes.put(self._mailbox(value.type, value.id), value.state)
        elif isinstance(value, wire.Release):
            self._release(value)

    # --- from the mailboxes ---

    def may_start(self, now: float) -> bool:
        return self._session.leased(now)

    def handled(self, delivery: Delivery) -> None:
        self._credit.finished(delivery.size)

    def expired(self, delivery: Delivery) -> None:
        # The same code as the node's own timer gives, whichever reaches the caller first.
        self._refuse(delivery, Timeout("the deadline passed before the handler started"))

    def moving(self, box: Mailbox) -> None:
        # All at once or not at all: the next host gets messages in the order of their return.
        first = next(box.unfinished(), None)
        if first is not None and first.number > self._finish_up_to:
            self._return_what_fits(box)

    def idle(self) -> None:
        if self._left is not None and self._node_has_all and not self.mailboxes.busy:
            self._left.set()

    # --- from the worker, as it stops ---

    def leave(self, left: threading.Event) -> None:
        """Returns all shards to the node, and sets `left` when nothing remains.

        There may be no other host, so the oldest window of messages is still handled here. The
        whole backlog could outlast the node's handoff_timeout, which would lose the state.
        """
        self._left = left
        window = self._session.settings.credit[0]
        oldest = sorted(delivery.number for box in self.mailboxes.busy
                        for delivery in box.unfinished())
        room = window - len(oldest)
        self._finish_up_to = self._arrived + room if room >= 0 else oldest[window - 1]
        if not self._session.give_back():
            self._node_has_all = True
        self.idle()

    def return_unstarted(self) -> None:
        for box in list(self.mailboxes.busy):
            for delivery in self.mailboxes.take_unstarted(box):
                self._return(delivery, box.move)
            self.mailboxes.advance(box)

    def abandon(self) -> None:
        LOG.warning("the worker stops before it has given everything back; handlers run in: %s",
                    _names(self.mailboxes.busy) or "none")
        self.mailboxes.drop_all()

    # --- internals ---

    def _mailbox(self, type_name: str, entity_id: bytes) -> Mailbox:
        box = self._entities.get((type_name, entity_id))
        if box is None:
            kind = self._classes[type_name]
            context = Context(self._worker, type_name, entity_id, self.epoch)
            box = Mailbox(Activation(kind, context, self._variables))
            self._entities[type_name, entity_id] = box
            shard = shard_of(entity_id, kind.shard_count)
            self._shards.setdefault((type_name, shard), []).append(box)
        return box

    def _deliver(self, message: wire.Message, size: int) -> None:
        deadline = math.inf
        if message.time_left_ms and message.kind == wire.Kind.ASK:
            deadline = clock.now() + message.time_left_ms / 1000
        self._arrived += 1
        delivery = Delivery(message, size, deadline, self._arrived)
        if message.type in self._classes:
            self.mailboxes.put(self._mailbox(message.type, message.id), delivery)
        else:
            self._refuse(delivery, NoSuchType(message.type))

    def _refuse(self, delivery: Delivery, error: ShardbusError) -> None:
        message = delivery.message
        if message.kind == wire.Kind.ASK:
            self._worker.answer(wire.error(message.correlation, error.code, error.text), self.epoch)
        self.handled(delivery)

    def _release(self, release: wire.Release) -> None:
        boxes = self._shards.pop((release.type, release.shard), [])
        move = Move(self._worker, release, self.epoch, len(boxes))
        for box in boxes:
            del self._entities[release.type, box.activation.context.id_bytes]
            box.move = move
            if self._left is None:
                box.report_at = clock.now() + SLOW_RELEASE_SECONDS
            self.moving(box)
            self.mailboxes.advance(box)

    def _return_what_fits(self, box: Mailbox) -> None:
        """A message too large for RELEASED is handled here, and so are those before it."""
        unstarted = self.mailboxes.take_unstarted(box)
        kept = max((count for count, delivery in enumerate(unstarted, 1)
                    if delivery.size >= wire.PAYLOAD_BYTES), default=0)
        box.queue.extend(unstarted[:kept])
        for delivery in unstarted[kept:]:
            self._return(delivery, box.move)

    def _return(self, delivery: Delivery, move: Move | None) -> None:
        message, left = delivery.message, delivery.deadline - clock.now()
        if left <= 0:
            self.expired(delivery)
        elif move is not None and delivery.size < wire.PAYLOAD_BYTES:
            if left != math.inf:
                message = message._replace(time_left_ms=max(1, int(left * 1000)))
            move.give_back([wire.again(message)])
            self.handled(delivery)
        else:
            if message.kind == wire.Kind.TELL:
                LOG.warning("the worker stops: a tell for %s %r is dropped", message.type,
                            message.id)
            self._refuse(delivery, StaleOwner("the worker stops"))

    def _report_slow_releases(self) -> None:
        """The node does not tell a worker when it gives up on a release, so warn beforehand."""
        now = clock.now()
        slow = [box for box in self.mailboxes.busy
                if now >= box.report_at and box.turn is not None and box.turn.claim.locked()]
        for box in slow:
            box.report_at = math.inf
        if slow:
            LOG.warning("a handoff is waiting for these entities, which lose their state unless "
                        "they finish within the node's handoff_timeout: %s", _names(slow))
