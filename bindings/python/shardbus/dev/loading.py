"""Imports the user's file and finds its entity classes."""

from __future__ import annotations

import importlib
import importlib.util
import logging
import os
import re
import sys
from collections.abc import Callable, Sequence
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

from ..error_table import InvalidArgument
from ..marks import marks_in

LOG = logging.getLogger("shardbus")
_LIBRARIES = (f"{Path(os.__file__).parent}/", f"{Path(__file__).parents[1]}/", "<")


def is_local(path: str) -> bool:
    return not (path.startswith(_LIBRARIES) or "/site-packages/" in path
                or "/dist-packages/" in path)


def follow_imports(report: Callable[[str], None]) -> None:
    """Reports each local module before it is read, for the rest of this process.

    Their cached bytecode is ignored: it misses an edit that keeps the size within one second.
    """
    cached = SourceFileLoader.get_code

    def get_code(self: SourceFileLoader, fullname: str) -> CodeType | None:
        if not is_local(self.path):
            return cached(self, fullname)
        report(os.path.abspath(self.path))
        return self.source_to_code(self.get_data(self.path), self.path)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign, assignment]


def import_file(file: Path) -> ModuleType:
    """A file in a package gets its full name, so that its relative imports work."""
    root, packages = file.parent, list[str]()
    # A package needs no __init__.py, and then only the imports show its depth.
    depth = max(map(len, re.findall(rb"(?m)^from (\.+)", file.read_bytes())), default=0)
    while ((root / "__init__.py").is_file() or len(packages) < depth) and root.name.isidentifier():
        root, packages = root.parent, [root.name, *packages]
    sys.path.insert(0, str(root))
    if packages:
        sys.path.append(str(file.parent))  # it may have been written to run as a script
        own = [] if file.stem == "__init__" else [file.stem]
        return importlib.import_module(".".join(packages + own))
    name = "_shardbus_application" if file.stem in sys.modules else file.stem
    loader = SourceFileLoader(name, str(file))
    # The stubs still ask a loader for `load_module`, which Python 3.15 has removed.
    spec = importlib.util.spec_from_file_location(
        name, file, loader=loader)  # type: ignore[arg-type]
    assert spec is not None
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    loader.exec_module(module)
    return module


def starts_quietly(cls: Any) -> bool:
    """Whether `dev` can activate an entity without an effect that the user has not asked for."""
    return not (cls.__shardbus_type__.durability.remember
                or any(mark.hook for mark in marks_in(cls).values()))


def _marked(module: ModuleType) -> list[Any]:
    return [value for value in vars(module).values()
            if issubclass(type(value), type) and hasattr(value, "__shardbus_type__")]


def entity_classes(modules: Sequence[ModuleType], preferred: Sequence[str]) -> list[Any]:
    """Returns one class for each type of the modules and of the local modules that they import."""
    named = [module.__name__ for module in modules]
    found = sorted((cls for module in modules for cls in _marked(module)),
                   key=lambda cls: cls.__module__ not in named)
    for other in list(sys.modules.values()):
        if type(other) is ModuleType and is_local(vars(other).get("__file__") or "<built in>"):
            found += _marked(other)
    if not found:
        first_file = getattr(modules[0], "__file__", None) or named[0]
        raise InvalidArgument(f"{first_file} has no entities; mark a class with "
                              '@shardbus.define("TYPE")')
    names = {cls.__name__ for cls in found}
    if unknown := set(preferred) - names:
        raise InvalidArgument(f"--use {min(unknown)} names no entity class; choose from "
                              + ", ".join(sorted(names)))
    chosen: dict[str, Any] = {}
    for cls in sorted(dict.fromkeys(found), key=lambda cls: cls.__name__ not in preferred):
        name = cls.__shardbus_type__.name
        first = chosen.setdefault(name, cls)
        if first is not cls and first.__name__ not in preferred:
            LOG.warning("type %s runs as %s; to change that, add --use %s", name, first.__name__,
                        cls.__name__)
    return list(chosen.values())
