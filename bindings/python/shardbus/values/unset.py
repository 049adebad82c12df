"""Lists the fields of Pydantic models that were never set, for the header `$unset`."""

from __future__ import annotations

import sys
from collections import Counter
from typing import Any

import msgpack

from . import packing

_MAX_BYTES = 2048  # leaves room for the other headers beside the largest payload


def pack_with_unset(value: object) -> tuple[bytes, dict[Any, Any] | bool | None]:
    """Returns what `packing.pack` does, and the fields in it that only have their defaults.

    True stands for too many of them. The node refuses such a message to a defined type.
    """
    try:
        return packing.pack_old_kinds(value), None
    except packing.NewKind:
        whole = packing.NAMED.pack(value)
    if "pydantic" not in sys.modules or (given := packing.PARTIAL.pack(value)) == whole:
        return whole, None
    tree = _difference(packing.unpack(whole), packing.unpack(given))
    return whole, len(msgpack.packb(tree)) > _MAX_BYTES or tree or None


def _difference(whole: Any, given: Any) -> dict[Any, Any]:
    if isinstance(whole, dict) and isinstance(given, dict):
        parts = {key: _difference(item, given[key]) if key in given else True
                 for key, item in whole.items() if isinstance(key, (str, bytes, int))}
        return _shortened(parts) if len(parts) == len(whole) else _without(parts, {})
    if isinstance(whole, list) and isinstance(given, list) and len(whole) == len(given):
        return _shortened(dict(enumerate(map(_difference, whole, given))))
    return {}


def _shortened(parts: dict[Any, Any]) -> dict[Any, Any]:
    """Names the commonest part once, under None, so that a long list of models stays short."""
    if len(parts) < 8:
        return _without(parts, {})
    counts = Counter(map(repr, parts.values()))
    usual = max(parts.values(), key=lambda part: counts[repr(part)])
    return {None: usual, **_without(parts, usual)} if usual else _without(parts, {})


def _without(parts: dict[Any, Any], usual: Any) -> dict[Any, Any]:
    return {key: part for key, part in parts.items() if part != usual}
