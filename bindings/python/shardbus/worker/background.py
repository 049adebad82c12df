"""Knows whether anything but a handler can still act on a durable entity.

Tasks and blocking calls are followed exactly. Python reports no other thread or callback, but one
that can change the entity must refer to it, which its reference counts show.
"""

from __future__ import annotations

import asyncio
import functools
import operator
import types
from collections.abc import Callable, Coroutine, Generator, Sequence
from typing import Any

from ..client.entity import Entity
from ..values.compare import attributes_of
from ..values.records import record_of
from ..values.sharing import is_mutable, owned_by, references


class Work:
    """What one turn has started. It does not refer to the turn, which it may long outlive."""

    __slots__ = ("_all", "_running", "outlives", "abandoned")

    def __init__(self, background: Background) -> None:
        self._all = background
        self._running: set[Any] = set()
        self.outlives = False  # its turn has ended
        self.abandoned = False  # its turn did not succeed

    @property
    def runs(self) -> bool:
        return not all(future.done() for future in [*self._running])

    def add(self, future: Any) -> None:
        self._running.add(future)
        self._all.running[id(future)] = None
        future.add_done_callback(self._remove)

    def _remove(self, future: object) -> None:
        self._running.remove(future)
        del self._all.running[id(future)]

    def once(self, call: Callable[[], Any]) -> Callable[[], Any]:
        """Wraps a call for a pool, whose thread would hold it for a moment after its result."""
        calls = [call]

        def run() -> Any:
            try:
                return calls.pop()()
            finally:
                self._all.steps += self.outlives

        return run

    @types.coroutine
    def follow(self, steps: Coroutine[Any, Any, Any]) -> Generator[Any, None, Any]:
        """Awaits the task's coroutine, and counts the steps that it takes after its turn."""
        error: BaseException | None = None
        while True:
            self._all.steps += self.outlives
            try:
                awaited = steps.send(None) if error is None else steps.throw(error)
            except StopIteration as finished:
                return finished.value
            finally:
                error = None
            try:
                yield awaited
            except GeneratorExit:
                steps.close()
                raise
            except BaseException as thrown:
                error = thrown


class Background:
    """The work of all turns of one activation."""

    __slots__ = ("running", "steps")

    def __init__(self) -> None:
        self.running: dict[int, None] = {}
        self.steps = 0


@functools.lru_cache(maxsize=1024)
def _getters(places: tuple[tuple[str, type], ...]) -> Sequence[tuple[Any, type]]:
    return [(operator.attrgetter(path), cls) for path, cls in places]


class Holders:
    """Counts the references from elsewhere to an entity and to the first levels of its state."""

    __slots__ = ("entity", "_getters", "_total", "_own")

    def __init__(self, entity: object, names: Sequence[str]) -> None:
        self.entity: Any = entity
        self._total = self._own = 0  # at the last search, and how many were the entity's own
        places: list[tuple[str, type]] = []
        for name, item in attributes_of(entity).items():
            cls: Any = type(item)
            if (name in names and is_mutable(item)) or (
                    issubclass(cls, Entity) and hasattr(item._caller, "context")):
                fields = attributes_of(item) if (record := record_of(cls)) else {}
                places += [(name, cls), *(
                    (f"{name}.{field}", type(part)) for field, part in fields.items()
                    if record and field in record.fields and is_mutable(part))]
        self._getters = _getters(tuple(places))

    def count(self, harmless: object = None) -> int:
        """Leaves out the entity's own references, and those of `harmless`."""
        total = references(self.entity) - 4  # this, the activation, the journal and the argument
        try:
            for get, cls in self._getters:
                if type(get(self.entity)) is cls:
                    total += references(get(self.entity)) - 2
            if total <= 0:
                return 0
            if harmless is not None:
                return max(total - self._explained(harmless), 0)
            if total != self._total:
                self._total, self._own = total, self._explained(None)
        except AttributeError:  # the entity has dropped that part
            self._getters = ()
            return self.count(harmless)
        return max(total - self._own, 0)

    def _explained(self, harmless: object) -> int:
        parts = [get(self.entity) for get, cls in self._getters if type(get(self.entity)) is cls]
        owned = owned_by([self.entity, harmless, *parts])
        found = [key for keys in owned.values() for key in keys]
        return sum(found.count(id(part)) for part in (self.entity, *parts)) - len(parts)


def drop_frames(error: object) -> None:
    """The frames of an error, also a future's, refer to the entity although they have ended."""
    if isinstance(error, asyncio.Future) and error.done() and not error.cancelled():
        error = error.exception() or error.result()
    if isinstance(error, BaseException) and error.__traceback__ is not None:
        error.__traceback__ = None
        grouped = error.exceptions if isinstance(error, BaseExceptionGroup) else ()
        for other in (error.__cause__, error.__context__, *grouped):
            drop_frames(other)
