"""Finds the entries in which a Map differs from what the node has.

Python cannot report a change in place. So a mutable value that was handed out is compared with
its imprint at each save, until reference counts show that only the Map can reach it.
"""

from __future__ import annotations

import collections
import functools
import itertools
import operator
import sys
import weakref
from typing import Any

import msgpack

from .compare import ATOMS, attributes_of
from .map import Map, Notes
from .records import record_of
from .states import DeclaredStateCodec

_IMMUTABLE, _PRIVATE, _SHARED = range(3)
_references = getattr(sys, "getrefcount", lambda _: sys.maxsize)


def is_shared(owner: object, name: str) -> bool:
    """Says whether anything but its owner may refer to this attribute's value."""
    return _references(getattr(owner, name)) > 2  # the second is the argument


def _slots(record: Any) -> list[Any]:
    others = ("__pydantic_fields_set__", *getattr(record, "__dict__", ()))
    return [item for name, item in attributes_of(record).items() if name not in others]


@functools.lru_cache(maxsize=1024)
def _anatomy(cls: Any) -> tuple[Any, bool] | None:
    """Returns what lists the parts outside `__dict__`, and whether they can be replaced."""
    if record_of(cls):
        frozen = getattr(cls, "model_config", {}).get("frozen") or getattr(
            getattr(cls, "__dataclass_params__", None), "frozen", False)
        return hasattr(cls, "__slots__") and _slots, not frozen
    if issubclass(cls, dict):
        return lambda one: [*one, *one.values(), getattr(one, "default_factory", None)], True
    if issubclass(cls, collections.deque):
        return lambda one: [*one, one.maxlen], True
    if issubclass(cls, frozendict):
        return lambda one: [*one, *one.values()], False
    mutable = issubclass(cls, (list, set, bytearray))
    return (list, mutable) if mutable or issubclass(cls, (tuple, frozenset)) else None


def _trace(parts: list[Any], imprint: list[Any]) -> int:
    """Adds the classes and leaves of the parts, and returns who can change them."""
    reach = _IMMUTABLE
    for index in range(len(parts)):  # `enumerate` would keep a reference
        part = parts[index]
        if (cls := part.__class__) in ATOMS or not (anatomy := _anatomy(cls)):
            imprint.append(part)
            continue
        # Its owner, `parts`, `part` and the argument account for four references.
        shared = _references(parts[index]) > 4 or weakref.getweakrefcount(part)
        inner = anatomy[0](part) if anatomy[0] else []
        imprint.append(cls)
        if hasattr(part, "__dict__"):
            shared = shared or is_shared(part, "__dict__")
            imprint += part.__dict__
            inner += part.__dict__.values()
        if found := (inner and _trace(inner, imprint)) or anatomy[1]:
            reach = _SHARED if shared or found == _SHARED else reach or _PRIVATE
        imprint.append(...)
    return reach


class StoredMap:
    """Has the bytes of each entry at one place of a state. It is useless once a call raised."""

    def __init__(self, codec: DeclaredStateCodec) -> None:
        self._codec = codec
        self._notes = Notes()
        self._rows: dict[Any, tuple[bytes, bytes]] = {}
        self._keys: dict[bytes, Any] = {}  # those that a patch can name: immutable and distinct
        self.edits: list[bytes] | None = None  # since the last report; None: write it whole

    def whole(self) -> bytes:
        return b"".join([msgpack.Packer().pack_map_header(len(self._rows)),
                         *itertools.chain.from_iterable(self._rows.values())])

    def follow(self, live: dict[Any, Any]) -> bool:
        """Checks and takes what has changed, and returns whether anything has."""
        changed = False
        if getattr(live, "_notes", None) is self._notes and len(self._keys) == len(self._rows):
            changed = self._follow_notes(live)
            if len(self._keys) == len(self._rows) == len(live):
                return changed
        before = list(self._rows.values())
        self._notes, self._rows, self._keys = Notes(), {}, {}
        if isinstance(live, Map):
            live._notes = self._notes  # any other place that holds it now has to look at it all
        self._take(live, list(live))
        if changed := changed or before != list(self._rows.values()):
            self.edits = None
        return changed

    def _follow_notes(self, live: dict[Any, Any]) -> bool:
        notes, rows = self._notes, self._rows
        removed, touched = notes.removed, notes.touched
        notes.removed, notes.touched = set(), set()
        gone = [key for key in removed if key in rows]
        last, edits = _tail(rows.values(), len(gone)), []
        for key in gone:
            self._keys.pop(packed := rows.pop(key)[0])
            notes.imprints.pop(key, None)
            edits.append(b"\x91" + packed)
        # The dict knows the order of new keys, and which of several equal keys it has kept.
        added = _tail(live, max(len(live) - len(rows), 0))
        updates = self._take(live, [self._keys[rows[key][0]] for key in touched if key in rows])
        edits += self._take(live, added)
        if len(gone) == len(added) and last == [rows[key] for key in added]:
            edits = []
        if self.edits is not None:
            self.edits += updates + edits
        return bool(updates or edits)

    def _take(self, live: dict[Any, Any], keys: list[Any]) -> list[bytes]:
        codec, rows, edits = self._codec, self._rows, []
        entries = {key: dict.__getitem__(live, key) for key in keys if self._renew(live, key)}
        if entries:
            codec.encode(None, entries)
        for key, value in entries.items():
            old = rows.get(key)
            row = rows[key] = old[0] if old else codec.pack(key), codec.pack(value)
            if not old and _trace([key], []) == _IMMUTABLE:
                self._keys[row[0]] = key
            if row != old:
                edits.append(b"\x92%b%b" % row)
        return edits

    def _renew(self, live: dict[Any, Any], key: Any) -> bool:
        """Takes a new imprint of the value, and returns False if it matches the old one."""
        new: list[Any] = []
        old = self._notes.imprints.get(key, ())
        if reach := _trace([dict.__getitem__(live, key)], new):
            self._notes.imprints[key] = new
        elif old:
            del self._notes.imprints[key]
        if reach == _SHARED:
            self._notes.touched.add(key)
        return len(old) != len(new) or not all(map(operator.is_, old, new))


def _tail(items: Any, count: int) -> list[Any]:
    return list(itertools.islice(reversed(items), count))[::-1]
