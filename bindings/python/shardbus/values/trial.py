"""Finds out whether an entity's `load` rebuilds the values that reach it in a plain form.

`self.tags = set(state)` does and `self.tags = state` does not, and both were valid in 0.2.0. So
`load` is run on a stand-in, which has a copy of the entity's data and none of its resources.
"""

from __future__ import annotations

import collections
import contextlib
import contextvars
import inspect
import itertools
import types
from collections.abc import Callable, Iterator
from typing import Any

from .compare import Difference, Loss, Path, attributes_of, differences, setting_of
from .packing import UNNAMED
from .stand_in import Place, stand_in_for

_DETAILED_TRIALS = 32
_MAX_YIELDS = 100


def _attributes_after_load(entity: Any, state: object, losses: list[Difference],
                           empty: set[Place]) -> dict[str, Any]:
    """If `load` cannot finish without the entity's resources, what it has done so far counts."""
    stand_in: Any = None
    with contextlib.suppress(Exception):
        stand_in = stand_in_for(entity, {id(one.old) for one in losses}, empty)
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

    def __init__(self, empty: set[Place]) -> None:
        self._empty = empty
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
            allows: Callable[[Difference], bool]) -> Difference | None:
        """Returns a loss that `load(state)` does not repair and that is not allowed.

        Its path begins at the entity.
        """
        if not hasattr(type(entity), "__del__"):  # which could release what the entity uses
            after = contextvars.Context().run(
                _attributes_after_load, entity, state, losses, self._empty)
            before = types.SimpleNamespace(**attributes_of(entity))
            unwritten = {one.path[-1] for one in losses if one.loss is Loss.ATTRIBUTE}
            given = [None, *(setting_of(one.new) for one in losses if one.loss is Loss.SETTING)]
            converted: set[Path] = set()
            for found in differences(before, types.SimpleNamespace(**after)):
                if found.loss is Loss.SETTING and setting_of(found.new) not in given:
                    continue  # `load` chose it
                if found.loss is Loss.ATTRIBUTE and found.path[0] in converted:
                    continue  # its record may come back as a map of its fields
                # Other differences are the choice of `load`, such as a cache that it resets.
                if (form := _form_of(found.old)) and (
                        found.path[-1] in unwritten if found.loss is Loss.ATTRIBUTE
                        else form == _form_of(found.new)):
                    if not allows(found):
                        return found
                    converted.add(found.path)
        self._count += 1
        self._passed.update(self._cases(losses))
        return None

    def _cases(self, losses: list[Difference]) -> Iterator[object]:
        keys = self._count < _DETAILED_TRIALS  # after that, they are evidently data
        return ((one.loss, type(one.old), _outline(one.path, keys)) for one in losses)
