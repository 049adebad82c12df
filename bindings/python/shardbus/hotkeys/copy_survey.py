"""Reads where the copies of a split key are, and where they may go."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping
from typing import Any, NamedTuple

from ..error_table import NoSuchType, NotReady, VersionMismatch
from .fan_out import FanOut


@dataclasses.dataclass(frozen=True)
class CopyPlacement:
    id: bytes
    shard: int
    node: str | None  # that owns the shard
    pinned_to: str | None  # differs from `node` while that one cannot take the shard


class Survey(NamedTuple):
    coordinator: str
    copies: list[CopyPlacement]
    usable: set[str]  # up and not draining, so that a pin to them is active
    cordoned: set[str]
    hosting: set[str]  # own shards of the type
    pins: int  # in the cluster
    settled: bool  # no copy is moving, and the connected node knows where they are


async def survey(calls: FanOut, type_name: str, ids: Mapping[int, bytes]) -> Survey:
    members = await calls.admin().members()
    coordinator = next((one["name"] for one in members if one["coordinator"]), None)
    if coordinator is None:
        raise NotReady("the cluster has no coordinator")
    members = await calls.admin().ask(coordinator, "members")
    owners, local = [await _owners(calls, node, type_name) for node in (coordinator, "")]
    # After the owners, so that whatever another client has moved shows with its earlier pins.
    moves = await calls.admin().ask(coordinator, "moves")
    if not moves["decides"]:
        raise NotReady("the coordinator is changing")
    pins = {pin["shard"]: pin["node"] for pin in moves["pins"] if pin["type"] == type_name}
    moving = {move["shard"] for move in moves["open"] if move["type"] == type_name}
    up = {one["name"] for one in members if one["state"] == "up" and one["reachable"]}
    return Survey(
        coordinator,
        [CopyPlacement(ids[shard], shard, owners.get(shard), pins.get(shard)) for shard in ids],
        up.difference(moves["draining"]), set(moves["cordoned"]), set(owners.values()),
        len(moves["pins"]),
        all(shard not in moving and local.get(shard) == owners.get(shard) for shard in ids))


async def _owners(calls: FanOut, node: str, type_name: str) -> dict[int, str]:
    """Leaves out shards without a living owner."""
    query = {"type": type_name}
    try:
        reply = await calls.admin().ask(node, "owners", query)
        types: list[Any] = reply["types"]
        owners = {shard: reply["nodes"][owner] for one in types
                  for shard, owner in enumerate(one["owners"]) if owner is not None}
    except VersionMismatch:  # 0.1.0
        types = await calls.admin().ask(node, "shards", query)
        owners = {shard: owner for one in types for shard, owner, *_ in one["shards"]
                  if owner and not owner.endswith(" (gone)")}
    if not types:
        raise NoSuchType(f"no node hosts the type {type_name!r}")
    return owners
