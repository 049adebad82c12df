"""Packs states and events, and proves that they can be read back before they are stored."""

from __future__ import annotations

import ast
import collections
import dataclasses
import inspect
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import msgpack

from . import convert
from .client import unpack
from .dict_style import expects_dict, source_nodes
from .error_table import DecodeFailed

CLASS_KEY = "$type"


def _pack(value: object) -> tuple[bytes, list[type]]:
    """Also returns the classes of the objects that became plain values."""
    classes: list[type] = []

    def plain(item: object) -> Any:
        classes.append(type(item))
        if isinstance(item, (set, frozenset)):  # their order differs between processes
            return sorted(item, key=repr)
        return convert.plain(item)

    return msgpack.Packer(use_bin_type=True, default=plain).pack(value), classes


def _with_subclasses(cls: type[object]) -> Iterator[type]:
    yield cls
    for subclass in cls.__subclasses__():
        yield from _with_subclasses(subclass)


class Codec:
    """For the values that one method takes. Its annotation says what to rebuild."""

    what = ""
    reader = ""

    def __init__(self, method: Callable[..., Any], scope: Mapping[str, Any]) -> None:
        self._function = inspect.unwrap(method)
        self._names = {**getattr(self._function, "__globals__", {}), **scope}
        first = next(iter(inspect.signature(method).parameters.values()))
        self._parameter, self._hint = first.name, convert.resolve(first.annotation, self._names)
        self._converter = convert.converter(self._hint, self._names, in_field=True)
        if self._converter is not None and self._is_used_as_dict(self._hint):
            self._converter = None

    def decode(self, data: bytes) -> Any:
        return self._rebuild(unpack(data))

    def _rebuild(self, value: Any) -> Any:
        if self._converter is None or value is None:
            return value
        return self._converter(value, self.what)

    def _is_used_as_dict(self, hint: Any) -> bool:
        return expects_dict(self._function, self._parameter, hint, self._names)

    def _read_back(self, data: bytes, classes: list[type]) -> Any:
        try:
            value = self.decode(data)
        except DecodeFailed as error:
            remedy = "; use str, bytes or numbers as keys" if "unhashable" in error.text else ""
            raise TypeError(f"the {self.what} cannot be read back: {error.text}{remedy}") from None
        if classes and self._converter is not None and (rebuilt := _pack(value)[1]) != classes:
            for cls in collections.Counter(classes) - collections.Counter(rebuilt):
                if dataclasses.is_dataclass(cls):
                    raise TypeError(
                        f"a {cls.__name__} in the {self.what} would reach `{self.reader}` as "
                        "another type; annotate its place with that class, and give the members "
                        "of a union distinct fields")
        return value


class StateCodec(Codec):
    what = "state"
    reader = "load"

    def __init__(self, method: Callable[..., Any], scope: Mapping[str, Any]) -> None:
        super().__init__(method, scope)
        decorated = self._function is not method
        self._copied = [] if decorated else _copied_attributes(method, self._parameter)

    def encode(self, entity: object, state: object, stored: bytes | None) -> bytes | None:
        """Returns None if the state equals the stored one."""
        data, classes = _pack(state)
        if data == stored:
            return None
        self._read_back(data, classes)
        for name in self._copied:
            value = getattr(entity, "__dict__", {}).get(name)
            if isinstance(value, (collections.defaultdict, collections.Counter)):
                raise TypeError(f"`load` would set self.{name} to a plain dict; rebuild the "
                                f"{type(value).__name__} there")
            if classes and self._converter is None and (lost := _pack(value)[1]):
                raise TypeError(f"`load` would get a plain value for the {lost[0].__name__} in "
                                f"self.{name}; annotate its parameter, or rebuild the value there")
        return data


class EventCodec(Codec):
    """Stores the name of an event's class: a class that is added later may have equal fields."""

    what = "event"
    reader = "apply"

    def __init__(self, method: Callable[..., Any], scope: Mapping[str, Any]) -> None:
        super().__init__(method, scope)
        members = convert.alternatives(self._hint, self._names)
        classes = {cls.__name__: cls for member in members
                   if isinstance(member, type) and member.__module__ not in ("builtins", "typing")
                   for cls in _with_subclasses(member) if dataclasses.is_dataclass(cls)}
        self._by_name = {name: converter for name, cls in classes.items()
                         if (converter := convert.converter(cls, self._names))
                         and (self._converter or not self._is_used_as_dict(cls))}
        self._as_dicts: set[type] = set()

    def encode(self, event: object) -> tuple[bytes, Any]:
        """Also returns the event as it will be replayed."""
        cls = type(event)
        if not dataclasses.is_dataclass(cls):
            data, classes = _pack(event)
        elif cls.__name__ in self._by_name:
            data, classes = _pack({CLASS_KEY: cls.__name__, **convert.plain(event)})
            classes.insert(0, cls)
        else:
            self._check_expected(cls)
            data, classes = _pack(event)
        return data, self._read_back(data, classes)

    def _check_expected(self, cls: type) -> None:
        """An `apply` that tests for the class would silently ignore a dict."""
        if self._converter is not None or cls in self._as_dicts:
            return
        is_map = getattr(self._hint, "__origin__", self._hint) in (dict, Mapping)
        if not is_map and not self._is_used_as_dict(cls):
            raise TypeError(f"`apply` would get the {cls.__name__} as a dict; annotate its "
                            f"parameter, as in `{self._parameter}: {cls.__name__}`")
        self._as_dicts.add(cls)

    def _rebuild(self, value: Any) -> Any:
        if not (self._by_name and isinstance(value, dict) and CLASS_KEY in value):
            return super()._rebuild(value)
        name = value.pop(CLASS_KEY)
        if name not in self._by_name:
            raise DecodeFailed(f"the event is a {name}, but `apply` takes "
                               f"{', '.join(self._by_name)}; add it, or use upgrade_event")
        return self._by_name[name](value, self.what)


def _copied_attributes(load: Callable[..., Any], parameter: str) -> list[str]:
    """Finds `self.name = state` and `self.name = state[key]` in a `load` that calls nothing."""
    nodes, names = source_nodes(load), []
    if any(isinstance(node, (ast.Call, ast.Set, ast.For, ast.comprehension)) for node in nodes):
        return []
    for node in nodes:
        if isinstance(node, ast.Assign) and isinstance(node.targets[0], ast.Attribute):
            source = node.value.value if isinstance(node.value, ast.Subscript) else node.value
            if (ast.unparse(node.targets[0].value), ast.unparse(source)) == ("self", parameter):
                names.append(node.targets[0].attr)
    return names
