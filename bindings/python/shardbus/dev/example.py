"""Chooses a call that the user can try first."""

from __future__ import annotations

import ast
import datetime
import decimal
import enum
import inspect
import json
import shlex
import typing
import uuid
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple
from urllib.parse import quote

from ..client.client import Caller
from ..error_table import Timeout
from ..errors import ShardbusError
from ..marks import marks_in
from ..values import hints
from ..values.dict_style import source_nodes
from ..values.records import declared_record
from ..worker import binding, durability
from ..worker.context import ReplyPort
from .loading import starts_quietly

_ID = "example"
_MAX_DEPTH = 6
_SAMPLES: dict[Any, Any] = {
    type(None): None, bool: True, str: "text", bytes: {"$bin": "00"}, decimal.Decimal: "1.00",
    datetime.datetime: "2099-01-01T00:00:00Z", datetime.date: "2099-01-01",
    datetime.time: "12:00:00", uuid.UUID: str(uuid.UUID(int=1))}


class Call(NamedTuple):
    type: str
    method: str
    payload: Any
    harmless: bool  # so it can be tried without asking the user
    doubts: int  # reasons why it might fail


def _sample(hint: Any, names: hints.Names, depth: int = 0) -> Any:
    """Returns JSON that fits an annotation."""
    members = hints.alternatives(hint, names)
    if depth > _MAX_DEPTH or type(None) in members:
        return None
    hint = members[0]
    cls, arguments = hints.class_of(hint), typing.get_args(hint)
    if typing.get_origin(hint) is typing.Literal:
        return arguments[0]
    if cls and issubclass(cls, enum.Enum):
        return next((member.value for member in cls), None)
    if record := declared_record(hint):
        fields = {name: _sample(*record.annotation(name, names), depth + 1)
                  for name in record.fields if name in record.required}
        return {"$type": record.name, **fields} if len(members) > 1 else fields
    if hints.is_typed_dict(hint):
        return {name: _sample(field, names, depth + 1)
                for name, field in hints.own_annotations(cls).items()}
    items = [_sample(item, names, depth + 1) for item in arguments if item is not ...]
    if cls in hints.MAPS:
        return {items[0]: items[1]} if len(items) == 2 and isinstance(items[0], str) else {}
    return items if cls in hints.COLLECTIONS else _SAMPLES.get(cls, 1)


def _calls(cls: Any) -> Iterator[Call]:
    hosted, marks = cls.__shardbus_type__, marks_in(cls)
    reserved = binding.RESERVED | (durability.RESERVED if hosted.durability.durable else set())
    reserved |= {one.options["on_notice"] for mark in marks.values() for one in mark.subscribes
                 if "on_notice" in one.options}
    quiet = starts_quietly(cls)
    members = {name: item for base in reversed(cls.__mro__) for name, item in vars(base).items()}
    for name, method in members.items():
        mark = marks.get(name)
        if (name.startswith("_") or name in reserved or not inspect.isfunction(method)
                or (mark and (mark.hook or mark.on_dead_letter or mark.subscribes))):
            continue
        names = {**getattr(inspect.unwrap(method), "__globals__", {}), **hints.scope_of(cls)}
        needed = [one for one in list(hints.signature(method).parameters.values())[1:]
                  if one.default is one.empty
                  and one.kind not in (one.VAR_POSITIONAL, one.VAR_KEYWORD)]
        payload: Any = {one.name: _sample(one.annotation, names) for one in needed
                        if ReplyPort not in hints.alternatives(one.annotation, names)}
        doubts = len(needed) - len(payload) + sum(one.annotation is one.empty for one in needed)
        doubts += sum(isinstance(node, (ast.Raise, ast.Assert))
                      for node in source_nodes(method) or ())
        if mark and mark.batch:
            batch = next(iter(payload.values()), None)
            payload = batch[0] if isinstance(batch, list) and batch else 1
        reads = mark is not None and mark.access == "read_only"
        yield Call(hosted.name, name, payload, reads and quiet and not needed, doubts)


def _fails(caller: Caller, call: Call) -> bool:
    try:
        caller.entity(call.type, _ID).ask(call.method, timeout=2)
    except ShardbusError as error:
        return not isinstance(error, Timeout)
    return False


def curl_line(classes: Sequence[type], caller: Caller, gateway: str) -> str:
    """Prefers a read that has just succeeded. Returns "" if there is nothing to call."""
    calls = [call for cls in classes for call in _calls(cls)]
    for call in sorted(calls, key=lambda call: (not call.harmless, call.doubts)):
        if call.harmless and _fails(caller, call):
            continue
        url = f"{gateway}/v1/{quote(call.type, safe='')}/{_ID}/{quote(call.method)}"
        body = [] if call.harmless else ["-d", json.dumps(call.payload, default=str)]
        return shlex.join(["curl", url, *body])
    return ""
