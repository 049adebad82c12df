"""Compares a durable entity with what it was when it last agreed with its stored data."""

from __future__ import annotations

import contextvars
import copy
import types
from datetime import timedelta
from typing import Any

from ..values.compare import attributes_of
from ..values.images import changed_place, image_of_attributes
from ..values.packing import unpack
from ..values.stand_in import stand_in_for
from .binding import EntityClass
from .context import Context
from .journal import Journal


def _adds_only_empty_entries(old: Any, new: Any) -> bool:
    if type(new) is dict and (old is None or type(old) is dict):
        old = old or {}
        return old.keys() <= new.keys() and all(
            (key not in old and not item) or _adds_only_empty_entries(old.get(key), item)
            for key, item in new.items())
    if type(old) is type(new) is list and len(old) == len(new):
        return all(map(_adds_only_empty_entries, old, new))
    return bool(old == new)


class Baseline:
    """An image is the packed state if that is `exact`, and otherwise covers all attributes.

    The second kind proves that nothing has changed, but a difference may be only a cache.
    Callers hold the context's `_emitting` lock, or are the entity's only turn.
    """

    __slots__ = ("_kind", "_journal", "known", "size", "exact")

    def __init__(self, kind: EntityClass, journal: Journal) -> None:
        self._kind, self._journal = kind, journal
        self.known: bytes | None = None  # dropped by each event or save
        self.size = 0  # of the last image
        self.exact: bool | None = None  # until the first image

    def image(self) -> bytes | None:
        """Returns None if the entity cannot be packed now."""
        if self.exact is None:
            image = self._journal.packed()
            # A `save` may never return the same twice.
            self.exact = image is not None and (
                self._kind.state.is_declared or image == self._journal.packed())
        elif self.exact:
            image = self._journal.packed()
        if not self.exact:
            try:
                image = image_of_attributes(self._journal.entity)
            except Exception:
                image = None
        if image is not None:
            self.size = len(image)
        return image

    def take(self) -> None:
        self.known = self.image()

    def is_intact(self) -> bool:
        """False if in doubt."""
        if self.known is None:
            return self._journal.matches_store()
        return self.image() == self.known

    def change_since(self, before: bytes | None) -> list[str]:
        """Returns the place at which the state has certainly changed, or nothing."""
        if before is None or not self.exact or (now := self.image()) == before:
            return []
        return ["state"] if now is None else changed_place(before, now)

    def has_only_grown_by_look_ups(self, before: bytes | None) -> bool:
        """True for what reading a `defaultdict` does, which changes no program's result."""
        now = self.image()
        return bool(before and now and _adds_only_empty_entries(unpack(before), unpack(now)))

    def unrepeatable(self, event: object, context: Context) -> list[str]:
        """Applies the event to two copies, as if on different days. Returns where they differ."""
        if not self.exact or hasattr(self._kind.cls, "__del__"):
            return []
        try:
            return changed_place(*(contextvars.Context().run(self._replay, event, context, days)
                                   for days in (0, 1)))
        except Exception:  # `apply` needs the entity's resources, or is about to fail
            return []

    def _replay(self, event: object, context: Context, days: int) -> bytes:
        entity, state = self._journal.entity, self._kind.state
        twin: Any = stand_in_for(entity, (), ())
        for name, item in attributes_of(entity).items():
            if item is context:
                object.__setattr__(twin, name, types.SimpleNamespace(
                    type=context.type, id=context.id, id_bytes=context.id_bytes,
                    revision=context.revision, now=context.now + timedelta(days)))
        twin.apply(copy.deepcopy(event))
        return state.codec(entity).pack(state.save(twin))
