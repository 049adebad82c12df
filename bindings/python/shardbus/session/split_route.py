"""Through which node a client sends to each shard of a family: an original shard and its cuts.

The messages carry no generation, so the node that they enter by keeps their order. Invariant: an
id changes its way only after that way has answered a fence, or has closed. Pure; the rules are in
lib/wire/ROUTING.md.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from .partitions import Family

if TYPE_CHECKING:
    from .ways import Way


class SplitRoute:
    def __init__(self, root: int, used: Way | None) -> None:
        self.family = Family(root)
        # By shard, where something may be under way.
        self.ways: dict[int, Way] = {} if used is None else {root: used}
        # The ways that have to answer the fence, each with how much it has to send before that.
        self.awaited: dict[Way, int] = {}
        self.fence: int | None = None  # its number; None: a new one is needed
        self.due = 0.0  # when it is sent again

    @property
    def ended(self) -> bool:
        """Whether the shard is whole again, with nothing under way."""
        return not self.family.cuts and not self.awaited

    def learn(self, family: Family) -> None:
        recut = family.cuts != self.family.cuts
        for shard, way in list(self.ways.items()):
            moved = family.owners.get(shard) not in (None, way.key, self.family.owners.get(shard))
            if recut or moved:
                self.retire(way)
        self.family = family

    def retire(self, way: Way) -> None:
        """One fence follows all that the family has sent along the way."""
        self.forget(way)
        self.awaited = dict.fromkeys([*self.awaited, way], 0)
        self.fence = None

    def forget(self, way: Way) -> None:
        """Nothing is under way there any more."""
        self.awaited.pop(way, None)
        self.ways = {shard: used for shard, used in self.ways.items() if used is not way}

    def answered(self, way: Way, fence: int) -> None:
        if fence == self.fence:
            self.awaited.pop(way, None)
