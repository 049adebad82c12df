"""Reads annotations, including those that name something that only type checkers import."""

from __future__ import annotations

import annotationlib
import ast
import collections
import inspect
import sys
import typing
from collections import abc
from collections.abc import Callable, Mapping
from typing import Any

from .map import Map

Names = Mapping[str, Any]  # what string annotations may refer to

# By annotation, the class that is built for it.
MAPS: dict[Any, type] = {
    **dict.fromkeys((abc.Mapping, abc.MutableMapping), dict),
    **{cls: cls for cls in (dict, frozendict, Map, collections.OrderedDict,
                            collections.Counter, collections.defaultdict)}}
COLLECTIONS: dict[Any, type] = {
    **dict.fromkeys((abc.Sequence, abc.MutableSequence, abc.Collection, abc.Iterable), list),
    **dict.fromkeys((abc.Set, abc.MutableSet), set),
    **{cls: cls for cls in (list, tuple, set, frozenset, collections.deque)}}
_QUALIFIERS = ("Final", "Required", "NotRequired", "ReadOnly")


def own_annotations(cls: type) -> dict[str, Any]:
    return annotationlib.get_annotations(cls, format=annotationlib.Format.FORWARDREF)


def signature(function: Callable[..., Any], follow_wrapped: bool = True) -> inspect.Signature:
    return inspect.signature(function, follow_wrapped=follow_wrapped,
                             annotation_format=annotationlib.Format.FORWARDREF)


def classes_in(namespace: Names) -> dict[str, type]:
    """Returns the entries of a namespace that string annotations may need."""
    return {name: value for name, value in namespace.items() if isinstance(value, type)}


def names_of(cls: type, outer: Names) -> Names:
    """Returns what the annotations in the body of a class can refer to."""
    module = getattr(sys.modules.get(cls.__module__), "__dict__", {})
    variables = {one.__name__: one for one in getattr(cls, "__type_params__", ())}
    return {**outer, **module, **variables, **classes_in(vars(cls)), cls.__name__: cls}


def origin(hint: Any) -> Any:
    return typing.get_origin(hint) or hint


def class_of(hint: Any) -> Any:
    """Returns None unless the annotation is a class. An annotation need not be hashable."""
    return origin(hint) if isinstance(origin(hint), type) else None


def is_typed_dict(hint: Any) -> bool:
    return hasattr(class_of(hint), "__required_keys__")


def fields_of(cls: type) -> dict[str, Any]:
    """Returns the annotations of a TypedDict or NamedTuple."""
    return {name: hint for base in reversed(cls.__mro__)
            for name, hint in own_annotations(base).items()}


def required_keys(cls: Any) -> set[str]:
    """`__required_keys__` of a TypedDict does not see into string annotations."""
    declared = fields_of(cls)
    return {key for key in cls.__required_keys__ if "NotRequired[" not in str(declared[key])}


def is_map(hint: Any) -> bool:
    return class_of(hint) in MAPS or is_typed_dict(hint)


class _UnionSyntax(ast.NodeTransformer):
    """Rewrites `A | B`, which cannot be evaluated if a member is a string."""

    def visit_BinOp(self, node: ast.BinOp) -> ast.AST:
        if not isinstance(node.op, ast.BitOr):
            return node
        members = ast.Tuple([self.visit(node.left), self.visit(node.right)], ast.Load())
        return ast.Subscript(ast.Name("_shardbus_union", ast.Load()), members, ast.Load())


def resolve(hint: Any, names: Names) -> Any:
    """Evaluates a string annotation and strips wrappers. An undefined name gives `Any`."""
    for _ in range(16):  # aliases may be circular
        wrapper = typing.get_origin(hint)
        if isinstance(hint, typing.ForwardRef):
            hint = hint.__forward_arg__
        elif isinstance(hint, str):
            try:
                source = ast.unparse(_UnionSyntax().visit(ast.parse(hint.strip(), mode="eval")))
                hint = eval(source, {"_shardbus_union": typing.Union}, names)
            except Exception:
                return Any
        elif wrapper is typing.Annotated or getattr(wrapper, "_name", "") in _QUALIFIERS:
            hint = typing.get_args(hint)[0]
        elif hasattr(hint, "__supertype__"):  # NewType
            hint = hint.__supertype__
        elif type(origin(hint)).__name__ == "TypeAliasType":
            try:
                hint = substitute(hint.__value__, hint)
            except NameError:
                return Any
        else:
            return hint
    return Any


def substitute(hint: Any, generic: Any) -> Any:
    """Gives the type variables in `hint` the values that they have in, say, `Box[int]`."""
    values = dict(zip(getattr(origin(generic), "__parameters__", ()), typing.get_args(generic)))
    if isinstance(hint, typing.TypeVar):
        return values.get(hint, hint)
    if values and typing.get_origin(hint) and getattr(hint, "__parameters__", ()):
        return hint[tuple(values.get(variable, variable) for variable in hint.__parameters__)]
    return hint


def alternatives(hint: Any, names: Names, parents: tuple[Any, ...] = ()) -> list[Any]:
    """Returns the members of a union, or the annotation alone."""
    hint = resolve(hint, names)
    if typing.get_origin(hint) is not typing.Union or hint in parents:
        return [hint]
    return [one for member in typing.get_args(hint)
            for one in alternatives(member, names, (*parents, hint))]


def scope_of(cls: type) -> Names:
    """Returns the local and nested classes that the annotations of a hosted class may name."""
    scope = dict(getattr(cls, "__shardbus_scope__", {}))
    for base in reversed(cls.__mro__):
        scope.update(classes_in(vars(base)))
    return scope
