"""Converts dataclasses to MessagePack values, and back as annotations direct."""

from __future__ import annotations

import ast
import collections
import dataclasses
import enum
import functools
import reprlib
import sys
import types
import typing
from collections import abc
from collections.abc import Callable, Mapping
from typing import Any

import msgpack

from .error_table import DecodeFailed

# Takes a decoded value and its path, for error texts. Raises DecodeFailed.
Converter = Callable[[Any, str], Any]

_UNIONS = (typing.Union, getattr(types, "UnionType", typing.Union))
_MAPS = (dict, abc.Mapping, abc.MutableMapping)
_COLLECTIONS: dict[Any, Any] = {
    list: list, tuple: tuple, set: set, frozenset: frozenset, abc.Set: set, abc.Sequence: list,
    abc.MutableSequence: list, abc.Collection: list, abc.Iterable: list,
}
_IDLE_PACKERS: collections.deque[msgpack.Packer] = collections.deque(maxlen=4)
_REUSED_BYTES = 64 << 10


def pack(value: object) -> bytes:
    """Encodes a payload, reply or state."""
    try:
        packer = _IDLE_PACKERS.pop()  # atomic, so threads and nested calls get one each
    except IndexError:
        packer = msgpack.Packer(use_bin_type=True, default=plain)
    packed: bytes = packer.pack(value)
    if len(packed) <= _REUSED_BYTES:  # its buffer never shrinks
        _IDLE_PACKERS.append(packer)
    return packed


def unpack_state(state: bytes) -> Any:
    """Decodes what `pack` made of a state. Raises DecodeFailed."""
    if not state:
        return None
    try:
        try:
            return msgpack.unpackb(state, raw=False, strict_map_key=False)
        except TypeError:  # a key that was a tuple; the hook would slow down all other states
            return msgpack.unpackb(
                state, raw=False, strict_map_key=False,
                object_pairs_hook=lambda pairs: {_hashable(key): item for key, item in pairs})
    except Exception as error:
        raise DecodeFailed(str(error)) from error


def _hashable(key: Any) -> Any:
    return tuple(map(_hashable, key)) if isinstance(key, list) else key


def plain(value: Any) -> Any:
    if dataclasses.is_dataclass(type(value)):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, (set, frozenset)):
        return list(value)
    if isinstance(value, int):
        raise OverflowError(f"an integer of {value.bit_length()} bits is out of range; send a str")
    raise TypeError(f"can not serialize {type(value).__name__!r} object; use None, bool, int, "
                    "float, str, bytes, list, dict or a dataclass")


class _UnionSyntax(ast.NodeTransformer):
    """Rewrites `A | B`, which Python 3.9 cannot evaluate."""

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        if not isinstance(node.op, ast.BitOr):
            return node
        members = ast.Tuple([self.visit(node.left), self.visit(node.right)], ast.Load())
        return ast.Subscript(ast.Name("_shardbus_union", ast.Load()), members, ast.Load())


def resolve(hint: Any, names: Mapping[str, Any]) -> Any:
    """Evaluates a string annotation and strips wrappers. An undefined name gives `Any`."""
    for _ in range(16):  # aliases may be circular
        if isinstance(hint, typing.ForwardRef):
            hint = hint.__forward_arg__
        elif isinstance(hint, str):
            try:
                source = ast.unparse(_UnionSyntax().visit(ast.parse(hint.strip(), mode="eval")))
                hint = eval(source, {"_shardbus_union": typing.Union}, names)
            except Exception:
                return Any
        elif typing.get_origin(hint) in (typing.Annotated, typing.Final):
            hint = typing.get_args(hint)[0]
        elif hasattr(hint, "__supertype__"):  # NewType
            hint = hint.__supertype__
        elif type(hint).__name__ == "TypeAliasType":
            hint = hint.__value__
        else:
            return hint
    return Any


def alternatives(hint: Any, names: Mapping[str, Any]) -> list[Any]:
    """Returns the members of a union, or the annotation alone."""
    hint = resolve(hint, names)
    if typing.get_origin(hint) in _UNIONS:
        return [resolve(member, names) for member in typing.get_args(hint)]
    return [hint]


def is_dataclass(hint: Any) -> bool:
    cls = typing.get_origin(hint) or hint
    return isinstance(cls, type) and dataclasses.is_dataclass(cls)


def converter(hint: Any, names: Mapping[str, Any], in_field: bool = False,
              parents: tuple[Any, ...] = ()) -> Converter | None:
    """Returns the converter for an annotation, or None if values pass unchanged.

    Enums, tuples and sets of plain values are rebuilt only in dataclass fields: handlers that
    annotate a parameter with one rely on receiving the plain value.
    """
    hint = resolve(hint, names)
    if hint in parents:  # a recursive alias
        return None
    origin = typing.get_origin(hint) or hint
    if is_dataclass(hint):
        return _Dataclass(origin, names)
    if in_field and isinstance(hint, enum.EnumMeta):
        return functools.partial(_construct, hint)
    if origin not in (*_UNIONS, *_MAPS, *_COLLECTIONS):
        return None
    members = typing.get_args(hint)
    inner = [converter(member, names, in_field, (*parents, hint)) for member in members]
    if not any(inner) and not (in_field and origin in (tuple, set, frozenset, abc.Set)):
        return None
    if origin in _UNIONS:
        return functools.partial(_union, alternatives(hint, names), inner)
    parts = [part or _unchanged for part in inner] or [_unchanged]
    if origin in _MAPS:
        return functools.partial(_map, parts[0], parts[-1])
    if origin is tuple and members and members[-1] is not Ellipsis:
        return functools.partial(_tuple, parts)
    return functools.partial(_collection, _COLLECTIONS[origin], parts[0])


@functools.lru_cache(maxsize=256)
def reply_converter(hint: Any) -> Converter:
    return converter(hint, {}, in_field=True) or _unchanged


def _unchanged(value: Any, path: str) -> Any:
    return value


def _mismatch(value: Any, path: str, wanted: str) -> DecodeFailed:
    return DecodeFailed(f"{path} is {reprlib.repr(value)}; send {wanted}")


def _construct(make: Callable[[Any], Any], value: Any, path: str) -> Any:
    try:
        return make(value)
    except Exception as error:
        raise DecodeFailed(f"{path}: {error}") from error


def _union(members: list[Any], parts: list[Converter | None], value: Any, path: str) -> Any:
    failures = []
    for index, member in enumerate(members):
        kind = typing.get_origin(member) or member
        if parts[index] is None and (kind in (Any, type(value))
                                     or kind in _MAPS and isinstance(value, dict)):
            return value
    for part in filter(None, parts):
        try:
            return part(value, path)
        except DecodeFailed as error:
            failures.append(error.text)
    if not isinstance(value, dict) and parts.count(None) > members.count(type(None)):
        return value  # plain members are not validated
    raise DecodeFailed("; or ".join(failures))


def _map(keys: Converter, items: Converter, value: Any, path: str) -> Any:
    if not isinstance(value, dict):
        raise _mismatch(value, path, "a map")
    return {keys(key, path): items(item, f"{path}[{key!r}]") for key, item in value.items()}


def _tuple(parts: list[Converter], value: Any, path: str) -> Any:
    if not isinstance(value, (list, tuple)) or len(value) != len(parts):
        raise _mismatch(value, path, f"a list of {len(parts)} items")
    return tuple(part(value[index], f"{path}[{index}]") for index, part in enumerate(parts))


def _collection(make: type, part: Converter, value: Any, path: str) -> Any:
    if not isinstance(value, (list, tuple)):
        raise _mismatch(value, path, "a list")
    items = [part(item, f"{path}[{index}]") for index, item in enumerate(value)]
    return _construct(make, items, path)


class _Dataclass:
    def __init__(self, cls: type, names: Mapping[str, Any]) -> None:
        self._cls = cls
        self._names = names
        self._fields = {field.name: field for field in dataclasses.fields(cls)}

    @functools.cached_property
    def _parts(self) -> dict[str, Converter]:
        """Built on first use, because a dataclass may contain itself."""
        parts = {}
        for base in reversed(self._cls.__mro__):
            module = getattr(sys.modules.get(base.__module__), "__dict__", {})
            nested = {name: item for name, item in vars(base).items() if isinstance(item, type)}
            names = {**self._names, **module, **nested, base.__name__: base}
            for name, field in vars(base).get("__dataclass_fields__", {}).items():
                if name not in parts and self._fields.get(name) is field:
                    hint = self._fields[name].type
                    parts[name] = converter(hint, names, in_field=True) or _unchanged
        return parts

    def __call__(self, value: Any, path: str) -> Any:
        if not isinstance(value, dict):
            raise _mismatch(value, path, f"a map with the fields of {self._cls.__name__}")
        fields = {}
        for name, item in value.items():
            if name not in self._fields:
                raise DecodeFailed(f"{path}: {self._cls.__name__} has no field {name!r}; "
                                   f"its fields are {', '.join(self._fields)}")
            unset = item is None and self._fields[name].default is None
            fields[name] = None if unset else self._parts[name](item, f"{path}.{name}")
        return _construct(self._build, fields, path)

    def _build(self, fields: dict[str, Any]) -> Any:
        later = {name: fields.pop(name) for name in list(fields) if not self._fields[name].init}
        made = self._cls(**fields)
        for name, item in later.items():
            object.__setattr__(made, name, item)
        return made
