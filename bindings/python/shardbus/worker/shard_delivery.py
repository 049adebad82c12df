"""Runs the messages, restores and releases of protocol 1.0 (PROTOCOL.md section 10.3).

Everything here runs on the link's thread.
"""

from __future__ import annotations

import logging
import math
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from .. import clock, wire
from ..error_table import NoSuchType, StaleOwner, Timeout
from ..errors import ShardbusError
from ..hashing import shard_of
from .activation import Activation
from .executor import Executor
from .mailboxes import Delivery, Mailbox, Mailboxes
from .move import Move

if TYPE_CHECKING:
    from .worker_protocol import WorkerProtocol

LOG = logging.getLogger("shardbus")

SLOW_RELEASE_SECONDS = 0.5


def _names(boxes: Iterable[Mailbox]) -> str:
    return ", ".join(str(box.activation) for box in boxes)


class ShardDelivery:
    def __init__(self, protocol: WorkerProtocol, executor: Executor) -> None:
        self._protocol = protocol
        self._worker = protocol.worker
        self._session = protocol.session
        self._classes = protocol.classes
        self.mailboxes = Mailboxes(executor, self, self._worker.link.call)
        self.busy = self.mailboxes.busy
        self._entities: dict[tuple[str, bytes], Mailbox] = {}
        self._shards: dict[tuple[str, int], list[Mailbox]] = {}

    # --- from the protocol ---

    def session_lost(self) -> None:
        stuck = _names(box for box in self.mailboxes.busy if box.move is not None)
        if stuck:
            LOG.warning("the session ended during a handoff; these entities were still busy and "
                        "lose their state: %s", stuck)
        self._entities.clear()
        self._shards.clear()
        self.mailboxes.drop_all()

    def resume(self) -> None:
        self.mailboxes.resume()
        self._report_slow_releases()

    def received(self, value: object, size: int, arrival: int) -> None:
        if isinstance(value, wire.Message):
            self._deliver(value, size, arrival)
        elif isinstance(value, wire.Restore) and value.type in self._classes:
            self.mailboxes.put(self._mailbox(value.type, value.id), value.state)
        elif isinstance(value, wire.Release):
            self._release(value)

    # --- from the mailboxes ---

    def may_start(self, work: Delivery | bytes, now: float) -> bool:
        # Tells go on: the node may be withholding credit until they are handled.
        if (not self._session.answers.has_room() and isinstance(work, Delivery)
                and work.message.kind == wire.Kind.ASK):
            return False
        return self._session.leased(now)

    def handled(self, delivery: Delivery) -> None:
        self._protocol.credit.finished(delivery.size)

    def expired(self, delivery: Delivery) -> None:
        # The same code as the node's own timer gives, whichever reaches the caller first.
        self._refuse(delivery, Timeout("the deadline passed before the handler started"))

    def moving(self, box: Mailbox) -> None:
        # All at once or not at all: the next host gets messages in the order of their return.
        first = next(box.unfinished(), None)
        if first is not None and (not self._protocol.leaving
                                  or first.number > self._protocol.finish_up_to):
            self._return_what_fits(box)

    def idle(self) -> None:
        self._protocol.idle()

    # --- as the worker stops ---

    def unfinished(self) -> Iterator[int]:
        return (delivery.number for box in self.busy for delivery in box.unfinished())

    def busy_activations(self) -> Iterator[Activation]:
        return (box.activation for box in self.busy)

    def return_unstarted(self) -> None:
        for box in list(self.mailboxes.busy):
            for delivery in self.mailboxes.take_unstarted(box):
                self._return(delivery, box.move)
            self.mailboxes.advance(box)

    def drop_all(self) -> None:
        self.mailboxes.drop_all()

    # --- internals ---

    def _mailbox(self, type_name: str, entity_id: bytes) -> Mailbox:
        box = self._entities.get((type_name, entity_id))
        if box is None:
            kind = self._classes[type_name]
            box = Mailbox(self._protocol.new_activation(type_name, entity_id))
            self._entities[type_name, entity_id] = box
            shard = shard_of(entity_id, kind.shard_count)
            self._shards.setdefault((type_name, shard), []).append(box)
        return box

    def _deliver(self, message: wire.Message, size: int, arrival: int) -> None:
        deadline = math.inf
        if message.time_left_ms and message.kind == wire.Kind.ASK:
            deadline = clock.now() + message.time_left_ms / 1000
        delivery = Delivery(message, size, deadline, arrival)
        if message.type in self._classes:
            self.mailboxes.put(self._mailbox(message.type, message.id), delivery)
        else:
            self._refuse(delivery, NoSuchType(message.type))

    def _refuse(self, delivery: Delivery, error: ShardbusError) -> None:
        message = delivery.message
        if message.kind == wire.Kind.ASK:
            self._worker.answer(wire.error(message.correlation, error.code, error.text),
                                self._protocol.epoch)
        self.handled(delivery)

    def _release(self, release: wire.Release) -> None:
        boxes = self._shards.pop((release.type, release.shard), [])
        move = Move(self._worker, release, self._protocol.epoch, len(boxes))
        for box in boxes:
            del self._entities[release.type, box.activation.context.id_bytes]
            box.move = move
            if not self._protocol.leaving:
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
