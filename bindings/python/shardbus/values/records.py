"""Gives dataclasses and Pydantic models one interface. Pydantic is never imported here."""

from __future__ import annotations

import abc
import dataclasses
import functools
import sys
import types
import typing
from typing import Any

from . import hints

CLASS_KEY = "$type"
NAME_ATTRIBUTE = "__shardbus_variant__"


class Record(abc.ABC):
    validates = False  # the class judges messages itself
    is_open = False  # it keeps fields that it does not declare

    def __init__(self, cls: Any, fields: dict[str, Any], required: set[str]) -> None:
        self.cls = cls
        self.fields = fields  # each has `default` and `default_factory`
        self.required = required
        self.aliases: dict[str, str] = {}
        self.tags: dict[str, tuple[Any, ...]] = {}  # the only values that the class lets these have
        self.always_named = NAME_ATTRIBUTE in vars(cls)
        self.name: str = vars(cls).get(NAME_ATTRIBUTE, cls.__name__)
        members = {name: item for base in cls.__mro__ for name, item in vars(base).items()}
        self._slots = [name for name, item in members.items()
                       if type(item) is types.MemberDescriptorType
                       and name not in fields and not name.startswith("__")]
        self._known = {"__orig_class__", *fields, *(
            name for name, item in members.items() if type(item) is functools.cached_property)}

    def values(self, value: Any) -> dict[str, Any]:
        return {name: getattr(value, name) for name in self.fields}

    def given_values(self, value: Any) -> dict[str, Any]:
        """Leaves out the fields that were never set, if the class tells them from the others."""
        return self.values(value)

    def hidden(self, value: Any) -> dict[str, Any]:
        """Returns the attributes that are not written, other than caches."""
        attributes = getattr(value, "__dict__", {})
        if not self._slots and self._known.issuperset(attributes):
            return {}
        return {name: getattr(value, name) for name in (*attributes, *self._slots)
                if name not in self._known and hasattr(value, name)}

    @abc.abstractmethod
    def annotation(self, name: str, outer: hints.Names) -> tuple[Any, hints.Names]:
        """Returns the type of a field, and the names that its parts may refer to."""

    @abc.abstractmethod
    def keeps_default(self, name: str) -> bool:
        """False if the class's own code may give a field another value than its default."""

    @abc.abstractmethod
    def build(self, fields: dict[str, Any], stored: bool) -> Any: ...


class _Dataclass(Record):
    def __init__(self, cls: type) -> None:
        fields = {field.name: field for field in dataclasses.fields(cls)}
        super().__init__(cls, fields, {
            name for name, field in fields.items()
            if field.init and field.default is field.default_factory is dataclasses.MISSING})
        self._later = [name for name, field in fields.items() if not field.init]

    def annotation(self, name: str, outer: hints.Names) -> tuple[Any, hints.Names]:
        field = self.fields[name]
        owner = next(base for base in reversed(self.cls.__mro__)
                     if vars(base).get("__dataclass_fields__", {}).get(name) is field)
        names = hints.names_of(owner, outer)
        return hints.resolve(field.type, names), names

    def keeps_default(self, name: str) -> bool:
        code = getattr(self.cls.__init__, "__code__", None)
        generated = getattr(code, "co_filename", "") == "<string>"
        return generated and not (name in self._later and hasattr(self.cls, "__post_init__"))

    def build(self, fields: dict[str, Any], stored: bool) -> Any:
        if not self._later:
            return self.cls(**fields)
        later = {name: fields.pop(name) for name in self._later if name in fields}
        made = self.cls(**fields)
        for name, item in later.items():
            object.__setattr__(made, name, item)
        return made


class _Model(Record):
    """Uses the attributes, since aliases, serializers and `exclude` are meant for JSON."""

    validates = True

    def __init__(self, cls: Any) -> None:
        fields = dict(cls.model_fields)
        super().__init__(cls, fields, {name for name in fields if fields[name].is_required()})
        self.is_open = cls.model_config.get("extra") == "allow"
        self.aliases = {field.alias: name for name, field in fields.items()
                        if field.alias and field.alias not in fields}
        self.tags = {name: typing.get_args(field.annotation) for name, field in fields.items()
                     if typing.get_origin(field.annotation) is typing.Literal}
        aliased = any(field.validation_alias for field in fields.values())
        self._options = {"by_name": True} if aliased else {}  # which needs Pydantic 2.11

    def values(self, value: Any) -> dict[str, Any]:
        return {**(value.__pydantic_extra__ or {}), **super().values(value)}

    def given_values(self, value: Any) -> dict[str, Any]:
        given = value.model_fields_set
        return {name: item for name, item in self.values(value).items()
                if name in given or name not in self.fields or not self._is_implied(name, item)}

    def _is_implied(self, name: str, item: Any) -> bool:
        """False for a value that was drawn or changed in place, and for the tag of a union."""
        field = self.fields[name]
        if field.default_factory is None:
            is_tag = len(self.tags.get(name, ())) == 1
            return not is_tag and type(item) is type(field.default) and bool(item == field.default)
        if field.default_factory is type(item) and (record := record_of(item.__class__)):
            return not record.given_values(item)
        return field.default_factory in (list, tuple, dict, frozendict, set, frozenset) and not item

    def hidden(self, value: Any) -> dict[str, Any]:
        return {**super().hidden(value), **(value.__pydantic_private__ or {})}

    def annotation(self, name: str, outer: hints.Names) -> tuple[Any, hints.Names]:
        names = hints.names_of(self.cls, outer)
        return hints.resolve(self.cls.model_fields[name].annotation, names), names

    def keeps_default(self, name: str) -> bool:
        return not self.cls.model_config.get("use_enum_values")  # only then do validators run

    def build(self, fields: dict[str, Any], stored: bool) -> Any:
        # A validator that ran again could change a stored value, as by hashing it twice.
        if stored and not self.cls.model_config.get("use_enum_values"):
            return self.cls.model_construct(**fields)
        if self.cls.__pydantic_root_model__:
            return self.cls(**fields)
        return self.cls.model_validate(fields, **self._options)


@functools.lru_cache(maxsize=4096)
def record_of(cls: Any) -> Record | None:
    if dataclasses.is_dataclass(cls) and isinstance(cls, type):
        return _Dataclass(cls)
    model = getattr(sys.modules.get("pydantic.main"), "BaseModel", None)
    if model in getattr(cls, "__mro__", ()) and hasattr(model, "model_construct"):
        return _Model(cls)
    return None


def declared_record(hint: Any) -> Record | None:
    return record_of(hints.class_of(hint))
