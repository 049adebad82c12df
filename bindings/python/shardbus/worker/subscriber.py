"""Checks the subscriptions of a hosted class, and decodes the payloads of their handlers."""

from __future__ import annotations

import functools
import inspect
import types
import typing
from collections.abc import Callable, Mapping
from typing import Any

from .. import wire
from ..committed_event import CommittedEvent
from ..error_table import DecodeFailed, InvalidArgument
from ..event_reader import EventReader, reader_of_class
from ..marks import Marks
from ..subscriptions import SubscribedEvent, Subscription, SubscriptionNotice
from ..values import hints
from ..values.codec import Declaration
from ..values.events import declared_event_reader
from ..values.packing import unpack
from ..values.records import declared_record
from .durability import check_form


class Subscriber:
    def __init__(self, cls: type, marks: Mapping[str, Marks], durable: bool,
                 has_handler: Callable[[str], bool]) -> None:
        self._cls, self._marks, self._has_handler = cls, marks, has_handler
        self.described: dict[str, dict[str, Any]] = {}  # by source type
        self.decoders: dict[str, Callable[[Any], Any]] = {}  # by method
        for name, mark in marks.items():
            if not mark.subscribes:
                continue
            if not durable:
                raise InvalidArgument(f"{cls.__name__}.{name} subscribes, but only a durable type "
                                      "can; add persistence='state' or 'events'")
            self._check_handler(name, "item")
            for subscription in mark.subscribes:
                self._add(name, subscription)
            self.decoders[name] = functools.partial(_decode_item, self._event_reader(name))

    def _add(self, name: str, subscription: Subscription) -> None:
        source, subject = subscription.source, f"{self._cls.__name__}.{name}"
        if source in self.described:
            raise InvalidArgument(f"{subject} subscribes to {source!r}, and so does "
                                  f"{self.described[source]['method']}; keep one")
        self.described[source] = {"method": name, **subscription.options}
        if hook := subscription.options.get("on_notice"):
            if not self._has_handler(hook) or self._marks.get(hook, Marks()).subscribes:
                raise InvalidArgument(f"{subject} has on_notice={hook!r}; name a public method of "
                                      "the class that gets no events")
            self._check_handler(hook, "notice")
            self.decoders[hook] = _decode_notice

    def _check_handler(self, name: str, parameter: str) -> None:
        for decorator in self._marks.get(name, Marks()).decorators:
            if decorator not in ("subscribes", "cancellable"):
                raise InvalidArgument(f"{self._cls.__name__}.{name} handles a subscription, so it "
                                      f"cannot be marked {decorator}; remove that decorator")
        check_form(self._cls, name, ["self", parameter])

    def _event_reader(self, name: str) -> EventReader:
        """A payload does not name its source's type, so only a sole class can upgrade it."""
        subject, subscriptions = f"{self._cls.__name__}.{name}", self._marks[name].subscribes
        classes = {one.source_class for one in subscriptions}
        annotated = self._annotated_reader(name)
        if len(classes) == 1:
            (source,) = classes
            own = EventReader(unpack) if source is None else reader_of_class(source)
            return EventReader(annotated or own.read, own.version, own.upgrade)
        for one in subscriptions:
            hosted = getattr(one.source_class, "__shardbus_type__", None)
            if hosted is not None and hosted.durability.version > 1:
                raise InvalidArgument(f"{subject} subscribes to several types, so it cannot "
                                      f"upgrade their events; give {one.source!r} a method of its "
                                      "own")
        if annotated is None:
            raise InvalidArgument(f"{subject} subscribes to several types; list their events in "
                                  "its annotation, as in shardbus.SubscribedEvent[A | B]")
        return EventReader(annotated, None if None in classes else 1)

    def _annotated_reader(self, name: str) -> Callable[[bytes], Any] | None:
        cls, method = self._cls, getattr(self._cls, name)
        if inspect.isfunction(inspect.getattr_static(cls, name)):
            method = types.MethodType(method, cls)
        item = Declaration.of(method, name, hints.scope_of(cls))
        if typing.get_origin(item.hint) is SubscribedEvent:
            event = hints.resolve(typing.get_args(item.hint)[0], item.names)
            return unpack if event is Any else declared_event_reader(
                item._replace(hint=event), strict=True)
        for member in hints.alternatives(item.hint, item.names):
            if member not in (SubscribedEvent, CommittedEvent) and (
                    record := declared_record(member)):
                raise InvalidArgument(
                    f"{cls.__name__}.{name} gets an item, not a {record.cls.__name__}; annotate it "
                    f"as shardbus.SubscribedEvent[{record.cls.__name__}], and read its `event`")
        return None


def _source_id(given: object) -> str | bytes:
    raw = wire.as_bytes(given, wire.ID_BYTES)
    try:
        return raw.decode()
    except UnicodeDecodeError:
        return raw


def _decode_item(reader: EventReader, payload: Any) -> SubscribedEvent[Any]:
    try:
        revision, cursor, time_ms, version, data, source, *_ = wire.as_list(payload, 6)
        data, source = wire.as_bytes(data, wire.PAYLOAD_BYTES), _source_id(source)
    except (wire.Malformed, wire.TooLarge):
        raise DecodeFailed("the payload is not an event of a subscription; leave this method to "
                           "the node") from None
    event, version = reader.decode(revision, version, data)
    return SubscribedEvent(revision, event, cursor, time_ms, version, source)


def _decode_notice(payload: Any) -> SubscriptionNotice:
    try:
        return SubscriptionNotice(payload["kind"], _source_id(payload["source"]),
                                  payload["revision"])
    except (KeyError, TypeError, wire.Malformed, wire.TooLarge):
        raise DecodeFailed("the payload is not a notice of a subscription; leave this method to "
                           "the node") from None
