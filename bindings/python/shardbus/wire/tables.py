"""Reads only the needed parts of a TABLE, which can be large."""

from __future__ import annotations

from typing import Any

import msgpack

from .frames import unpacker_for
from .kinds import Malformed, TooLarge
from .values import as_correlation, as_int, as_shard_count, as_type


def table_head(raw: bytes) -> tuple[Any, Any]:
    """Gives the nodes and the version of a TABLE, and reads no more than that of it."""
    try:
        unpacker = _open_table(raw)
        return unpacker.unpack(), unpacker.unpack()
    except Exception as error:  # as in read_frame
        raise Malformed(str(error)) from None


def table_types(raw: bytes) -> tuple[Any, list[tuple[str, int, bytes, Any]]]:
    """Gives the keys of a TABLE, and of each of its types name, shard count, rows and map or None.

    Rows stay bytes, for `read_rows`: of most types nobody wants them, and the same bytes say
    the same.
    """
    try:
        unpacker = _open_table(raw)
        unpacker.skip()
        unpacker.skip()
        keys = unpacker.unpack()
        types = []
        for _ in range(unpacker.read_array_header()):
            more = unpacker.read_array_header() - 3
            name, count, start = unpacker.unpack(), unpacker.unpack(), unpacker.tell()
            unpacker.skip()
            rows = raw[start:unpacker.tell()]
            split = more >= 2
            types.append((as_type(name), as_shard_count(count), rows,
                          unpacker.unpack() if split else None))
            for _ in range(more - 1 if split else more):
                unpacker.skip()
        return keys, types
    except TooLarge:
        raise
    except Exception as error:
        raise Malformed(str(error)) from None


def read_rows(raw: bytes) -> Any:
    try:
        return unpacker_for(raw).unpack()
    except Exception as error:
        raise Malformed(str(error)) from None


def _open_table(raw: bytes) -> msgpack.Unpacker:
    """Stands before its nodes."""
    unpacker = unpacker_for(raw)
    if unpacker.read_array_header() < 7:
        raise Malformed("a table with too few elements")
    unpacker.skip()
    as_int(unpacker.unpack(), (1 << 32) - 1)
    as_correlation(unpacker.unpack())
    return unpacker
