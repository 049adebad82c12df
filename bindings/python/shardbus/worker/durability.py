"""The durability options of a type, and what they require of its class."""

from __future__ import annotations

import ast
import inspect
import types
from collections.abc import Sequence
from datetime import timedelta
from typing import Any, NamedTuple

from .. import behaviour, checks, wire
from ..error_table import InvalidArgument
from ..marks import marks_in
from ..values import hints
from ..values.codec import Declaration
from ..values.dict_style import source_nodes
from ..values.events import event_kinds

# Other types may have handlers with these names.
RESERVED = frozenset({"apply", "upgrade_state", "upgrade_event"})

_PERSISTENCE = ("none", "state", "events")
_ENDINGS = (ast.Return, ast.Raise, ast.Lambda)
_READS = ("checked", "leased")
_PARAMETERS = {"save": ["self"], "load": ["self", "state"], "apply": ["self", "event"],
               "upgrade_state": ["self", "version", "state"],
               "upgrade_event": ["self", "version", "event"]}


class Durability(NamedTuple):
    persistence: str = "none"
    remember: bool = False
    reads: str = "checked"
    snapshot_every: int = 100
    keep_events: int | None = None
    version: int = 1
    strict_state: bool = False
    view: bool = False
    indexes: tuple[tuple[str, ...], ...] = ()
    port_wait: float | timedelta | None = None

    @property
    def durable(self) -> bool:
        return self.persistence != "none"

    @property
    def needs_save(self) -> bool:
        return self.persistence == "state" or (self.durable and self.snapshot_every > 0)

    def encode(self) -> dict[str, Any]:
        """Validates the options, and returns the HELLO keys that differ from the defaults."""
        checks.flag("remember", self.remember)
        checks.flag("strict_state", self.strict_state)
        checks.whole("snapshot_every", self.snapshot_every, 0, behaviour.MAX_COUNT)
        checks.whole("version", self.version, 1, behaviour.MAX_COUNT)
        keys = {"persistence": behaviour.choice("persistence", self.persistence, _PERSISTENCE),
                "reads": behaviour.choice("reads", self.reads, _READS), "remember": self.remember,
                "view": checks.flag("view", self.view)}
        keys = {key: value for key, value in keys.items() if value}
        if self.keep_events is not None:
            keys["keep_events"] = checks.whole("keep_events", self.keep_events, 0, wire.MAX_INTEGER)
        if self.port_wait is not None:
            keys["port_wait_ms"] = checks.milliseconds("port_wait", self.port_wait)
        for name in ("reads", "snapshot_every", "keep_events", "version", "view", "port_wait"):
            if not self.durable and getattr(self, name) != self._field_defaults[name]:
                raise InvalidArgument(f"{name}={getattr(self, name)!r} is for durable types; add "
                                      "persistence='state' or 'events'")
        return keys

    def check_class(self, cls: type) -> None:
        if not self.durable:
            return
        subject = f"{cls.__name__} has persistence={self.persistence!r}"
        events = self.persistence == "events"
        needed = {"apply": events, "save": self.needs_save and not state_owner(cls)}
        needed["load"] = needed["save"]
        for name in needed:
            if needed[name] and not callable(getattr(cls, name, None)):
                other = ", or pass snapshot_every=0" if events and name != "apply" else ""
                if name == "save" and not hasattr(cls, "load"):
                    other = f", or declare `state: YourDataclass` in the class{other}"
                form = _form(name, _PARAMETERS[name])
                raise InvalidArgument(f"{subject} but no {name}; add `{form}`{other}")
        for name, parameters in _PARAMETERS.items():
            check_form(cls, name, parameters)
        if self.view:
            if not callable(getattr(cls, "view", None)):
                raise InvalidArgument(f"{cls.__name__} has view=True but no view; add "
                                      "`def view(self)`")
            check_form(cls, "view", ["self"])
        if inspect.isfunction(apply := inspect.getattr_static(cls, "apply", None)):
            scope = hints.scope_of(cls)
            event_kinds(Declaration.of(types.MethodType(apply, cls), "apply", scope))
        nodes = source_nodes(cls.__dict__.get("save"))
        if nodes and not any(isinstance(node, _ENDINGS) for node in nodes):
            raise InvalidArgument(f"{subject}, but its `save` returns nothing; return the state")
        for name, mark in marks_in(cls).items():
            if mark.access == "reentrant":
                raise InvalidArgument(f"{subject}, so {name} cannot be reentrant: its changes "
                                      "could not be rolled back alone; remove the decorator")


def index_fields(indexes: object) -> tuple[tuple[str, ...], ...]:
    """Returns the fields of each index. The node checks them against the view."""
    if isinstance(indexes, str) or not isinstance(indexes, Sequence):
        raise TypeError(f"indexes={indexes!r}: use a list such as ['total', ('owner', 'created')]")
    if isinstance(indexes, tuple) and len(indexes) > 1 and _are_names(indexes):
        raise TypeError(f"indexes={indexes!r} is ambiguous; write [{indexes!r}] for one index, or "
                        f"{list(indexes)!r} for an index on each field")
    for index in indexes:
        if not isinstance(index, str) and not _are_names(index):
            raise TypeError(f"indexes has the item {index!r}; use a field name or a tuple of them")
    return tuple((index,) if isinstance(index, str) else tuple(index) for index in indexes)


def _are_names(fields: object) -> bool:
    return isinstance(fields, Sequence) and all(isinstance(field, str) for field in fields)


def state_owner(cls: type) -> type | None:
    """Returns the class or base that annotates `state`, unless there is a `save` or `load`."""
    if hasattr(cls, "save") or hasattr(cls, "load"):
        return None
    return next((base for base in cls.__mro__ if "state" in hints.own_annotations(base)), None)


def _form(name: str, parameters: list[str]) -> str:
    return f"def {name}({', '.join(parameters)})"


def check_form(cls: type, name: str, parameters: list[str]) -> None:
    """Otherwise a wrong `load` would show only after the next crash."""
    method = inspect.getattr_static(cls, name, None)
    if not inspect.isfunction(method):
        return
    remedy = f"write `{_form(name, parameters)}`"
    if name in (*RESERVED, "view") and inspect.iscoroutinefunction(inspect.unwrap(method)):
        raise InvalidArgument(f"{cls.__name__}.{name} cannot be async; {remedy}")
    if inspect.isgeneratorfunction(method) or inspect.isasyncgenfunction(method):
        raise InvalidArgument(f"{cls.__name__}.{name} would never run; remove its `yield`")
    try:
        hints.signature(method, follow_wrapped=False).bind(*parameters)
    except TypeError as error:
        raise InvalidArgument(f"{cls.__name__}.{name}: {error}; {remedy}") from None
