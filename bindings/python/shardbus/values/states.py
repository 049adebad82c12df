"""Packs states, snapshots and the states of handoffs."""

from __future__ import annotations

from typing import Any

from . import compare, variants
from .codec import Codec, Declaration
from .compare import Difference, attributes_of
from .packing import is_new_kind, unpack
from .records import declared_record
from .stand_in import Place, near_parts
from .trial import Trials


class DeclaredStateCodec(Codec):
    """For an entity's `state` attribute."""

    what = "state"

    def encode(self, entity: Any, state: object) -> bytes:
        data = self.pack(state)
        for found in self._read_back(state, data)[1]:
            raise self._refusal(found)
        return data

    def load(self, entity: Any, data: bytes) -> None:
        value = unpack(data)
        self._add_new_fields(value, getattr(entity, "state", None), self._declared.hint)
        entity.state = self.restore(value)

    def _add_new_fields(self, stored: Any, initial: object, hint: Any) -> None:
        """The entity's constructor may give a field another value than its class does."""
        record = declared_record(hint)
        if record is None or type(initial) is not record.cls or not isinstance(stored, dict):
            return
        for name, item in record.values(initial).items():
            if name not in stored:
                named = self._writer.named_in(*record.annotation(name, self._declared.names))
                stored[name] = unpack(self._writer.pack(variants.with_names(item, named)))
            elif declared_record(type(item)):
                inner = record.annotation(name, self._declared.names)[0]
                self._add_new_fields(stored[name], item, inner)


class SavedStateCodec(Codec):
    """For what an entity's `save` returns and its `load` takes."""

    what = "state"

    def __init__(self, declared: Declaration, strict: bool, durable: bool,
                 empty: set[Place]) -> None:
        super().__init__(declared, strict)
        self._durable = durable
        self._trials = Trials(empty)

    def encode(self, entity: Any, state: object) -> bytes:
        if (type(state) is tuple and self._converter is None
                and not any(state is item for _, item in near_parts(attributes_of(entity)))):
            state = list(state)  # as in `return self.a, self.b`
        data = self.pack(state)
        losses = self._trials.suspects(entity)
        if self._converter is not None or not compare.is_plain(state):
            for found in self._read_back(state, data)[1]:
                if not self._may_be_intended(found):
                    raise self._refusal(found)
                if self._matters(found):
                    losses.append(found)
        if losses and not self._trials.have_passed(losses):
            if lost := self._trials.run(entity, self.restore(unpack(data)), losses, self._matters):
                raise self._refusal(lost, "self")
        return data

    def load(self, entity: Any, data: bytes) -> Any:
        return entity.load(self.restore(unpack(data)))

    def _may_be_intended(self, found: Difference) -> bool:
        """In a move, 0.2.0 let `load` rebuild a record that its annotation leaves open."""
        by_hand = (not self._durable and not self._strict and found.loss is compare.Loss.TYPE
                   and type(found.new) is dict and not is_new_kind(type(found.old)))
        return by_hand or super()._may_be_intended(found)

    def _matters(self, found: Difference) -> bool:
        """Since 0.1.0 a tuple may move as a list. A worker that stops loses what is refused."""
        return self._durable or (type(found.old), type(found.new)) != (tuple, list)
