"""Chooses a node for each copy of a split key, as the C++ library does. Pure.

Many clients may place one key at once. They agree because any part of a plan, once carried out in
order, leaves a cluster for which the plan is the same.
"""

from __future__ import annotations

import collections
from collections.abc import Collection, Sequence
from typing import NamedTuple

from ..hashing import fnv1a64


class Copy(NamedTuple):
    node: str | None  # where it is, or is going
    fixed: bool  # it must stay there


def plan(entity_id: bytes, copies: Sequence[Copy], eligible: Collection[str]) -> dict[int, str]:
    """Spreads the copies evenly with the fewest moves. `eligible` must not be empty.

    Returns the node by number of the copy, first for those that stay.
    """
    # Each key has its own order of preference, so that hot keys do not all choose the same nodes.
    nodes = sorted(eligible, key=lambda node: (fnv1a64(node.encode() + b"\0" + entity_id), node))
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
