"""Pins the shards of a split key's copies to distinct nodes, through the coordinator."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from .copy_plan import Copy, plan
from .error_table import InvalidArgument, NoSuchNode, NotReady, Timeout
from .errors import ShardbusError
from .fan_out import FanOut

ACTOR = "key-splitting"
POLL_SECONDS = 0.05


class _Survey(NamedTuple):
    owners: dict[int, str | None]  # by shard
    pins: dict[int, str]
    usable: set[str]  # nodes on which a pin is active
    cordoned: set[str]


class CopyPlacement:
    """One call of `place` or `unplace`."""

    def __init__(self, calls: FanOut, type_name: str, ids: Mapping[int, bytes]) -> None:
        self._calls = calls
        self._type = type_name
        self._ids = ids  # by shard
        self._coordinator = ""
        self._own_pins: dict[int, str] = {}
        self._not_hosting: set[str] = set()
        self._refused: tuple[int, str] | None = None
        self._requested: dict[int, str] = {}  # a repeat would reset the backoff of a refused move
        self._obstacle = "the cluster did not answer"

    async def place(self) -> list[str]:
        """Returns the node of each copy, once it is there."""
        while True:
            try:
                survey = await self._survey()
                wanted = self._plan(survey)
                if all(survey.owners[shard] == survey.pins.get(shard) == node
                       for shard, node in wanted.items()):
                    return [wanted[shard] for shard in self._ids]
                self._obstacle = self._describe(survey, wanted)
                if await self._carry_out(survey, wanted):
                    continue
            except ShardbusError as error:
                self._tolerate(error)
            await self._pause("placed")

    async def unplace(self) -> None:
        while True:
            try:
                await self._find_coordinator()
                for shard in self._ids:
                    await self._order("unpin", shard)
                return
            except ShardbusError as error:
                self._tolerate(error)
            await self._pause("unpinned")

    def _tolerate(self, error: ShardbusError) -> None:
        """Every request here can be repeated, also at a new coordinator."""
        if not self._calls.is_transient(error):
            raise error
        self._requested.clear()
        if self._calls.has_time():
            self._obstacle = str(error)

    async def _pause(self, goal: str) -> None:
        left = self._calls.time_left()
        if left is not None and left <= POLL_SECONDS:
            raise Timeout(f"the copies are not {goal} yet: {self._obstacle}; see "
                          "`shardbusctl moves`, and call again")
        await self._calls.admin().sleep(POLL_SECONDS)

    async def _find_coordinator(self) -> list[dict[str, Any]]:
        members = await self._calls.admin().members()
        self._coordinator = next((one["name"] for one in members if one["coordinator"]), "")
        if not self._coordinator:
            raise NotReady("the cluster has no coordinator")
        return members

    async def _ask(self, method: str, payload: object = None) -> Any:
        return await self._calls.admin().ask(self._coordinator, method, payload)

    async def _order(self, order: str, shard: int, node: str = "") -> None:
        await self._ask("order", {"order": order, "type": self._type, "shard": shard,
                                  "node": node, "actor": ACTOR})

    async def _survey(self) -> _Survey:
        members = await self._find_coordinator()
        owners = {}
        for shard, entity_id in self._ids.items():
            where = await self._ask("where", {"type": self._type, "id": entity_id})
            owners[shard] = where.get("owner")
        # After the owners, so that whatever another client has moved shows with its earlier pins.
        moves = await self._ask("moves")
        if not moves["decides"]:
            raise NotReady("the coordinator is changing")
        pins = {pin["shard"]: pin["node"] for pin in moves["pins"] if pin["type"] == self._type}
        up = {one["name"] for one in members if one["state"] == "up" and one["reachable"]}
        return _Survey(owners, pins, up - set(moves["draining"]), set(moves["cordoned"]))

    def _plan(self, survey: _Survey) -> dict[int, str]:
        if self._refused is not None:
            (shard, node), self._refused = self._refused, None
            if survey.pins.get(shard, node) == node:  # otherwise another client's pin was the cause
                self._not_hosting.add(node)
        usable = survey.usable - self._not_hosting
        # As for the coordinator, a cordoned node is better than none.
        eligible = usable - survey.cordoned or usable
        if not eligible:
            self._not_hosting.clear()
            raise NotReady(f"no node that is up and not draining hosts the type {self._type!r}")
        copies = []
        for shard in self._ids:
            pin = survey.pins.get(shard)
            # Its own pins stay open to correction: a rebalance may have crossed another's plan.
            copies.append(Copy(pin, self._own_pins.get(shard) != pin) if pin in usable
                          else Copy(survey.owners[shard], False))
        shards = list(self._ids)
        chosen = plan(self._ids[shards[0]], copies, sorted(eligible))
        return {shards[number]: node for number, node in chosen.items()}

    async def _carry_out(self, survey: _Survey, wanted: dict[int, str]) -> bool:
        """Returns whether it changed or learned anything."""
        acted = False
        for shard, node in wanted.items():
            pin = survey.pins.get(shard)
            if survey.owners[shard] != node and self._requested.get(shard) != node:
                if pin not in (None, node):
                    await self._order("unpin", shard)
                # Only `move` says whether the node can host the type; `pin` accepts any name.
                try:
                    await self._order("move", shard, node)
                except (InvalidArgument, NoSuchNode):
                    self._refused = (shard, node)
                    return True
                self._requested[shard] = node
            if pin != node:
                await self._order("pin", shard, node)
                self._own_pins[shard] = node
                acted = True
        return acted

    def _describe(self, survey: _Survey, wanted: dict[int, str]) -> str:
        late = [f"{self._type}:{shard} is on {survey.owners[shard]} instead of {node}"
                for shard, node in wanted.items() if survey.owners[shard] != node]
        return ", ".join(late) or "their pins are not confirmed"
