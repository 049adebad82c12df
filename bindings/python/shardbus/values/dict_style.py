"""Recognises handlers that annotate a parameter with a dataclass but use it as a dict.

Such handlers were written when annotations had no effect, and must keep receiving a dict.
"""

from __future__ import annotations

import ast
import inspect
import typing
from collections.abc import Mapping
from typing import Any

from . import hints
from .records import declared_record

_TAKE_DICTS = frozenset({"dict", "len", "list", "sorted", "json.dump", "json.dumps"})


def source_nodes(function: Any) -> list[ast.AST]:
    """Returns nothing if the source is not available."""
    try:
        source = inspect.getsource(function)
        return list(ast.walk(ast.parse("if 1:\n" + source if source[0].isspace() else source)))
    except (OSError, TypeError, SyntaxError):
        return []


def expects_dict(function: Any, name: str, hint: Any, names: Mapping[str, Any]) -> bool:
    """True if the function does with the parameter, or its items, what the dataclass cannot do."""
    nodes = source_nodes(function)
    members = [member for member in hints.alternatives(hint, names) if member is not type(None)]
    for member in members:
        variables = {name}
        if not declared_record(member) and len(typing.get_args(member)) == 1:
            member = hints.resolve(typing.get_args(member)[0], names)
            variables = {ast.unparse(node.target) for node in nodes
                         if isinstance(node, (ast.For, ast.comprehension))
                         and ast.unparse(node.iter) == name}
        if record := declared_record(member):
            supported = {*dir(record.cls), *record.fields}
            if len(members) > 1:  # as in `Item | list[Item]`, where the list is iterated
                supported.add("__iter__")
            if _used_as_dict(nodes, variables, supported):
                return True
    return False


def _used_as_dict(nodes: list[ast.AST], variables: set[str], supported: set[str]) -> bool:
    if supported & {"__len__", "__contains__", "__getitem__"}:
        supported = supported | {"__iter__"}  # stands for any use as a container
    # After `item = asdict(item)`, uses of the name say nothing about the argument.
    last_line = min((node.end_lineno or node.lineno for node in nodes
                     if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) in variables),
                    default=float("inf"))
    return any(isinstance(value, ast.Name) and value.id in variables and value.lineno <= last_line
               and needed not in supported
               for node in nodes for value, needed in _dict_uses(node))


def _takes_dict(call: ast.Call) -> bool:
    name = ast.unparse(call.func)
    has_encoder = any(keyword.arg in ("default", "cls") for keyword in call.keywords)
    return name.endswith(".from_dict") or (name in _TAKE_DICTS and not has_encoder)


def _dict_uses(node: ast.AST) -> list[tuple[ast.AST, str]]:
    """Returns the operands that `node` treats as dicts, each with the method that this needs."""
    if isinstance(node, ast.Subscript):
        return [(node.value, "__getitem__")]
    if isinstance(node, ast.keyword) and node.arg is None:
        return [(node.value, "keys")]
    if isinstance(node, ast.Dict):
        return [(node.values[index], "keys") for index, key in enumerate(node.keys) if key is None]
    if isinstance(node, (ast.For, ast.comprehension)):
        return [(node.iter, "__iter__")]
    if isinstance(node, ast.Compare) and isinstance(node.ops[0], (ast.In, ast.NotIn)):
        return [(node.comparators[0], "__iter__")]
    if isinstance(node, ast.Call) and _takes_dict(node):
        return [(value, "__iter__") for value in node.args[:1]]
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute):
        return [(node.func.value, node.func.attr)] if hasattr(dict, node.func.attr) else []
    return []
