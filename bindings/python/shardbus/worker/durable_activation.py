"""The life of a durable entity: recovery, and saving after its hooks."""

from __future__ import annotations

import contextvars
import logging
from typing import Any

from .. import replies
from ..values.packing import unpack
from .activation import Activation, Plan
from .background import Holders
from .baseline import Baseline
from .binding import EntityClass
from .durable_context import SAVE_METHOD, VIEW_METHOD, DurableContext
from .durable_turn import DurableTurn
from .executor import LINK, LOOP, THREAD
from .journal import Journal
from .reports import FAILED, INACTIVE, Failure
from .turn import Turn

LOG = logging.getLogger("shardbus")


class DurableActivation(Activation):
    """Its object never starts empty: without stored data, every turn is reported as inactive."""

    __slots__ = ("_inactive", "_empty_at")

    context: DurableContext

    def __init__(self, kind: EntityClass, context: DurableContext,
                 variables: contextvars.Context) -> None:
        super().__init__(kind, context, variables)
        context._journal = Journal(kind, 0, 0)
        context._baseline = Baseline(kind, context._journal)
        self._inactive = Failure(INACTIVE, "the node sent no stored data")
        self._empty_at: int | None = None  # the revision at which nothing was stored

    def plan(self, turn: Turn) -> Plan:
        if self.entity is None and turn.reason is None:
            return LINK if self._state is None else THREAD, self.start
        if turn.is_invoke and turn.method == SAVE_METHOD:
            return LOOP if self._saves_on_loop() else LINK, self._save_late
        if (turn.reason is not None and self.entity is not None and not self.kind.on_deactivate
                and self.context._awaits_save and self._saves_on_loop()):
            return LOOP, self._stop
        if turn.is_invoke and turn.method == VIEW_METHOD and self.kind.has_view:
            return self.place("save"), self._reindex
        return super().plan(turn)

    async def start(self, turn: Any) -> Failure | None:
        if self._state is None or turn.is_invoke:
            return self._inactive if self.entity is None else None
        revision, state_revision, version, state, events, *more = unpack(self._state)
        self._state, self.context._rolled_back = None, False
        self._empty_at = revision if state is None and not events else None
        welcome = self.context._worker._session.welcome  # a later session would drop the changes
        journal = self.context._journal = Journal(self.kind, revision, state_revision,
                                                  patches=bool(welcome and welcome.patches))
        self.context._baseline = Baseline(self.kind, journal)
        entity = self._construct()
        unfixed = more and more[0]  # an added field is in no snapshot
        if unfixed and self.kind.initial_states.may_vary(entity, self.context.id,
                                                         journal.packed(entity)):
            journal.initial = b""
        if state is not None:
            await turn.move_to(self.place("load"))
            await turn.result_of(journal.load(entity, version, state))
            await turn.move_to(THREAD)
        journal.replay(entity, events)
        if journal.has_events and self._empty_at is not None:
            journal.examine_initial_state(self.context.id)
        await self._activate(turn, entity)
        self.context._holders = Holders(entity, self.kind.state.attributes)
        del entity  # it would pass for background work
        if self.kind.on_activate:
            self.context._drafted = self._empty_at is not None
            return await self._save(turn)
        turn.look_for_background()
        return None

    def _saves_on_loop(self) -> bool:
        """Elsewhere, a save could overlap with the callbacks that change the state."""
        return self.place("save") is LOOP or (self.context._sends_from_loop and not self.pinned)

    def _saves(self, turn: Turn) -> bool:
        return False  # no state is handed over

    async def _last_state(self, turn: DurableTurn) -> Failure | None:
        usable = self.entity is not None and not self.context._rolled_back
        changed = self.kind.on_deactivate or self.context._awaits_save
        return await self._save(turn) if usable and changed else None

    async def _save(self, turn: DurableTurn) -> Failure | None:
        result = turn.save()
        return result if result is None or isinstance(result, Failure) else await result

    async def _save_late(self, turn: DurableTurn) -> Failure | None:
        # The request may come from an earlier object, which has been erased since.
        if not self.context._awaits_save:
            return None
        baseline = self.context._baseline
        if baseline.known is None or not baseline.is_intact():
            return await self._save(turn)
        turn.seal()  # so that the late reply of a read does not store an initial state
        return turn.failure

    async def _reindex(self, turn: DurableTurn) -> Failure | None:
        turn.answer(None)
        # Saving would bring back an entity that was erased after its id was listed.
        return None if self.context.revision == self._empty_at else await self._save(turn)

    def failed(self, turn: Turn, error: BaseException) -> Failure:
        if turn.is_invoke or turn.reason:
            LOG.error("%s: save failed, its changes are discarded: %r", self, error, exc_info=error)
            return Failure(FAILED, replies.describe(error))
        self.kind.recovery_log.report(str(self), error)
        self.entity = self._state = self.context._holders = None
        self._inactive = Failure(INACTIVE, replies.describe(error))
        return self._inactive
