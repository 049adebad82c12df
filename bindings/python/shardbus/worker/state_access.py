"""Where a hosted class keeps its state: in a declared attribute, or behind `save` and `load`."""

from __future__ import annotations

import ast
import copy
import functools
import inspect
import logging
import threading
import types
import typing
from collections.abc import Mapping
from typing import Any

from ..error_table import InvalidArgument
from ..values import aliases, hints, sharing
from ..values.codec import Declaration, Unwritable
from ..values.compare import attributes_of
from ..values.dict_style import source_nodes
from ..values.packing import UNNAMED, unpack
from ..values.patches import Patcher, adopt, layout_of
from ..values.records import declared_record
from ..values.stand_in import Place, empty_places
from ..values.states import DeclaredStateCodec, SavedStateCodec
from .durability import Durability, state_owner

LOG = logging.getLogger("shardbus")

_UNSET = object()
_LOCK = type(threading.Lock())


def _takes_context(cls: Any) -> bool:
    """False if the constructor has no parameter but `self`."""
    try:
        return cls.__init__ is not object.__init__ and bool(
            hints.signature(types.MethodType(cls.__init__, cls), follow_wrapped=False).parameters)
    except (TypeError, ValueError):  # it has no signature
        return True


def _saved_attributes(cls: Any) -> list[str]:
    """Returns the attributes that `save` evidently stores and `load` restores."""
    methods: list[Any] = [getattr(cls, name, None) for name in ("save", "load")]
    saved, loaded = (getattr(getattr(inspect.unwrap(method), "__code__", None), "co_names", ())
                     for method in methods)
    returned = {part.attr for node in source_nodes(methods[0]) if isinstance(node, ast.Return)
                for part in ast.walk(node) if isinstance(part, ast.Attribute)}
    stored = (returned | aliases.assigned_by(methods[1])) - _only_consulted(methods[0])
    return sorted(stored.intersection(saved, loaded))


def _only_consulted(save: Any) -> set[str]:
    """Returns the attributes of which `save` reads only single entries or fields."""
    nodes = list(source_nodes(save))
    whole = {node.func for node in nodes
             if isinstance(node, ast.Call) and not node.args}  # such as `self.seats.items()`
    looked_up = {node.value for node in nodes
                 if isinstance(node, (ast.Attribute, ast.Subscript)) and node not in whole
                 and not isinstance(getattr(node, "slice", None), ast.Slice)}
    uses = [node for node in nodes if isinstance(node, ast.Attribute)]
    return {use.attr for use in uses} - {use.attr for use in uses if use not in looked_up}


@functools.lru_cache(maxsize=1024)  # once for each class
def _warn_of_copy(cls: Any) -> None:
    LOG.warning("the initial state of %s has a mutable part that is also held elsewhere, so each "
                "entity gets a copy; create that part in __init__ and keep it there", cls.__name__)


class SavedState:
    """For a class with `save` and `load`, or with no state to keep."""

    is_declared = has_maps = False

    def __init__(self, cls: type, scope: hints.Names, options: Durability) -> None:
        self._cls, self._scope, self._options = cls, scope, options
        self.strict = options.strict_state
        self.arguments: Mapping[str, object] = {}  # a test's, for the constructor
        custom = inspect.isfunction(cls.__new__) or inspect.isfunction(type(cls).__call__)
        self.takes_context = custom or _takes_context(cls)
        self._codec: SavedStateCodec | None = None
        self._empty: set[Place] | None = None  # in a new entity
        self.attributes = _saved_attributes(cls) if options.durable else []

    def construct(self, context: object) -> Any:
        entity = self._cls(*[context] * self.takes_context, **self.arguments)
        if self.attributes and aliases.unshare(entity, self.attributes):
            _warn_of_copy(self._cls)
        if self._empty is None:
            self._empty = empty_places(entity) if hasattr(self._cls, "load") else set()
        return entity

    def may_save(self, entity: Any) -> bool:
        """Decides without running application code, which the driver's thread must not do."""
        cls = type(entity)
        return (hasattr(cls, "save") or hasattr(cls, "__getattr__")
                or "save" in getattr(entity, "__dict__", ()))

    def save(self, entity: Any) -> Any:
        return entity.save() if hasattr(entity, "save") else NotImplemented

    def save_may_wait(self, entity: Any) -> bool:
        """True if `save` may need a lock that the calling thread holds."""
        return self._save_locks or any(type(item) is _LOCK and item.locked()
                                       for item in attributes_of(entity).values())

    @functools.cached_property
    def _save_locks(self) -> bool:
        return any(isinstance(node, (ast.With, ast.AsyncWith))
                   or getattr(node, "attr", "") == "acquire"
                   for node in source_nodes(getattr(self._cls, "save", None)))

    def codec(self, entity: Any) -> SavedStateCodec:
        if self._codec is None:
            declared = Declaration.of(entity.load, "load", self._scope)
            self._codec = SavedStateCodec(declared, self.strict, self._options.durable,
                                          self._empty or set())
        return self._codec

    def patcher(self, entity: Any) -> None:
        return None

    def hand_over(self, entity: Any, state: object) -> bytes | None:
        if not hasattr(entity, "load"):  # the next host may have one
            return UNNAMED.pack(state)
        return self.codec(entity).encode(entity, state)

    def take_over(self, entity: Any, data: bytes) -> Any:
        """Returns the result of the entity's `load`, which may be awaitable."""
        if not hasattr(entity, "load"):
            return None
        links = aliases.Links(entity)
        result = entity.load(self.codec(entity).restore(unpack(data)))

        async def finish() -> None:
            await result
            links.restore(entity)

        if inspect.isawaitable(result):
            return finish()
        links.restore(entity)
        return None


class DeclaredState:
    """For a class with `state: SomeType`.

    If the type needs no `save`, the annotation may date from 0.2.0, which ignored it. Such a class
    assigns `self.state` itself, and is then not `strict` unless it asks to be.
    """

    is_declared = True
    attributes = ("state",)

    def __init__(self, cls: Any, declared: Declaration, strict: bool, durable: bool) -> None:
        self._cls, self.declared, self._durable = cls, declared, durable
        self.strict = strict
        self.arguments: Mapping[str, object] = {}  # a test's, for the constructor
        self.takes_context = _takes_context(cls)
        self._default = _class_default(cls)
        self._is_provided = False  # an entity has kept the state that it was given
        self._codec: DeclaredStateCodec | None = None

    def construct(self, context: object) -> Any:
        cls, initial = self._cls, self._initial()
        entity = cls.__new__(cls) if cls.__new__ is object.__new__ else cls.__new__(cls, context)
        if initial is not _UNSET:
            entity.state = initial
        own: set[int] = set()
        if self._durable and len(own := set(sharing.mutable_parts(initial))) > 1:
            self._unshare(entity, {id(initial)})  # before the constructor can change or keep a part
            own = set(sharing.mutable_parts(initial))
        entity.__init__(*[context] * self.takes_context, **self.arguments)
        if self.strict and not hasattr(entity, "state"):
            raise TypeError(f"a new {cls.__name__} has no state; give each of its fields a "
                            "default, or set self.state in __init__")
        self._is_provided |= getattr(entity, "state", None) is initial
        del initial  # it would count as a holder
        if self._durable and cls.__init__ is not object.__init__:
            self._unshare(entity, own)
        return entity

    def _unshare(self, entity: object, own: set[int]) -> None:
        if aliases.unshare(entity, self.attributes, own):
            _warn_of_copy(self._cls)

    def defaults_vary(self, entity: Any) -> bool:
        try:
            return len({self.codec(entity).pack(self._initial()) for _ in range(4)}) > 1
        except Unwritable:  # only the constructor can make a state
            return False

    def save_may_wait(self, entity: Any) -> bool:
        return False

    @property
    def may_set_initial(self) -> bool:
        """True if a new entity's state may differ from the defaults of its type."""
        return self._default is not _UNSET or self._cls.__init__ is not object.__init__

    @property
    def has_maps(self) -> bool:
        return bool(self._layout)

    def _initial(self) -> Any:
        if self._default is not _UNSET:
            return _UNSET if hasattr(self._default, "__get__") else copy.deepcopy(self._default)
        try:
            return hints.origin(self.declared.hint)()
        except (TypeError, ValueError):  # it needs arguments, which the entity may have
            return _UNSET

    def may_save(self, entity: Any) -> bool:
        return True

    def save(self, entity: Any) -> Any:
        if dict in self._layout:
            adopt(entity, "state")
        return entity.state if self.strict else getattr(entity, "state", NotImplemented)

    def codec(self, entity: Any) -> DeclaredStateCodec:
        if self._codec is None:
            self._codec = DeclaredStateCodec(self.declared, self.strict or self._is_provided)
        return self._codec

    @functools.cached_property
    def _layout(self) -> dict[type, Any]:
        return layout_of(self.declared)

    def patcher(self, entity: Any) -> Patcher | None:
        return Patcher(self.codec(entity), self._layout) if self._layout else None

    def hand_over(self, entity: Any, state: object) -> bytes | None:
        try:
            return self.codec(entity).encode(entity, state)
        except Unwritable as error:
            if self.strict or self._is_provided:
                raise
            LOG.warning("a %s moves without its state (strict_state=True would refuse the move): "
                        "%s", self._cls.__name__, error)
            return None

    def take_over(self, entity: Any, data: bytes) -> Any:
        """Loads into the objects that the constructor saw, if it has kept any of them."""
        state = self.codec(entity).decode(entity, data)
        parts = sharing.mutable_parts(getattr(entity, "state", None))
        if sharing.has_second_holder(parts):
            reusable = set(parts) - aliases.kept_as_defaults(entity)
            parts.clear()
            if not self._durable:  # its initial state may have parts that others use
                reusable &= sharing.owned_by([entity], reusable).keys()
            state = aliases.refill(entity.state, state, reusable, {})
        entity.state = state


def _class_default(cls: type) -> Any:
    default = inspect.getattr_static(cls, "state", _UNSET)
    return _UNSET if type(default) is types.MemberDescriptorType else default


def state_access(cls: type, scope: hints.Names, options: Durability) -> SavedState | DeclaredState:
    if owner := state_owner(cls):
        names = {**hints.names_of(owner, {}), **scope}
        hint = hints.resolve(hints.own_annotations(owner)["state"], names)
        strict = options.strict_state or options.needs_save
        if strict and (hint is Any or hints.origin(hint) is typing.ClassVar):
            raise InvalidArgument(f"the annotation of {cls.__name__}.state gives no type at run "
                                  "time; name a class, and import it outside TYPE_CHECKING")
        if strict or (declared_record(hint) and _class_default(cls) is _UNSET
                      and not hasattr(cls, "__getattr__")):  # which may supply `save`
            place = f"the type of {cls.__name__}.state"
            return DeclaredState(cls, Declaration(hint, names, place), strict, options.durable)
    return SavedState(cls, scope, options)
