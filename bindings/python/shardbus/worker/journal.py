"""Keeps a durable entity in step with its stored state, events and revision."""

from __future__ import annotations

import contextlib
import inspect
import threading
from typing import Any

from ..values.codec import Declaration
from ..values.events import EventCodec
from ..values.packing import unpack
from ..values.patches import Patcher
from .binding import EntityClass
from .changes import Changes

_IN_PATCHER = b"the patcher has the stored state"


class Journal:
    __slots__ = ("_kind", "_options", "entity", "revision", "_state_revision", "_stored",
                 "applier", "_patches", "_patcher", "_is_state", "has_events", "initial",
                 "has_saved", "_declared")

    def __init__(self, kind: EntityClass, revision: int, state_revision: int,
                 patches: bool = False) -> None:
        self._patches = patches  # the node takes them
        self._patcher: Patcher | None = None
        self._declared: Any = None  # the codec of a declared state that is stored whole
        self._kind = kind
        self._options = kind.durability
        self._is_state = kind.durability.persistence == "state"
        self.has_events = kind.has_events
        # While its first events need a snapshot: the state before them, if that can be saved.
        self.initial: bytes | None = None
        self.has_saved = False  # this object has been compared with its stored state
        self.entity: Any = None  # once it is recovered
        self.revision = revision
        self._state_revision = state_revision
        self._stored: bytes | None = None  # a state that need not be written again
        self.applier: int | None = None  # the thread that is in `apply`

    def load(self, entity: Any, version: int, state: bytes) -> Any:
        """Returns the result of the entity's `load`, which may be awaitable."""
        codec = self._kind.state.codec(entity)
        if version != self._options.version:
            state = codec.pack(self._upgrade(entity, "state", version, state))
        elif self._is_state:
            self._stored = state
        return self._kind.state.take_over(entity, state)

    def replay(self, entity: Any, events: list[tuple[int, bytes]]) -> None:
        self.revision -= len(events)
        for version, data in events:
            codec, self._stored = self._events(entity), None
            self.revision += 1
            if version == self._options.version:
                event = codec.restore(unpack(data))
            else:
                event = codec.upgraded(self._upgrade(entity, "event", version, data))
            self._apply(entity, event)
        self.entity = entity
        if self._is_state:
            self._patcher = self._kind.state.patcher(entity)
            if self._kind.state.is_declared and not self._patcher:
                self._declared = self._kind.state.codec(entity)

    def record(self, event: object, changes: Changes) -> Any:
        """Returns the value for `apply`. If this raises, nothing has changed."""
        if self.entity is None:
            raise RuntimeError("cannot emit before the entity is recovered; emit from a handler "
                               "or an on_activate hook")
        data, replayed = self._events(self.entity).encode(event)
        if self._options.persistence == "events":
            changes.add("events", data, len(data))
            self.revision += 1
        return replayed

    def apply(self, event: object) -> None:
        self._apply(self.entity, event)

    def examine_initial_state(self, entity_id: str) -> None:
        access, entity, packed = self._kind.state, self.entity, self.packed()
        if self._kind.initial_states.may_vary(entity, entity_id, packed):
            self.initial = b""
            with contextlib.suppress(Exception):  # its first events may complete it
                if packed is not None:
                    self.initial = access.codec(entity).encode(entity, access.save(entity))

    def needs_state(self) -> bool:
        return (self._is_state
                or 0 < self._options.snapshot_every <= self.revision - self._state_revision)

    def save(self, state: object, changes: Changes) -> None:
        self.has_saved = self._is_state
        if self.initial is not None:
            changes.initial, self.initial = self.initial, None
        if self._patcher:
            return self._save_maps(self._patcher, state, changes)
        # Equal bytes are checked too: what changed may be just what they leave out.
        data = self._kind.state.codec(self.entity).encode(self.entity, state)
        if data == self._stored:
            return
        changes.reserve(len(data) - len(changes.state or b""))
        if self._is_state:
            self.revision += changes.state is None
            self._stored = data
        changes.state, self._state_revision = data, self.revision

    def save_flat(self, changes: Changes) -> bool:
        """Does the work of `save` if that needs no check and none of the entity's code."""
        data = self._declared and self._declared.encode_proven(self.entity.state)
        if data is None or changes.state is not None:
            return False
        self.has_saved = True
        if data != self._stored:
            changes.reserve(len(data))
            self._stored = changes.state = data
            self._state_revision = self.revision = self.revision + 1
        return True

    def _save_maps(self, patcher: Patcher, state: object, changes: Changes) -> None:
        earlier = changes.state or b"".join(changes.events)  # a turn may save several times
        in_step = self._stored is _IN_PATCHER
        if self._follow(patcher, state, not earlier):
            patch = patcher.patch() if self._patches and in_step and not changes.state else None
            data = patch or patcher.whole()
            changes.reserve(len(data) - len(earlier))
            changes.state, changes.events = (None, [data]) if patch else (data, [])
            self.revision += not earlier
            self._stored = _IN_PATCHER

    def _follow(self, patcher: Patcher, state: object, reported: bool) -> bool:
        """Returns whether the state has changed. Unless that is saved, the next save is whole."""
        stored, self._stored = self._stored, None
        changed = patcher.follow(state, reported)
        if stored is not _IN_PATCHER:
            changed = stored is None or patcher.whole() != stored
        self._stored = None if changed else _IN_PATCHER
        return changed

    def packed(self, unloaded: Any = None) -> bytes | None:
        """Returns the state's bytes, unchecked, or None if they are not to be had at once."""
        access, entity = self._kind.state, self.entity if unloaded is None else unloaded
        try:
            state = access.save(entity)
            if inspect.iscoroutine(state):
                state.close()
                return None
            # Packing a Map hands out its entries, all of which the next save would then examine.
            if self._patcher and self._stored is _IN_PATCHER:
                self._follow(self._patcher, state, False)
                return self._patcher.whole()
            return access.codec(entity).pack(state)
        except Exception:  # it has no `save`, or cannot be saved yet
            return None

    def matches_store(self) -> bool:
        """False if in doubt, and so for a type with events."""
        if self._stored is None or self._kind.is_async("save"):
            return False
        state, entity = self._kind.state, self.entity
        try:
            if self._patcher:
                return not self._follow(self._patcher, state.save(entity), False)
            return state.codec(entity).encode(entity, state.save(entity)) == self._stored
        except Exception:  # the handler left it half changed
            return False

    def release(self) -> None:
        """The entity refers to its context, so it would otherwise wait for the cycle collector."""
        self.entity = self._stored = self._patcher = None

    def _apply(self, entity: Any, event: object) -> None:
        self.applier = threading.get_ident()
        try:
            entity.apply(event)
        finally:
            self.applier = None

    def _upgrade(self, entity: Any, what: str, version: int, data: bytes) -> Any:
        current, hook = self._options.version, f"upgrade_{what}"
        problem = f"the stored {what} has version {version}, but the type has version {current}"
        if version > current:
            raise ValueError(f"{problem}; run the newer code")
        if not hasattr(entity, hook):
            raise ValueError(f"{problem}; add `def {hook}(self, version, {what})`")
        old = unpack(data)
        new = getattr(entity, hook)(version, old)
        if new is None and old is not None:  # the next save would make the loss permanent
            raise ValueError(f"{hook} returned None for version {version}; return the new {what}")
        return new

    def _events(self, entity: Any) -> EventCodec:
        if self._kind.events is None:
            if not hasattr(entity, "apply"):
                raise TypeError(f"{self._kind.cls.__name__} has an event but no apply; add "
                                "`def apply(self, event)`")
            declared = Declaration.of(entity.apply, "apply", self._kind.scope)
            self._kind.events = EventCodec(declared, self._kind.state.strict)
        return self._kind.events
