"""Turns `entity.call.add(5)` into an ask, by the signature of the hosted class's method."""

from __future__ import annotations

import functools
import inspect
from collections.abc import Callable
from inspect import Parameter
from typing import Any

from ..error_table import InvalidArgument
from ..errors import outcome_of_call
from ..marks import marks_in
from ..values import convert, hints

_NEVER_A_MAP = (int, float, str, bytes, list, tuple)


def type_name_of(cls: type) -> str:
    mark = getattr(cls, "__shardbus_type__", None)
    if mark is None:
        raise InvalidArgument(f"{cls.__name__} is not marked with @shardbus.define(...); mark it, "
                              "or pass the name of the type")
    return str(mark.name)


class _Method:
    """Writes the payload from which a worker rebuilds the same arguments."""

    def __init__(self, cls: Any, name: str) -> None:
        function, marks = getattr(cls, name, None), marks_in(cls).get(name)
        if name in ("save", "load") or not callable(function) or (marks and marks.hook):
            raise AttributeError(f"{cls.__name__} has no handler {name!r}; name a public method")
        self._name = f"{cls.__name__}.{name}"
        if marks and marks.batch:
            raise AttributeError(f"{self._name} takes a whole batch; send one item with `ask`")
        names = {**getattr(inspect.unwrap(function), "__globals__", {}), **hints.scope_of(cls)}
        signature = hints.signature(function)
        has_self = not isinstance(inspect.getattr_static(cls, name), (staticmethod, classmethod))
        self._positions = [
            one.name for one in list(signature.parameters.values())[has_self:]
            if one.kind is Parameter.POSITIONAL_OR_KEYWORD and not _is_port(one.annotation, names)]
        self._has_nameless = any(one.kind is Parameter.POSITIONAL_ONLY
                                 for one in list(signature.parameters.values())[has_self:])
        self._convert = convert.output_converter(signature.return_annotation, names,
                                                 cls.__shardbus_type__.defined)

    def payload(self, arguments: tuple[Any, ...], named: dict[str, Any]) -> Any:
        positions = [] if self._has_nameless else self._positions
        if len(arguments) == 1 and not named and (
                not positions or isinstance(arguments[0], _NEVER_A_MAP)):
            return arguments[0]
        payload = {**dict(zip(positions, arguments)), **named}
        if len(payload) != len(arguments) + len(named):
            raise TypeError(f"{self._name} got too many arguments, or one of them twice; its "
                            f"positional parameters are ({', '.join(positions)})")
        return payload or None

    def reply(self, value: Any) -> Any:
        with outcome_of_call:
            return self._convert(value, "reply")


def _is_port(hint: Any, names: hints.Names) -> bool:
    """Goes by the name, because the import may exist only for type checkers."""
    return any(str(getattr(one, "__name__", one)).rpartition(".")[2] == "ReplyPort"
               for one in (hint, *hints.alternatives(hint, names)))


_method: Callable[[type, str], _Method] = functools.lru_cache(maxsize=4096)(_Method)


def reply_reader(cls: type, method: str) -> Callable[[Any], Any]:
    """Returns what converts a decoded reply to the method's annotated type."""
    return _method(cls, method).reply


class Calls[Hosted, Awaits: bool]:  # the mypy plugin reads Awaits
    """Has a function for each handler of the class. It is awaitable if `ask` is."""

    def __init__(self, cls: type[Hosted], ask: Callable[[str, Any], Any], awaits: Awaits) -> None:
        self._cls, self._ask, self._awaits = cls, ask, awaits

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(f"{name!r} is private, so it is not a handler")
        method, ask = _method(self._cls, name), self._ask

        def call(*arguments: Any, **named: Any) -> Any:
            return method.reply(ask(name, method.payload(arguments, named)))

        async def call_async(*arguments: Any, **named: Any) -> Any:
            return method.reply(await ask(name, method.payload(arguments, named)))

        return call_async if self._awaits else call
