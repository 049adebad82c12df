"""Who sent a message, and the id that it keeps when it is delivered again (CALLS.md)."""

from __future__ import annotations

import os
from typing import Any, NamedTuple
from urllib.parse import quote_from_bytes

from . import wire


class CallingEntity(NamedTuple):
    """The entity that sent a message. `ctx.entity(*ctx.caller)` is its address."""

    type: str
    id: str | bytes  # bytes only if it is not UTF-8


def caller_in(headers: dict[str, Any]) -> CallingEntity | None:
    try:
        name, entity_id, *_ = wire.as_list(headers.get("$from"), 2)
        name, entity_id = wire.as_type(name), wire.as_bytes(entity_id, wire.ID_BYTES)
    except ValueError:
        return None
    try:
        return CallingEntity(name, entity_id.decode())
    except UnicodeDecodeError:
        return CallingEntity(name, entity_id)


def message_id(type_name: str, entity_id: bytes, headers: dict[str, Any]) -> str:
    operation = headers.get("op")
    if not (operation and isinstance(operation, (str, bytes))):
        operation = os.urandom(16).hex()
    return "/".join(quote_from_bytes(wire.as_bytes(part, wire.HEADERS_BYTES), safe="")
                    for part in (type_name, entity_id, operation))
