"""Decides whether today's result may differ from a release's.

A driver describes a value as a tree, `[type, content]`. The content is text or a list of trees,
and the first word of the type is its kind. An error is `["refused", text]`.
"""

import enum
from collections.abc import Sequence
from typing import Any, NamedTuple

from .generator import Style

Tree = list[Any]


class Conversion(NamedTuple):
    """A change of kind that a program may rely on. Each text lists words."""

    kinds: str
    becomes: str
    releases: str = "0.1.0 0.2.0 0.3.0"
    places: str = "message state event"  # or the names of styles
    keeps_content: bool = True
    as_released: bool = False  # it is adopted only if the whole result is that of a later release

    def applies(self, release: str, style: Style) -> bool:
        places = self.places.split()
        return release in self.releases.split() and (style.place in places or style.name in places)


class Verdict(str, enum.Enum):
    SAME = "same"
    REFUSED = "the release refused"
    WRONG = "the release was wrong"
    SUPERSEDED = "the releases disagree"
    CHANGED = "changed"


def refused(tree: Tree) -> bool:
    return tree[0] == "refused"


def _parts(*trees: Tree) -> list[tuple[Tree, ...]]:
    """Pairs the children, or returns nothing if the trees differ in their number."""
    if all(isinstance(tree[1], list) and len(tree[1]) == len(trees[0][1]) for tree in trees):
        return list(zip(*(tree[1] for tree in trees)))
    return []


def is_right(given: Tree, result: Tree, conversions: Sequence[Conversion]) -> bool:
    fitting = [one for one in conversions if given[0].split()[0] in one.kinds.split()
               and result[0].split()[0] in one.becomes.split()]
    if any(not one.keeps_content for one in fitting):
        return True
    if given[0] != result[0] and not fitting:
        return False
    if parts := _parts(given, result):
        return all(is_right(*part, conversions) for part in parts)
    return given[1] == result[1]


def _loses_no_more(given: Tree, then: Tree, now: Tree) -> bool:
    if now in (given, then):
        return True
    parts = _parts(given, then, now)
    return bool(parts) and now[0] in (given[0], then[0]) and all(
        _loses_no_more(*part) for part in parts)


def verdict(given: Tree, then: Tree, now: Tree, later: Sequence[Tree],
            conversions: Sequence[Conversion], adopted: Sequence[Conversion] = ()) -> Verdict:
    """`then` is the result of a release, and `later` has those of the releases after it.

    `adopted` lists the changes of a result that a later release has made and documented.
    """
    if refused(then):
        return Verdict.REFUSED
    if not is_right(given, then, conversions):
        return Verdict.WRONG
    if now == then:
        return Verdict.SAME
    if any(other != then for other in later) and _loses_no_more(given, then, now):
        return Verdict.SUPERSEDED
    if is_right(then, now, [one for one in adopted if now in later or not one.as_released]):
        return Verdict.SUPERSEDED
    return Verdict.CHANGED


def text(tree: Tree) -> str:
    kind, content = tree
    if kind == "entry":
        return ": ".join(map(text, content))
    return f"{kind}({content[:240] if isinstance(content, str) else ', '.join(map(text, content))})"
