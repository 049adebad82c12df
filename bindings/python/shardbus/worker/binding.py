"""Finds the handlers of an entity class and turns payloads into their arguments."""

from __future__ import annotations

import contextlib
import functools
import inspect
import logging
import traceback
import types
from collections.abc import Callable, Iterator, Mapping
from inspect import Parameter
from typing import Any

from .. import behaviour, checks, wire
from ..error_table import DecodeFailed, InvalidArgument
from ..marks import Marks, marks_in, takes_reason
from ..stored_messages import decode_letter
from ..values import convert, hints, packing
from ..values.dict_style import expects_dict
from ..values.events import EventCodec
from ..values.readers import Rules
from ..values.records import CLASS_KEY, declared_record
from . import durability
from .audit import Audit
from .context import ReplyPort
from .initial_state import InitialStates
from .recovery_log import RecoveryLog
from .state_access import state_access
from .subscriber import Subscriber

LOG = logging.getLogger("shardbus")

RESERVED = frozenset({"save", "load"})
_NEW_SETTINGS = frozenset({"max_concurrency", "redelivery", "on_dead_letter", "view"})
_VARIADIC = (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD)
# Recognised by name, because the import may exist only for type checkers.
_PORT_NAMES = ("ReplyPort", "shardbus.ReplyPort")

Arguments = tuple[list[Any], dict[str, Any]]
_NO_ARGUMENTS: Arguments = ([], {})


def _identity(method: Any) -> Any:
    """Returns what stays the same when a descriptor makes a new callable for each access."""
    while not inspect.ismethod(method) and (
            isinstance(method, functools.partial) or hasattr(method, "__wrapped__")):
        method = method.func if isinstance(method, functools.partial) else method.__wrapped__
    return getattr(method, "__func__", method)


class Binding:
    """How to call one method.

    Arguments are not checked before the call, because a decorator may add, remove or rename some.
    """

    def __init__(self, method: Callable[..., Any], scope: Mapping[str, Any],
                 rules: Rules) -> None:
        self._rules = rules
        self._validates = rules.checked
        self.function = _identity(method)
        inner = inspect.unwrap(method)
        self.decorated = inner is not method
        if isinstance(inner, functools.partial):
            inner = inspect.unwrap(inner.func)
        self.code = getattr(inner, "__code__", None)
        self.signature = inspect.Signature()
        with contextlib.suppress(ValueError):  # some built-in functions have none
            self.signature = hints.signature(method)
        self.port: str | None = None
        self.port_is_optional = False
        self.parameters: dict[str, Parameter] = {}
        self.converters: dict[str, convert.Converter] = {}
        self._other_keywords: convert.Converter | None = None
        self._only_variadic: tuple[str, convert.Converter] | None = None
        self.record_fields: dict[str, set[str]] = {}
        self.maps: set[str] = set()  # the parameters that are annotated as one
        self.names = {**getattr(inner, "__globals__", {}), **scope}
        for parameter in self.signature.parameters.values():
            self._add(inner, parameter, self.names)
        self.port_is_first = bool(self.port) and self.port == list(self.signature.parameters)[0]
        self._passes_single = not (self.port or self.converters or self._only_variadic)
        self._passes_class = self._plain_class_of_first()

    def _plain_class_of_first(self) -> type | None:
        """A payload of this class needs no further check."""
        if self.port or self._only_variadic or self.decorated or not self.parameters:
            return None
        hint = hints.resolve(next(iter(self.parameters.values())).annotation, self.names)
        return next((cls for cls in (int, float, str, bytes, bool) if hint is cls), None)

    def _add(self, function: Any, parameter: Parameter, names: Mapping[str, Any]) -> None:
        name, hint = parameter.name, parameter.annotation
        members = hints.alternatives(hint, names)
        written = getattr(hint, "__forward_arg__", hint)
        if self.port is None and (written in _PORT_NAMES or ReplyPort in members):
            self.port, self.port_is_optional = name, len(members) > 1
            return
        is_new = self._rules.new_handler
        converter = convert.converter(hint, names, self._rules, parameter=True)
        if parameter.kind is Parameter.VAR_KEYWORD:
            self._other_keywords = converter
        if parameter.kind is Parameter.VAR_POSITIONAL and is_new and not self.parameters:
            self._only_variadic = (name, converter) if converter else None
        if parameter.kind in _VARIADIC:
            return
        self.parameters[name] = parameter
        if any(map(hints.is_map, members)):
            self.maps.add(name)
        if converter is None or (not is_new and expects_dict(function, name, hint, names)):
            return
        self.converters[name] = converter
        for record in filter(None, map(declared_record, members)):
            fields = self.record_fields.setdefault(name, {CLASS_KEY})
            fields.update(record.fields, record.aliases)

    def arguments(self, payload: Any, port: ReplyPort | None) -> Arguments:
        """Raises DecodeFailed if a value does not fit its annotation."""
        if payload is None and port is None:
            return _NO_ARGUMENTS
        if type(payload) is self._passes_class or (
                self._passes_single and type(payload) is not dict):
            return [payload], {}
        positional: list[Any] = []
        named: dict[str, Any] = {}
        if isinstance(payload, dict) and all(isinstance(key, str) for key in payload):
            whole = self._receiver_of_whole(payload) or self._receiver_of_map(payload)
            if whole is None:
                named = {name: self._convert(name, value) for name, value in payload.items()}
            elif self.parameters[whole].kind is Parameter.KEYWORD_ONLY or self.port_is_first:
                named[whole] = self._convert(whole, payload)
            else:
                positional.append(self._convert(whole, payload))
        elif payload is not None and self.port_is_first and self.parameters:
            named[next(iter(self.parameters))] = self.single(payload)
        elif payload is not None:
            positional.append(self.single(payload))
        if self.port is not None:
            named[self.port] = port
        return positional, named

    def single(self, value: Any) -> Any:
        """Converts the only positional argument."""
        if self._only_variadic:
            return self._only_variadic[1](value, self._only_variadic[0])
        if not self.converters:
            return value
        if not self.decorated or len(self.parameters) == 1:
            return self._convert(next(iter(self.parameters)), value)
        # The decorator may supply any of the parameters, so the value's shape decides.
        for name in self.converters:
            with contextlib.suppress(DecodeFailed):
                return self._convert(name, value)
        return value

    def item(self, value: Any) -> Any:
        """Converts one element of the list that a batch handler takes."""
        return next(iter(self.single([value])))

    def mismatch(self, error: BaseException, arguments: Arguments) -> str | None:
        """If `error` means that the arguments did not fit the method, says why."""
        if not isinstance(error, TypeError):
            return None
        if any(frame.f_code is self.code for frame, _ in traceback.walk_tb(error.__traceback__)):
            return None
        if self.decorated and "argument" not in str(error):
            return None
        try:
            self.signature.bind(*arguments[0], **arguments[1])
        except TypeError as reason:
            if self.decorated:
                return str(error)
            # `bind` stops at the missing argument, before it sees the misspelt one.
            unknown = [name for name in arguments[1] if not self._accepts({name: None})]
            if unknown and str(reason).startswith("missing"):
                return f"{reason}; it has no argument {unknown[0]!r}"
            return str(reason)
        return None

    def _convert(self, name: str, value: Any) -> Any:
        converter = self.converters.get(name) if name in self.parameters else self._other_keywords
        if converter is None or (value is None and not self.checks_none(name)):
            return value
        return converter(value, name)

    def checks_none(self, name: str) -> bool:
        parameter = self.parameters.get(name)
        return self._validates and (parameter is None or parameter.default is not None)

    def _receiver_of_map(self, payload: dict[str, Any]) -> str | None:
        """Returns the first parameter if it takes a map, and the payload cannot be keywords."""
        if not self.maps or (self.decorated and not self._validates):
            return None
        name, *others = self.parameters
        if name not in self.maps or (others and payload.keys() & self.parameters.keys()):
            return None
        if name in payload and len(payload) == 1:
            whole = self._validates and not self._fits_form(name, payload[name])
        else:
            required = self.parameters[name].default is Parameter.empty
            whole = (required and name not in payload) or not self._accepts(payload)
        return name if whole else None

    def _fits_form(self, name: str, value: Any) -> bool:
        try:
            if not isinstance(value, dict):
                self._convert(name, value)
        except DecodeFailed:
            return False
        return True

    def _receiver_of_whole(self, payload: dict[str, Any]) -> str | None:
        """Returns the dataclass parameter whose fields the map holds, if it is not keywords."""
        for name, fields in self.record_fields.items():
            parameter = self.parameters[name]
            if not self.decorated and name != next(iter(self.parameters)):
                break
            if name in payload:
                whole = name in fields and (not payload.keys() <= self.parameters.keys()
                                            or not isinstance(payload[name], (dict, type(None))))
            elif self.decorated and len(self.parameters) > 1:
                whole = payload.keys() <= fields and not self._accepts(payload)
            else:
                whole = parameter.default is Parameter.empty or not self._accepts(payload)
            if whole:
                return name
        return None

    def _accepts(self, keywords: dict[str, Any]) -> bool:
        try:
            self.signature.bind_partial(**keywords)
        except TypeError:
            return False
        return True


class DecodedBinding(Binding):
    """Passes one value that the node has sent, however the parameter is named or annotated."""

    def __init__(self, method: Callable[..., Any], scope: Mapping[str, Any], rules: Rules,
                 decode: Callable[[Any], Any]) -> None:
        super().__init__(method, scope, rules)
        self._decode = decode

    def arguments(self, payload: Any, port: ReplyPort | None) -> Arguments:
        return [self._decode(payload)], {}


class EntityClass:
    """A hosted class, with what is known about its methods."""

    def __init__(self, cls: type, shard_count: int, settings: Mapping[str, Any],
                 options: durability.Durability | None = None, validate: bool = False,
                 new_placement: bool = False, defined: bool = False) -> None:
        self.defined = defined
        self.pack = packing.NAMED.pack if defined else packing.pack  # its views and later replies
        self.durability = options or durability.Durability()
        self.durability.check_class(cls)  # it may be a subclass of the decorated one
        self.version = self.durability.version
        self.durable = self.durability.durable
        self.has_view = self.durability.view
        self.events: EventCodec | None = None  # built on first use, from a bound method
        self.cls = cls
        self.shard_count = shard_count
        self.scope = hints.scope_of(cls)
        self.state = state_access(cls, self.scope, self.durability)
        self._bindings: dict[str, Binding] = {}
        self.places: dict[str, Any] = {}  # by handler: where an active entity runs it
        self.on_loop: frozenset[str] = frozenset()  # the methods that are declared for that pool
        self.limited = bool(settings.get("max_concurrency"))
        self._is_async: dict[str, bool] = {}
        self._takes_reason: dict[str, bool] = {}
        marks = marks_in(cls)
        self.on_activate = [name for name in marks if marks[name].hook == "on_activate"]
        self.on_deactivate = [name for name in marks if marks[name].hook == "on_deactivate"][::-1]
        reserved = RESERVED | durability.RESERVED if self.durable else RESERVED
        self._reserved = reserved.union(self.on_activate, self.on_deactivate)
        for name, mark in marks.items():
            if name in reserved or not (mark.hook or self.has_handler(name)):
                what = mark.decorators[0]
                raise InvalidArgument(f"{cls.__name__}.{name} is not a handler, so it cannot be "
                                      f"{what}; rename the method or remove the decorator")
            if (mark.batch and (mark.coalesce or mark.on_dead_letter)) or (
                    mark.hook and (mark.cancellable or mark.redelivery or mark.on_dead_letter)):
                both = " and ".join(mark._replace(access="").decorators)
                raise InvalidArgument(f"{cls.__name__}.{name} is marked both {both}; remove one")
        self.on_dead_letter = self._dead_letter_hook(marks)
        subscriber = Subscriber(cls, marks, self.durable, self.has_handler)
        self.subscriptions = dict(sorted(subscriber.described.items()))
        self.decoders = subscriber.decoders  # of the methods whose payload the node writes
        if self.on_dead_letter:
            self.decoders[self.on_dead_letter] = decode_letter
        self.cancellable = {name for name, mark in marks.items() if mark.cancellable}
        self.batch_limits = {name: mark.batch for name, mark in marks.items() if mark.batch}
        self.read_only = {name for name, mark in marks.items() if mark.access == "read_only"}
        self.overlaps = {name for name, mark in marks.items() if mark.access}
        self.restarts = bool(settings.get("on_failure"))
        self.behaviour = behaviour.with_methods(settings, marks, self.on_dead_letter)
        self.rules = Rules(checked=validate,
                           new_handler=validate or new_placement or self._is_new(marks))
        self.recovery_log = RecoveryLog()
        self.audit = Audit(cls.__name__)
        self.has_events = self.durability.persistence == "events"
        self.initial_states = InitialStates(self.state, self.durability.snapshot_every > 0)
        for name in (*self.on_activate, *self.on_deactivate, "load"):
            hook = getattr(cls, name, None)
            if inspect.isgeneratorfunction(hook) or inspect.isasyncgenfunction(hook):
                LOG.error("%s.%s contains `yield`, so its body never runs; remove the `yield`",
                          cls.__name__, name)
        for problem in self._near_misses():
            if self.state.strict:
                raise InvalidArgument(problem)
            LOG.warning("%s", problem)  # 0.2.0 accepted the class

    def _is_new(self, marks: Mapping[str, Marks]) -> bool:
        """Whether 0.2.0 could not run the class, which then cannot rely on plain arguments."""
        return (self.state.strict or not self.state.takes_context
                or not _NEW_SETTINGS.isdisjoint(self.behaviour)
                or any(mark.coalesce or mark.cancellable for mark in marks.values()))

    def _dead_letter_hook(self, marks: Mapping[str, Marks]) -> str:
        names = [name for name, mark in marks.items() if mark.on_dead_letter]
        if not names:
            return ""
        subject = f"{self.cls.__name__}.{names[0]} is marked on_dead_letter"
        if len(names) > 1:
            raise InvalidArgument(f"{subject}, and so is {names[1]}; keep one")
        if not self.durable:
            raise InvalidArgument(f"{subject}, but only durable types send stored messages; add "
                                  "persistence='state' or 'events'")
        durability.check_form(self.cls, names[0], ["self", "letter"])
        return checks.text("method", names[0], 1, wire.METHOD_BYTES)

    def _near_misses(self) -> Iterator[str]:
        cls = self.cls
        for hook in ("on_activate", "on_deactivate", "on_dead_letter"):
            if self.has_handler(hook) and not getattr(self, hook):
                yield (f"{cls.__name__}.{hook} is a handler, not a hook; mark it with "
                       f"@shardbus.{hook}, or rename it")
        for has, lacks in (("save", "load"), ("load", "save")):
            if not self.durable and hasattr(cls, has) and not hasattr(cls, lacks):
                yield (f"{cls.__name__} has `{has}` but no `{lacks}`, so a move drops its state; "
                       f"add `{lacks}`")

    def has_handler(self, name: str) -> bool:
        if name in self._bindings:
            return name not in self._reserved
        return self.may_name_handler(name) and callable(getattr(self.cls, name, None))

    def may_name_handler(self, name: str) -> bool:
        return name.isidentifier() and not name.startswith("_") and name not in self._reserved

    def is_async(self, name: str) -> bool:
        """True if calling the method cannot block. A `def` wrapper around `async def` can."""
        if name not in self._is_async:
            self._is_async[name] = inspect.iscoroutinefunction(getattr(self.cls, name, None))
        return self._is_async[name]

    def takes_reason(self, name: str, hook: Callable[..., Any]) -> bool:
        if name not in self._takes_reason:
            self._takes_reason[name] = takes_reason(hook, name)
        return self._takes_reason[name]

    def binding(self, name: str, method: Callable[..., Any]) -> Binding:
        known = self._bindings.get(name)
        function = method.__func__ if type(method) is types.MethodType else _identity(method)
        if known is None or known.function is not function:
            known = self._bindings[name] = (
                DecodedBinding(method, self.scope, self.rules, self.decoders[name])
                if name in self.decoders else Binding(method, self.scope, self.rules))
        return known
