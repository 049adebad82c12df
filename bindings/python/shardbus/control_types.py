"""The values that the control API returns. Times are in seconds."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class ShardAllocation:
    type: str
    shard: int
    owner: str | None  # node name; None if the shard has no living owner


@dataclass(frozen=True)
class ActiveEntity:
    id: bytes
    node: str


@dataclass(frozen=True)
class ActiveEntityPage:
    entities: list[ActiveEntity]  # in byte order of their ids
    next: bytes | None  # `after` for the next page; None if this is the last


@dataclass(frozen=True)
class ShardHandoff:
    type: str
    shard: int
    from_node: str
    to_node: str
    reason: str
    elapsed: float


@dataclass(frozen=True)
class EntityTypeStats:
    """One type on one node."""

    active: int = 0
    queued: int = 0
    running: int = 0
    activations: int = 0
    passivations: int = 0
    restarts: int = 0


@dataclass(frozen=True)
class NodeStats:
    node: str
    ready: bool
    uptime: float
    shards_owned: int
    sessions: int
    pending_asks: int
    types: dict[str, EntityTypeStats]
    counters: dict[str, int]


@dataclass(frozen=True)
class ClusterEvent:
    """PROTOCOL.md section 11.1 lists the kinds and the fields that each one sets."""

    kind: str
    time: float  # Unix time on the reporting node
    node: str = ""
    type: str = ""
    shard: int | None = None
    from_node: str = ""
    to_node: str = ""
    id: bytes | None = None
    reason: str = ""


@dataclass(frozen=True)
class ClusterEvents:
    events: list[ClusterEvent]  # in order for each topic and reporting node
    missed: bool  # events may have been lost since the last call
