"""Chooses a node for each copy of a split key, as the C++ library does. Pure.

Many clients may place one key at once. They agree because any part of a plan, once carried out in
order, leaves a cluster for which the plan is the same.
"""

from __future__ import annotations

import collections
from collections.abc import Collection, Sequence
from typing import NamedTuple

from .hashing import fnv1a64

_MASK64 = (1 << 64) - 1


class Copy(NamedTuple):
    node: str | None  # where it is, or is going
    fixed: bool  # it must stay there


def _mixed(value: int) -> int:
    value = ((value ^ (value >> 30)) * 0xBF58476D1CE4E5B9) & _MASK64
    value = ((value ^ (value >> 27)) * 0x94D049BB133111EB) & _MASK64
    return value ^ (value >> 31)


def plan(entity_id: bytes, copies: Sequence[Copy], eligible: Collection[str],
         hosting: Collection[str]) -> dict[int, str]:
    """Spreads the copies evenly with the fewest moves. `eligible` must not be empty.

    Returns the node by number of the copy, first for those that stay. Nodes in `hosting` are known
    to host the type, and are preferred.
    """
    # Each key has its own order of preference, so that hot keys do not all choose the same nodes.
    seed = fnv1a64(entity_id)
    nodes = sorted(eligible, key=lambda node: (
        node not in hosting, _mixed(fnv1a64(node.encode(), seed)), node))
    staying = {number: copy.node or "" for number, copy in enumerate(copies) if copy.fixed}
    load = collections.Counter(staying.values())
    places: list[str] = []
    for level in range(1, len(copies) + 1):
        present = [(number, copy.node) for number, copy in enumerate(copies)
                   if number not in staying and copy.node is not None and copy.node in eligible]
        for number, node in [*present, *((None, node) for node in nodes)]:
            if load[node] < level and len(staying) + len(places) < len(copies):
                load[node] += 1
                if number is None:
                    places.append(node)
                else:
                    staying[number] = node
    moving = (number for number in range(len(copies)) if number not in staying)
    return {**staying, **dict(zip(moving, places))}
