"""Decides whether a new entity's events need a snapshot, since its initial state may not recur."""

from __future__ import annotations

import re
import time
from typing import Any

import msgpack

from ..values.compare import parts_of
from ..values.packing import unpack
from ..values.records import record_of
from ..values.sharing import is_mutable
from .state_access import DeclaredState, SavedState

_TIME_OR_UUID = re.compile(r"\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d|[0-9a-f]{8}-?[0-9a-f]{4}-?[1467]")
_DAY_SECONDS = 86_400


def _is_constant(value: Any) -> bool:
    """True if the value is empty, or a record of empty values and literal defaults."""
    if not (record := record_of(value.__class__)):
        return not value
    for name, field in record.fields.items():
        item, factory = getattr(value, name), field.default_factory
        drawn = callable(factory) and not isinstance(factory, type) and not is_mutable(item)
        if item is not field.default and (drawn or not _is_constant(item)):
            return False
    return True


def _leaves(value: object) -> list[Any]:
    if not isinstance(value, (dict, list, tuple)):
        return [value]
    return [leaf for _, _, part in parts_of(value) for leaf in _leaves(part)]


def _is_time_or_uuid(leaf: object) -> bool:
    if isinstance(leaf, (int, float)):
        return any(abs(leaf / unit - time.time()) < _DAY_SECONDS for unit in (1, 1e3, 1e6, 1e9))
    if isinstance(leaf, str):
        return bool(_TIME_OR_UUID.search(leaf))
    return isinstance(leaf, msgpack.Timestamp)


class InitialStates:
    """Once one initial state of a type was in doubt, all later ones are."""

    def __init__(self, access: SavedState | DeclaredState, has_snapshots: bool) -> None:
        self._access, self._has_snapshots = access, has_snapshots
        self._first: tuple[str, list[Any]] | None = None  # an id, and the leaves of its state
        self._vary = False

    def may_vary(self, entity: Any, entity_id: str, packed: bytes | None) -> bool:
        if packed is None:
            return self._has_snapshots
        if not self._vary and not (self._access.is_declared and _is_constant(entity.state)):
            plain = unpack(packed)
            if self._has_snapshots:
                fields = list(plain.values()) if isinstance(plain, dict) else plain
                self._vary = self._access.is_declared or (
                    any(fields) if isinstance(fields, list) else bool(fields))
            self._vary = self._vary or self._has_evidence(entity, entity_id, _leaves(plain))
        return self._vary

    def _has_evidence(self, entity: Any, entity_id: str, leaves: list[Any]) -> bool:
        """A second entity is never constructed for this, since that may have effects."""
        if self._first is None:
            self._first = entity_id, leaves
            if isinstance(self._access, DeclaredState) and self._access.defaults_vary(entity):
                return True
        first_id, first = self._first
        return len(leaves) != len(first) or any(
            _is_time_or_uuid(leaf) or leaf != first[at] for at, leaf in enumerate(leaves)
            if (leaf, first[at]) != (entity_id, first_id))
