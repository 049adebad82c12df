"""Tells a default that is written in the source from one that a clock, chance or setting gave.

Python evaluates a default once, on import, so the value alone cannot show the difference.
"""

from __future__ import annotations

import ast
import collections
import enum
import functools
import linecache
import sys
from collections.abc import Iterator
from typing import Any

_PURE = frozenset({"Decimal", "UUID", "date", "datetime", "time", "timedelta", "bytes", "dict",
                   "float", "frozendict", "frozenset", "int", "list", "set", "str", "tuple"})
_FIELDS = ("field", "Field")
_FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)
_COMPOSED = (ast.Tuple, ast.List, ast.Set, ast.Dict, ast.UnaryOp, ast.BinOp)


def is_constant(owner: Any, name: str, value: object) -> bool:
    """`value` is the default of the field or parameter `name` of a class or function."""
    code, module = getattr(owner, "__code__", None), sys.modules.get(owner.__module__)
    file = code.co_filename if code else getattr(module, "__file__", None) or ""
    lines = linecache.getlines(file, getattr(module, "__dict__", None))
    place = owner.__qualname__.replace(".<locals>", ""), name
    source = _source("".join(lines))
    if written := source.defaults.get(place):
        return all(source.is_literal(one, isinstance(value, enum.Enum)) for one in written)
    return isinstance(value, enum.Enum) or not value


def _callee(call: ast.Call) -> str:
    return ast.unparse(call.func).rpartition(".")[2]


def _written_defaults(node: ast.AST) -> Iterator[tuple[str, ast.expr]]:
    if isinstance(node, _FUNCTIONS):
        given = node.args
        for one, default in (*zip((given.posonlyargs + given.args)[::-1], given.defaults[::-1]),
                             *zip(given.kwonlyargs, given.kw_defaults)):
            if default is not None:
                yield one.arg, default
        return
    for line in getattr(node, "body", ()):
        if isinstance(line, ast.AnnAssign) and (value := line.value):
            values = [value]
            if isinstance(value, ast.Call) and _callee(value) in _FIELDS:
                values = value.args[:1] + [one.value for one in value.keywords
                                           if one.arg == "default"]
            yield from ((ast.unparse(line.target), one) for one in values)


class _Source:
    """Keeps only the defaults of a file, and the values of its names."""

    def __init__(self, tree: ast.AST) -> None:
        self.defaults: dict[tuple[str, str], list[ast.expr]] = collections.defaultdict(list)
        self._names: dict[str, list[ast.expr | None]] = collections.defaultdict(list)
        self._read(tree, "")

    def _read(self, parent: ast.AST, prefix: str) -> None:
        for node in ast.iter_child_nodes(parent):
            if isinstance(node, (ast.ClassDef, *_FUNCTIONS)):
                for name, default in _written_defaults(node):
                    self.defaults[prefix + node.name, name].append(default)
                self._read(node, f"{prefix}{node.name}.")
            elif isinstance(node, (ast.Assign, ast.AnnAssign, ast.AugAssign)):
                # A name that is assigned under a condition may have another value elsewhere.
                plain = isinstance(parent, ast.Module) and not isinstance(node, ast.AugAssign)
                for target in node.targets if isinstance(node, ast.Assign) else [node.target]:
                    if isinstance(target, ast.Name):
                        self._names[target.id].append(node.value if plain else None)
            elif not isinstance(node, ast.expr):
                self._read(node, prefix)

    def is_literal(self, node: ast.AST | None, is_member: bool,
                   through: tuple[str, ...] = ()) -> bool:
        if isinstance(node, ast.Name):
            values = self._names.get(node.id, [])
            return (len(values) == 1 and node.id not in through
                    and self.is_literal(values[0], is_member, (*through, node.id)))
        if isinstance(node, ast.Attribute):  # such as `Stage.OPEN`, but not `settings.STAGE`
            return is_member and ast.unparse(node.value).rpartition(".")[2][:1].isupper()
        if isinstance(node, ast.Call) and _callee(node) in _PURE:
            parts = [*node.args, *(one.value for one in node.keywords)]
            if not parts and _callee(node) == "time":  # the clock of the module `time`
                return False
        elif isinstance(node, _COMPOSED):
            parts = [one for one in ast.iter_child_nodes(node) if isinstance(one, ast.expr)]
        else:
            return isinstance(node, ast.Constant)
        return all(self.is_literal(part, False, through) for part in parts)


@functools.lru_cache(maxsize=32)
def _source(text: str) -> _Source:
    try:
        return _Source(ast.parse(text))
    except (SyntaxError, ValueError):  # the file has changed since it was imported
        return _Source(ast.parse(""))
