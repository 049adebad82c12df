"""Encodes envelopes."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import msgpack

from .kinds import FLAG_GREETED, TEXT_BYTES, Correlation, Kind

if TYPE_CHECKING:
    from .bodies import Message

_REUSED_BYTES = 64 << 10
_idle: list[Callable[[Any], bytes]] = []


def packer() -> Callable[[Any], bytes]:
    """Returns a `pack` for one thread. Reusing it saves allocating a buffer for each value."""
    # As in `unpacker_for`, so that a received header that is not UTF-8 can be packed again.
    function: Callable[[Any], bytes] = msgpack.Packer(
        use_bin_type=True, unicode_errors="surrogateescape").pack
    return function


def pack(value: Any) -> bytes:
    try:
        function = _idle.pop()  # atomic, so each thread gets its own
    except IndexError:
        function = packer()
    packed = function(value)
    if len(packed) <= _REUSED_BYTES:  # its buffer never shrinks
        _idle.append(function)
    return packed


def envelope(kind: Kind, *body: Any, correlation: Correlation = None, flags: int = 0) -> bytes:
    return pack([int(kind), flags, correlation, *body])


def tell(type_name: str, entity_id: bytes, method: str, payload: bytes,
         headers: dict[Any, Any] | None = None, flags: int = FLAG_GREETED,
         generation: tuple[int, ...] | None = None, pack: Callable[[Any], bytes] = pack) -> bytes:
    return pack((1, flags, None, type_name, entity_id, method, generation, None, 0, 0, headers,
                 payload))


def ask(correlation: Correlation, type_name: str, entity_id: bytes, method: str, payload: bytes,
        time_left_ms: int, headers: dict[Any, Any] | None = None, flags: int = FLAG_GREETED,
        generation: tuple[int, ...] | None = None, pack: Callable[[Any], bytes] = pack) -> bytes:
    return pack((2, flags, correlation, type_name, entity_id, method, generation, None,
                 time_left_ms, 0, headers, payload))


def again(message: Message) -> bytes:
    """A tell or ask as it was received, but for what only its sender's node needs."""
    return envelope(message.kind, message.type, message.id, message.method, None, None,
                    message.time_left_ms, 0, message.headers, message.payload,
                    correlation=message.correlation)


def reply(correlation: Correlation, payload: bytes) -> bytes:
    return pack((3, 0, correlation, payload))


def error(correlation: Correlation, code: int, text: str = "") -> bytes:
    clean = text.encode("utf-8", "replace")[:TEXT_BYTES].decode("utf-8", "ignore")
    return envelope(Kind.ERROR, code, clean, correlation=correlation)
