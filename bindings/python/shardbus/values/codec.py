"""What states and events share: they are read back and compared before they are stored."""

from __future__ import annotations

import contextlib
import inspect
from collections.abc import Callable
from typing import Any, NamedTuple

from ..error_table import DecodeFailed
from . import compare, hints, variants
from .compare import Difference, Loss
from .convert import converter
from .dict_style import expects_dict
from .packing import UNNAMED, NewKind, OldKindsWriter, Writer, is_new_kind, unpack
from .readers import Rules
from .records import record_of

_PACKING_ERRORS = (TypeError, ValueError, OverflowError, RecursionError, AttributeError)
_MAX_SHOWN_DEPTH = 32


class Unstorable(TypeError):
    """The value would not come back as it is."""


class Unwritable(Unstorable):
    """The value has a part that has no MessagePack form."""


class Declaration(NamedTuple):
    """The annotation that says what to rebuild."""

    hint: Any
    names: hints.Names
    place: str  # for error texts
    function: Any = None
    parameter: str = ""

    @staticmethod
    def of(method: Callable[..., Any], name: str, scope: hints.Names) -> Declaration:
        function = inspect.unwrap(method)
        names = {**getattr(function, "__globals__", {}), **scope}
        place = f"the annotation of the parameter of `{name}`"
        parameters = []
        with contextlib.suppress(ValueError):  # some built-in functions have no signature
            parameters = list(hints.signature(method).parameters.values())
        if function is not method:  # the decorator may supply the first ones
            parameters.sort(key=lambda one: converter(one.annotation, names, Rules()) is None)
        if not parameters:
            return Declaration(Any, names, place)
        hint = hints.resolve(parameters[0].annotation, names)
        function = getattr(function, "__func__", function)  # or its codec would keep one entity
        return Declaration(hint, names, place, function, parameters[0].name)

    def is_used_as_dict(self, hint: Any) -> bool:
        return expects_dict(self.function, self.parameter, hint, self.names)


class Codec:
    what = ""

    def __init__(self, declared: Declaration, strict: bool, skips_unknown: bool = False) -> None:
        self._declared = declared
        self._strict = strict
        self._rules = Rules(stored=True, checked=strict, skips_unknown=skips_unknown)
        self._converter = converter(declared.hint, declared.names, self._rules)
        if self._converter and not strict and declared.is_used_as_dict(declared.hint):
            self._converter = None
        self._naming = Writer(lambda union: True, declared.names)
        # Code that rebuilds its records by hand does not expect their names.
        self._writer = self._naming if self._converter else UNNAMED
        self._named = self._writer.named_in(declared.hint, declared.names)
        # In a rolling upgrade, a worker of 0.2.0 reads this data, and takes no nested `$type`.
        self._compatible = OldKindsWriter(
            lambda union: union.has_map or variants.is_ambiguous(union), declared.names)
        self._always_named = self._named & self._compatible.named_in(declared.hint, declared.names)

    def pack(self, value: object) -> bytes:
        """Does not check that the value comes back."""
        try:
            if not self._strict and (self._converter or self._named):
                with contextlib.suppress(NewKind):
                    return self._compatible.pack(variants.with_names(value, self._always_named))
            if self._named:
                return self._naming.pack(variants.with_names(value, self._named))
            return self._writer.pack(value)
        except _PACKING_ERRORS as error:
            raise Unwritable(_locate(value, self.what, error)) from None

    def restore(self, value: Any) -> Any:
        """Rebuilds the plain form of stored data. Raises DecodeFailed."""
        try:
            return self._rebuild(value)
        except DecodeFailed as error:
            raise DecodeFailed(f"{error.text}; make the class fit the data, or raise `version` "
                               f"and convert the data in upgrade_{self.what}") from None

    def _rebuild(self, value: Any) -> Any:
        if self._converter is None or (value is None and not self._strict):
            return value
        return self._converter(value, self.what)

    def _read_back(self, value: object, data: bytes) -> tuple[Any, list[Difference]]:
        try:
            back = self._rebuild(unpack(data))
            return back, compare.differences(value, back)
        except DecodeFailed as error:
            raise Unstorable(f"the {self.what} cannot be read back: {error.text}; change the "
                             "value or its declared type") from None
        except RecursionError:
            raise Unstorable(f"the {self.what} is nested too deeply; flatten it") from None

    def _may_be_intended(self, found: Difference) -> bool:
        """True if a program for 0.2.0 may expect to get this value in another form."""
        cls = found.old.__class__
        if self._strict or found.loss is Loss.CONTENT:
            return False
        return found.loss is Loss.ATTRIBUTE or not (
            is_new_kind(cls) or (self._converter and record_of(cls)))

    def _refusal(self, found: Difference, root: str = "") -> Unstorable:
        return Unstorable(found.describe(root or self.what, self._declared.place))


def _locate(value: object, place: str, error: Exception) -> str:
    """Follows the parts that cannot be packed, since msgpack does not say where it stopped."""
    parents: list[int] = []
    while id(value) not in parents:
        if len(parents) == _MAX_SHOWN_DEPTH:
            return f"{place} has a part that cannot be stored ({error}); flatten the value"
        parents.append(id(value))
        for form, key, part in compare.parts_of(value):
            try:
                UNNAMED.pack(part)
            except _PACKING_ERRORS as inner:
                value, place, error = part, place + form.format(key), inner
                break
        else:
            return f"{place}: {error}" + ("; use bytes" if isinstance(error, UnicodeError) else "")
    return f"{place} refers to a value that contains it; store an id there instead"
