"""A dict that notes which of its entries may have changed."""

from __future__ import annotations

import typing
from collections import abc
from typing import Any


class Notes:
    def __init__(self) -> None:
        self.touched: set[Any] = set()  # keys that were set, or whose mutable value was handed out
        self.removed: set[Any] = set()
        self.imprints: dict[Any, list[Any]] = {}  # of the values that can change in place


class Map(dict[Any, Any]):
    """A dict of which a declared state writes only the changed entries."""

    __slots__ = ("_notes",)

    def __init__(self, /, *items: Any, **named: Any) -> None:
        self._notes: Notes | None = None  # without them, the next save looks at every entry
        dict.__init__(self, *items, **named)

    def __getitem__(self, key: Any) -> Any:
        value = dict.__getitem__(self, key)
        if (notes := self._notes) and key in notes.imprints:
            notes.touched.add(key)
        return value

    def __setitem__(self, key: Any, value: Any) -> None:
        dict.__setitem__(self, key, value)
        if notes := self._notes:
            notes.touched.add(key)

    def pop(self, key: Any, /, *default: Any) -> Any:
        value = dict.pop(self, key, *default)
        if notes := self._notes:
            notes.removed.add(key)
            if len(notes.removed) > len(self) + 64:  # a Map that left its state is never saved
                self._notes = None
        return value

    def __iter__(self) -> abc.Iterator[Any]:
        return dict.__iter__(self)  # defining it makes `dict(map)` and `**map` use `__getitem__`

    __delitem__: Any = pop
    get: Any = abc.Mapping.get
    setdefault: Any = abc.MutableMapping.setdefault

    def update(self, /, *items: Any, **named: Any) -> None:
        abc.MutableMapping.update(self, dict(*items, **named))

    def popitem(self) -> tuple[Any, Any]:
        pair = dict.popitem(self)
        return pair[0], self.pop(*pair)

    def clear(self) -> None:
        dict.clear(self)
        self._notes = None

    def values(self) -> Any:
        return _Values(self)

    def items(self) -> Any:
        return _Items(self)

    def copy(self) -> Map:
        return Map(self)

    def __or__(self, other: Any) -> Any:
        return Map({**self, **other}) if isinstance(other, dict) else NotImplemented

    def __ior__(self, other: Any) -> Any:
        self.update(other)
        return self

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (), None, None, iter(self.items())

    @classmethod
    def __get_pydantic_core_schema__(cls, hint: Any, handler: Any) -> Any:
        plain = dict.__class_getitem__(typing.get_args(hint) or (Any, Any))
        return {"type": "function-after", "function": {"type": "no-info", "function": cls},
                "schema": handler.generate_schema(plain)}


class _Values(abc.ValuesView[Any]):
    _mapping: Map

    def __reversed__(self) -> abc.Iterator[Any]:
        return (self._mapping[key] for key in reversed(self._mapping))


class _Items(abc.ItemsView[Any, Any]):
    _mapping: Map

    def __reversed__(self) -> abc.Iterator[Any]:
        return ((key, self._mapping[key]) for key in reversed(self._mapping))


class Omitted:
    """Stands for a Map while the rest of a state is checked. Asking for its entries raises."""

    __eq__: Any = None

    def __init__(self, mark: bytes, size: int) -> None:
        self.mark, self._size = mark, size

    def __len__(self) -> int:
        return self._size
