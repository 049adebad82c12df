"""Runs the messages, restores and releases of protocol 1.0 (PROTOCOL.md section 10.3) as turns.

Everything here runs on the link's thread.
"""

from __future__ import annotations

import copy
import logging
import math
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from .. import clock, wire
from ..error_table import NoSuchType, StaleOwner, Timeout
from ..hashing import shard_of
from ..session.session import Session
from .delivery import Delivery
from .executor import Executor
from .reports import DONE, EXPIRED, Reports
from .turn import Slot, Turn

if TYPE_CHECKING:
    from .worker_protocol import WorkerProtocol

LOG = logging.getLogger("shardbus")

SLOW_RELEASE_SECONDS = 0.5


def _names(slots: Iterable[Slot]) -> str:
    return ", ".join(str(slot.activation) for slot in slots)


class Move:
    """Hands the states of one shard to the node, each as soon as its entity has come to rest.

    One that never does cannot hold back the others: the node waits for the rest, but not for ever.
    """

    def __init__(self, session: Session, post: Any, release: wire.Release, count: int) -> None:
        self._session = session
        self._release = release
        self.left = count  # entities
        self.states = Reports(self.send, post)
        self.report_at = clock.now() + SLOW_RELEASE_SECONDS

    def send(self, states: list[Any], *messages: list[bytes]) -> None:
        body = (self._release.type, self._release.shard, states, self.left > 0, *messages)
        self._session.answer_free(wire.envelope(wire.Kind.RELEASED, *body), clock.now())


class ShardDelivery(Delivery):
    def __init__(self, protocol: WorkerProtocol, executor: Executor) -> None:
        super().__init__(protocol, executor)
        self._entities: dict[tuple[str, bytes], Slot] = {}
        self._shards: dict[tuple[str, int], list[Slot]] = {}
        self._moves: dict[Slot, Move] = {}

    def session_lost(self) -> None:
        if self._moves:
            LOG.warning("the session ended during a handoff; these entities were still busy and "
                        "lose their state: %s", _names(self._moves))
        self._entities.clear()
        self._shards.clear()
        while self._moves:
            self._moves.popitem()[1].states.take()
        self.drop_all()

    def resume(self) -> None:
        """The node does not tell a worker when it gives up on a release, so warn beforehand."""
        super().resume()
        slow = [slot for slot, move in self._moves.items() if clock.now() >= move.report_at
                and slot.running and slot.starting not in self.unclaimed]
        for slot in slow:
            self._moves[slot].report_at = math.inf
        if slow and not self._protocol.leaving:
            LOG.warning("a handoff is waiting for these entities, which lose their state unless "
                        "they finish within the node's handoff_timeout: %s", _names(slow))

    def received(self, value: Any, size: int, arrival: int) -> None:
        if isinstance(value, wire.Message):
            port, left = value.correlation, value.time_left_ms
            if value.kind == wire.Kind.TELL:
                port, left = None, 0
            if value.type in self._protocol.classes:
                call = (port, value.method, left, value.headers, value.payload)
                self._put(self._slot(value.type, value.id), size, arrival, calls=[call])
                return
            if port is not None:
                self._session.answer(wire.error(port, NoSuchType.code, value.type), clock.now())
            self._protocol.credit.finished(size)
        elif isinstance(value, wire.Restore) and value.type in self._protocol.classes:
            self._put(self._slot(value.type, value.id), 0, arrival, state=value.state)
        elif isinstance(value, wire.Release):
            slots = self._shards.pop((value.type, value.shard), [])
            move = Move(self._session, self.post, value, len(slots))
            if not slots:
                move.send([])
            for slot in slots:
                del self._entities[value.type, slot.activation.context.id_bytes]
                self._moves[slot] = move
                self._put(slot, size, arrival, reason="moved")

    def return_unstarted(self) -> None:
        for slot in list(self.busy):
            self._return_from(slot, math.inf)
            self._advance(slot)

    def may_start(self, turn: Turn, now: float) -> bool:
        return super().may_start(turn, now) or (not turn.is_invoke and turn.slot in self._moves)

    def _slot(self, type_name: str, entity_id: bytes) -> Slot:
        slot = self._entities.get((type_name, entity_id))
        if slot is None:
            slot = Slot(0, self._protocol.new_activation(type_name, entity_id))
            self._entities[type_name, entity_id] = slot
            shard = shard_of(entity_id, slot.activation.kind.shard_count)
            self._shards.setdefault((type_name, shard), []).append(slot)
        return slot

    def _put(self, slot: Slot, size: int, arrival: int, **work: Any) -> None:
        request = wire.TurnRequest(0, 0, "", b"", **work)
        self.busy[slot] = None
        slot.put(Turn(self, slot, request, size, arrival, clock.now()))
        self._advance(slot)

    def _advance(self, slot: Slot) -> None:
        # All at once or not at all: the next host gets messages in the order of their return.
        first = next(slot.invokes(), None) if slot in self._moves else None
        if first and (not self._protocol.leaving or first.arrival > self._protocol.finish_up_to):
            self._return_from(slot, wire.PAYLOAD_BYTES)
        super()._advance(slot)

    def _start(self, turn: Turn) -> None:
        if turn.state is not None and turn.slot in self._moves:
            turn.subject.restore(turn.state)  # it can move on without being loaded
        else:
            super()._start(turn)

    def _report(self, turn: Turn, outcome: int) -> None:
        context = turn.context
        if context._discarded:
            self._protocol.answers_dropped(turn.held_answers)
        elif turn.is_invoke:
            if outcome == EXPIRED:  # with the code of the node's own timer, whichever comes first
                context._fail(turn.calls[0][wire.PORT],
                              Timeout("the deadline passed before the handler started"))
            turn.close(outcome, self._session)
            self._protocol.credit.finished(turn.size)
        elif turn.reason is not None:
            move = self._moves.pop(turn.slot)
            if outcome == DONE and turn.data is not None:
                move.states.add((context.id_bytes, turn.data), wire.ID_BYTES + len(turn.data))
            move.left -= 1
            if not move.left:
                move.send(move.states.take())

    def _return_from(self, slot: Slot, too_large: float) -> None:
        """A message too large for RELEASED is handled here, and so are those before it."""
        if (starting := slot.starting) is not None and self._withdraw(starting):
            slot.queue[0] = copy.copy(slot.queue[0])  # the executor may still come to the original
        turns = slot.take_all()
        last_kept = max((turn.arrival for turn in turns if turn.size >= too_large), default=0)
        for turn in turns:
            if turn.is_invoke and turn.arrival > last_kept:
                self._return(turn, self._moves.get(slot))
            else:
                slot.put(turn)

    def _return(self, turn: Turn, move: Move | None) -> None:
        port, method, _, headers, payload = call = turn.calls[0]
        context, left = turn.context, turn.deadline_of(call) - clock.now()
        if left > 0 and move is not None and turn.size < wire.PAYLOAD_BYTES:
            move.send([], [wire.again(wire.Message(
                wire.Kind.TELL if port is None else wire.Kind.ASK, port, context.type,
                context.id_bytes, method, 0 if left == math.inf else math.ceil(left * 1000),
                headers, payload))])
        elif port is None:
            LOG.warning("the worker stops: a tell for %s is dropped", turn.subject)
        elif left > 0:
            context._fail(port, StaleOwner("the worker stops"))
        self._report(turn, DONE if left > 0 else EXPIRED)
