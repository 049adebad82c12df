"""Packs states, snapshots and the states of handoffs."""

from __future__ import annotations

import ast
import collections
import inspect
import logging
from typing import Any

from . import compare, hints, variants
from .codec import Codec, Declaration
from .compare import Difference, attributes_of
from .dict_style import source_nodes
from .packing import UNNAMED, is_new_kind, unpack
from .records import declared_record
from .stand_in import Place, near_parts
from .trial import Trials

LOG = logging.getLogger("shardbus")

MAX_SHAPES = 256
_PLAIN_BASES = (int, float, str, bytes, bytearray, memoryview, tuple, list, dict)
_REBUILDING = (ast.Call, ast.Set, ast.For, ast.comprehension)


def _flat_class(declared: Declaration) -> Any:
    """Returns the dataclass if only the types of its values decide whether they come back.

    That holds for plain fields, when none of the application's code runs to rebuild them.
    """
    record = declared_record(declared.hint)
    if record is None or record.validates:
        return None
    cls = record.cls
    generated = getattr(getattr(cls.__init__, "__code__", None), "co_filename", "") == "<string>"
    if (not generated or cls.__init__.__code__.co_names != tuple(record.fields)
            or type(cls) is not type or hasattr(cls, "__slots__")
            or any(getattr(cls, name) is not getattr(object, name)
                   for name in ("__new__", "__setattr__", "__getattribute__"))):
        return None
    for name in record.fields:
        kinds = [type(inspect.getattr_static(cls, name, None)),
                 *hints.alternatives(*record.annotation(name, declared.names))]
        if not all(isinstance(kind, type) and kind in compare.ATOMS for kind in kinds):
            return None
    return cls


class DeclaredStateCodec(Codec):
    """For an entity's `state` attribute."""

    what = "state"

    def __init__(self, declared: Declaration, strict: bool) -> None:
        super().__init__(declared, strict)
        self._flat_class = _flat_class(declared)
        self._proven: set[tuple[Any, ...]] = set()  # names and types of attributes that came back

    def encode(self, entity: Any, state: object) -> bytes:
        if (data := self.encode_proven(state)) is not None:
            return data
        data = self._checked(state)
        if type(state) is not self._flat_class:
            return data
        fields = state.__dict__
        shape = (*fields, *map(type, fields.values()))
        if (len(self._proven) < MAX_SHAPES and compare.ATOMS.issuperset(shape[len(fields):])
                and data == UNNAMED.pack(fields)):
            self._proven.add(shape)
        return data

    def encode_proven(self, state: object) -> bytes | None:
        """Returns None unless the state is flat, and one of the same shape has come back."""
        if type(state) is self._flat_class:
            fields = state.__dict__
            if (*fields, *map(type, fields.values())) in self._proven:
                try:
                    return UNNAMED.pack(fields)
                except (ValueError, OverflowError):
                    pass  # the check says which field it is
        return None

    def _checked(self, state: object) -> bytes:
        data = self.pack(state)
        for found in self._read_back(state, data)[1]:
            raise self._refusal(found)
        return data

    def decode(self, entity: Any, data: bytes) -> Any:
        value = unpack(data)
        self._add_new_fields(value, getattr(entity, "state", None), self._declared.hint)
        return self.restore(value)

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
        self._warned: set[str] = set()
        self._only_assigns = self._converter is None and not any(
            isinstance(node, _REBUILDING) for node in source_nodes(declared.function))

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
            if lost := self._trials.run(entity, self.restore(unpack(data)), losses,
                                        lambda found: self._allows(entity, found)):
                raise self._refusal(lost, "self")
        return data

    def _may_be_intended(self, found: Difference) -> bool:
        """In a move, 0.2.0 let `load` rebuild a record that its annotation leaves open."""
        by_hand = (not self._durable and not self._strict and found.loss is compare.Loss.TYPE
                   and type(found.new) is dict and not is_new_kind(type(found.old)))
        return by_hand or super()._may_be_intended(found)

    def _allows(self, entity: object, found: Difference) -> bool:
        """True, with a warning, for a conversion to a plain form that 0.2.0 documented and made."""
        if not self._matters(found):
            return True
        if (self._strict or found.loss is not compare.Loss.TYPE or is_new_kind(type(found.old))
                or isinstance(found.old, (collections.defaultdict, collections.Counter,
                                          frozendict))):
            return False
        if self._durable and self._only_assigns and not isinstance(found.old, _PLAIN_BASES):
            return False
        field = compare.place_of("self", found.path).partition("[")[0]
        if field not in self._warned and len(self._warned) < MAX_SHAPES:
            self._warned.add(field)
            LOG.warning("%s: %s", type(entity).__name__,
                        found.describe("self", self._declared.place))
        return True

    def _matters(self, found: Difference) -> bool:
        """Since 0.1.0 a tuple may move as a list. A worker that stops loses what is refused."""
        return self._durable or (type(found.old), type(found.new)) != (tuple, list)
