"""Reads any valid msgpack, including what `msgpack.unpackb` refuses or merges.

That is: text that is not UTF-8, repeated keys, arrays and maps as keys, and reserved extensions.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import msgpack

_ARRAYS = frozenset([*range(0x90, 0xA0), 0xDC, 0xDD])
_MAPS = frozenset([*range(0x80, 0x90), 0xDE, 0xDF])
# By first byte, the offset of an extension's type.
_EXTENSIONS = {0xC7: 2, 0xC8: 3, 0xC9: 5, **dict.fromkeys(range(0xD4, 0xD9), 1)}


def read(data: bytes, make_map: Callable[[list[tuple[Any, Any]]], Any],
         make_extension: Callable[[int, bytes], Any],
         make_scalar: Callable[[Any], Any] = lambda value: value) -> tuple[Any, int]:
    """Returns the first value and its size. Invalid text has surrogate escapes.

    Raises ValueError if the data is not msgpack.
    """
    unpacker = msgpack.Unpacker(raw=False, unicode_errors="surrogateescape",
                                max_buffer_size=max(len(data), 1))
    unpacker.feed(data)

    def value() -> Any:
        start = unpacker.tell()
        first = data[start]
        if first in _ARRAYS:
            return [value() for _ in range(unpacker.read_array_header())]
        if first in _MAPS:
            return make_map([(value(), value()) for _ in range(unpacker.read_map_header())])
        if first not in _EXTENSIONS:
            return make_scalar(unpacker.unpack())
        at = start + _EXTENSIONS[first]
        end = at + 1 + (1 << first - 0xD4 if first >= 0xD4
                        else int.from_bytes(data[start + 1:at], "big"))
        if len(unpacker.read_bytes(end - start)) != end - start:
            raise IndexError
        return make_extension(int.from_bytes(data[at:at + 1], "big", signed=True), data[at + 1:end])

    try:
        return value(), unpacker.tell()
    except (IndexError, msgpack.OutOfData):
        raise ValueError("the data ends within a value") from None
    except RecursionError:
        raise ValueError("the value is nested too deeply") from None
    except msgpack.FormatError:
        raise ValueError("a byte starts no value") from None
