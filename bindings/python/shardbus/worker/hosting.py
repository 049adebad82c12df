"""The decorators that make a class an entity type: `define`, and the `host` that it presets."""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from types import FrameType
from typing import TYPE_CHECKING, Any, Literal, NamedTuple, TypedDict, TypeVar, cast

from .. import behaviour, checks, wire
from ..client import defined_types
from ..error_table import InvalidArgument
from ..stored_messages import Redelivery
from ..values.hints import classes_in
from .binding import EntityClass
from .durability import Durability, index_fields
from .placement import Placement, RebalancePolicy, joined_roles

if TYPE_CHECKING:
    from typing import Unpack

IDLE_SECONDS = 300

_Class = TypeVar("_Class", bound=type)


class HostedType(NamedTuple):
    name: str
    shard_count: int
    settings: dict[str, Any]
    placement: Placement
    durability: Durability
    validate: bool
    defined: bool = False

    def entity_class(self, cls: type) -> EntityClass:
        return EntityClass(cls, self.shard_count, self.settings, self.durability, self.validate,
                           bool(self.placement.role) or self.placement.spread_zones, self.defined)


class Options(TypedDict, total=False):
    """The keyword parameters of `host`, for type checkers."""

    persistence: Literal["none", "state", "events"] | None
    remember: bool
    reads: Literal["checked", "leased"]
    snapshot_every: int
    keep_events: int | None
    version: int
    idle_timeout: float | timedelta | None
    max_active: int | None
    eviction: Literal["lru", "segmented_lru"]
    on_failure: Literal["resume", "restart"]
    restart_backoff: float | timedelta
    restart_backoff_max: float | timedelta
    slow_handler: float | timedelta | None
    mailbox_messages: int
    operation_window: int
    singletons: Iterable[str | bytes]
    placement: Literal["least-shards", "rendezvous", "weighted", "ring", "load-aware"]
    allocation_strategy: str | None
    partitioner: str | None
    rebalance: RebalancePolicy | None
    strict_state: bool
    validate: bool
    max_concurrency: int | None
    redelivery: Redelivery | None
    roles: str | Iterable[str]
    spread_zones: bool
    view: bool
    indexes: Sequence[str | Sequence[str]]
    port_wait: float | timedelta | None


class _Marker:
    def __init__(self, hosted: HostedType) -> None:
        self.hosted = hosted

    def __call__(self, cls: _Class) -> _Class:
        self.mark(cls, sys._getframe(1))
        return cls

    def mark(self, cls: Any, frame: FrameType) -> None:
        if frame.f_locals is not frame.f_globals:  # string annotations may name local classes
            cls.__shardbus_scope__ = classes_in(frame.f_locals)
        self.hosted.durability.check_class(cls)
        cls.__shardbus_type__ = self.hosted


def define(name: str, shards: int = 256, **options: Unpack[Options]) -> Callable[[_Class], _Class]:
    """Makes a class the entities of type `name`, in `shards` shards (fixed for a cluster).

    Its public methods are handlers, whose arguments must fit their annotations. The attribute
    `state: SomeDataclass` is stored after each change. A class with `apply` stores its events
    instead. An entity leaves memory after five idle minutes. A node refuses a release of the class
    that could not load the stored data.

    The class gets a Context if its `__init__` takes one. Times are seconds or timedeltas.
    README.md describes the options, under "Type options".
    """
    _check_name("define", name)
    if unknown := options.keys() - inspect.signature(host).parameters.keys():
        raise InvalidArgument(f"@shardbus.define({name!r}) has no option {min(unknown)!r}; use "
                              f"some of {', '.join(Options.__annotations__)}")

    def mark(cls: _Class) -> _Class:
        chosen: Any = {"validate": True, "strict_state": True, **options}
        if chosen.get("persistence") is None:
            chosen["persistence"] = "events" if callable(getattr(cls, "apply", None)) else "state"
        # An entity in memory would lose its state, and a remembered one would be forgotten.
        if chosen["persistence"] != "none" and not chosen.get("remember"):
            chosen.setdefault("idle_timeout", IDLE_SECONDS)
        hosted = cast(_Marker, host(name, shards, **chosen)).hosted
        _Marker(hosted._replace(defined=True)).mark(cls, sys._getframe(1))
        defined_types.CLASSES[name] = cls
        return cls

    return mark


def host(name: str, shards: int = 256, *,
         persistence: Literal["none", "state", "events"] | None = None, remember: bool = False,
         reads: Literal["checked", "leased"] = "checked", snapshot_every: int = 100,
         keep_events: int | None = None, version: int = 1,
         idle_timeout: float | timedelta | None = None, max_active: int | None = None,
         eviction: Literal["lru", "segmented_lru"] = "lru",
         on_failure: Literal["resume", "restart"] = "resume",
         restart_backoff: float | timedelta = 0.1,
         restart_backoff_max: float | timedelta = 10.0,
         slow_handler: float | timedelta | None = 1.0, mailbox_messages: int = 1000,
         operation_window: int = 250_000,
         singletons: Iterable[str | bytes] = (),
         placement: Literal["least-shards", "rendezvous", "weighted", "ring",
                            "load-aware"] = "least-shards",
         allocation_strategy: str | None = None, partitioner: str | None = None,
         rebalance: RebalancePolicy | None = None, strict_state: bool = False,
         validate: bool = False, max_concurrency: int | None = None,
         redelivery: Redelivery | None = None, roles: str | Iterable[str] = (),
         spread_zones: bool = False, view: bool = False,
         indexes: Sequence[str | Sequence[str]] = (),
         port_wait: float | timedelta | None = None) -> Callable[[_Class], _Class]:
    """Like `define`, but all that protects data is off until an option turns it on.

    The entities are kept in memory for good, and their arguments are not checked.
    """
    _check_name("host", name)
    checks.whole(f"shards of {name!r}", shards, 1, wire.SHARD_COUNT)
    settings = behaviour.settings(
        idle_timeout=idle_timeout, max_active=max_active, eviction=eviction, on_failure=on_failure,
        restart_backoff=restart_backoff, restart_backoff_max=restart_backoff_max,
        slow_handler=slow_handler, mailbox_messages=mailbox_messages,
        operation_window=operation_window, singletons=singletons, max_concurrency=max_concurrency,
        redelivery=redelivery)
    placed = Placement(placement, allocation_strategy, partitioner, rebalance, joined_roles(roles),
                       spread_zones)
    durability = Durability("none" if persistence is None else persistence, remember, reads,
                            snapshot_every, keep_events, version, strict_state, view,
                            index_fields(indexes), port_wait)
    checks.flag("validate", validate)
    settings.update(durability.encode())

    return _Marker(HostedType(name, shards, settings, placed, durability, validate))


def _check_name(decorator: str, name: object) -> None:
    if isinstance(name, type):
        raise InvalidArgument(f"@shardbus.{decorator} of {name.__name__} has no type; write "
                              f'@shardbus.{decorator}("TYPE")')
    checks.text("type", name, 1, wire.TYPE_BYTES)
