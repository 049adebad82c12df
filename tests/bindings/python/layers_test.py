"""The imports that run go in one direction."""

import ast
import graphlib
import importlib.util
import pathlib

import shardbus

ROOT = pathlib.Path(shardbus.__file__).parent
LAYERS = ["wire", "values", "concurrency", "session", "client", "worker", "hotkeys"]
MODULES = {".".join(("shardbus", *path.relative_to(ROOT).with_suffix("").parts))
           .removesuffix(".__init__"): path for path in ROOT.rglob("*.py")}


def imports(node, package):
    if isinstance(node, ast.ImportFrom) and node.level:
        base = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
        for alias in node.names:
            yield f"{base}.{alias.name}" if f"{base}.{alias.name}" in MODULES else base
    elif not (isinstance(node, ast.If) and getattr(node.test, "id", "") == "TYPE_CHECKING"):
        for child in getattr(node, "body", ()):
            yield from imports(child, package)


def layer(module):
    return next((LAYERS.index(part) for part in module.split(".")[1:2] if part in LAYERS), -1)


def test_no_module_imports_itself_or_a_later_layer():
    graph = {name: set(imports(ast.parse(path.read_text()),
                               ".".join(path.relative_to(ROOT.parent).parts[:-1])))
             for name, path in MODULES.items()}
    highest = {}
    for name in graphlib.TopologicalSorter(graph).static_order():  # which raises for a cycle
        highest[name] = max([layer(name), *map(highest.get, graph[name])])
        assert layer(name) in (-1, highest[name]), f"{name} needs {LAYERS[highest[name]]}"
