"""Turns values into MessagePack, and MessagePack into plain values."""

from __future__ import annotations

import collections
import enum
import functools
from collections.abc import Callable
from typing import Any

import msgpack

from ..error_table import DecodeFailed
from . import hints, variants
from .map import Omitted
from .records import CLASS_KEY, Record, record_of
from .scalars import scalar_of

_REUSED_BYTES = 64 << 10
_NATIVE = (type(None), int, float, str, bytes, list, tuple, dict, frozendict)

Form = Callable[[Any], Any]


def is_new_kind(cls: Any) -> bool:
    """True for the kinds that 0.2.0 could not write, so that no program relies on their form."""
    if record := record_of(cls):
        return record.validates
    return not issubclass(cls, enum.Enum) and (
        scalar_of(cls) is not None or issubclass(cls, collections.deque))


def _refuse(value: object) -> None:
    if isinstance(value, int):
        raise OverflowError(f"an integer of {value.bit_length()} bits is out of range; use a str "
                            "or a Decimal")
    raise TypeError(f"can not serialize {type(value).__name__!r} object; use a plain value, time, "
                    "Decimal, UUID, enum, standard container, dataclass or Pydantic model")


class Writer:
    """`names_members` says whether the members of a union in a field are written with `$type`."""

    def __init__(self, names_members: Callable[[variants.Choice], bool],
                 scope: hints.Names) -> None:
        self._names_members = names_members
        self._scope = scope
        self._idle: collections.deque[msgpack.Packer] = collections.deque(maxlen=4)
        self._form: Callable[[Any], Form] = functools.lru_cache(maxsize=1024)(self._find_form)

    def pack(self, value: object) -> bytes:
        try:
            packer = self._idle.pop()  # atomic, so threads and nested calls get one each
        except IndexError:
            packer = msgpack.Packer(use_bin_type=True, default=self.plain)
        packed: bytes = packer.pack(value)
        if len(packed) <= _REUSED_BYTES:  # its buffer never shrinks
            self._idle.append(packer)
        return packed

    def plain(self, value: object) -> Any:
        """Converts the outermost level of a value that msgpack does not know."""
        return self._form(type(value))(value)

    def named_in(self, hint: Any, names: hints.Names) -> set[type]:
        unions = filter(self._names_members, variants.unions_in(hint, names))
        return {record.cls for union in unions for record in union.records}

    def _find_form(self, cls: Any) -> Form:
        if cls is variants.Named:
            return self._named
        if cls is Omitted:
            return lambda omitted: omitted.mark
        if record := record_of(cls):
            return self._record_form(record)
        if issubclass(cls, enum.Enum):
            return lambda member: self._native(member.value)
        if issubclass(cls, (set, frozenset)):
            return self._set
        if issubclass(cls, collections.deque):
            return list
        scalar = scalar_of(cls)
        return scalar.write if scalar else _refuse

    def _native(self, value: object) -> Any:
        known = isinstance(value, (*_NATIVE, msgpack.Timestamp))
        return value if known else self.plain(value)

    def _named(self, named: variants.Named) -> Any:
        cls: Any = type(named.value)
        record = record_of(cls)
        assert record is not None
        return {CLASS_KEY: record.name, **self.plain(named.value)}

    def _record_form(self, record: Record) -> Form:
        unions = {name: classes for name in record.fields
                  if (classes := self.named_in(*record.annotation(name, self._scope)))}

        values = self._values_of(record)

        def form(value: object) -> Any:
            fields = values(value)
            for name in unions.keys() & fields.keys():
                fields[name] = variants.with_names(fields[name], unions[name])
            return {CLASS_KEY: record.name, **fields} if record.always_named else fields

        return form if unions or record.always_named else values

    def _values_of(self, record: Record) -> Form:
        return record.values

    def _set(self, items: Any) -> list[Any]:
        if set(map(type, items)) in ({str}, {int}):  # code points sort as their UTF-8 does
            return sorted(items)
        return sorted(map(self._native, items), key=self._rank)

    def _rank(self, item: Any) -> tuple[int, Any]:
        if isinstance(item, (int, float)) and not isinstance(item, bool) and item == item:
            return 0, item
        return (1, item.encode()) if isinstance(item, str) else (2, self.pack(item))


class _PartialWriter(Writer):
    def _values_of(self, record: Record) -> Form:
        return record.given_values


class NewKind(Exception):
    """The value has a part that 0.2.0 could not write."""


class OldKindsWriter(Writer):
    def _find_form(self, cls: Any) -> Form:
        if is_new_kind(cls):
            raise NewKind
        return super()._find_form(cls)


class _UnsortedWriter(OldKindsWriter):
    def _set(self, items: Any) -> list[Any]:
        return list(items)


UNNAMED = Writer(lambda union: False, {})
NAMED = Writer(lambda union: True, {})
PARTIAL = _PartialWriter(lambda union: True, {})
_COMPATIBLE = OldKindsWriter(variants.is_ambiguous, {})
_AS_0_2 = _UnsortedWriter(lambda union: False, {})


pack_old_kinds = _COMPATIBLE.pack  # raises NewKind


def pack(value: object) -> bytes:
    """Encodes a payload or reply.

    A receiver that was written for 0.2.0 does not expect `$type`. So a message that 0.2.0 could
    send gets it only where a record would otherwise arrive as another class.
    """
    try:
        return _COMPATIBLE.pack(value)
    except NewKind:
        pass
    return NAMED.pack(value)


def pack_as_0_2(value: object) -> bytes | None:
    """Returns None if that release could not send the value."""
    try:
        return _AS_0_2.pack(value)
    except NewKind:
        return None


class MapKey(dict[Any, Any]):
    """A map that is the key of another map, as a frozen dataclass may be."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


def _hashable(key: Any) -> Any:
    if isinstance(key, dict):
        return MapKey({name: _hashable(item) for name, item in key.items()})
    return tuple(map(_hashable, key)) if isinstance(key, list) else key


def unpack(data: bytes) -> Any:
    """Empty data is None. Raises DecodeFailed."""
    if not data:
        return None
    try:
        try:
            return msgpack.unpackb(data, strict_map_key=False)
        except TypeError:  # an array or map as a key; the hook would slow down all other values
            return msgpack.unpackb(
                data, raw=False, strict_map_key=False,
                object_pairs_hook=lambda pairs: {_hashable(key): item for key, item in pairs})
    except msgpack.ExtraData as error:
        raise DecodeFailed("the data is not one MessagePack value; pack it first") from error
    except Exception as error:
        # msgpack's FormatError and StackError have no text.
        text = str(error) or "the data is not MessagePack, or is nested too deeply"
        raise DecodeFailed(text) from error
