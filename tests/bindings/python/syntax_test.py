"""The package reads source and annotations correctly while something else is parsing."""

import ast
import contextlib
import gc

from shardbus.values import dict_style, hints


def parse_at_depth(depth):
    return parse_at_depth(depth - 1) if depth else ast.parse("1")


@contextlib.contextmanager
def another_parse_inside_the_next():
    """A collection can run any code, or let another thread run, while a tree is being built."""
    real, parses = ast.parse, []

    def collected(_phase, _details):
        if len(parses) == 1:
            parse_at_depth(5)

    def parse(source, *arguments, **options):
        if source == "1":
            return real(source)
        parses.append(source)
        return real(source, *arguments, **options)

    thresholds = gc.get_threshold()
    gc.callbacks.append(collected)
    gc.set_threshold(1)
    ast.parse = parse
    try:
        yield
    finally:
        ast.parse = real
        gc.set_threshold(*thresholds)
        gc.callbacks.remove(collected)
    assert parses


def test_source_is_read():
    with another_parse_inside_the_next():
        nodes = dict_style.source_nodes(parse_at_depth)
    assert any(isinstance(node, ast.IfExp) for node in nodes)


def test_an_annotation_is_not_lost():
    with another_parse_inside_the_next():
        hint = hints.resolve("dict[str, list[int]]", {})
    assert hint == dict[str, list[int]]
