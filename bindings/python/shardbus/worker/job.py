"""The unit of work of the executor.

There is one for each message in progress, and garbage collection costs grow with the objects that
it holds. So it refers to its subject and ticket instead of to callbacks.
"""

from __future__ import annotations

import contextvars
import enum
import functools
import inspect
import types
from collections.abc import Awaitable, Callable, Hashable
from typing import Any, Protocol

from ..concurrency.scope import Scope


class Place(enum.Enum):
    THREAD = enum.auto()
    LOOP = enum.auto()
    ANY = enum.auto()  # wherever the previous step ended


THREAD, LOOP, ANY = Place.THREAD, Place.LOOP, Place.ANY  # faster to look up

# A step receives the job, whose `value` is the previous step's result, awaited if it is awaitable.
Step = tuple[Place, Callable[[Any], Any]]


def awaitable(value: object) -> bool:
    kind: Any = type(value)
    return _has_await(kind) or (kind is types.GeneratorType and inspect.isawaitable(value))


@functools.lru_cache(maxsize=1024)
def _has_await(kind: type) -> bool:
    return issubclass(kind, Awaitable)


class Subject(Protocol):
    key: Hashable
    pinned: bool  # if true, coroutines run on the handler thread, each in a new loop

    def new_variables(self, scope: Scope | None) -> contextvars.Context: ...


class Ticket(Protocol):
    def admit(self) -> bool:
        """Called just before the first step. If it returns false, the job is dropped."""

    def done(self, result: Any) -> None:
        """Called once for an admitted job, with the result of its last step or of `on_error`."""


class Job:
    """Steps that run in sequence with the same context variables, until one raises."""

    __slots__ = ("subject", "steps", "on_error", "urgent", "scope", "variables", "value", "ticket",
                 "_admitted", "has_task")
    has_task: bool

    ticket: Ticket

    def __init__(self, subject: Subject, steps: list[Step],
                 on_error: Callable[[Any, BaseException], Any], urgent: bool,
                 scope: Scope | None) -> None:
        self.subject = subject
        self.steps = steps
        self.on_error = on_error
        self.urgent = urgent  # must run even if all handler threads are stuck
        self.scope = scope
        self.variables = subject.new_variables(scope)
        self.value: Any = None
        self._admitted = False

    def may_run(self, runner: object) -> bool:
        if not self._admitted and not self.ticket.admit():
            return False
        self._admitted = True
        if self.scope is not None:
            self.scope.runner = runner
        return True

    def fail(self, error: BaseException) -> None:
        result = None
        try:
            result = self.on_error(self, error)
        finally:
            self.ticket.done(result)
