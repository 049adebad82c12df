"""Packs events with the name of their class: one that is added later may have equal fields."""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterator
from typing import Any

from ..error_table import DecodeFailed, InvalidArgument
from . import hints
from .codec import Codec, Declaration, Unstorable
from .compare import Loss
from .convert import converter
from .packing import unpack
from .records import CLASS_KEY, declared_record

_VALUE_KEY = "$value"


def _subclasses(cls: type[object]) -> Iterator[type]:
    # `dataclass(slots=True)` replaces a class, and the old one stays listed for a while.
    newest = {(one.__module__, one.__qualname__): one for one in cls.__subclasses__()}
    for subclass in newest.values():
        yield subclass
        yield from _subclasses(subclass)


def event_kinds(declared: Declaration) -> dict[str, Any]:
    """Returns the records that `apply` takes, by stored name. Raises InvalidArgument."""
    kinds: dict[str, Any] = {}
    for member in hints.alternatives(declared.hint, declared.names):
        cls = hints.class_of(member)
        if cls is None or cls.__module__ in ("builtins", "typing"):
            continue
        for kind in (member, *_subclasses(cls)):
            record = declared_record(kind)
            if record and (other := hints.origin(
                    kinds.setdefault(record.name, kind))) is not record.cls:
                both = " and ".join(f"{one.__module__}.{one.__qualname__}"
                                    for one in (other, record.cls))
                raise InvalidArgument(
                    f"the events {both} would both be stored as {record.name!r}; rename the "
                    "newer class, or mark it with @shardbus.variant(\"NAME\")")
    return kinds


class EventCodec(Codec):
    what = "event"
    taker = "`apply`"

    def __init__(self, declared: Declaration, strict: bool, skips_unknown: bool = False) -> None:
        super().__init__(declared, strict, skips_unknown)
        kinds = {name: kind for name, kind in event_kinds(declared).items()
                 if self._converter or strict or not declared.is_used_as_dict(kind)}
        self._by_name = {name: convert for name, kind in kinds.items()
                         if (convert := converter(kind, declared.names, self._rules))}
        self._named.update(map(hints.origin, kinds.values()))
        self._always_named.update(map(hints.origin, kinds.values()))
        self._expected: set[type] = set()

    def encode(self, event: object) -> tuple[bytes, Any]:
        """Also returns the event as it will be replayed, which is what `apply` gets."""
        cls = type(event)
        is_named = cls in self._named
        if not is_named:
            self._check_expected(cls)
        data = self.pack(event)
        replayed, losses = self._read_back(event, data)
        for found in losses:
            if not self._may_be_intended(found) or (is_named and (
                    found.loss is not Loss.TYPE or declared_record(type(found.old)))):
                raise self._refusal(found)
        if not is_named and type(replayed) in self._named:  # a map; record which class it became
            data = self.pack({**unpack(data), CLASS_KEY: unpack(self.pack(replayed))[CLASS_KEY]})
        return data, replayed

    def upgraded(self, event: object) -> Any:
        """Takes the result of `upgrade_event`: an event, or its plain form."""
        if declared_record(type(event)):
            return self.encode(event)[1]
        return self.restore(unpack(self.pack(event)))

    def _check_expected(self, cls: type) -> None:
        """An `apply` that tests for its classes would silently ignore anything else."""
        declared = self._declared
        if cls in self._expected:
            return
        if declared_record(cls):
            expected = not self._converter and (
                hints.is_map(declared.hint) or declared.is_used_as_dict(cls))
        else:
            members = hints.alternatives(declared.hint, declared.names)
            expected = not self._by_name or (cls is dict and not self._strict) or not all(
                any(hints.origin(member) in kind.__mro__[:-1] for kind in self._named)
                for member in members)
        if not expected:
            raise Unstorable(f"`apply` does not take a {cls.__qualname__}; add it to the "
                             f"annotation, as in `{declared.parameter}: {cls.__qualname__}`")
        self._expected.add(cls)

    def _rebuild(self, value: Any) -> Any:
        if not (self._by_name and isinstance(value, dict) and CLASS_KEY in value):
            return super()._rebuild(value)
        name = value.pop(CLASS_KEY)
        if not isinstance(name, str) or name not in self._by_name:
            raise DecodeFailed(f"the event is a {name}, but {self.taker} takes "
                               f"{', '.join(self._by_name)}")
        return self._by_name[name](value, self.what)


class _FollowedCodec(EventCodec):
    taker = "the reader"

    def __init__(self, declared: Declaration, strict: bool, skips_unknown: bool) -> None:
        super().__init__(declared, strict, skips_unknown)
        self._fields = {name: list(record.fields) for name, kind in event_kinds(declared).items()
                        if name in self._by_name and (record := declared_record(kind))}

    def read(self, data: bytes) -> Any:
        event = self._unwrapped(unpack(data))
        if (self._rules.skips_unknown and len(self._fields) > 1 and isinstance(event, dict)
                and CLASS_KEY not in event):
            event[CLASS_KEY] = self._name_by_keys(set(event))
        return self._rebuild(event)

    def _name_by_keys(self, keys: set[Any]) -> str:
        """Once unknown keys are dropped, a kind without fields would take every event."""
        complete = [name for name, own in self._fields.items() if own and keys.issuperset(own)]
        fits = [name for name in complete if len(self._fields[name]) == len(keys)] or complete
        if len(fits) != 1:
            raise DecodeFailed(f"the event has no {CLASS_KEY!r}, and its keys fit "
                               f"{' and '.join(fits) or 'no kind'}; read it as a plain value")
        return fits[0]

    def _unwrapped(self, event: Any) -> Any:
        """C++ may store the fields of a kind under `$value` (lib/wire/EVENTS.md)."""
        if not isinstance(event, dict) or event.keys() != {CLASS_KEY, _VALUE_KEY}:
            return event
        name, value = event[CLASS_KEY], event[_VALUE_KEY]
        if not isinstance(name, str) or name not in self._fields:
            return event
        if not isinstance(value, dict):
            value = dict(zip(self._fields[name], value if isinstance(value, list) else [value]))
        return {**value, CLASS_KEY: name}


def declared_event_reader(declared: Declaration, strict: bool) -> Callable[[bytes], Any]:
    """Unlike a recovery, it drops the fields that a later release has added."""
    exact, tolerant = (_FollowedCodec(declared, strict, skips) for skips in (False, True))

    def read(data: bytes) -> Any:
        try:  # first, because the keys may be all that tells the members of a union apart
            return exact.read(data)
        except DecodeFailed:
            return tolerant.read(data)

    return read


@functools.lru_cache(maxsize=256)
def event_reader(hint: Any) -> Callable[[bytes], Any]:
    """Returns what decodes a stored event for a client."""
    if hint is None:
        return unpack
    return declared_event_reader(Declaration(hint, {}, "event_type"), True)
