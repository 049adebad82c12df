"""Turns annotations into the shapes of lib/wire/RELEASES.md. It mirrors convert.py."""

from __future__ import annotations

import collections
import dataclasses
import enum
import itertools
import typing
from collections.abc import Iterable, Iterator
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID

import msgpack

from ..error_table import DecodeFailed
from . import compare, constants, convert, hints
from .map import Map
from .packing import UNNAMED, unpack
from .readers import Rules
from .records import Record, declared_record
from .scalars import SCALARS, scalar_of

Shape = Any  # a text, or a list that begins with one
ANY, NIL = "any", "nil"

_MAX_PARTS = 8000  # more cannot fit into a description
_MAX_DEFAULT_BYTES = 256
_PLAIN = {type(None): NIL, bool: "bool", int: "int", float: "float", str: "str", bytes: "bytes",
          bytearray: "bytes", msgpack.Timestamp: "time"}
_SCALARS = {SCALARS[cls]: shape for cls, shape in (
    (datetime, "time"), (date, "date"), (timedelta, "duration"), (Decimal, "decimal"),
    (UUID, "uuid"))}
_EMPTY_FACTORIES = (list, tuple, set, frozenset, dict, frozendict, Map, collections.OrderedDict,
                    collections.Counter, collections.deque, int, float, str, bytes, bool, Decimal)


class TooManyParts(Exception):
    """A record is written out wherever it is used, so a few of them can make a huge shape."""


def members_of(shape: Shape) -> list[Shape]:
    if shape[0] == "optional":
        return [*members_of(shape[1]), NIL]
    return list(shape[1:]) if shape[0] == "union" else [shape]


def union(shapes: Iterable[Shape]) -> Shape:
    """Sorts the members, because `typing` caches `A | B` and `B | A` as one."""
    found = {UNNAMED.pack(one): one for shape in shapes for one in members_of(shape)}
    members = [found[key] for key in sorted(found) if found[key] != NIL]
    if ANY in members or not found:
        return ANY
    if not members:
        return NIL
    inner = members[0] if len(members) == 1 else ["union", *members]
    return inner if len(members) == len(found) else ["optional", inner]


def plain_default(value: object, read: convert.Converter | None) -> list[Any]:
    """Returns the plain form in a list, which is empty unless reading it gives this very value."""
    try:
        packed = UNNAMED.pack(value)
        back = unpack(packed) if read is None or value is None else read(unpack(packed), "")
    except (TypeError, ValueError, OverflowError, DecodeFailed):
        return []
    fits = len(packed) <= _MAX_DEFAULT_BYTES and not compare.differences(value, back)
    return [unpack(packed)] if fits else []


def _choice(values: Iterable[Any]) -> Shape:
    plain = {UNNAMED.pack(value): unpack(UNNAMED.pack(value)) for value in values}
    options = [plain[key] for key in sorted(plain) if plain[key] is not None]
    if not options or not all(type(option) in (int, str) for option in options):
        return ANY
    return union([["enum", *options], *[NIL] * (len(plain) - len(options))])


def _coerces(model: Any) -> bool:
    """True if a model takes maps whose keys its fields do not show."""
    validators = model.__pydantic_decorators__.model_validators.values()
    return any(one.info.mode != "after" for one in validators) or any(
        field.validation_alias not in (None, field.alias) for field in model.model_fields.values())


class Shapes(typing.NamedTuple):
    """Gives the values that a reader with these `rules` accepts, or that a handler has `written`.

    Below `depth` levels, everything is "any".
    """

    rules: Rules
    names: hints.Names
    depth: int
    parts: Iterator[int]  # counts them
    written: bool = False
    records: tuple[tuple[str, Any], ...] = ()  # the enclosing ones, with their annotations
    parents: tuple[Any, ...] = ()  # the annotations since the last record

    @staticmethod
    def new(rules: Rules, names: hints.Names, depth: int, written: bool = False) -> Shapes:
        return Shapes(rules, names, depth, itertools.count(), written)

    def of(self, hint: Any) -> Shape:
        hint = hints.resolve(hint, self.names)
        if next(self.parts) > _MAX_PARTS:
            raise TooManyParts
        if self.depth <= 0 or hint in self.parents:  # only a record can refer to itself
            return ANY
        inner = self._replace(depth=self.depth - 1, parents=(*self.parents, hint))
        cls, arguments = hints.class_of(hint), typing.get_args(hint)
        if hints.origin(hint) is typing.Union:
            return union(NIL if member is type(None) else inner.of(member)
                         for member in hints.alternatives(hint, self.names))
        if cls in hints.MAPS or cls in hints.COLLECTIONS:
            return inner._container(cls, arguments)
        if record := declared_record(hint):
            return inner._record(record, hint)
        if hints.is_typed_dict(hint):
            return inner._typed_dict(cls)
        if not self.rules.checked:
            return ANY
        if hints.origin(hint) is typing.Literal:
            return _choice(arguments)
        if cls is None:
            return NIL if hint is None and self.written else ANY
        return inner._instance(cls)

    def of_declared_state(self, hint: Any, constructed: bool) -> Shape:
        """A field that the data lacks is taken from a new entity, also in a nested record.

        If that state is `constructed` by the entity, its values need not be the class's defaults.
        """
        record = declared_record(hint)
        if record is None or record.is_open or self.depth <= 0 or hint in self.parents:
            return self._replace(parents=()).of(hint)
        inner = self._replace(depth=self.depth - 1, parents=(*self.parents, hint))
        fields = []
        for name in record.fields:
            annotation = record.annotation(name, self.names)[0]
            field = inner._replace(parents=())._field(record, hint, name)
            if declared_record(annotation) and record.fields[name].default is not None:
                field[1] = inner.of_declared_state(annotation, True)
            fields.append([name, field[1], True, *([] if constructed else field[3:])])
        return ["record", record.name, fields]

    def _instance(self, cls: Any) -> Shape:
        if cls in _PLAIN:
            return _PLAIN[cls]
        if issubclass(cls, enum.Flag):
            return "int"
        if issubclass(cls, enum.Enum):
            is_open = any("_missing_" in vars(base) for base in cls.__mro__
                          if base.__module__ != "enum")
            return ANY if is_open and not (self.rules.stored or self.written) else _choice(cls)
        if scalar := scalar_of(cls):
            if scalar is SCALARS[Decimal] and not (self.rules.stored or self.written):
                return union(["decimal", "float"])  # a message may give it as a number
            return _SCALARS.get(scalar, "str")
        if not (issubclass(cls, tuple) and hasattr(cls, "_fields")):
            return ANY
        inner, declared = self._replace(names=hints.names_of(cls, self.names)), hints.fields_of(cls)
        return ["tuple", *(inner.of(declared.get(name, Any)) for name in cls._fields)]

    def _container(self, cls: Any, arguments: tuple[Any, ...]) -> Shape:
        parts = [self.of(one) for one in arguments if one not in (Ellipsis, ())]
        if not self.rules.checked and all(part == ANY for part in parts):
            return ANY
        if cls is tuple and parts and arguments[-1] is not Ellipsis:
            return ["tuple", *parts]
        first, second = [*parts, ANY, ANY][:2]
        if cls in hints.MAPS:
            return ["map", first, second]
        return ["set" if hints.COLLECTIONS[cls] in (set, frozenset) else "list", first]

    def _reference(self, name: str, hint: Any) -> Shape | None:
        if (name, hint) not in self.records:
            return None
        return ["ref", name] if dict(self.records)[name] == hint else ANY

    def _inside(self, name: str, hint: Any) -> Shapes:
        return self._replace(records=(*self.records, (name, hint)), parents=())

    def _typed_dict(self, cls: Any) -> Shape:
        if not self.rules.checked:
            return ANY
        if known := self._reference(cls.__name__, cls):
            return known
        inner = self._inside(cls.__name__, cls)._replace(names=hints.names_of(cls, self.names))
        required = hints.required_keys(cls)
        return ["record", cls.__name__, [[name, inner.of(hint), name not in required]
                                         for name, hint in hints.fields_of(cls).items()]]

    def _record(self, record: Record, hint: Any) -> Shape:
        is_message = record.validates and not (self.rules.stored or self.written)
        if record.is_open or (is_message and _coerces(record.cls)):
            return ANY
        if known := self._reference(record.name, hint):
            return known
        inner = self._inside(record.name, hint)
        fields = {name: inner._field(record, hint, name) for name in record.fields}
        for alias, name in record.aliases.items() if is_message else ():
            fields[name][2] = True
            fields[alias] = [alias, *fields[name][1:]]
        return ["record", record.name, list(fields.values())]

    def _field(self, record: Record, generic: Any, name: str) -> list[Any]:
        field, rules = record.fields[name], self.rules
        hint, names = record.annotation(name, self.names)
        hint = hints.substitute(hint, generic)
        if record.validates and rules.stored:
            rules = Rules(stored=True, checked=True)
        inner = self._replace(rules=rules, names=names)
        shape = ANY if record.validates and not rules.checked else inner.of(hint)
        if field.default is None:
            shape = union([shape, NIL])
        if self.written or name in record.required:
            return [name, shape, False]
        # A handler can see whether a field of a model was sent, whatever its value.
        if record.validates and not rules.stored:
            return [name, shape, True]
        return [name, shape, True, *inner._default(record, name, hint)]

    def _default(self, record: Record, name: str, hint: Any) -> list[Any]:
        field = record.fields[name]
        if not record.keeps_default(name):
            return []
        if any(field.default_factory is empty for empty in _EMPTY_FACTORIES):
            value = field.default_factory()
        elif callable(field.default_factory) or field.default is dataclasses.MISSING:
            return []
        else:
            value = field.default
            owner = next((base for base in record.cls.__mro__
                          if name in hints.own_annotations(base)), record.cls)
            if not constants.is_constant(owner, name, value):
                return []
        return plain_default(value, convert.converter(hint, self.names, self.rules))
