"""Decides which records are written with their name."""

from __future__ import annotations

import collections
import itertools
import typing
from collections.abc import Callable, Collection, Iterator
from typing import Any, TypeVar

from ..error_table import InvalidArgument
from . import hints
from .records import NAME_ATTRIBUTE, Record, declared_record, record_of

_Class = TypeVar("_Class", bound=type)


def variant(name: str) -> Callable[[_Class], _Class]:
    """Makes a dataclass or Pydantic model carry this name as `$type` wherever it is written."""
    if not isinstance(name, str) or not name:
        raise InvalidArgument(f"{name!r} is not a name; write @shardbus.variant(\"NAME\")")

    def mark(cls: _Class) -> _Class:
        setattr(cls, NAME_ATTRIBUTE, name)
        record_of.cache_clear()
        return cls

    return mark


class Named:
    """Asks the writer to add the name of this record."""

    __slots__ = ("value",)

    def __init__(self, value: object) -> None:
        self.value = value


class Choice(typing.NamedTuple):
    """The members of a union that are written as maps."""

    records: list[Record]
    has_map: bool


def unions_in(hint: Any, names: hints.Names,
              parents: tuple[Any, ...] = ()) -> Iterator[Choice]:
    """Yields each union that has several maps. It does not look into records."""
    members = [member for member in hints.alternatives(hint, names) if member not in parents]
    records = [record for record in map(declared_record, members) if record]
    has_map = any(map(hints.is_map, members))
    if len(records) + has_map > 1:
        yield Choice(records, has_map)
    for member in members:
        cls = hints.class_of(member)
        if cls in hints.MAPS or cls in hints.COLLECTIONS:
            for part in typing.get_args(member):
                yield from unions_in(part, names, (*parents, member))
        elif cls is not None and issubclass(cls, (tuple, dict)):  # NamedTuple or TypedDict
            for part in hints.own_annotations(cls).values():
                yield from unions_in(part, hints.names_of(cls, names), (*parents, member))


def is_ambiguous(union: Choice) -> bool:
    """True if a member without its name would be read as an earlier one."""
    return any(earlier.required <= later.fields.keys() <= earlier.fields.keys()
               for earlier, later in itertools.combinations(union.records, 2))


def with_names(value: Any, classes: Collection[type]) -> Any:
    """Wraps the instances of these classes, in any depth of containers."""
    if not classes:
        return value
    if type(value) in classes:
        return Named(value)
    if isinstance(value, dict):
        return {with_names(key, classes): with_names(item, classes) for key, item in value.items()}
    if isinstance(value, (set, frozenset)):
        return frozenset(with_names(item, classes) for item in value)
    if isinstance(value, (list, tuple, collections.deque)):
        return tuple(with_names(item, classes) for item in value)
    if isinstance(value, frozendict):  # it may be a key, or an item of a set
        return frozendict(with_names(dict(value), classes))
    return value
