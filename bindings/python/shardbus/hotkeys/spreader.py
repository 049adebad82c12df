"""Pins the shards of a split key's copies to distinct nodes, through the coordinator.

Each round compares a new survey with what is wanted and orders the difference. So it survives a
change of coordinator, and other clients that do the same.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping

from ..error_table import Exhausted, InvalidArgument, Timeout
from ..errors import ShardbusError
from .copy_plan import Copy, plan
from .copy_survey import CopyPlacement, Survey, survey
from .fan_out import FanOut

ACTOR = "split-key"
MAX_PINS = 256
FIRST_PAUSE, LONGEST_PAUSE = 0.005, 0.1


class Spreader:
    """One call of `place` or `unplace`."""

    def __init__(self, calls: FanOut, type_name: str, ids: Mapping[int, bytes]) -> None:
        self._calls = calls
        self._type = type_name
        self._ids = ids  # by shard
        self._may_repin: set[int] = set()
        self._hosts: set[str] = set()
        self._non_hosts: set[str] = set()
        self._refused: tuple[int, str] | None = None  # a move, in the last round

    async def place(self, repin: bool) -> list[CopyPlacement]:
        if repin:
            self._may_repin.update(self._ids)
        return await self._run(self._pin)

    async def unplace(self) -> list[CopyPlacement]:
        return await self._run(self._unpin)

    async def _run(self, step: Callable[[Survey], Awaitable[str | None]]) -> list[CopyPlacement]:
        """`step` says what is left to wait for."""
        calls, pause = self._calls, FIRST_PAUSE
        waiting: str | None = None
        while True:
            try:
                found = await survey(calls, self._type, self._ids)
                waiting = await step(found)
                if waiting is None:
                    return found.copies
            except ShardbusError as error:
                if not calls.is_transient(error):
                    raise
                if waiting is None or calls.has_time():
                    waiting = str(error)
            left = calls.time_left()
            if left is not None and left <= 2 * pause:
                raise Timeout(f"{waiting}; see `shardbusctl moves`, and repeat the call")
            await calls.admin().sleep(pause)
            pause = min(2 * pause, LONGEST_PAUSE)

    async def _unpin(self, found: Survey) -> str | None:
        pinned = [copy.shard for copy in found.copies if copy.pinned_to]
        for shard in pinned:
            await self._order(found, "unpin", shard)
        return f"{self._type}:{pinned[0]} is still pinned" if pinned else None

    async def _pin(self, found: Survey) -> str | None:
        missing = sum(copy.pinned_to is None for copy in found.copies)
        if found.pins + missing > MAX_PINS:
            raise Exhausted(f"the cluster has {found.pins} of at most {MAX_PINS} pins, and the "
                            f"copies need {missing} more; unpin some")
        hosting = found.hosting | self._hosts
        usable = self._usable(found, hosting)
        # As for the coordinator, a cordoned node is better than none.
        eligible = usable - found.cordoned or usable
        if not eligible:
            return f"no node that hosts the type {self._type!r} is up and not draining"
        copies = [Copy(copy.pinned_to if copy.pinned_to in eligible else copy.node,
                       copy.pinned_to in usable and copy.shard not in self._may_repin)
                  for copy in found.copies]
        waiting = None if found.settled else "a copy is still moving"
        for number, node in plan(found.copies[0].id, copies, eligible).items():
            copy = found.copies[number]
            pins = not copies[number].fixed and copy.pinned_to != node
            if not pins and copy.node == node:
                continue
            waiting = (f"{self._type}:{copy.shard} is on {copy.node} instead of {node}" if node
                       else f"{self._type}:{copy.shard} has no owner")
            if node in eligible and node not in hosting and not await self._move(found, copy, node):
                break
            if pins:
                # Its own pins stay open to correction: a rebalance may cross two clients' plans.
                self._may_repin.add(copy.shard)
                await self._order(found, "pin", copy.shard, node)
        return waiting

    def _usable(self, found: Survey, hosting: set[str]) -> set[str]:
        if self._refused is not None:
            (shard, node), self._refused = self._refused, None
            # Otherwise the cause was a pin that another client has just set.
            if any(copy.shard == shard and copy.pinned_to in (None, node) for copy in found.copies):
                self._non_hosts.add(node)
        return found.usable - (self._non_hosts - hosting)

    async def _move(self, found: Survey, copy: CopyPlacement, node: str) -> bool:
        """Finds out whether a node without shards of the type hosts it; `pin` accepts any node."""
        if copy.pinned_to not in (None, node):
            await self._order(found, "unpin", copy.shard)
        try:
            await self._order(found, "move", copy.shard, node)
        except InvalidArgument:
            self._refused = (copy.shard, node)
            return False
        self._hosts.add(node)
        return True

    async def _order(self, found: Survey, order: str, shard: int, node: str = "") -> None:
        await self._calls.admin().ask(found.coordinator, "order", {
            "order": order, "type": self._type, "shard": shard, "node": node, "actor": ACTOR})
