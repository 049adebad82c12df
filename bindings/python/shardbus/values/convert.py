"""Chooses the readers for an annotation."""

from __future__ import annotations

import collections
import enum
import logging
import numbers
import typing
from collections.abc import Callable
from datetime import timedelta
from decimal import Decimal
from functools import cache, lru_cache, partial
from typing import Any

import msgpack

from ..error_table import DecodeFailed
from . import hints, readers
from .packing import UNNAMED
from .readers import Mismatch, Reader, Rules, unchanged
from .records import Record, record_of
from .scalars import Scalar, scalar_of

LOG = logging.getLogger("shardbus")

# Takes a plain value and its path, for error texts. Raises DecodeFailed.
Converter = Callable[[Any, str], Any]

# An int is valid where a float is declared. It stays an int, as it would in an assignment.
_PLAIN: dict[Any, tuple[Any, ...]] = {
    type(None): ("None",), bool: ("a bool",), int: ("an int",), float: ("a float", int),
    str: ("a str",), bytes: ("bytes",), msgpack.Timestamp: ("a timestamp",)}
_TAKE_INTS = (float, complex, object, numbers.Number, numbers.Real, numbers.Rational,
              numbers.Integral, typing.SupportsFloat, typing.SupportsInt)
_BYTEARRAY = Scalar("bytes", (bytes,), bytes, lambda data, _: bytearray(data))


def converter(hint: Any, names: hints.Names, rules: Rules,
              parameter: bool = False) -> Converter | None:
    """Returns the converter for an annotation, or None if values pass unchanged.

    Enums, tuples and sets of plain values are not rebuilt for a `parameter` of a handler that
    0.2.0 could run: those that annotate one rely on receiving the plain value.
    """
    read = _Builder(rules, names, rules.new_handler or not parameter, {},
                    parameter and not rules.new_handler).reader(hint)

    def convert(value: Any, path: str) -> Any:
        try:
            return read(value)
        except Mismatch as error:
            raise DecodeFailed("; or ".join(error.within(path).args)) from None
        except RecursionError:
            raise DecodeFailed(f"{path} is nested too deeply") from None

    return None if read is unchanged else convert


def output_converter(hint: Any, names: hints.Names, may_grow: bool,
                     text_keys: bool = False) -> Converter:
    """For a reply or view. If it `may_grow`, the fields of a later release are dropped."""
    exact = converter(hint, names, Rules(text_keys=text_keys))
    if exact is None or not may_grow:
        return exact or (lambda value, path: value)
    tolerant = converter(hint, names, Rules(skips_unknown=True, text_keys=text_keys)) or exact

    def convert(value: Any, path: str) -> Any:
        try:  # first, because the keys may be all that tells the members of a union apart
            return exact(value, path)
        except DecodeFailed:
            return tolerant(value, path)

    return convert


@lru_cache(maxsize=256)
def reply_converter(hint: Any, may_grow: bool = False) -> Converter:
    return output_converter(hint, {}, may_grow)


def _is_integer(hint: Any) -> bool:
    return isinstance(hint, type) and issubclass(hint, int) and hint is not bool


@lru_cache(maxsize=256)
def view_converter(hint: Any, may_grow: bool) -> Converter:
    return output_converter(hint, {}, may_grow, text_keys=True)


def _or_none(read: Reader, value: Any) -> Any:
    return None if value is None else read(value)


def _if_possible(read: Reader, value: Any) -> Any:
    try:
        return read(value)
    except Mismatch:
        return value


def _is_no_duration(rules: Rules, count: int) -> bool:
    """Where releases have written both, a duration below a second has whole milliseconds."""
    return abs(count) < 10**9 and count % 10**6 != 0 if count else not rules.new_handler


@lru_cache(maxsize=256)  # once for each
def _warn_of_ambiguity(union: str) -> None:
    LOG.warning("%s cannot tell a whole number from a duration, which is written as a number of "
                "nanoseconds; declare only one of the two", union)


class _Builder(typing.NamedTuple):
    rules: Rules
    names: hints.Names
    rebuilds_all: bool
    records: dict[tuple[Any, Rules], Reader]  # so that a tree does not get a reader for each node
    old_parameter: bool  # of a handler that 0.2.0 could run, or a part of one
    parents: tuple[Any, ...] = ()

    def reader(self, hint: Any, default_factory: Any = None) -> Reader:
        hint = hints.resolve(hint, self.names)
        if hint in self.parents:  # a recursive alias
            again = cache(partial(self._replace(parents=()).reader, hint))
            follows = self.rules.checked or self.rules.new_handler
            return (lambda value: again()(value)) if follows else unchanged
        inner, cls = self._replace(parents=(*self.parents, hint)), hints.class_of(hint)
        if hints.origin(hint) is typing.Union:
            return inner._union(hint)
        if hints.origin(hint) is typing.Literal and self.rebuilds_all:
            options = {UNNAMED.pack(option): option for option in typing.get_args(hint)}
            if self.rules.checked or not set(map(type, options.values())) <= _PLAIN.keys():
                return partial(readers.literal, self.rules, options)
        if cls in hints.MAPS or cls in hints.COLLECTIONS:
            return inner._container(cls, typing.get_args(hint), default_factory)
        if record := record_of(cls):
            made = readers.RecordReader(self.rules, record, partial(self._parts, record, hint))
            return self.records.setdefault((cls, self.rules), made) if hint is cls else made
        return unchanged if cls is None else inner._instance(cls)

    def _instance(self, cls: Any) -> Reader:
        rules = self.rules
        if cls in _PLAIN:
            wanted, *others = _PLAIN[cls]
            return readers.Plain(rules, wanted, cls, *others) if rules.checked else unchanged
        if issubclass(cls, enum.Enum):
            return partial(readers.member, rules, cls) if self.rebuilds_all else unchanged
        if kind := _BYTEARRAY if cls is bytearray and self.rebuilds_all else scalar_of(cls):
            return partial(readers.scalar, rules, kind)
        if not (hints.is_typed_dict(cls) or issubclass(cls, tuple) and hasattr(cls, "_fields")):
            return unchanged
        inner = self._replace(names=hints.names_of(cls, self.names))
        declared = hints.fields_of(cls)
        parts = {name: inner.reader(declared.get(name))
                 for name in getattr(cls, "_fields", declared)}
        is_plain = all(part is unchanged for part in parts.values())
        if issubclass(cls, tuple):
            return unchanged if is_plain and not self.rebuilds_all else partial(
                readers.fixed_tuple, rules, cls, list(parts.values()))
        return unchanged if is_plain and not rules.checked else partial(
            readers.typed_dict, rules, cls, hints.required_keys(cls), parts)

    def _union(self, hint: Any) -> Reader:
        plain, parts = [], []
        members = hints.alternatives(hint, self.names)
        for member in members:
            read = self.reader(member)
            if member in (timedelta, Decimal) and any(one in _TAKE_INTS for one in members):
                read = self._beside_number(member, read, hint)
            if read is not unchanged:
                parts.append(read)
            if read is unchanged or isinstance(read, readers.Plain):
                plain.append(dict if hints.is_map(member) else hints.origin(member))
            if read is unchanged and self.rules.checked:  # nothing is known about its values
                parts.append(read)
        return readers.UnionReader(self.rules, plain, parts) if parts else unchanged

    def _beside_number(self, member: type, read: Reader, union: Any) -> Reader:
        """An int is valid for a float, but it is also the form of a duration."""
        if self.rules.stored and self.rules.checked:  # each write has proved how it is read
            return read
        if member is timedelta:
            _warn_of_ambiguity(str(union))
        if self.old_parameter or (member is Decimal and not self.rules.new_handler):
            return partial(readers.number_or, read, lambda count: True)
        if member is Decimal:
            return read
        return partial(readers.number_or, read, partial(_is_no_duration, self.rules))

    def _container(self, cls: Any, members: tuple[Any, ...], default_factory: Any) -> Reader:
        make: Any = hints.MAPS.get(cls) or hints.COLLECTIONS[cls]
        parts = [self.reader(member) for member in members]
        if self.rules.text_keys and cls in hints.MAPS and members and _is_integer(members[0]):
            parts[0] = partial(readers.integer_key, parts[0])
        needed = self.rules.checked or (self.rebuilds_all and make not in (list, dict))
        if not needed and all(part is unchanged for part in parts):
            return unchanged
        if cls is tuple and members and members[-1] not in (Ellipsis, ()):
            return partial(readers.fixed_tuple, self.rules, tuple, parts)
        if cls in (collections.defaultdict, collections.deque):
            make = self._configured(cls, members, default_factory)
        first, second = [*parts, unchanged, unchanged][:2]
        if cls in hints.MAPS:
            return partial(readers.mapping, self.rules, make, first, second)
        return partial(readers.collection, self.rules, make, first)

    def _configured(self, cls: Any, members: tuple[Any, ...], default_factory: Any) -> Reader:
        """A `maxlen` or factory is not stored. It is that of the field's default, if any."""
        default = default_factory() if callable(default_factory) else None
        if cls is collections.deque:
            return partial(cls, maxlen=getattr(default, "maxlen", None))
        item = hints.class_of(hints.resolve(members[-1], self.names)) if members else None
        implied = None if item in (Any, typing.Union) else item
        return partial(cls, getattr(default, "default_factory", implied))

    def _parts(self, record: Record, generic: Any) -> dict[str, Reader]:
        rules, parts = self.rules, {}
        if record.validates and rules.stored:  # 0.2.0 stored no model, so none needs leniency
            rules = Rules(stored=True, checked=True, skips_unknown=rules.skips_unknown)
        for name, field in record.fields.items():
            hint, names = record.annotation(name, self.names)
            read = _Builder(rules, names, True, self.records, self.old_parameter).reader(
                hints.substitute(hint, generic), field.default_factory)
            if read is unchanged:
                continue
            if record.validates and not rules.checked:  # a validator may take other forms
                read = partial(_if_possible, read)
            parts[name] = partial(_or_none, read) if field.default is None else read
        return parts
