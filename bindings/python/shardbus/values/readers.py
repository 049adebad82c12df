"""Functions that each rebuild one kind of value from its plain form."""

from __future__ import annotations

import functools
import logging
import re
import reprlib
from collections.abc import Callable, Collection, Iterable
from decimal import Decimal
from typing import Any, NamedTuple

from ..errors import Refusal, ShardbusError
from .map import Omitted
from .packing import UNNAMED
from .records import CLASS_KEY, Record
from .scalars import SCALARS, Inexact, Scalar

LOG = logging.getLogger("shardbus")

Reader = Callable[[Any], Any]  # raises Mismatch


class Rules(NamedTuple):
    stored: bool = False  # nothing may be rounded or guessed
    checked: bool = False  # plain values must fit their annotations too
    new_handler: bool = False  # for a parameter in a class that 0.2.0 could not run
    skips_unknown: bool = False  # a record drops undeclared fields, and a time its nanoseconds
    text_keys: bool = False  # integer keys were stored as JSON, and so are text

    def mismatch(self, value: Any, wanted: str) -> Mismatch:
        link = ", but the class declares" if self.stored else "; send"
        return Mismatch(f" is {reprlib.repr(value)}{link} {wanted}")


class Mismatch(Exception):
    """Has a text for each alternative that was tried. Their paths grow on the way out."""

    def within(self, step: str) -> Mismatch:
        return Mismatch(*(step + text for text in self.args))


def unchanged(value: Any) -> Any:
    return value


def _construct(make: Callable[..., Any], *arguments: Any) -> Any:
    try:
        return make(*arguments)
    except (ValueError, TypeError, ArithmeticError, AssertionError, ShardbusError,
            Refusal) as error:
        raise Mismatch(f": {error}") from error
    except Exception as error:  # no verdict on the value, and its text may hold a secret
        LOG.warning("a constructor failed while a value was decoded", exc_info=True)
        raise Mismatch(f": {type(error).__name__}; see the log of the receiver") from error


def _each(read: Reader, items: Iterable[Any], keys: Iterable[Any]) -> Iterable[Any]:
    if read is unchanged or (isinstance(read, Plain) and read.forms.issuperset(map(type, items))):
        return items
    done = []
    try:
        for item in items:
            done.append(read(item))
    except Mismatch as error:
        raise error.within(f"[{list(keys)[len(done)]!r}]") from None
    return done


class Plain:
    def __init__(self, rules: Rules, wanted: str, *forms: type) -> None:
        self._rules, self._wanted = rules, wanted
        self.forms = frozenset(forms)

    def __call__(self, value: Any) -> Any:
        if type(value) not in self.forms:
            raise self._rules.mismatch(value, self._wanted)
        return value


def scalar(rules: Rules, kind: Scalar, value: Any) -> Any:
    if type(value) in kind.forms:
        try:
            rounds = rules.skips_unknown and kind is not SCALARS[Decimal]
            made = kind.read(value, rules.stored and not rounds)
            if rules.new_handler and isinstance(made, Decimal) and not made.is_finite():
                raise rules.mismatch(value, "a finite decimal such as '12.50'")
            return made
        except Inexact as error:
            raise Mismatch(f": {error}") from None
        except (ValueError, ArithmeticError):
            if not rules.stored:
                raise rules.mismatch(value, kind.wanted) from None
    if rules.checked or (rules.new_handler and value is not None):
        raise rules.mismatch(value, kind.wanted)
    return value  # 0.2.0 ignored this annotation, so a program may use it for another form


def number_or(read: Reader, is_number: Callable[[int], bool], value: Any) -> Any:
    return value if type(value) is int and is_number(value) else read(value)


def literal(rules: Rules, options: dict[bytes, Any], value: Any) -> Any:
    packed = UNNAMED.pack(value)
    if rules.checked and packed not in options:
        raise rules.mismatch(value, " or ".join(map(repr, options.values())))
    return options.get(packed, value)


def member(rules: Rules, cls: Any, value: Any) -> Any:
    try:
        found = _construct(cls, value)
    except Mismatch:
        for found in cls:  # its value may be a tuple or Decimal, which has another plain form
            if _construct(UNNAMED.pack, found) == UNNAMED.pack(value):
                return found
        raise
    # Python takes True for 1, and `_missing_` may take anything.
    if (rules.checked and (type(found._value_) is not type(value) or found._value_ != value)
            and (rules.stored or isinstance(value, (bool, float)))
            and UNNAMED.pack(found) != UNNAMED.pack(value)):
        raise rules.mismatch(value, f"a value of {cls.__name__}")
    return found


def collection(rules: Rules, make: Reader, read: Reader, value: Any) -> Any:
    if not isinstance(value, (list, tuple)):
        raise rules.mismatch(value, "a list")
    made = _construct(make, _each(read, value, range(len(value))))
    if len(made) != len(value) and (rules.checked or not isinstance(made, (set, frozenset))):
        raise Mismatch(f": the {type(made).__name__} would keep {len(made)} of {len(value)} items")
    return made


def fixed_tuple(rules: Rules, cls: Any, reads: list[Reader], value: Any) -> Any:
    items = []
    least = len(reads) - len(getattr(cls, "_field_defaults", ()))
    if not isinstance(value, (list, tuple)) or not least <= len(value) <= len(reads):
        if cls is not tuple and not rules.checked:  # 0.2.0 ignored a NamedTuple annotation
            return value
        raise rules.mismatch(value, f"a list of {len(reads)} items")
    try:
        for read, item in zip(reads, value):
            items.append(read(item))
    except Mismatch as error:
        raise error.within(f"[{len(items)}]") from None
    return tuple(items) if cls is tuple else _construct(cls, *items)


def integer_key(read: Reader, key: Any) -> Any:
    is_integer = isinstance(key, str) and re.fullmatch("0|-?[1-9][0-9]{0,19}", key)
    return read(int(key) if is_integer else key)


def mapping(rules: Rules, make: Reader, keys: Reader, items: Reader, value: Any) -> Any:
    if not isinstance(value, dict):
        if type(value) is Omitted:
            return value
        raise rules.mismatch(value, "a map")
    old = value.values()
    new_keys, new = _each(keys, value, value), _each(items, old, value)
    made = value if new_keys is value and new is old else _construct(dict, zip(new_keys, new))
    if len(made) != len(value):
        raise Mismatch(": two of its keys would become the same key")
    return make(made)


def _fields(parts: dict[str, Reader], value: dict[Any, Any]) -> dict[Any, Any]:
    fields = dict(value)
    try:
        for name, read in parts.items():
            if name in fields:
                fields[name] = read(fields[name])
    except Mismatch as error:
        raise error.within(f".{name}") from None
    return fields


def _check_names(cls: type, known: Collection[str], required: Iterable[str], value: Any) -> None:
    for name in value:
        if name not in known:
            raise Mismatch(f": {cls.__name__} has no field {name!r}; "
                           f"its fields are {', '.join(known)}")
    for name in sorted(required):
        if name not in value:
            raise Mismatch(f": {cls.__name__} is missing the field {name!r}, which has no default")


def typed_dict(rules: Rules, cls: type, required: set[str], parts: dict[str, Reader],
               value: Any) -> Any:
    if rules.checked:
        if not isinstance(value, dict):
            raise rules.mismatch(value, f"a map with the fields of {cls.__name__}")
        _check_names(cls, parts, required, value)
    return _fields(parts, value) if isinstance(value, dict) else value


class RecordReader:
    def __init__(self, rules: Rules, record: Record,
                 parts: Callable[[], dict[str, Reader]]) -> None:
        self._rules = rules
        self.record = record
        self._parts = functools.cache(parts)  # on first use, because a record may contain itself

    def __call__(self, value: Any) -> Any:
        record, rules = self.record, self._rules
        if not isinstance(value, dict):
            raise rules.mismatch(value, f"a map with the fields of {record.cls.__name__}")
        if value.keys() != record.fields.keys():
            value = dict(value)
            if (name := value.pop(CLASS_KEY, record.name)) != record.name:
                raise rules.mismatch(name, repr(record.name)).within(f".{CLASS_KEY}")
            if rules.skips_unknown and not record.validates:
                value = {key: item for key, item in value.items() if key in record.fields}
            if record.validates and not rules.stored:
                value = {record.aliases.get(key, key): item for key, item in value.items()}
            else:
                known = value if record.is_open else record.fields
                _check_names(record.cls, known, record.required, value)
        return _construct(record.build, _fields(self._parts(), value), rules.stored)


class UnionReader:
    """`plain` has the classes of the members that need no conversion."""

    def __init__(self, rules: Rules, plain: list[Any], parts: list[Reader]) -> None:
        self._rules, self._plain, self._parts = rules, plain, parts
        self._records = [part for part in parts if isinstance(part, RecordReader)]
        self._takes_others = not rules.checked and any(cls is not type(None) for cls in plain)
        self._has_warned = False

    def __call__(self, value: Any) -> Any:
        is_map = isinstance(value, dict)
        if is_map and CLASS_KEY in value:
            if named := [part for part in self._records if part.record.name == value[CLASS_KEY]]:
                return self._only_fit(named, value)
        if type(value) in self._plain or Any in self._plain:
            return value
        if is_map and self._rules.checked and len(self._records) > 1:
            return self._only_fit(self._parts, value)
        if is_map and len(self._records) > 1:
            exact = [part for part in self._records if part.record.fields.keys() == value.keys()]
            if not self._rules.stored:  # a model checks its tags only in a message
                exact = [part for part in exact
                         if all(value[name] in tags for name, tags in part.record.tags.items())]
            if len(exact) > 1:
                self._warn_of_first_fit(exact)
            elif exact and self._rules.stored:
                # A member that was added since the write must not take another's data.
                return self._only_fit(exact, value)
        failures: list[str] = []
        passes = self._takes_others and not is_map
        for part in self._parts:
            try:
                if (made := part(value)) is not value:
                    return made
                passes = True
            except Mismatch as error:
                failures += error.args
        if not passes:
            raise Mismatch(*failures)
        return value

    def _warn_of_first_fit(self, parts: list[RecordReader]) -> None:
        """0.2.0 stored only the first of such members, and a sender may not know of the union."""
        if not self._has_warned:
            self._has_warned = True
            origin, remedy = (
                ("stored", "keep the oldest member of the union first") if self._rules.stored
                else ("received", "mark the sender's classes with @shardbus.variant"))
            LOG.warning("a %s record without %r has the fields of %s, and is read as the first "
                        "that fits; %s", origin, CLASS_KEY,
                        " and ".join(part.record.name for part in parts), remedy)

    def _only_fit(self, parts: Iterable[Reader], value: dict[Any, Any]) -> Any:
        fits, complete = [], []
        failures: list[str] = []
        for part in parts:
            try:
                fits.append(part(value))
            except Mismatch as error:
                failures += error.args
                continue
            if not isinstance(part, RecordReader) or part.record.fields.keys() <= value.keys():
                complete.append(fits[-1])
        fits = [fit for fit in fits if isinstance(fit, (dict, frozendict))][:1] or complete or fits
        if len(fits) > 1:
            raise Mismatch(f" fits {' and '.join(type(fit).__qualname__ for fit in fits)}; it "
                           f"needs a distinct name under {CLASS_KEY!r}, see shardbus.variant")
        if not fits:
            raise Mismatch(*failures)
        return fits[0]
