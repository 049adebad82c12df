"""How a hosted type's shards are placed. All hosts of the type must agree on it."""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Iterable

from .. import behaviour, checks, wire
from ..error_table import InvalidArgument

STRATEGIES = ("least-shards", "rendezvous", "weighted", "ring", "load-aware")
ROLE_BYTES = 64
MAX_ROLES = 16  # that a node can have


@dataclasses.dataclass(frozen=True)
class RebalancePolicy:
    """When shards move for balance. They always leave a draining or leaving node."""

    enabled: bool = True
    threshold: int = 1  # tolerated difference in shards between two nodes
    concurrency: int = 0  # most automatic handoffs at a time; 0: only the cluster's limits apply
    # The rest is for placement="load-aware".
    load_threshold_percent: int = 25  # how far over the mean a node's busy time may be
    load_moves_per_minute: int = 0  # 0: a third of the shards, and at least 16
    load_smoothing_seconds: int = 5  # how long busy time is averaged, and must stay uneven

    def __post_init__(self) -> None:
        if not isinstance(self.enabled, bool):
            raise InvalidArgument(f"enabled={self.enabled!r}: use True or False")
        checks.whole("threshold", self.threshold, 1, wire.SHARD_COUNT)
        checks.whole("concurrency", self.concurrency, 0, wire.SHARD_COUNT)
        checks.whole("load_threshold_percent", self.load_threshold_percent, 5, 1000)
        checks.whole("load_moves_per_minute", self.load_moves_per_minute, 0, wire.SHARD_COUNT)
        checks.whole("load_smoothing_seconds", self.load_smoothing_seconds, 1, 3600)


@dataclasses.dataclass(frozen=True)
class Placement:
    placement: str
    allocation_strategy: str | None
    partitioner: str | None
    rebalance: RebalancePolicy | None
    role: str  # from `joined_roles`
    spread_zones: bool

    def __post_init__(self) -> None:
        behaviour.choice("placement", self.placement, STRATEGIES)
        checks.flag("spread_zones", self.spread_zones)
        _check_id("allocation_strategy", self.allocation_strategy)
        _check_id("partitioner", self.partitioner)
        if not isinstance(self.rebalance, (RebalancePolicy, type(None))):
            raise InvalidArgument(f"rebalance={self.rebalance!r}: use a shardbus.RebalancePolicy")

    def unknown_to_old_nodes(self) -> list[str]:
        """Names the settings that a node without features would ignore or misread."""
        names = [name for name in ("allocation_strategy", "partitioner", "rebalance")
                 if getattr(self, name) not in (None, RebalancePolicy())]
        return [*names, "several roles"] if "," in self.role else names

    def encode(self) -> tuple[object, ...]:
        """Returns the elements of a hosted type that follow its shard count."""
        if not (self.unknown_to_old_nodes() or self.role or self.spread_zones):
            return () if self.placement == STRATEGIES[0] else (self.placement,)
        custom = self.allocation_strategy and f"custom:{self.allocation_strategy}"
        return (custom or self.placement, self.role, self.spread_zones, False,
                self.partitioner or "", _encode_policy(self.rebalance or RebalancePolicy()))


def joined_roles(roles: str | Iterable[str]) -> str:
    """Sorts them, because all hosts of a type must send the same text."""
    names = list(roles) if isinstance(roles, Iterable) and not isinstance(roles, str) else [roles]
    for name in names:
        if not (isinstance(name, str) and re.fullmatch(r"[A-Za-z0-9._:-]+", name)):
            raise InvalidArgument(f"roles has {name!r}: use a list of names made of "
                                  "A-Z a-z 0-9 . _ : -")
    joined = ",".join(sorted(set(names)))
    if len(joined) > ROLE_BYTES or len(set(names)) > MAX_ROLES:
        raise InvalidArgument(f"roles={names!r}: use at most {MAX_ROLES} names, of {ROLE_BYTES} "
                              "characters in all when joined by commas")
    return joined


def _encode_policy(policy: RebalancePolicy) -> tuple[object, ...]:
    fields = dataclasses.astuple(policy)
    return fields[:3] if policy == RebalancePolicy(*fields[:3]) else fields


def _check_id(what: str, value: object) -> None:
    if value is None or isinstance(value, str) and re.fullmatch(r"[A-Za-z0-9._:-]{1,48}", value):
        return
    raise InvalidArgument(f"{what}={value!r}: use the id that the nodes registered, 1 to 48 "
                          "characters of A-Z a-z 0-9 . _ : -")
