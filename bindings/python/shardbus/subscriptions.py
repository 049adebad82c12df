"""What a subscriber declares, and what its handlers get (lib/wire/SUBSCRIPTIONS.md)."""

from __future__ import annotations

import dataclasses
from typing import Any, Generic, Literal, NamedTuple, TypeVar

from . import checks, wire
from .committed_event import CommittedEvent
from .error_table import InvalidArgument

MAX_BUCKETS = 65_536

_Event = TypeVar("_Event", covariant=True)


@dataclasses.dataclass(frozen=True)
class SubscribedEvent(CommittedEvent, Generic[_Event]):  # noqa: UP046  declared covariant
    """An event and the id of its entity. Annotate `SubscribedEvent[A | B]` to get those classes."""

    event: _Event
    source: str | bytes  # bytes only if it is not UTF-8


@dataclasses.dataclass(frozen=True)
class SubscriptionNotice:
    """Says that the events of a source do not continue from the last one that was handled."""

    kind: Literal["erased", "expired", "changed", "replayed"]
    source: str | bytes  # bytes only if it is not UTF-8
    revision: int


class Subscription(NamedTuple):
    source: str
    source_class: type | None
    options: dict[str, Any]  # as in the description


def declare(source: object, after: object, to: object, buckets: object,
            on_notice: object) -> Subscription:
    """Checks the arguments of `subscribes`."""
    name = _source_name(source)
    if type(after) not in (int, str) or after not in (0, "0", "oldest", "now"):
        raise InvalidArgument(f'after={after!r}: use 0, "oldest" or "now"')
    if to is not None and buckets is not None:
        raise InvalidArgument(f"to={to!r} and buckets={buckets!r} both choose the receiver; "
                              "remove one")
    options: dict[str, Any] = {"after": str(after)}
    if to is not None:
        options["to"] = checks.text("to", to, 0, wire.ID_BYTES)
    if buckets is not None:
        options["buckets"] = checks.whole("buckets", buckets, 1, MAX_BUCKETS)
    if on_notice is not None:
        method = getattr(on_notice, "__name__", on_notice)
        options["on_notice"] = checks.text("on_notice", method, 1, wire.METHOD_BYTES)
    return Subscription(name, source if isinstance(source, type) else None, options)


def _source_name(source: object) -> str:
    if isinstance(source, str):
        return checks.text("the source type", source, 1, wire.TYPE_BYTES)
    hosted = getattr(source, "__shardbus_type__", None)
    if hosted is None:
        raise InvalidArgument(f'{source!r} is no entity type; write @shardbus.subscribes("TYPE"), '
                              "or pass a class that is marked with @shardbus.define")
    if hosted.durability.persistence != "events":
        raise InvalidArgument(f"the type {hosted.name!r} stores no events; subscribe to one with "
                              "persistence='events'")
    return str(hosted.name)
