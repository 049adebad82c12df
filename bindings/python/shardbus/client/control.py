"""Where entities are, what is moving and what nodes are doing. No call starts an entity."""

from __future__ import annotations

import contextlib
import dataclasses

from .. import checks, wire
from ..control_types import (
    ActiveEntity,
    ActiveEntityPage,
    EntityTypeStats,
    NodeStats,
    ShardAllocation,
    ShardHandoff,
)
from ..error_table import InvalidArgument, NoSuchType, NotReady
from .admin import Admin, BlockingAdmin, run_blocking
from .events import AsyncEventSubscription, EventSubscription

MAX_PAGE = 1000


class AsyncControl:
    def __init__(self, admin: Admin) -> None:
        self._admin = admin

    async def owner_for(self, type_name: str, entity_id: str | bytes) -> ShardAllocation:
        """Returns the entity's shard and its owner."""
        query = {"type": _checked(type_name), "id": checks.raw_id(entity_id)}
        where = await self._admin.ask("", "where", query)
        if where.get("shard") is None:
            raise await self._unknown_type(type_name)
        owner = where.get("owner")
        living = owner and not owner.endswith(" (gone)")
        return ShardAllocation(type_name, where["shard"], owner if living else None)

    async def allocations(self, type_name: str | None = None) -> list[ShardAllocation]:
        """Returns every shard of the type, or of all types."""
        query = {"type": None if type_name is None else _checked(type_name)}
        reply = await self._admin.ask("", "owners", query)
        if type_name is not None and not reply["types"]:
            raise await self._unknown_type(type_name)
        names = dict(enumerate(reply["nodes"]))
        return [ShardAllocation(one["type"], shard, names.get(owner))
                for one in reply["types"] for shard, owner in enumerate(one["owners"])]

    async def entities(self, type_name: str, after: str | bytes | None = None,
                       limit: int = MAX_PAGE) -> ActiveEntityPage:
        """Returns active entities of the whole cluster with ids above `after`.

        This is not a snapshot: an entity whose shard is moving may be absent.
        """
        query = {"type": _checked(type_name), "limit": checks.whole("limit", limit, 1, MAX_PAGE),
                 "after": None if after is None else checks.raw_id(after)}
        pages = {}
        for member in await self._admin.members():
            with contextlib.suppress(NoSuchType):
                pages[member["name"]] = await self._admin.ask(member["name"], "entities", query)
        if not pages:
            raise await self._unknown_type(type_name)
        nodes = {entity_id: node for node, page in pages.items() for entity_id in page["ids"]}
        found = [ActiveEntity(entity_id, nodes[entity_id]) for entity_id in sorted(nodes)[:limit]]
        more = len(nodes) > limit or any(page["more"] for page in pages.values())
        return ActiveEntityPage(found, found[-1].id if more and found else None)

    async def handoffs(self) -> list[ShardHandoff]:
        """Returns the handoffs in progress."""
        members = await self._admin.members()
        coordinator = next((one["name"] for one in members if one["coordinator"]), "")
        moves = await self._admin.ask(coordinator, "moves")
        if not moves["decides"]:
            raise NotReady("the cluster has no coordinator now; try again")
        return [ShardHandoff(one["type"], one["shard"], one["from"] or "", one["to"] or "",
                             one["why"], one["for_ms"] / 1000)
                for one in moves["open"] if one["kind"] != "home"]

    async def stats(self, node: str | None = None) -> list[NodeStats]:
        """Returns the statistics of every member, or of the one named."""
        names = [node] if node else [one["name"] for one in await self._admin.members()]
        return [await self._node_stats(name) for name in names]

    async def flush_remembered(self, node: str | None = None) -> None:
        """Waits until the node, or every member, has stored its changes to remembered ids.

        Raises StoreUnavailable if a write fails; the node keeps trying.
        """
        for name in [node] if node else [one["name"] for one in await self._admin.members()]:
            await self._admin.ask(name, "flush_remembered")

    async def subscribe(self, *, cluster: bool = True, entities: bool = False,
                        remember: bool = False) -> AsyncEventSubscription:
        """Reports membership changes and shard moves, entity starts and stops, or both.

        `remember` adds the failures and recoveries of each node's store of remembered ids.
        """
        if not cluster and not entities and not remember:
            raise InvalidArgument("no topic is selected; pass cluster=True or entities=True")
        subscription = AsyncEventSubscription(self._admin, cluster, entities, remember)
        await subscription.next(0)  # sets the cursors
        return subscription

    async def _node_stats(self, node: str) -> NodeStats:
        status, stats = await self._admin.ask(node, "status"), await self._admin.ask(node, "stats")
        names = [field.name for field in dataclasses.fields(EntityTypeStats)]
        types = {one["type"]: EntityTypeStats(*(one.get(name, 0) for name in names))
                 for one in stats["types"]}
        return NodeStats(node, status["ready"], status["uptime_ms"] / 1000, status["shards_owned"],
                         status["sessions"], status["pending_asks"], types, status["counters"])

    async def _unknown_type(self, type_name: str) -> NoSuchType:
        await self._admin.check_joined()  # NotReady is the better explanation where it applies
        return NoSuchType(f"no node hosts the type {type_name!r}; check the name or start a worker")


class Control:
    """The blocking form of AsyncControl."""

    def __init__(self, admin: BlockingAdmin) -> None:
        self._control = AsyncControl(admin)

    def owner_for(self, type_name: str, entity_id: str | bytes) -> ShardAllocation:
        return run_blocking(self._control.owner_for(type_name, entity_id))

    def allocations(self, type_name: str | None = None) -> list[ShardAllocation]:
        return run_blocking(self._control.allocations(type_name))

    def entities(self, type_name: str, after: str | bytes | None = None,
                 limit: int = MAX_PAGE) -> ActiveEntityPage:
        return run_blocking(self._control.entities(type_name, after, limit))

    def handoffs(self) -> list[ShardHandoff]:
        return run_blocking(self._control.handoffs())

    def stats(self, node: str | None = None) -> list[NodeStats]:
        return run_blocking(self._control.stats(node))

    def flush_remembered(self, node: str | None = None) -> None:
        run_blocking(self._control.flush_remembered(node))

    def subscribe(self, *, cluster: bool = True, entities: bool = False,
                  remember: bool = False) -> EventSubscription:
        return EventSubscription(run_blocking(
            self._control.subscribe(cluster=cluster, entities=entities, remember=remember)))


def _checked(type_name: str) -> str:
    return checks.text("type", type_name, 1, wire.TYPE_BYTES)
