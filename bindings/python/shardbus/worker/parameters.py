"""Gives the shape of the payloads that a method accepts. It mirrors `Binding.arguments`."""

from __future__ import annotations

import inspect
from collections.abc import Iterator
from inspect import Parameter
from typing import Any

from ..values import constants
from ..values.shapes import ANY, NIL, Shape, Shapes, members_of, plain_default, union
from .binding import Binding

# In a union, "any" would also stand for the keywords, and so hide their names from the node.
_ALL_BUT_MAPS = ("bool", "float", "str", "bytes", "time", ["list", ANY])
_VARIADIC = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)


def item_of(shape: Shape) -> Shape:
    return shape[1] if shape[0] in ("list", "set") else ANY


class Parameters:
    def __init__(self, binding: Binding, shapes: Shapes) -> None:
        self._binding = binding
        # A decorator may add, remove or rename parameters.
        self._known = not binding.decorated and not any(
            one.kind in _VARIADIC for one in binding.signature.parameters.values())
        self._shapes = {
            name: shapes.of(one.annotation) if name in binding.converters else ANY
            for name, one in binding.parameters.items() if self._known}

    def of_batch_item(self) -> Shape:
        return item_of(next(iter(self._shapes.values()), ANY))

    def of_payload(self) -> Shape:
        return union(self._forms()) if self._known else ANY

    def _forms(self) -> Iterator[Shape]:
        parameters = list(self._binding.parameters.values())
        required = [one for one in parameters if one.default is one.empty]
        if not required:
            yield NIL
        if all(one.kind is not one.POSITIONAL_ONLY for one in required):
            yield ["record", "", [self._keyword(one) for one in parameters
                                  if one.kind is not one.POSITIONAL_ONLY]]
        if parameters and all(one is parameters[0] for one in required):
            yield from self._alone(parameters[0])

    def _keyword(self, parameter: Parameter) -> list[Any]:
        binding, name, default = self._binding, parameter.name, parameter.default
        shape = self._shapes[name]
        if not binding.checks_none(name):
            shape = union([shape, NIL])
        if default is parameter.empty:
            return [name, shape, False]
        if not (inspect.isfunction(binding.function)
                and constants.is_constant(binding.function, name, default)):
            return [name, shape, True]
        return [name, shape, True, *plain_default(default, binding.converters.get(name))]

    def _alone(self, first: Parameter) -> Iterator[Shape]:
        """Yields the payloads that are the value of the first parameter."""
        binding, shape = self._binding, self._shapes[first.name]
        by_position = first.kind is not first.KEYWORD_ONLY or binding.port_is_first
        if shape != ANY:
            yield from (member for member in members_of(shape) if member != NIL
                        and (by_position or member[0] in ("record", "map")))
            return
        if first.name in binding.record_fields:
            yield ANY
        if first.name in binding.maps:
            yield ["map", ANY, ANY]
        if by_position:
            yield from _ALL_BUT_MAPS
