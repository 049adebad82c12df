"""Makes an object on which `load` can be tried: it has an entity's data, but no resources."""

from __future__ import annotations

import collections
import copy
import enum
import itertools
import types
from collections.abc import Collection, Iterator
from typing import Any

from .compare import ATOMS, MAPPINGS, SEQUENCES, attributes_of, parts_of
from .records import record_of
from .scalars import scalar_of

Place = tuple[Any, ...]  # the attribute names and keys that lead to a value

_CONTAINERS = (*MAPPINGS, *SEQUENCES, set, frozenset)
_MUTABLE = (dict, list, set, collections.deque)
_MAX_USES = 100_000
_MAX_DEPTH = 3
_MAX_PARTS = 16


class _Inert:
    """Takes the place of the context, a connection or a lock, and does nothing."""

    def __init__(self) -> None:
        self.__uses = itertools.count()

    def __call__(self, *arguments: object, **named: object) -> Any:
        if next(self.__uses) > _MAX_USES:  # as in `while self.queue.qsize()`
            raise RuntimeError("`load` waits for a resource")
        return self

    def __getattr__(self, name: str) -> Any:
        return self()

    def __await__(self) -> Iterator[None]:
        return iter(())

    def __exit__(self, *error: object) -> None:
        pass

    __iter__ = __await__
    __enter__ = __aenter__ = __aexit__ = __add__ = __radd__ = __getitem__ = __setitem__ = __call__


def _is_helper(cls: Any) -> bool:
    """True for a class whose objects consist of their attributes."""
    return cls is types.SimpleNamespace or (
        cls.__new__ is object.__new__ and not hasattr(cls, "__del__")
        and not hasattr(cls, "__getattr__") and not cls.__module__.startswith("shardbus."))


def near_parts(parts: dict[Any, Any], parent: Place = ()) -> Iterator[tuple[Place, Any]]:
    """Yields the values in the first levels of some attributes, but not those of large maps."""
    for key, item in list(parts.items()):
        if type(item) in ATOMS:
            continue
        place = (*parent, key)
        yield place, item
        if len(place) == _MAX_DEPTH:
            continue
        if type(item) is dict and len(item) <= _MAX_PARTS:
            yield from near_parts(item, place)
        elif _is_helper(type(item)):
            yield from near_parts(attributes_of(item), place)


def empty_places(entity: object) -> set[Place]:
    return {place for place, item in near_parts(attributes_of(entity))
            if issubclass(type(item), _MUTABLE) and not item}


def _is_data(cls: Any) -> bool:
    return bool(scalar_of(cls) or record_of(cls)
                or issubclass(cls, (*_CONTAINERS, enum.Enum, type, bytearray)))


def _is_open(item: object) -> bool:
    return _is_helper(type(item)) and bool(attributes_of(item))


def _walk(value: object, seen: set[int], into_helpers: bool) -> Iterator[object]:
    waiting = [value]
    while waiting:
        item = waiting.pop()
        cls: Any = type(item)
        if cls in ATOMS or id(item) in seen:
            continue
        yield item
        if record_of(cls) or issubclass(cls, _CONTAINERS) or (into_helpers and _is_open(item)):
            seen.add(id(item))
            waiting += [part for _, _, part in parts_of(item)]
            waiting += attributes_of(item).values()


def _resources(value: object, saved: Collection[int]) -> Iterator[object]:
    """An object without a saved value counts: it may be a client that has only an address."""
    seen: set[int] = set()
    for item in _walk(value, set(), into_helpers=False):
        if not _is_data(type(item)):
            parts = list(_walk(item, seen, into_helpers=True))
            objects = [part for part in parts if not _is_data(type(part))]
            if not (all(map(_is_open, objects)) and any(id(part) in saved for part in parts)):
                yield from objects


def stand_in_for(entity: object, saved: Collection[int], empty: Collection[Place]) -> Any:
    """`saved` has the ids of the values in doubt, and `empty` the places that start empty."""
    attributes = attributes_of(entity)
    originals = dict(near_parts(attributes))
    inert = {id(item): _Inert() for item in _resources(attributes, saved)}
    copies = copy.deepcopy(attributes, inert)
    # Otherwise `self.stages.update(state)` would keep the members that a recovery loses.
    for place, item in near_parts(copies):
        if place in empty and isinstance(item, _MUTABLE) and item is not originals.get(place):
            item.clear()
    stand_in = object.__new__(type(entity))
    for name, item in copies.items():
        object.__setattr__(stand_in, name, item)
    return stand_in
