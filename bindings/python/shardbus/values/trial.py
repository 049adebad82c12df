"""Finds out whether an entity's `load` rebuilds the values that reach it in a plain form.

`self.tags = set(state)` does and `self.tags = state` does not, and both were valid in 0.2.0. So
`load` is run on a stand-in, which has a copy of the entity's data and none of its resources.
"""

from __future__ import annotations

import collections
import contextlib
import contextvars
import copy
import enum
import inspect
import itertools
import types
from collections.abc import Callable, Iterator
from typing import Any

from .compare import ATOMS, SEQUENCES, Difference, Loss, Path, differences, parts_of
from .packing import UNNAMED
from .records import record_of
from .scalars import scalar_of

_DETAILED_TRIALS = 32
_MAX_YIELDS = 100


class _Inert:
    """Takes the place of the context, a connection or a lock, and does nothing."""

    def __getattr__(self, name: str) -> Any:
        return self

    def __call__(self, *arguments: object, **named: object) -> Any:
        return self

    def __await__(self) -> Iterator[None]:
        return iter(())

    def __exit__(self, *error: object) -> None:
        pass

    __enter__ = __aenter__ = __aexit__ = __call__


def attributes_of(entity: object) -> dict[str, Any]:
    slots = {name: getattr(entity, name) for base in type(entity).__mro__
             if "__slots__" in vars(base) for name, member in vars(base).items()
             if type(member) is types.MemberDescriptorType and hasattr(entity, name)}
    return {**getattr(entity, "__dict__", {}), **slots}


def _copy_of_data(value: object) -> Any:
    replaced: dict[int, Any] = {}
    seen, waiting = set(), [value]
    while waiting:
        item: Any = waiting.pop()
        cls: Any = type(item)
        if cls in ATOMS or id(item) in seen:
            continue
        seen.add(id(item))
        if record_of(cls) or issubclass(cls, (dict, *SEQUENCES, set, frozenset)):
            waiting += [part for _, _, part in parts_of(item)]
            waiting += attributes_of(item).values()
        elif not (scalar_of(cls) or issubclass(cls, (enum.Enum, type, bytearray))):
            replaced[id(item)] = _Inert()
    return copy.deepcopy(value, replaced)


def _attributes_after_load(entity: Any, state: object) -> dict[str, Any]:
    """If `load` cannot finish without the entity's resources, what it has done so far counts."""
    stand_in: Any = None
    with contextlib.suppress(Exception):
        stand_in = object.__new__(type(entity))
        for name, item in _copy_of_data(attributes_of(entity)).items():
            object.__setattr__(stand_in, name, item)
        result = stand_in.load(state)
        if inspect.iscoroutine(result):
            with contextlib.closing(result):
                any(itertools.islice(result.__await__(), _MAX_YIELDS))  # until it really waits
    return attributes_of(stand_in)


def _form_of(value: object) -> bytes | None:
    try:
        return UNNAMED.pack(value)
    except (TypeError, ValueError, OverflowError, RecursionError):
        return None


def _outline(path: Path, keys: bool) -> tuple[Any, ...]:
    """Keeps the steps that may name a part of the state, as opposed to one of many items."""
    if not path:
        return ()
    parent, form, key = path
    kept = form == ".{}" or (keys and (not parent or type(key) is str))
    return *_outline(parent, keys), key if kept else None


class Trials:
    """Remembers what the `load` of one class has rebuilt, so that it is rarely run."""

    def __init__(self) -> None:
        self._passed: set[object] = set()
        self._count = 0

    def suspects(self, entity: object) -> list[Difference]:
        """Returns the attributes that `save` commonly flattens, as in `dict(self.counts)`."""
        return [Difference(Loss.TYPE, ((), ".{}", name), item, None)
                for name, item in getattr(entity, "__dict__", {}).items()
                if type(item) in (collections.defaultdict, collections.Counter)]

    def have_passed(self, losses: list[Difference]) -> bool:
        return self._passed.issuperset(self._cases(losses))

    def run(self, entity: object, state: object, losses: list[Difference],
            matters: Callable[[Difference], bool]) -> Difference | None:
        """Returns a loss that `load(state)` does not repair, with its path from the entity."""
        if not hasattr(type(entity), "__del__"):  # which could release what the entity uses
            after = contextvars.Context().run(_attributes_after_load, entity, state)
            before = types.SimpleNamespace(**attributes_of(entity))
            unwritten = {one.path[-1] for one in losses if one.loss is Loss.ATTRIBUTE}
            for found in filter(matters, differences(before, types.SimpleNamespace(**after))):
                # Other differences are the choice of `load`, such as a cache that it resets.
                if (form := _form_of(found.old)) and (
                        found.path[-1] in unwritten if found.loss is Loss.ATTRIBUTE
                        else form == _form_of(found.new)):
                    return found
        self._count += 1
        self._passed.update(self._cases(losses))
        return None

    def _cases(self, losses: list[Difference]) -> Iterator[object]:
        keys = self._count < _DETAILED_TRIALS  # after that, they are evidently data
        return ((one.loss, type(one.old), _outline(one.path, keys)) for one in losses)
