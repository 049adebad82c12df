"""Call and host entities of a shardbus cluster. Start with `connect` and `define` (README.md)."""

import logging as _logging
import sys as _sys
import typing as _typing

try:
    import msgpack as _msgpack  # noqa: F401
    import zmq as _zmq  # noqa: F401
except ModuleNotFoundError as missing:
    raise ModuleNotFoundError(
        "shardbus needs the Python packages pyzmq and msgpack "
        f"({_sys.executable} -m pip install pyzmq msgpack): {missing}",
        name=missing.name) from None

from .hotkeys.cached_entity import CachedEntity
from .client.client import AsyncClient, Client, connect, connect_async
from .client.entity import AsyncEntity, AsyncTypedEntity, Entity, TypedEntity
from .client.control import AsyncControl, Control
from .control_types import (ActiveEntity, ActiveEntityPage, ClusterEvent, ClusterEvents,
                            EntityTypeStats, NodeStats, ShardAllocation, ShardHandoff)
from .hotkeys.copies import copy_ids, original_id
from .hotkeys.copy_survey import CopyPlacement
from .error_table import *  # noqa: F403  one class per error of the protocol
from .error_table import ALL as _ALL_ERRORS
from .errors import Refusal, ShardbusError, error_from_code
from .client.events import AsyncEventSubscription, EventSubscription
from .hotkeys.flights import ReadCacheStats
from .client.follower import AsyncFollower, Follower
from .committed_event import CommittedEvent
from .hashing import shard_of
from .marks import (batch, cancellable, on_activate, on_deactivate, on_dead_letter, read_only,
                    redelivery, reentrant, subscribes)
from .worker.message_identity import CallingEntity
from .worker.placement import RebalancePolicy
from .printable import escape_record as _escape_record
from .client.queries import Results, Row
from .hotkeys.read_cache import ReadCache, SingleFlight
from .client.retry import RetryPolicy
from .hotkeys.split_key import CommutativeKey, PartialWrite, ReplicatedKey
from .worker.stop_report import StopReport, UncleanStop
from .stored_messages import DeadLetter, Redelivery
from .subscriptions import SubscribedEvent, SubscriptionNotice
from .session.tell_ledger import Undelivered
from .tracing import trace_context
from .values.variants import variant
from .version import __version__ as __version__
from .client.watch import AsyncWatch, Watch
from .worker.hosting import define, host
from .worker.worker import Context, ReplyPort, Worker

if _typing.TYPE_CHECKING:  # a Map has the methods of a dict, and its field takes a dict too
    Map = dict
else:
    from .values.map import Map

_logging.getLogger("shardbus").addFilter(_escape_record)

__all__ = [
    "AsyncClient", "AsyncEntity", "Client", "Context", "Entity", "Refusal", "ReplyPort",
    "ShardbusError", "Worker", "connect", "connect_async", "error_from_code", "host", "shard_of",
    "RetryPolicy", "batch", "on_activate", "on_deactivate", "read_only", "reentrant",
    "ActiveEntity", "ActiveEntityPage", "AsyncControl", "AsyncEventSubscription", "ClusterEvent",
    "ClusterEvents", "Control", "EntityTypeStats", "EventSubscription", "NodeStats",
    "RebalancePolicy", "ShardAllocation", "ShardHandoff", "Undelivered", "trace_context",
    "CachedEntity", "CommutativeKey", "CopyPlacement", "PartialWrite", "ReadCache",
    "ReadCacheStats", "ReplicatedKey", "SingleFlight", "copy_ids", "original_id", "variant",
    "CallingEntity", "cancellable", "AsyncTypedEntity", "TypedEntity", "Map",
    "DeadLetter", "Redelivery", "StopReport", "UncleanStop", "on_dead_letter", "redelivery",
    "AsyncWatch", "Results", "Row", "Watch", "define",
    "AsyncFollower", "CommittedEvent", "Follower",
    "SubscribedEvent", "SubscriptionNotice", "subscribes",
    *(kind.__name__ for kind in _ALL_ERRORS),
]
