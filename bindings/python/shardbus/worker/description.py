"""Describes a hosted class, so that a node can compare releases (lib/wire/RELEASES.md)."""

from __future__ import annotations

import inspect
import logging
import types
from collections.abc import Callable
from typing import Any

from ..error_table import TooLarge
from ..marks import Marks, marks_in
from ..values import hints
from ..values.codec import Declaration
from ..values.convert import converter
from ..values.events import event_kinds
from ..values.packing import UNNAMED
from ..values.readers import Rules
from ..values.records import declared_record
from ..values.shapes import ANY, NIL, Shape, Shapes, TooManyParts, members_of
from .binding import Binding, EntityClass
from .parameters import Parameters, item_of
from .state_access import DeclaredState

LOG = logging.getLogger("shardbus")

_MAX_BYTES = 60 << 10  # the node's own form of it, which may have 64 KiB, can be a little longer
# For a description that is too large: the depths of stored data and of messages, tried in turn.
# One level can nest three shapes, as in an optional union of records, and the node takes 64.
_DEPTHS = ((20, 20), (20, 4), (20, 2), (20, 0), (6, 0), (3, 0), (1, 0), (0, 0))


def describe(kind: EntityClass, methods: list[str], is_open: bool) -> bytes:
    """Returns the packed description, with as much detail as fits."""
    packed = b""
    for stored_depth, message_depth in _DEPTHS:
        try:
            packed = UNNAMED.pack(_Describer(kind, stored_depth, message_depth).whole(methods)
                                  | {"open": is_open})
        except TooManyParts:
            continue
        if len(packed) <= _MAX_BYTES:
            return packed
    if kind.subscriptions:  # the node may leave out the description, and them with it
        raise TooLarge(f"the description of {kind.cls.__name__} has {len(packed)} bytes, limit "
                       f"{_MAX_BYTES}; move its subscriptions to a type with fewer methods")
    return packed


def _flags(marks: Marks) -> list[str]:
    return sorted(filter(None, ("batch" * bool(marks.batch), "coalesce" * marks.coalesce,
                                marks.access)))


class _Describer:
    def __init__(self, kind: EntityClass, stored_depth: int, message_depth: int) -> None:
        self._kind = kind
        self._marks = marks_in(kind.cls)
        self._stored = Shapes.new(Rules(stored=True, checked=kind.state.strict), {}, stored_depth)
        self._taken = Shapes.new(kind.rules, {}, message_depth)
        self._written = self._taken._replace(rules=Rules(checked=True), written=True)

    def whole(self, methods: list[str]) -> dict[str, Any]:
        kind = self._kind
        # Without snapshots, a declared state may still be stored in an entity's first write.
        has_state = (kind.durability.needs_save or not kind.durable
                     or isinstance(kind.state, DeclaredState))
        applies = kind.has_events or (kind.defined and kind.durable and hasattr(kind.cls, "apply"))
        can_upgrade = hasattr(kind.cls, "upgrade_event" if kind.has_events else "upgrade_state")
        return {
            **({} if can_upgrade or not kind.defined or kind.version == 1
               else {"upgrades": False}),
            "version": kind.version, "persistence": kind.durability.persistence,
            "defined": kind.defined,
            "state": self._or_any(self._state) if has_state else ANY,
            "events": self._or_any(self._events) if applies else ANY,
            "view": self._or_any(self._reply, "view") if kind.has_view else ANY,
            **({"indexes": kind.durability.indexes} if kind.durability.indexes else {}),
            **({"subscriptions": kind.subscriptions} if kind.subscriptions else {}),
            "methods": {name: {"parameters": self._or_any(self._parameters, name),
                               "reply": self._or_any(self._reply, name),
                               "flags": _flags(self._marks.get(name, Marks()))}
                        for name in methods}}

    def _or_any(self, shape_of: Callable[..., Shape], *arguments: str) -> Shape:
        """Annotations and defaults are the application's objects, and may fail in any way."""
        try:
            shape = shape_of(*arguments)
            UNNAMED.pack(shape)
        except TooManyParts:
            raise
        except Exception as error:
            LOG.log(logging.WARNING if self._kind.defined else logging.DEBUG,
                    "%s: the %s cannot be described, so releases are not compared in it: %r",
                    ".".join((self._kind.cls.__name__, *arguments)), shape_of.__name__[1:], error)
            return ANY
        return shape

    def _method(self, name: str) -> Callable[..., Any] | None:
        """None for a descriptor or proxy, which may run code when it is looked at."""
        cls = self._kind.cls
        member = inspect.getattr_static(cls, name, None)
        function = member.__func__ if type(member) in (staticmethod, classmethod) else member
        if type(function) is not types.FunctionType:
            return None
        return function if type(member) is staticmethod else types.MethodType(function, cls)

    def _declaration(self, name: str) -> Declaration | None:
        """Returns the parameter of `load` or `apply`, unless it gets the plain form."""
        if (method := self._method(name)) is None:
            return None
        declared = Declaration.of(method, name, self._kind.scope)
        rules = self._stored.rules
        if not rules.checked and converter(declared.hint, declared.names, rules) and (
                declared.is_used_as_dict(declared.hint)):
            return None
        return declared

    def _state(self) -> Shape:
        access = self._kind.state
        if isinstance(access, DeclaredState):
            shapes = self._stored._replace(names=access.declared.names)
            return shapes.of_declared_state(access.declared.hint, access.may_set_initial)
        declared = self._declaration("load")
        return self._stored._replace(names=declared.names).of(declared.hint) if declared else ANY

    def _events(self) -> Shape:
        if (declared := self._declaration("apply")) is None:
            return ANY
        kinds = [kind for _, kind in sorted(event_kinds(declared).items())]
        bases = {base for kind in kinds for base in hints.origin(kind).__mro__[:-1]}
        others = [one for one in hints.alternatives(declared.hint, declared.names)
                  if not declared_record(one) and hints.class_of(one) not in bases]
        shapes = self._stored._replace(names=declared.names)
        members = [*map(shapes.of, kinds), *sorted(map(shapes.of, others), key=UNNAMED.pack)]
        return ANY if ANY in members else ["union", *members]

    def _binding(self, name: str) -> Binding | None:
        method = self._method(name)
        return Binding(method, self._kind.scope, self._kind.rules) if method else None

    def _parameters(self, name: str) -> Shape:
        binding = self._binding(name)
        if binding is None or name in self._kind.decoders or not self._taken.depth:
            return ANY
        parameters = Parameters(binding, self._taken._replace(names=binding.names))
        is_batch = name in self._kind.batch_limits
        return parameters.of_batch_item() if is_batch else parameters.of_payload()

    def _reply(self, name: str) -> Shape:
        binding = self._binding(name)
        if binding is None or binding.decorated or binding.port is not None:
            return ANY
        shape = self._written._replace(names=binding.names).of(binding.signature.return_annotation)
        if name not in self._kind.batch_limits or shape == NIL:
            return shape
        return item_of(shape) if len(members_of(shape)) == 1 else ANY
