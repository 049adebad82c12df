"""Decodes committed events for followers and subscribers."""

from __future__ import annotations

import dataclasses
import functools
import inspect
import types
from collections.abc import Callable
from typing import Any

from .committed_event import CommittedEvent
from .error_table import DecodeFailed
from .values import hints
from .values.codec import Declaration
from .values.events import EventCodec, declared_event_reader
from .values.packing import unpack


class _Upgrade:
    """Brings a stored event to the version of a source's class, as that class's recovery does."""

    def __init__(self, cls: Any, applied: Declaration) -> None:
        options = cls.__shardbus_type__.durability
        self._cls, self._version = cls, options.version
        self._codec = EventCodec(applied, options.strict_state)

    def __call__(self, version: int, data: bytes) -> bytes:
        cls = self._cls
        problem = f"it has version {version}, but {cls.__name__} has version {self._version}"
        if version > self._version:
            raise DecodeFailed(f"{problem}; read it with the newer class")
        if not hasattr(cls, "upgrade_event"):
            raise DecodeFailed(f"{problem}; add `def upgrade_event(self, version, event)`")
        old = unpack(data)
        try:
            new = cls.__new__(cls).upgrade_event(version, old)
        except Exception as error:
            raise DecodeFailed(f"{problem}, and upgrade_event raised {error!r}; a reader calls it "
                               "without an entity, so it must not need one") from error
        if new is None and old is not None:
            raise DecodeFailed(f"{problem}, and upgrade_event returned None; return the new event")
        try:
            return self._codec.encode(self._codec.upgraded(new))[0]
        except Exception as error:
            raise DecodeFailed(f"{problem}, and the result of upgrade_event is no event of that "
                               f"version: {error}") from error


@dataclasses.dataclass(frozen=True)
class EventReader:
    read: Callable[[bytes], Any]
    version: int | None = None  # the one that `read` takes; None stands for any
    upgrade: Callable[[int, bytes], bytes] | None = None  # from another one

    def decode(self, revision: int, version: int, data: bytes) -> tuple[Any, int]:
        """Returns the event and its version. Raises DecodeFailed."""
        try:
            if self.version is None or version == self.version:
                return self.read(data), version
            if self.upgrade is None:
                raise DecodeFailed(f"it has version {version}, but the reader's classes have "
                                   f"version {self.version}; read it with the newer class")
            return self.read(self.upgrade(version, data)), self.version
        except DecodeFailed as error:
            raise DecodeFailed(f"event {revision}: {error.text}") from error.__cause__

    def item(self, packed: CommittedEvent) -> CommittedEvent:
        event, version = self.decode(packed.revision, packed.version, packed.event)
        return CommittedEvent(packed.revision, event, packed.cursor, packed.time_ms, version)


@functools.lru_cache(maxsize=256)
def reader_of_class(cls: Any) -> EventReader:
    """Gives the events as a hosted class applies them."""
    apply: Any = getattr(cls, "apply", None)
    if not callable(apply):
        return EventReader(unpack)
    if inspect.isfunction(inspect.getattr_static(cls, "apply")):
        apply = types.MethodType(apply, cls)
    applied = Declaration.of(apply, "apply", hints.scope_of(cls))
    options = cls.__shardbus_type__.durability
    return EventReader(declared_event_reader(applied, options.strict_state), options.version,
                       _Upgrade(cls, applied))
