"""Call and host entities of a shardbus cluster. Start with `connect` and `host`; see README.md."""

import sys as _sys

try:
    import msgpack as _msgpack  # noqa: F401
    import zmq as _zmq  # noqa: F401
except ModuleNotFoundError as missing:
    raise ModuleNotFoundError(
        "shardbus needs the Python packages pyzmq and msgpack (Debian: python3-zmq and "
        f"python3-msgpack, for /usr/bin/python3): {missing} for {_sys.executable}",
        name=missing.name) from None

from .cached_entity import CachedEntity
from .client import AsyncClient, AsyncEntity, Client, Entity, connect, connect_async
from .control import AsyncControl, Control
from .control_types import (ActiveEntity, ActiveEntityPage, ClusterEvent, ClusterEvents,
                            EntityTypeStats, NodeStats, ShardAllocation, ShardHandoff)
from .copies import copy_ids, original_id
from .copy_survey import CopyPlacement
from .error_table import *  # noqa: F403  one class per error of the protocol
from .error_table import ALL as _ALL_ERRORS
from .errors import Refusal, ShardbusError, error_from_code
from .events import AsyncEventSubscription, EventSubscription
from .flights import ReadCacheStats
from .hashing import shard_of
from .marks import batch, cancellable, on_activate, on_deactivate, read_only, reentrant
from .message_identity import CallingEntity
from .placement import RebalancePolicy
from .read_cache import ReadCache, SingleFlight
from .retry import RetryPolicy
from .split_key import CommutativeKey, PartialWrite, ReplicatedKey
from .tell_ledger import Undelivered
from .tracing import trace_context
from .values.variants import variant
from .worker import Context, ReplyPort, Worker, host

__version__ = "0.3.0"

__all__ = [
    "AsyncClient", "AsyncEntity", "Client", "Context", "Entity", "Refusal", "ReplyPort",
    "ShardbusError", "Worker", "connect", "connect_async", "error_from_code", "host", "shard_of",
    "RetryPolicy", "batch", "on_activate", "on_deactivate", "read_only", "reentrant",
    "ActiveEntity", "ActiveEntityPage", "AsyncControl", "AsyncEventSubscription", "ClusterEvent",
    "ClusterEvents", "Control", "EntityTypeStats", "EventSubscription", "NodeStats",
    "RebalancePolicy", "ShardAllocation", "ShardHandoff", "Undelivered", "trace_context",
    "CachedEntity", "CommutativeKey", "CopyPlacement", "PartialWrite", "ReadCache",
    "ReadCacheStats", "ReplicatedKey", "SingleFlight", "copy_ids", "original_id", "variant",
    "CallingEntity", "cancellable",
    *(kind.__name__ for kind in _ALL_ERRORS),
]
