"""Converts payloads from and to JSON, with the `$` forms of shardbusctl for what JSON lacks."""

from __future__ import annotations

import contextlib
import json
import math
import re
import struct
from collections import UserString
from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any

import msgpack

from .error_table import DecodeFailed
from .wire import exact_values

_FORMS = ("$bin", "$str", "$ext", "$float", "$map")


def to_msgpack(text: str) -> bytes:
    """Raises ValueError."""
    try:
        return b"".join(_encode(json.loads(text), msgpack.Packer(use_bin_type=True)))
    except json.JSONDecodeError as error:
        hint = "; a string needs quotes of its own: '\"good morning\"'"
        raise ValueError(f"{error}{hint if text[:1].isalpha() else ''}") from None
    except UnicodeEncodeError:
        raise ValueError('a string is not UTF-8; write {"$str": "hex"}') from None
    except RecursionError:
        raise ValueError("the value is nested too deeply") from None


def to_json(payload: bytes, iso_times: bool = False) -> str:
    """An empty payload is null. Raises DecodeFailed."""
    extension = _time_form if iso_times else _extension_form
    try:
        value, size = exact_values.read(payload or b"\xc0", _map_form, extension, _scalar_form)
        text = json.dumps(value, default=str)
    except (ValueError, RecursionError) as error:
        raise DecodeFailed(f"the reply is not msgpack: {error}") from None
    if size < len(payload):
        raise DecodeFailed(f"{len(payload) - size} bytes follow the msgpack value of the reply")
    return text


def _encode(value: Any, packer: Any) -> Iterator[bytes]:
    if isinstance(value, list):
        yield packer.pack_array_header(len(value))
        for item in value:
            yield from _encode(item, packer)
    elif isinstance(value, dict):
        form = next(iter(value)) if len(value) == 1 else None
        if form in _FORMS and form != "$map":
            yield _encode_form(form, value[form], packer)
            return
        pairs = _pairs(value[form]) if form == "$map" else list(value.items())
        yield packer.pack_map_header(len(pairs))
        for key, item in pairs:
            yield from _encode(key, packer)
            yield from _encode(item, packer)
    elif isinstance(value, int) and not -(1 << 63) <= value < 1 << 64:
        raise ValueError(f"{value} fits no 64-bit integer; send it as a string")
    else:
        yield packer.pack(value)


def _pairs(value: Any) -> list[Any]:
    if not isinstance(value, list) or not all(_is_pair(one) for one in value):
        raise ValueError("$map takes a list of [key, value]")
    return value


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 2


def _from_hex(value: Any) -> bytes | None:
    valid = isinstance(value, str) and len(value) % 2 == 0 and re.fullmatch("[0-9a-fA-F]*", value)
    return bytes.fromhex(value) if valid else None


def _encode_form(form: str, value: Any, packer: Any) -> bytes:
    if form == "$ext":
        return _encode_extension(value, packer)
    if form == "$float":
        if value not in ("nan", "inf", "-inf"):
            raise ValueError('$float takes "nan", "inf" or "-inf"')
        return bytes(packer.pack(float(value)))
    data = _from_hex(value)
    if data is None:
        raise ValueError(f"{form} takes a string of hexadecimal digits, two per byte")
    if form == "$bin":
        return bytes(packer.pack(data))
    text = data.decode("utf-8", "surrogateescape")
    return bytes(msgpack.packb(text, use_bin_type=True, unicode_errors="surrogateescape"))


def _encode_extension(value: Any, packer: Any) -> bytes:
    code, data = (value[0], _from_hex(value[1])) if _is_pair(value) else (None, None)
    if data is None or type(code) is not int or not -128 <= code <= 127:
        raise ValueError('$ext takes [type, "hex"] with a type of -128..127')
    # ExtType refuses negative types, so the type byte is filled in afterwards.
    packed = bytes(packer.pack(msgpack.ExtType(0, data)))
    return packed[:-len(data) - 1] + struct.pack("b", code) + data


def _scalar_form(value: Any) -> Any:
    if isinstance(value, bytes):
        return {"$bin": value.hex()}
    if isinstance(value, float) and not math.isfinite(value):
        return {"$float": str(value)}
    if isinstance(value, str):
        try:
            value.encode()
        except UnicodeEncodeError:
            return {"$str": value.encode("utf-8", "surrogateescape").hex()}
    return value


def _extension_form(code: int, data: bytes) -> Any:
    return {"$ext": [code, data.hex()]}


def _time_form(code: int, data: bytes) -> Any:
    """The text is no `str`, so that a map with times as keys is a `$map`, as in shardbusctl."""
    if code == -1:
        with contextlib.suppress(ValueError, OverflowError):
            stamp = msgpack.Timestamp.from_bytes(data)
            whole = datetime(1970, 1, 1) + timedelta(seconds=stamp.seconds)
            fraction = f".{stamp.nanoseconds:09}".rstrip("0").rstrip(".")
            return UserString(f"{whole.isoformat()}{fraction}Z")
    return _extension_form(code, data)


def _map_form(pairs: list[tuple[Any, Any]]) -> Any:
    if all(isinstance(key, str) for key, _ in pairs):
        plain = dict(pairs)
        if len(plain) == len(pairs) and not (len(pairs) == 1 and pairs[0][0] in _FORMS):
            return plain
    return {"$map": pairs}
