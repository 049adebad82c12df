"""Finds the changes in one turn that its report would leave out."""

from __future__ import annotations

from typing import TYPE_CHECKING

from . import audit

if TYPE_CHECKING:
    from .durable_context import DurableContext

_BYTES_PER_TURN = 1 << 18  # or a handler with many events would take quadratic time
_LEAST_BYTES = 1024


class TurnCheck:
    """For a read, or a turn of a type with events. It sets `problem` if the turn must fail."""

    def __init__(self, context: DurableContext, log: audit.Audit, method: str, writes: bool,
                 before: bytes | None) -> None:
        self._context, self._log, self._method, self._writes = context, log, method, writes
        self._testing = context._worker._protocol.test_time is not None
        self._before = before
        self._steps = context._background.steps
        self._shared = context._exposed and context._journal.has_events and bool(method)
        self._budget = _BYTES_PER_TURN
        self.changed = False  # by the handler
        self.problem = ""

    def before_event(self, event: object) -> None:
        self.compare()
        if self._before is not None and (self._testing or audit.PERIOD == 1):
            self._blame(audit.UNREPEATABLE,
                        self._context._baseline.unrepeatable(event, self._context))

    def after_event(self) -> None:
        baseline = self._context._baseline
        if self._budget > 0:
            baseline.take()
            self._budget -= max(baseline.size, _LEAST_BYTES)
        self._before = baseline.known

    def compare(self) -> None:
        context = self._context
        place = context._baseline.change_since(self._before)
        steps, self._steps = self._steps, context._background.steps
        if place and steps == self._steps:
            # Nothing tells a thread's change from the handler's own.
            if self._shared and not context._baseline.has_only_grown_by_look_ups(self._before):
                self.problem = audit.describe(audit.BESIDE_BACKGROUND, self._method, place)
            self.changed = True
            self._blame(audit.OUTSIDE_APPLY if self._writes else audit.IN_READ, place)
        elif place and context._journal.has_events:
            self.problem = audit.describe(audit.IN_BACKGROUND, self._method, place)

    def _blame(self, problem: str, place: list[str]) -> None:
        if place and self._method:  # a hook may set what it sets again at each recovery
            if self._testing:
                self.problem = audit.describe(problem, self._method, place)
            else:
                self._log.log(problem, self._method, place)
