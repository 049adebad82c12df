"""The types that this process has declared with `define`, and how their messages are written.

Any other receiver may have been written for an earlier release of this package, and so gets every
field of a model, and a record's name only where it cannot do without. A header lists the unset
fields, which the node removes if the receiver turns out to be defined.
"""

from __future__ import annotations

import functools
import inspect
from typing import Any, NamedTuple

from ..values import hints, packing, variants
from ..values.compare import ATOMS
from ..values.unset import pack_with_unset

CLASSES: dict[str, type] = {}  # by the name of the type


@functools.lru_cache(maxsize=4096)
def _variants(cls: type, method: str) -> tuple[set[type], set[type]]:
    """Returns the records that are members of a union in the parameters, and in the reply."""
    function = getattr(cls, method, None)
    if not inspect.isfunction(function):
        return set(), set()
    names = {**getattr(inspect.unwrap(function), "__globals__", {}), **hints.scope_of(cls)}
    signature = hints.signature(function)
    return ({record for one in signature.parameters.values()
             for record in packing.NAMED.named_in(one.annotation, names)},
            packing.NAMED.named_in(signature.return_annotation, names))


class Wrapped(NamedTuple):
    """A payload that goes out with the unset fields of the message inside it."""

    value: object
    unset: dict[Any, Any] | bool | None


def pack_message(type_name: str, method: str,
                 value: Any) -> tuple[bytes, dict[Any, Any] | bool | None]:
    """Returns the payload, and the value of the header `$unset` or None."""
    if type(value) is Wrapped:
        return packing.pack(value.value), value.unset
    if type_name not in CLASSES:
        return pack_with_unset(value)
    if type(value) not in ATOMS and isinstance(method, str):
        value = variants.with_names(value, _variants(CLASSES[type_name], method)[0])
    return packing.PARTIAL.pack(value), None


def pack_reply(cls: type, method: str, value: Any) -> bytes:
    """For a handler of a defined class."""
    return packing.NAMED.pack(variants.with_names(value, _variants(cls, method)[1]))
