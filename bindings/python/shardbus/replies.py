"""Encodes a handler's result so that the caller is never wrongly told that nothing happened."""

from __future__ import annotations

from . import wire
from .error_table import HandlerFailed
from .errors import ShardbusError
from .values import packing

MAX_ERROR_CODE = 65535


def describe(error: object) -> str:
    """Returns the type and text of an exception, even if its `__str__` raises."""
    try:
        return f"{type(error).__name__}: {error}"
    except Exception:
        return type(error).__name__


def encode_reply(address: wire.Correlation, value: object, limit: int) -> bytes:
    """Returns a REPLY, or an ERROR if the value is too large. Raises if it cannot be encoded."""
    payload = packing.pack(value)
    if len(payload) <= limit:
        return wire.reply(address, payload)
    return encode_error(address, too_large(len(payload), limit))


def too_large(size: int, limit: int) -> ShardbusError:
    return HandlerFailed(f"the handler ran, but its reply of {size} bytes exceeds the limit of "
                         f"{limit} bytes; return less data per ask")


def encode_error(address: wire.Correlation, error: object) -> bytes:
    return wire.error(address, *code_and_text(error))


def code_and_text(error: object) -> tuple[int, str]:
    """An error that the handler created keeps its code."""
    if isinstance(error, ShardbusError):
        valid = isinstance(error.code, int) and 0 < error.code <= MAX_ERROR_CODE
        # "Not delivered" is true of the nested call, but not of the ask whose handler made it.
        if valid and (error.may_have_happened or not error._from_call):
            text = error.text if isinstance(error.text, str) else describe(error.text)
            return error.code, text
    return HandlerFailed.code, describe(error)
