"""Parses Python source on any thread."""

from __future__ import annotations

import ast
import contextlib

_REPEATS = 100


def parse(source: str, mode: str = "exec") -> ast.AST:
    """Like `ast.parse`, which raises `SystemError` in CPython 3.11 when two calls overlap.

    A lock would not cover the program's own calls, such as those that format a traceback.
    """
    for _ in range(_REPEATS):
        with contextlib.suppress(SystemError):
            return ast.parse(source, mode=mode)
    return ast.parse(source, mode=mode)
