"""What follows a durable entity's handler or hook: its state is saved, or its turn rolled back."""

from __future__ import annotations

from typing import Any

from .. import replies
from ..errors import Refusal
from .durable_turn import DurableTurn
from .invocation import BatchInvocation, Invocation
from .job import ANY, awaitable
from .reports import Failure


class DurableInvocation(Invocation):
    __slots__ = ()
    scope: DurableTurn

    def finish(self) -> Any:
        self.reply()
        turn = self.scope
        port = turn.port
        if port is not None and port._refusal is not None:  # a tell has no answer that shows it
            turn.call_failed(replies.answer_of(port._refusal))
        elif port is not None and port.valid:
            turn.context._keep(port)
        return save(self)

    def failed(self, error: BaseException) -> Failure | None:
        """A refusal rolls back too, unless it came before the handler."""
        ran = self.handler_ran(error)
        failure = super().failed(error)
        if failure or not ran:
            return failure
        self.scope.declined = not isinstance(error, (Refusal, TypeError))  # or wrong arguments
        return self.scope.refuse(str(error))


class DurableBatchInvocation(DurableInvocation, BatchInvocation):
    pass


def save(job: Any) -> Any:
    """Runs where the handler ended, since a change of thread would cost more than most handlers."""
    turn: DurableTurn = job.scope
    turn.seal()
    if turn.failure is not None:
        if turn.is_invoke or turn.reason is not None:
            return turn.refuse(turn.failure.text)
        raise RuntimeError(turn.failure.text)  # which discards the new object
    journal, changes, activation = turn.context._journal, turn.changes, turn.slot.activation
    # A snapshot must follow the last event of its turn, which may have several jobs.
    if turn.writes and not changes.erase and (journal.needs_state() or changes.state is not None):
        state = activation.kind.state.save(activation.entity)
        if awaitable(state):
            job.steps.append((ANY, lambda job: journal.save(job.value, changes)))
            return state
        journal.save(state, changes)
    return None
