"""Reads the most frequent envelopes quickly. The result equals that of the full parser."""

from __future__ import annotations

from typing import Any

from .bodies import Message, Reply
from .kinds import (
    ID_BYTES,
    MAX_INTEGER,
    METHOD_BYTES,
    PAYLOAD_BYTES,
    TIME_LEFT_MS,
    TYPE_BYTES,
    Envelope,
    Kind,
)

_MESSAGE_KINDS = {1: Kind.TELL, 2: Kind.ASK}
_REPLY = Kind.REPLY
_new = tuple.__new__  # makes a NamedTuple in half the time
_INVOKE = b"\x99\x4a\x00\xc0"  # nine elements, kind 74, no flags, no correlation
_NO_PORT = (1, 0)  # passes the checks


class Invokes(list[tuple[tuple[Any, ...], int]]):
    """Consecutive invokes of one frame, each with its size."""


def _common_envelope(value: Any, size: int) -> Envelope | None:
    """Fast path for valid messages and replies as nodes write them; None for anything else."""
    if type(value) is not list or size > PAYLOAD_BYTES:
        return None
    if len(value) == 4:
        kind, flags, correlation, payload = value
        if not (type(kind) is type(flags) is type(correlation) is int and kind == 3
                and 0 <= flags <= 1 and type(payload) is bytes):
            return None
        answer = _new(Reply, (correlation, 0, "", payload, None, ""))
        return _new(Envelope, (_REPLY, flags, correlation, [payload], size, answer))
    return _common_message(value, size) if len(value) == 12 else None


def _common_message(value: list[Any], size: int) -> Envelope | None:
    kind, flags, correlation, *body = value
    name, entity_id, method, generation, sender_generation, left, hops, headers, payload = body
    if not (type(kind) is type(flags) is int and 0 <= flags <= 1 and type(payload) is bytes
            and kind in _MESSAGE_KINDS and sender_generation is headers is None
            and type(name) is type(method) is str and name.isascii() and method.isascii()
            and 0 < len(name) <= TYPE_BYTES and len(method) <= METHOD_BYTES
            and type(entity_id) is bytes and len(entity_id) <= ID_BYTES
            and type(left) is type(hops) is int and 0 <= left <= TIME_LEFT_MS and 0 <= hops <= 255
            and (correlation is None or _is_port_or_generation(correlation, 2))
            and (generation is None or _is_port_or_generation(generation, 3))):
        return None
    kind = _MESSAGE_KINDS[kind]
    return Envelope(kind, flags, correlation, body, size,
                    Message(kind, correlation, name, entity_id, method, left, None, payload))


def _read_invokes(frame: bytes, start: int, unpacker: Any) -> tuple[list[Any], int]:
    """Gives the fields of TurnRequests. Plain tuples and lists are faster to make and read.

    A name that equals the one before it is not checked again.
    """
    invokes, unpack, tell = Invokes(), unpacker.unpack, unpacker.tell
    good_type = good_method = "?"
    try:
        while frame[start:start + 4] == _INVOKE:
            _, _, _, turn, activation, name, entity_id, concurrent, calls = unpack()
            if name != good_type:
                good_type = _name(name, 1, TYPE_BYTES)
            for port, method, left, headers, payload in calls:
                if method != good_method:
                    good_method = _name(method, 0, METHOD_BYTES)
                node, slot = _NO_PORT if port is None else list.__iter__(port)
                if not (type(left) is type(node) is type(slot) is int and type(payload) is bytes
                        and 0 <= left <= TIME_LEFT_MS and node and 0 <= node | slot <= MAX_INTEGER
                        and (headers is None or type(headers) is dict)):
                    return invokes, start
            size = tell() - start
            if not (type(turn) is type(activation) is int and turn | activation >= 0
                    and type(entity_id) is bytes and len(entity_id) <= ID_BYTES
                    and type(concurrent) is bool and size <= PAYLOAD_BYTES
                    and type(calls[0]) is list
                    and (len(calls) == 1 or dict not in map(type, calls))):
                break
            invokes.append(((turn, activation, name, entity_id, concurrent, calls, None, None, 0,
                             0), size))
            start += size
    except Exception:  # the full parser tells what is wrong
        pass
    return invokes, start


def _name(value: Any, least: int, most: int) -> str:
    if type(value) is str and value.isascii() and least <= len(value) <= most:
        return value
    raise ValueError("no common name")


def _is_port_or_generation(value: Any, length: int) -> bool:
    if type(value) is not list or len(value) != length:
        return False
    for part in value:
        if type(part) is not int or not 0 <= part <= MAX_INTEGER:
            return False
    return bool(value[0])
