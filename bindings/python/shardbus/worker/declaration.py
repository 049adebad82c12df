"""What a worker tells a node about its process and its code (WORKERS.md)."""

from __future__ import annotations

import inspect
import os
import socket
import types
from collections.abc import Mapping
from typing import Any

from .. import behaviour, wire
from ..version import __version__
from .binding import EntityClass
from .description import describe
from .durable_context import SAVE_METHOD
from .placement import Placement

MAX_HANDLERS = 1024
_DESCRIPTIONS_BYTES = 512 << 10  # of all types, since a HELLO has to fit into one frame
_LOOP_POOL, _THREAD_POOL = range(2)
_HOST_BYTES = 100  # leaves room for the process id
_FEATURE_OF = {"persistence": wire.DURABLE, "remember": wire.DURABLE,
               "max_concurrency": wire.CALLS, "redelivery": wire.WORKERS,
               "on_dead_letter": wire.WORKERS, "several roles": wire.WORKERS, "view": wire.VIEWS}


def process(addresses: int, max_pause_ms: int, threads: int,
            classes: Mapping[str, EntityClass]) -> dict[str, Any]:
    host = socket.gethostname().encode(errors="replace")[:_HOST_BYTES].decode(errors="ignore")
    return {"id": f"{host}:{os.getpid()}", "language": "python", "package": __version__,
            "addresses": addresses, "max_pause_ms": max_pause_ms, "slots": [1, threads],
            "pools": {name: {"": _THREAD_POOL, **dict.fromkeys(sorted(kind.on_loop), _LOOP_POOL)}
                      for name, kind in classes.items()}}


def methods_on_loop(kind: EntityClass) -> frozenset[str]:
    """Those that need no thread. One that is missed releases the slot that it was given."""
    functions = {name: member.__func__ if type(member) in (staticmethod, classmethod) else member
                 for name, member in _members(kind).items()}
    names = [name for name, function in functions.items()
             if type(function) is types.FunctionType and inspect.iscoroutinefunction(function)]
    return frozenset([*[SAVE_METHOD] * kind.durable, *names][:MAX_HANDLERS - 1])


def behaviours(classes: Mapping[str, EntityClass]) -> dict[str, dict[str, Any]]:
    """Defined types and subscribers rely on their descriptions. Others get the room left over."""
    found = {name: _behaviour_of(kind) for name, kind in classes.items()}
    room = _DESCRIPTIONS_BYTES
    relying = {name for name, kind in classes.items() if kind.defined or kind.subscriptions}
    for name in sorted(classes, key=lambda name: (name not in relying, name)):
        description = description_of(classes[name])
        if name in relying or len(description) <= room:
            found[name]["description"] = description
            room -= len(description)
    return found


def description_of(kind: EntityClass) -> bytes:
    handlers = _handlers(kind)
    listed = {*(handlers or ()), *(name for name, *_ in kind.behaviour.get("methods", ()))}
    if kind.subscriptions:
        listed.update(kind.decoders)
    return describe(kind, sorted(listed), is_open=handlers is None)


def _behaviour_of(kind: EntityClass) -> dict[str, Any]:
    """Adds to the type's settings the keys that an older node may safely ignore."""
    keys = dict(kind.behaviour)
    if kind.durable:
        keys["version"] = kind.version
    if kind.on_activate:
        keys["activation_hook"] = True
    if kind.on_deactivate:
        keys["deactivation_hook"] = True
    if (handlers := _handlers(kind)) is not None:
        keys["handlers"] = handlers
    return keys


def needs(classes: Mapping[str, EntityClass], placements: Mapping[str, Placement],
          max_pause_ms: int) -> tuple[tuple[str, str], ...]:
    """Returns each feature with the settings that rule out a node without it."""
    subscribers = [f"{name} (subscribes)" for name, kind in classes.items() if kind.subscriptions]
    found: dict[str, list[str]] = {wire.ENQUEUE: subscribers,
                                   wire.DURABLE: [], wire.LIFECYCLE: [], wire.CALLS: [],
                                   wire.WORKERS: ["max_pause"] if max_pause_ms else [],
                                   wire.VIEWS: []}
    for name, kind in classes.items():
        used = behaviour.describe(kind.behaviour) + placements[name].unknown_to_old_nodes()
        if used:
            found[wire.LIFECYCLE].append(f"{name} ({', '.join(used)})")
        for option in used:
            if option in _FEATURE_OF:
                found[_FEATURE_OF[option]].append(f"{name} ({option})")
    return tuple((feature, ", ".join(settings)) for feature, settings in found.items())


def _handlers(kind: EntityClass) -> list[str] | None:
    """None if they cannot be listed. Handlers are looked up on the class, so by its metaclass."""
    if any(hook in vars(meta) for meta in inspect.getmro(type(kind.cls))
           if meta not in (type, object) for hook in ("__getattr__", "__getattribute__")):
        return None
    names = sorted(name for name, member in _members(kind).items() if _may_be_method(member))
    return names if len(names) <= MAX_HANDLERS else None


def _members(kind: EntityClass) -> dict[str, Any]:
    return {name: member for base in reversed(kind.cls.__mro__)
            for name, member in vars(base).items()
            if kind.may_name_handler(name) and len(name.encode()) <= wire.METHOD_BYTES}


def _may_be_method(member: object) -> bool:
    """Does not touch the member, which may be a lazy proxy. A name too many is only refused."""
    form = type(member)
    return callable(member) or (hasattr(form, "__get__") and not issubclass(form, property))
