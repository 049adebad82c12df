"""Reads a frame into envelopes (PROTOCOL.md section 2)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import msgpack

from . import exact_values
from .bodies import parse
from .fast_path import _INVOKE, _common_envelope, _read_invokes
from .kinds import DEPTH, PAYLOAD_BYTES, TABLE_BYTE, Bad, Envelope, Kind, Malformed, TooLarge
from .values import as_correlation, as_int, as_list

_REPLY = b"\x94\x03\x00"  # four elements, kind 3, no flags


def unpacker_for(frame: bytes) -> msgpack.Unpacker:
    unpacker = msgpack.Unpacker(
        raw=False, unicode_errors="surrogateescape", strict_map_key=False, use_list=True,
        max_buffer_size=max(len(frame), 1))
    unpacker.feed(frame)
    return unpacker


def read_frame(frame: bytes, runs: bool = False, invokes: bool = False) -> Iterator[Any]:
    """Yields an Envelope or Bad for each envelope of a frame; a malformed one is the last.

    With `runs`, consecutive plain replies come as one list, each as its four elements.
    With `invokes`, consecutive plain invokes come as one Invokes.
    """
    unpacker = unpacker_for(frame)
    start = 0
    item: Envelope | Bad
    prefix, read_run = (_INVOKE, _read_invokes) if invokes else (_REPLY, _read_replies)
    while start < len(frame):
        if (runs or invokes) and frame.startswith(prefix, start):
            run, end = read_run(frame, start, unpacker)
            yield run
            if frame.startswith(prefix, end):  # the unpacker has read into an unusual one
                yield from read_frame(frame[end:])
                return
            start = end
            continue
        try:
            if _is_table(frame, start):
                unpacker.skip()
                end = unpacker.tell()
                item = Envelope(Kind.TABLE, 0, None, [], end - start, frame[start:end])
            else:
                try:
                    value = unpacker.unpack()
                    end = unpacker.tell()
                except (TypeError, ValueError):  # valid msgpack, perhaps, but no Python value
                    frame, start = frame[start:], 0
                    value, end = exact_values.read(frame, _hashable_items, lambda *_: None)
                    unpacker = unpacker_for(frame)
                    unpacker.read_bytes(end)
                item = _common_envelope(value, end - start) or _envelope(value, frame[start:end])
        except Exception:  # msgpack raises its own, ValueError, TypeError, RecursionError ...
            item, end = Bad("malformed", None), len(frame)
        yield item
        if isinstance(item, Bad) and item.error == "malformed":
            return
        start = end


def _read_replies(frame: bytes, start: int, unpacker: msgpack.Unpacker) -> tuple[list[Any], int]:
    """Returns the plain replies that begin at `start`, and the offset behind them."""
    replies, unpack, tell = [], unpacker.unpack, unpacker.tell
    try:
        while frame[start:start + 3] == _REPLY:
            reply = unpack()
            end = tell()
            if not (type(reply[2]) is int and type(reply[3]) is bytes
                    and end - start <= PAYLOAD_BYTES):
                break
            replies.append(reply)
            start = end
    except Exception:  # the full parser tells what is wrong
        pass
    return replies, start


def _hashable_items(pairs: list[Any]) -> dict[Any, Any]:
    """Nodes pass on any headers; no header that we read has such a key."""
    return {key: value for key, value in pairs if not isinstance(key, (list, dict))}


def _is_table(frame: bytes, start: int) -> bool:
    """Whether a TABLE begins here, as nodes write it. A long one takes long to read."""
    return frame[start] & 0xF0 == 0x90 and frame[start + 1:start + 2] == TABLE_BYTE


def _check_depth(value: Any) -> None:
    level = [value]  # containers
    for _ in range(DEPTH):
        inner: list[Any] = []
        for item in level:
            parts = item if isinstance(item, list) else (*item.keys(), *item.values())
            inner.extend([part for part in parts if isinstance(part, (list, dict))])
        if not inner:
            return
        level = inner
    raise Malformed(f"deeper than {DEPTH}")


def _envelope(value: Any, raw: bytes) -> Envelope | Bad:
    prefix = as_list(value, 3)
    if prefix[0] != Kind.INVOKE:  # it nests headers deeper than the messages that they came in
        _check_depth(value)
    kind = as_int(prefix[0])
    flags = as_int(prefix[1], (1 << 32) - 1)
    try:
        correlation = as_correlation(prefix[2])
    except TooLarge:
        return Bad("too_large", None)
    try:
        envelope = Envelope(Kind(kind), flags, correlation, value[3:], len(raw), raw)
    except ValueError:
        return Bad("unknown_kind", correlation)
    try:
        return envelope._replace(value=parse(envelope))
    except (TooLarge, Malformed) as failure:
        return Bad(failure.error, correlation)
