"""Bytes that show whether an entity has changed, and where."""

from __future__ import annotations

import reprlib
from typing import Any

import msgpack

from .compare import attributes_of
from .packing import UNNAMED, unpack

_RESOURCES = ("shardbus", "logging", "threading", "_thread", "asyncio", "_asyncio", "concurrent",
              "queue", "socket", "ssl", "sqlite3", "_io", "re")
_MAX_DEPTH = 8


def image_of_attributes(entity: object) -> bytes:
    """For an entity that cannot be saved. Raises TypeError if an object hides its data."""
    seen = {id(entity): entity}

    def plain(item: Any) -> Any:
        cls: Any = type(item)
        if id(item) in seen or callable(item) or cls.__module__.partition(".")[0] in _RESOURCES:
            return id(item)
        try:
            return UNNAMED.plain(item)
        except TypeError:
            if cls.__new__ is not object.__new__ and not hasattr(item, "__dict__"):
                raise
        seen[id(item)] = item
        return attributes_of(item)

    return bytes(msgpack.packb(attributes_of(entity), default=plain))


def changed_place(before: bytes, after: bytes) -> list[str]:
    """Returns the steps to the first difference, such as ["state", ".items", "['tea']"].

    It is empty if only the order of a map differs.
    """
    return _steps(unpack(before), unpack(after), ["state"])


def _steps(old: Any, new: Any, steps: list[str]) -> list[str]:
    if UNNAMED.pack(old) == UNNAMED.pack(new):
        return []
    if type(old) is type(new) is list and len(old) == len(new):
        old, new = dict(enumerate(old)), dict(enumerate(new))
    if not type(old) is type(new) is dict or len(steps) > _MAX_DEPTH:
        return steps
    for key in old.keys() ^ new.keys():
        return [*steps, f"[{reprlib.repr(key)}]"]
    for key in old:
        step = f".{key}" if type(key) is str and key.isidentifier() else f"[{reprlib.repr(key)}]"
        if found := _steps(old[key], new[key], [*steps, step]):
            return found
    return []
