"""Finds where a value that was read back differs from the original, in content or type."""

from __future__ import annotations

import collections
import enum
import functools
import gc
import itertools
import reprlib
from collections.abc import Iterable
from datetime import datetime, time
from decimal import Decimal
from types import CodeType, FunctionType, MemberDescriptorType
from typing import Any, NamedTuple

import msgpack

from .map import Map
from .packing import UNNAMED
from .records import Record, record_of
from .scalars import scalar_of, zone_of

ATOMS = frozenset({type(None), bool, int, float, str, bytes})
MAPPINGS = (dict, frozendict)
SEQUENCES = (list, tuple, collections.deque)
_CONTAINERS = (dict, *SEQUENCES, set, frozenset, frozendict)
_PLAIN = ATOMS | {list, dict}
_ABSENT = object()
_MANY_ROWS = 32

Path = tuple[Any, ...]  # empty, or the parent's path, the format of a step, and its key


class Loss(enum.Enum):
    TYPE = enum.auto()
    SETTING = enum.auto()  # the factory of a defaultdict, or the limit of a deque
    ATTRIBUTE = enum.auto()  # of a record, and not one of its fields
    CONTENT = enum.auto()


class Difference(NamedTuple):
    loss: Loss
    path: Path
    old: Any
    new: Any

    def describe(self, root: str, declaration: str) -> str:
        place, old, new = place_of(root, self.path), type(self.old), type(self.new)
        if self.loss is Loss.TYPE:
            hint = "; a handler's parameter becomes an enum with `validate=True`"
            return (f"{place} has the type {old.__qualname__}, but would come back as "
                    f"{new.__qualname__}; declare its exact type in {declaration}, or store a "
                    f"value of the type {new.__qualname__}"
                    + (hint if issubclass(new, enum.Enum) else ""))
        if self.loss is Loss.SETTING:
            setting = "maxlen" if old is collections.deque else "default_factory"
            return (f"{place} would lose its {setting}; make it a field whose default has the "
                    "same one")
        if self.loss is Loss.ATTRIBUTE:
            return f"{place} is not a field, so it would be lost; declare it as a field"
        remedy = ("use datetime.timezone, or zoneinfo with a date" if old in (datetime, time) else
                  "its class must not change a value that it is constructed with")
        return (f"{place} is {reprlib.repr(self.old)}, but would come back as "
                f"{reprlib.repr(self.new)}; {remedy}")


def place_of(root: str, path: Path) -> str:
    steps = []
    while path:
        path, form, key = path
        steps.append(form.format(key))
    return root + "".join(reversed(steps))


def is_plain(value: object) -> bool:
    """True if msgpack alone gives the value back. It must have no cycle."""
    level = [value]
    while level:
        if not _PLAIN.issuperset(map(type, level)):
            return False
        level = gc.get_referents(*level)  # the items of all lists and dicts, without a Python loop
    return True


def parts_of(value: Any) -> Iterable[tuple[str, Any, Any]]:
    """Returns the format of the step, the key and the value of each part."""
    if record := record_of(value.__class__):
        return ((".{}", name, getattr(value, name, None)) for name in record.fields)
    if isinstance(value, MAPPINGS):
        return (("[{!r}]", pair[0], part) for pair in value.items() for part in pair)
    if isinstance(value, (*SEQUENCES, set, frozenset)):
        return (("[{}]", index, item) for index, item in enumerate(value))
    return ()


def differences(old: object, new: object) -> list[Difference]:
    comparison = _Comparison()
    comparison.compare(old, new, ())
    return comparison.found


def attributes_of(value: object) -> dict[str, Any]:
    slots = {name: getattr(value, name) for base in type(value).__mro__
             if "__slots__" in vars(base) for name, member in vars(base).items()
             if type(member) is MemberDescriptorType and hasattr(value, name)}
    return {**getattr(value, "__dict__", {}), **slots}


def setting_of(value: Any) -> object:
    return value.maxlen if isinstance(value, collections.deque) else _recipe(value.default_factory)


def _recipe(factory: Any) -> object:
    """Is equal for two factories that are written alike. Calling one could have effects."""
    if isinstance(factory, functools.partial):
        return [*map(_recipe, (factory.func, *factory.args))], factory.keywords
    if isinstance(factory, FunctionType):
        return _recipe(factory.__code__), factory.__closure__, factory.__defaults__
    if isinstance(factory, CodeType):
        return factory.co_code, factory.co_names, [*map(_recipe, factory.co_consts)]
    return None if factory is None else (type(factory), factory)


def _same_scalar(old: Any, new: Any) -> bool:
    if isinstance(old, Decimal):
        return not old.compare_total(new)
    if isinstance(old, (datetime, time)) and (
            zone_of(old) != zone_of(new) or old.utcoffset() != new.utcoffset()):
        return False
    return bool(old == new or (old != old and new != new))


def _same_atoms(old: Iterable[Any], new: Iterable[Any]) -> bool:
    types = list(map(type, old))
    return ATOMS.issuperset(types) and types == list(map(type, new)) and list(old) == list(new)


def _same_rows(old: Iterable[Any], new: Iterable[Any]) -> bool:
    """True for two tables of equal atoms, in which one row stands for all."""
    cells = itertools.chain.from_iterable
    return (all(set(map(type, rows)) in ({tuple}, {list}) for rows in (old, new))
            and list(map(len, old)) == list(map(len, new))
            and _same_atoms(list(cells(old)), list(cells(new))))


def _rank(item: object) -> tuple[Any, ...]:
    """Orders the items of a set, including those that differ only in the class of a part."""
    form, parts = UNNAMED.pack(item), [_rank(part) for _, _, part in parts_of(item)]
    return form, type(item).__qualname__, sorted(parts) if isinstance(item, frozenset) else parts


class _Comparison:
    def __init__(self) -> None:
        self.found: list[Difference] = []
        self._entered: set[tuple[int, int]] = set()  # attributes that are not stored may loop

    def compare(self, old: Any, new: Any, path: Path) -> None:
        cls: Any = type(old)
        if old is new:
            return
        if cls is not type(new) and {cls, type(new)} != {dict, Map}:
            self._add(Loss.TYPE, path, old, new)
            self._across_types(old, new, path)
        elif record := record_of(cls):
            self._record(record, old, new, path)
        elif cls in ATOMS or scalar_of(cls) or isinstance(
                old, (enum.Enum, bytearray, msgpack.Timestamp)):
            if not _same_scalar(old, new):
                self._add(Loss.CONTENT, path, old, new)
        elif isinstance(old, _CONTAINERS):
            if cls in (collections.defaultdict, collections.deque) and (
                    setting_of(old) != setting_of(new)):
                self._add(Loss.SETTING, path, old, new)
            self._container(old, new, path)
            if getattr(old, "__dict__", None):
                self._hidden(vars(old), vars(new), path)
        elif hasattr(old, "__dict__"):
            self._shared_attributes(old, new, path)
        elif cls.__eq__ is not object.__eq__ and not callable(old) and (old == new) is False:
            self._add(Loss.CONTENT, path, old, new)
        elif cls.__eq__ is object.__eq__:
            self._shared_attributes(old, new, path)

    def _shared_attributes(self, old: object, new: object, path: Path) -> None:
        if type(new) in _PLAIN:
            return
        before, after = attributes_of(old), attributes_of(new)
        if before and after and self._enter(old, new):
            for name in before.keys() & after.keys():
                self.compare(before[name], after[name], (path, ".{}", name))

    def _add(self, loss: Loss, path: Path, old: Any, new: Any) -> None:
        self.found.append(Difference(loss, path, old, new))

    def _enter(self, old: object, new: object) -> bool:
        count = len(self._entered)
        self._entered.add((id(old), id(new)))
        return len(self._entered) > count

    def _items(self, form: str, items: Iterable[tuple[Any, Any, Any]], path: Path) -> None:
        for key, old, new in items:
            if old is not new and not (type(old) is type(new) in ATOMS and old == new):
                self.compare(old, new, (path, form, key))

    def _record(self, record: Record, old: Any, new: Any, path: Path) -> None:
        for name in record.fields:
            one, other = getattr(old, name), getattr(new, name)
            if one is not other and not (type(one) is type(other) in ATOMS and one == other):
                self.compare(one, other, (path, ".{}", name))
        if record.is_open:
            self.compare(old.model_extra, new.model_extra, path)
        if (hidden := record.hidden(old)) and self._enter(old, new):
            self._hidden(hidden, {name: getattr(new, name, _ABSENT) for name in hidden}, path)

    def _hidden(self, old: dict[str, Any], new: dict[str, Any], path: Path) -> None:
        for name, item in old.items():
            count = len(self.found)
            self.compare(item, new.get(name, _ABSENT), path)
            if len(self.found) > count:
                self.found[count:] = [Difference(Loss.ATTRIBUTE, (path, ".{}", name), item, None)]

    def _container(self, old: Any, new: Any, path: Path) -> None:
        if len(old) != len(new):
            self._add(Loss.CONTENT, path, old, new)
        if isinstance(old, MAPPINGS):
            if not _same_atoms(old, new):
                if old.keys() == new.keys():  # a constructor may have sorted them
                    keys = {key: key for key in new}
                    new = {keys[key]: new[key] for key in old}
                self._items("[{!r}]", zip(old, old, new), path)
            if not _same_atoms(old.values(), new.values()):
                self._items("[{!r}]", zip(old, old.values(), new.values()), path)
        elif isinstance(old, SEQUENCES) and isinstance(new, SEQUENCES):
            if len(old) > _MANY_ROWS and _same_rows(old, new):
                self.compare(old[0], new[0], (path, "[{}]", 0))
            elif not _same_atoms(old, new):
                # In a trial, a `load` that appends leaves its items at the end.
                tail = itertools.islice(new, max(len(new) - len(old), 0), None)
                self._items("[{}]", zip(itertools.count(), old, tail), path)
        elif not ({*map(type, old), *map(type, new)} in ({str}, {int}) and set(old) == set(new)):
            self._unordered(old, new, path)

    def _unordered(self, old: Any, new: Any, path: Path) -> None:
        try:
            pairs = zip(itertools.count(), sorted(old, key=_rank), sorted(new, key=_rank))
        except TypeError:  # a set of other objects, in an attribute that is not stored
            return
        self._items("[{}]", pairs, path)

    def _across_types(self, old: Any, new: Any, path: Path) -> None:
        """Code that rebuilds the outer value may still lose what is in it."""
        if (record := record_of(old.__class__)) and isinstance(new, dict):
            fields = record.values(old).items()
            self._items(".{}", ((key, one, new[key]) for key, one in fields if key in new), path)
            self._hidden(record.hidden(old), {}, path)
        elif isinstance(old, MAPPINGS) and record_of(new.__class__):
            for key, one in old.items():
                self.found += [found._replace(path=(path, "[{!r}]", key))
                               for found in differences(one, getattr(new, str(key), one))
                               if found.loss is Loss.TYPE]
        elif any(isinstance(old, kind) and isinstance(new, kind)
                 for kind in (MAPPINGS, (*SEQUENCES, set, frozenset))):
            self._container(old, new, path)
        else:
            self._shared_attributes(old, new, path)
