"""Encodes a handler's result so that the caller is never wrongly told that nothing happened."""

from __future__ import annotations

import copy
import math
import random
import re
from typing import Any

from . import checks, wire
from .error_table import (
    DecodeFailed,
    HandlerFailed,
    InvalidArgument,
    NoSuchType,
    Rejected,
    TooLarge,
    VersionMismatch,
)
from .errors import ShardbusError, error_from_code
from .values import packing

MAX_ERROR_CODE = 65535
_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f]")

# An error code and its text, or 0 and a payload. A rejection has its name, a zero and its details.
Answer = tuple[int, bytes]


def describe(error: object) -> str:
    """Returns the type and text of an exception, even if its `__str__` raises."""
    try:
        return f"{type(error).__name__}: {error}"
    except Exception:
        return type(error).__name__


def encode_answer(address: Any, answer: Answer) -> bytes:
    code, data = answer
    if code == Rejected.code:
        name, _, details = data.partition(b"\0")
        return wire.envelope(wire.Kind.ERROR, InvalidArgument.code, name.decode(), details,
                             correlation=address)
    return wire.error(address, code, data.decode()) if code else wire.reply(address, data)


def answer_of(error: object) -> Answer:
    """An error that the handler created keeps its code, and so does every rejection."""
    if isinstance(error, Rejected):
        try:
            return error.code, pack_rejection(error)
        except Exception as problem:
            return HandlerFailed.code, cut(describe(problem))
    if isinstance(error, ShardbusError):
        valid = isinstance(error.code, int) and 0 < error.code <= MAX_ERROR_CODE
        # "Not delivered" is true of the nested call, but not of the ask whose handler made it.
        if valid and (error.may_have_happened or not error._from_call):
            text = error.text if isinstance(error.text, str) else describe(error.text)
            if error.code == Rejected.code:
                return answer_of(Rejected(text))
            return error.code, cut(text)
    return HandlerFailed.code, cut(describe(error))


def cut(text: str) -> bytes:
    return text.encode("utf-8", "replace")[:wire.TEXT_BYTES].decode("utf-8", "ignore").encode()


def pack_rejection(error: Rejected) -> bytes:
    """Raises if the name or the details cannot be sent."""
    name = checks.text("a rejection's name", error.reason, 1, wire.REASON_BYTES)
    if _CONTROL.search(name):
        raise InvalidArgument(f"the rejection's name {name!r} has a control character; remove it")
    details = packing.pack(error.details)
    if len(details) > wire.DETAILS_BYTES:
        raise TooLarge(f"the details of rejection {name!r} have {len(details)} bytes, limit "
                       f"{wire.DETAILS_BYTES}; send less")
    return name.encode() + b"\0" + details


def _reads_events(watch_request: bytes) -> bool:
    try:
        return wire.as_list(packing.unpack(watch_request), 2)[1] in (wire.FOLLOW, wire.HISTORY)
    except (DecodeFailed, wire.Malformed):
        return False


def decode_error(answer: wire.Reply, type_name: str = "",
                 node: wire.Welcome | None = None, payload: bytes = b"") -> ShardbusError:
    """`type_name` is what was asked. A `node` does not know the types of features that it lacks."""
    if answer.code == NoSuchType.code and node is not None:
        if type_name == wire.WATCH_TYPE and not node.calls:
            return VersionMismatch(f"node {node.node.name} does not support watches; upgrade it")
        if type_name == wire.ENQUEUE_TYPE and not node.enqueue:
            return VersionMismatch(f"node {node.node.name} does not support enqueue; upgrade it")
    if (answer.code == InvalidArgument.code and node is not None and not node.enqueue
            and type_name == wire.WATCH_TYPE and _reads_events(payload)):
        return VersionMismatch(f"node {node.node.name} cannot read events; upgrade it to 0.4.0")
    if answer.code != Rejected.code:
        failure = error_from_code(answer.code, answer.text)
        if answer.retry_after_ms is not None:
            failure.retry_after = answer.retry_after_ms / 1000
    else:
        try:
            failure = Rejected(answer.text, packing.unpack(answer.payload))
        except DecodeFailed as error:
            return DecodeFailed(f"the details of rejection {answer.text!r}: {error.text}")
    failure.cause = answer.cause
    return failure


def copy_error(error: ShardbusError, text: str) -> ShardbusError:
    """Returns a new error of the same kind. A rejection keeps its name instead of taking `text`."""
    other = (Rejected(error.reason, copy.deepcopy(error.details)) if isinstance(error, Rejected)
             else error_from_code(error.code, text))
    other.retry_after, other.cause = error.retry_after, error.cause
    return other


def advised_pause(error: ShardbusError, time_left: float = math.inf) -> float:
    """Adds a random part to `retry_after`, but none that would use up the caller's time."""
    advised = error.retry_after or 0
    return advised + random.uniform(0, max(0, min(advised, time_left - advised)) / 2)
