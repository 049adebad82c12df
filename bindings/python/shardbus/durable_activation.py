"""The jobs of a durable entity: recovery, and saving after each handler and hook."""

from __future__ import annotations

import contextvars
import functools
import logging
import sys
from collections.abc import Sequence
from typing import Any, cast

from . import replies, wire
from .activation import Activation
from .binding import EntityClass
from .durable_context import SAVE_METHOD, DurableContext
from .durable_turn import DurableTurn
from .errors import Refusal
from .invocation import Invocation
from .job import ANY, THREAD, Job, Step
from .journal import Journal
from .reports import FAILED, INACTIVE, Failure
from .scope import SCOPE, Scope
from .values.packing import unpack

LOG = logging.getLogger("shardbus")

_NOT_SAVED = object()


class DurableActivation(Activation):
    __slots__ = ("_inactive",)

    context: DurableContext

    def __init__(self, kind: EntityClass, context: DurableContext,
                 variables: contextvars.Context) -> None:
        super().__init__(kind, context, variables)
        context._journal = Journal(kind, 0, 0)
        self._inactive = Failure(INACTIVE, "the node sent no stored data")

    def activate(self, scope: Scope | None = None) -> Job:
        if self._state is None:
            return self._finished(self._inactive if self.entity is None else None, scope)
        steps = self._recovery_steps()
        if self.kind.on_activate:
            steps += _SAVE_STEPS
        return Job(self, steps, self._start_failed, False, scope)

    def invoke(self, calls: Sequence[wire.TurnCall], deadline: float,
               scope: Scope | None = None) -> Job:
        if self.entity is None:  # it must never start empty
            return self._finished(self._inactive, scope)
        if calls[0].method == SAVE_METHOD:
            return Job(self, list(_SAVE_STEPS), self._save_failed, False, scope)
        job = super().invoke(calls, deadline, scope)
        if self.kind.has_handler(calls[0].method):
            job.steps += _HANDLER_STEPS
            job.on_error = _handler_failed
        return job

    def deactivate(self, reason: str = "moved", scope: Scope | None = None) -> Job:
        if self.entity is None or not (self.kind.on_deactivate or self.context._late):
            return self._finished(None, scope)
        steps: list[Step] = [(self._place(name), functools.partial(self._stop_hook, name, reason))
                             for name in self.kind.on_deactivate]
        steps += [(ANY, lambda _: None)] if self.context._rolled_back else _SAVE_STEPS
        return Job(self, steps, self._save_failed, reason == "moved", scope)

    def _finished(self, result: Failure | None, scope: Scope | None) -> Job:
        return Job(self, [(ANY, lambda _: result)], self._save_failed, False, scope)

    def _recovery_steps(self) -> list[Step]:
        context = self.context
        entity: Any = None
        stored: list[Any] = []

        def construct(_: object) -> None:
            nonlocal entity
            revision, state_revision, *stored[:] = unpack(self._state or b"")
            self._state, context._rolled_back = None, False
            context._journal = Journal(self.kind, revision, state_revision)
            entity = self._construct()

        def load(_: object) -> Any:
            version, state = stored[:2]
            return None if state is None else context._journal.load(entity, version, state)

        def replay(_: object) -> None:
            context._journal.replay(entity, stored[2])

        def hook(name: str, _: object) -> Any:
            return getattr(entity, name)()

        hooks = [(self._place(name), functools.partial(hook, name))
                 for name in self.kind.on_activate]
        return [(THREAD, construct), (self._place("load"), load), (THREAD, replay), *hooks,
                (ANY, lambda _: self._publish(entity))]

    def _hook_failed(self, name: str) -> None:
        super()._hook_failed(name)
        cast(DurableTurn, SCOPE.get()).spoil(replies.describe(sys.exc_info()[1]))

    def _start_failed(self, _: Job, error: BaseException) -> Failure:
        LOG.error("%s: recovery failed: %r", self, error, exc_info=error)
        self.entity = self._state = None
        self._inactive = Failure(INACTIVE, replies.describe(error))
        return self._inactive

    def _save_failed(self, _: Job, error: BaseException) -> Failure:
        LOG.error("%s: save failed, its changes are discarded: %r", self, error, exc_info=error)
        return Failure(FAILED, replies.describe(error))


def _handler_failed(job: Invocation, error: BaseException) -> Failure | None:
    """A refusal rolls back too, unless it came before the handler."""
    ran, turn = job.handler_ran(error), cast(DurableTurn, job.scope)
    failure = job.failed(error)
    if failure or not ran:
        return failure
    turn.declined = not isinstance(error, (Refusal, TypeError))  # the latter: wrong arguments
    return turn.refuse(str(error))


def _check_port(job: Job) -> None:
    turn = cast(DurableTurn, job.scope)
    port = turn.port
    if port is not None and port._refusal is not None:  # a tell has no answer that would show it
        turn.call_failed(replies.answer_of(port._refusal))
    elif port is not None and port.valid:
        turn.context._keep(port)


def _call_save(job: Job) -> Any:
    turn = cast(DurableTurn, job.scope)
    turn.seal()
    # A snapshot must follow the last event of its turn, which may have several jobs.
    needed = turn.context._journal.needs_state() or turn.changes.state is not None
    if needed and turn.writes and turn.failure is None and not turn.changes.erase:
        activation = turn.slot.activation
        return activation.kind.state.save(activation.entity)
    return _NOT_SAVED


def _record_state(job: Job) -> Failure | None:
    turn = cast(DurableTurn, job.scope)
    if turn.failure is not None:
        if turn.is_invoke or turn.reason is not None:
            return turn.refuse(turn.failure.text)
        raise RuntimeError(turn.failure.text)  # which discards the new object
    if job.value is not _NOT_SAVED:
        turn.context._journal.save(job.value, turn.changes)
    return None


# `save` runs where the handler ended: a change of thread would cost more than most handlers.
_SAVE_STEPS: list[Step] = [(ANY, _call_save), (ANY, _record_state)]
_HANDLER_STEPS: list[Step] = [(ANY, _check_port), *_SAVE_STEPS]
