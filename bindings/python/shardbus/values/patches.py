"""Packs a declared state that has Maps, whole or as a patch (DURABLE.md)."""

from __future__ import annotations

import functools
import inspect
import operator
import os
import struct
from typing import Any

import msgpack

from . import compare, hints
from .codec import Declaration
from .map import Map, Omitted
from .packing import UNNAMED, unpack
from .records import Record, declared_record
from .states import DeclaredStateCodec
from .stored_map import StoredMap, is_shared

_EDIT = 80
_MARK = os.urandom(16)  # so that no data can pass for the place of a Map


def layout_of(declared: Declaration, parents: tuple[Any, ...] = ()) -> dict[type, Any]:
    """Returns, by class, the codec of a Map or the layouts of the fields that lead to one."""
    members = [one for one in hints.alternatives(*declared[:2]) if one is not type(None)]
    if [*map(hints.class_of, members)] == [Map]:
        return dict.fromkeys((Map, dict), DeclaredStateCodec(declared, True))
    layout: dict[type, Any] = {}
    records = [*map(declared_record, members)]
    for member, record in zip(members, records):
        if record is None or record in parents or _has_properties(record):
            continue
        for name in record.fields:
            hint, names = record.annotation(name, declared.names)
            field = Declaration(hints.substitute(hint, member), names, declared.place)
            if inner := layout_of(field, (*parents, *records)):
                layout.setdefault(record.cls, {})[name] = inner
    return layout


def _has_properties(record: Record) -> bool:
    """A copy of the attributes of such a record might not have the same fields."""
    members = [inspect.getattr_static(record.cls, name, None) for name in record.fields]
    return any(hasattr(one, "__set__") and not inspect.ismemberdescriptor(one) for one in members)


def adopt(owner: object, name: str) -> None:
    """Turns a dict into a Map, unless it could still be changed through another reference."""
    if type(getattr(owner, name)) is dict and not is_shared(owner, name):
        object.__setattr__(owner, name, Map(getattr(owner, name)))


class Patcher:
    """Follows one entity's state, at the cost of its changed entries and its other fields."""

    def __init__(self, codec: DeclaredStateCodec, layout: dict[type, Any]) -> None:
        self._codec, self._layout = codec, layout
        self._rest = b""  # the state, with a mark in place of each Map
        self._maps: dict[Any, tuple[bytes, StoredMap]] = {}  # by path and codec

    def follow(self, state: object, reported: bool) -> bool:
        """Returns whether the state has changed. `reported`: the node has all earlier changes."""
        before, self._maps, changed = self._maps, {}, False
        rest, self._rest = self._rest, b""
        found: list[Any] = []
        try:
            outline = _outline(state, self._layout, ("state",), found)
            for path, codec, live, omitted in found:
                known = before.get((path, codec))
                stored = known[1] if known else StoredMap(codec)
                if known and reported:
                    stored.edits = []
                changed |= stored.follow(live) or not known
                self._maps[path, codec] = UNNAMED.pack(omitted.mark), stored
            data = self._codec.pack(outline)
            if not self._comes_back(outline, data, found):
                self._codec.encode(None, state)
        except Exception:  # the check of the whole state decides, and names the field
            self._maps, changed = {}, False
            data = self._codec.encode(None, state)
        self._rest = data
        return changed or data != rest

    def _comes_back(self, outline: object, data: bytes, found: list[Any]) -> bool:
        plain = {"state": unpack(data)}
        for path, _, _, omitted in found:
            functools.reduce(operator.getitem, path[:-1], plain)[path[-1]] = omitted
        try:
            return not compare.differences(outline, self._codec.restore(plain["state"]))
        except Exception:  # a constructor may need the entries
            return False

    def whole(self) -> bytes:
        data = self._rest
        for mark, stored in self._maps.values():
            data = data.replace(mark, stored.whole(), 1)
        return data

    def patch(self) -> bytes | None:
        """Returns None if no Map gains by it, or if some data would pass for an edit."""
        data, edits, codes = self._rest, [], []
        for mark, stored in self._maps.values():
            if stored.edits is None:
                data = data.replace(mark, stored.whole(), 1)
            else:
                edits.append(struct.pack(">BI", 0xdd, len(stored.edits)) + b"".join(stored.edits))
                data = data.replace(mark, UNNAMED.pack(msgpack.ExtType(_EDIT, edits[-1])), 1)
        for part in edits and [data, *edits]:
            msgpack.unpackb(part, strict_map_key=False, object_pairs_hook=list,
                            ext_hook=lambda code, _: codes.append(code))
        fits = 0 < len(edits) == codes.count(_EDIT)
        return b"\x94\xa6$patch\x01" + UNNAMED.pack(len(edits)) + data if fits else None


def _outline(value: Any, layout: dict[type, Any], path: tuple[str, ...], found: list[Any]) -> Any:
    """Returns a shallow copy without the Maps, which it adds to `found`."""
    if (plan := layout.get(type(value))) is None:
        return value
    if isinstance(plan, DeclaredStateCodec):
        found.append((path, plan, value, Omitted(b"%b%d" % (_MARK, len(found)), len(value))))
        return found[-1][-1]
    copy = object.__new__(type(value))
    for name in plan:
        if Map in plan[name]:
            adopt(value, name)
    for name, item in compare.attributes_of(value).items():
        inner = _outline(item, plan[name], (*path, name), found) if name in plan else item
        object.__setattr__(copy, name, inner)
    return copy
