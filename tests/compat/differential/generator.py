"""Combines a language's types, values and ways to declare an entity into programs."""

import itertools
import pathlib
import random
from collections.abc import Sequence
from typing import NamedTuple

DRIVERS = pathlib.Path(__file__).with_name("drivers")


class Shape(NamedTuple):
    """The source text of a type, and of values that a correct program may give it."""

    declared: str
    values: tuple[str, ...]


class Style(NamedTuple):
    """A way to declare an entity type, which the language's driver knows by name."""

    name: str
    since: str
    place: str  # of the value: "message", "state" or "event"
    always: bool = False  # whether even the quick run tries it with every shape


class Program(NamedTuple):
    style: Style
    shape: Shape


def shape(declared: str, *values: str) -> Shape:
    return Shape(declared, values)


def wrap(outer: Shape, inner: Shape) -> Shape:
    """In `outer`, $T stands for the inner type, $V for one of its values, and $S for itself."""
    declared = outer.declared.replace("$T", inner.declared)
    values = (form.replace("$S", declared).replace("$T", inner.declared).replace("$V", value)
              for form in outer.values for value in inner.values)
    return Shape(declared, tuple(dict.fromkeys(values)))


def nested(draw: random.Random, leaves: Sequence[Shape], wrappers: Sequence[Shape],
           rounds: int) -> list[Shape]:
    """Puts each wrapper around a drawn shape, once in each round."""
    shapes = []
    for outer in list(wrappers) * rounds:
        inner = draw.choice(leaves)
        while draw.random() < 0.3:
            inner = wrap(draw.choice(wrappers), inner)
        declared, values = wrap(outer, inner)
        shapes.append(shape(declared, *draw.sample(values, min(4, len(values)))))
    return shapes


def integers(draw: random.Random) -> list[int]:
    """Returns one number from each range that MessagePack or a language treats differently."""
    return [sign * draw.randrange(2**low, 2**high)
            for low, high in ((0, 5), (8, 31), (32, 53), (53, 63)) for sign in (1, -1)]


def combine(draw: random.Random, shapes: Sequence[Shape], styles: Sequence[Style],
            thorough: bool) -> list[Program]:
    always = [style for style in styles if style.always]
    others = [style for style in styles if not style.always]
    turns = itertools.cycle(draw.sample(others, len(others)))
    return [Program(style, one) for one in shapes
            for style in (styles if thorough else [*always, next(turns)])]
