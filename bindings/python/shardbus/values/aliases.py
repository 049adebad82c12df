"""Gives a state to one entity alone, and keeps that entity's references into it across a load."""

from __future__ import annotations

import collections
import contextlib
import copy
import dis
import functools
import inspect
from collections.abc import Collection, Sequence
from typing import Any

from .compare import MAPPINGS, attributes_of
from .map import Map
from .records import record_of
from .sharing import has_second_holder, is_mutable, mutable_parts, owned_by
from .stand_in import Place, near_parts

# Python 3.14 compiles a class's annotations into a function that assigns to the key "state".
_NOT_HANDLERS = ("__init__", "load", "__annotate_func__", "__annotate__")


def _children(value: Any) -> dict[Any, Any]:
    if isinstance(value, (list, tuple, collections.deque)):
        return dict(enumerate(value))
    return dict(value) if isinstance(value, MAPPINGS) else attributes_of(value)


def _put(owner: Any, key: Any, value: object) -> None:
    if isinstance(owner, (dict, list, collections.deque)):
        owner[key] = value
    else:
        object.__setattr__(owner, key, value)


def unshare(entity: object, names: Sequence[str], own: Collection[int] = ()) -> bool:
    """Copies what these attributes share with anything outside the entity. True if it did.

    `own` has the ids of the parts that were made for this entity.
    """
    inherited = {name: getattr(type(entity), name, None)
                 for name in set(names) - attributes_of(entity).keys()}
    parts = mutable_parts(*map({**inherited, **attributes_of(entity)}.get, names))
    if all(key in own for key in parts) or not has_second_holder(parts):
        return False
    roots, ids = [entity, *(parts[key] for key in parts if key in own)], set(parts)
    parts.clear()  # it would count as a holder
    owned = owned_by(roots, ids)
    foreign, seen = ids - owned.keys(), {id(entity)}
    copies: dict[int, Any] = {}
    waiting = [(entity, {**inherited, **attributes_of(entity)})]
    while foreign and waiting:
        owner, children = waiting.pop()
        for key, item in children.items():
            is_fixed = isinstance(item, (tuple, frozendict))
            if not foreign.isdisjoint(mutable_parts(item) if is_fixed else [id(item)]):
                with contextlib.suppress(TypeError):  # it holds a resource, so it is never stored
                    _put(owner, key, copy.deepcopy(item, copies))
            elif id(item) in owned and id(item) not in seen:
                seen.add(id(item))
                waiting.append((item, _children(item)))
    return bool(copies)


def refill(old: Any, new: Any, reusable: set[int], moved: dict[int, Any]) -> Any:
    """Returns the value `new`, made of the `reusable` objects at the same places of `old`."""
    cls: Any = type(old)
    if id(old) not in reusable or (cls is not type(new) and {cls, type(new)} != {dict, Map}):
        return moved.get(id(new), new)
    reusable.remove(id(old))
    before, after = _children(old), _children(new)
    for key in before:
        if key in after:
            after[key] = refill(before[key], after[key], reusable, moved)
    if isinstance(old, tuple):
        return tuple.__new__(cls, after.values())
    if isinstance(old, frozendict):
        return frozendict.__new__(cls, after)
    if record_of(cls):
        getattr(old, "__dict__", {}).clear()
        for name, item in after.items():
            _put(old, name, item)
    else:
        old.clear()
        if isinstance(old, (dict, set)):
            old.update(after if isinstance(old, dict) else new)
        else:
            old.extend(new if isinstance(old, bytearray) else after.values())
    moved[id(new)] = old
    return old


def assigned_by(function: Any) -> set[Any]:
    """Returns the attribute names and constant keys that a function assigns to."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    steps = list(dis.get_instructions(code)) if code else []
    return {step.argval if step.opname == "STORE_ATTR" else steps[at - 1].argval
            for at, step in enumerate(steps) if step.opname in ("STORE_ATTR", "STORE_SUBSCR")}


@functools.lru_cache(maxsize=1024)
def _stay_together(cls: type, one: Place, other: Place) -> bool:
    """False if a method replaces only one of them, as with settings and their defaults."""
    methods = [member for base in cls.__mro__ for name, member in vars(base).items()
               if type(member) is type(_put) and name not in _NOT_HANDLERS]
    return all(names.isdisjoint(one) == names.isdisjoint(other)
               for names in map(assigned_by, methods))


def kept_as_defaults(entity: object) -> set[int]:
    """Returns the ids of the state's parts that an attribute keeps while methods replace them."""
    cls: Any = type(entity)
    parts = list(near_parts(attributes_of(entity)))
    in_state = {id(item): place for place, item in parts if place[0] == "state"}
    return {id(item) for place, item in parts if len(place) == 1 and id(item) in in_state
            and not _stay_together(cls, place, in_state[id(item)])}


class Links:
    """Remembers which attributes of a new entity are one object, to rejoin them after `load`."""

    def __init__(self, entity: object) -> None:
        found: dict[int, tuple[object, list[Place]]] = {}
        for place, item in near_parts(attributes_of(entity)):
            found.setdefault(id(item), (item, []))[1].append(place)
        self._groups = [group for group in found.values()
                        if len(group[1]) > 1 and is_mutable(group[0])]

    def restore(self, entity: object) -> None:
        cls: Any = type(entity)
        for old, places in self._groups:
            owned = owned_by([entity, *(item for item, _ in self._groups)])
            now = {(): entity, **dict(near_parts(attributes_of(entity)))}
            loaded = [place for place in places if now.get(place, old) is not old]
            for place in places if loaded else ():
                if (now.get(place) is old and id(now[place[:-1]]) in owned
                        and _stay_together(cls, place, loaded[0])):
                    _put(now[place[:-1]], place[-1], now[loaded[0]])
            now.clear()  # it would count as a holder
