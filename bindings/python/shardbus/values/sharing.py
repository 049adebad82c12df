"""Tells from reference counts who else can reach the mutable parts of a value."""

from __future__ import annotations

import collections
import gc
import sys
import types
from collections.abc import Collection, Iterable
from typing import Any

from .compare import ATOMS, parts_of
from .records import record_of

CONTAINERS = (dict, list, set, collections.deque, bytearray)
_MAX_OBJECTS = 2000
_MAX_ITEMS = 256
# Without reference counts, every object seems to have only its owner.
references = getattr(sys, "getrefcount", lambda _: 2)


def is_mutable(value: object) -> bool:
    """True for data that can change in place, also through one of its parts."""
    cls: Any = type(value)
    if issubclass(cls, CONTAINERS):
        return True
    if record_of(cls):
        if not (getattr(cls, "model_config", {}).get("frozen")
                or getattr(getattr(cls, "__dataclass_params__", None), "frozen", False)):
            return True
    elif not issubclass(cls, (tuple, frozendict)):
        return False
    return any(is_mutable(part) for _, _, part in parts_of(value))


def mutable_parts(*values: object) -> dict[int, Any]:
    """Returns them by id, at any depth, including the values themselves."""
    found: dict[int, Any] = {}
    waiting = list(values)
    while waiting:
        item = waiting.pop()
        if type(item) not in ATOMS and id(item) not in found and is_mutable(item):
            found[id(item)] = item
            waiting += [part for _, _, part in parts_of(item)]
    return found


def has_second_holder(parts: dict[int, Any]) -> bool:
    return any(references(parts[key]) > 3 for key in parts)  # its owner, `parts`, the argument


def _referents(item: Any, whole: bool) -> list[Any]:
    cls = type(item)
    if cls is types.FunctionType:
        return [item.__closure__, item.__defaults__]
    if whole or issubclass(cls, BaseException):
        return gc.get_referents(item)
    if issubclass(cls, (*CONTAINERS, tuple, frozendict)):
        return gc.get_referents(item) if len(item) <= _MAX_ITEMS else []
    is_runtime = (issubclass(cls, (type, types.ModuleType, types.FrameType))
                  or str(cls.__module__).startswith(("shardbus.", "asyncio.", "logging")))
    return [] if is_runtime else gc.get_referents(item)


def _explore(objects: dict[int, Any], wanted: Collection[int]) -> dict[int, list[int]]:
    edges: dict[int, list[int]] = {}
    queue = list(objects)
    for key in queue:
        edges[key] = []
        for item in _referents(objects[key], key in wanted):
            if type(item) not in ATOMS:
                edges[key].append(id(item))
                if id(item) not in objects and (
                        len(queue) < _MAX_OBJECTS or key in wanted or id(item) in wanted):
                    objects[id(item)] = item
                    queue.append(id(item))
    return edges


def owned_by(roots: Iterable[object], wanted: Collection[int] = ()) -> dict[int, list[int]]:
    """Returns the ids of the roots and of what only they reach, each with those it refers to.

    As in the cycle collector, an object with more references than were found has a holder
    elsewhere. The search is bounded, except among the `wanted` ids.
    """
    objects = {id(root): root for root in roots}
    given = set(objects)
    edges = _explore(objects, wanted)
    found = collections.Counter(key for keys in edges.values() for key in keys)
    outside = [key for key in objects if references(objects[key]) - 2 > found[key]]
    while outside:
        if (key := outside.pop()) not in given:
            outside += edges.pop(key, ())
    return edges
