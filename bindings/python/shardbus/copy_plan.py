"""Chooses a node for each copy of a split key. Pure.

Many clients may place one key at once. They agree because any part of a plan, once carried out in
order, leaves a cluster for which the plan is the same.
"""

from __future__ import annotations

import collections
from collections.abc import Sequence
from typing import NamedTuple

from .hashing import fnv1a64


class Copy(NamedTuple):
    node: str | None  # where it is, or is pinned to
    fixed: bool  # it must stay there


def plan(entity_id: bytes, copies: Sequence[Copy], eligible: Sequence[str]) -> dict[int, str]:
    """Spreads the copies evenly with the fewest moves. `eligible` must not be empty.

    Returns the node by number of the copy, first for those that stay.
    """
    # Each key has its own order of preference, so that hot keys do not all choose the same nodes.
    nodes = sorted(eligible, key=lambda node: (fnv1a64(node.encode() + b"\0" + entity_id), node))
    staying = {number: copy.node for number, copy in enumerate(copies)
               if copy.node is not None and (copy.fixed or copy.node in nodes)}
    load = collections.Counter(staying.values())
    moving = {}
    for number in range(len(copies)):
        if number not in staying:
            moving[number] = min(nodes, key=load.__getitem__)
            load[moving[number]] += 1
    while movable := [number for number in staying if not copies[number].fixed]:
        number = max(movable, key=lambda number: (load[staying[number]], number))
        target = min(nodes, key=load.__getitem__)
        if load[staying[number]] - load[target] < 2:
            break
        load[staying.pop(number)] -= 1
        load[target] += 1
        moving[number] = target
    return {**staying, **moving}
