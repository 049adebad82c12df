"""Chooses the calls of a durable type that are checked for changes which recovery would lose."""

from __future__ import annotations

import collections
import logging

LOG = logging.getLogger("shardbus")

FIRST_CALLS = 16
PERIOD = 1024  # of the later checks; `dev` makes it 1
_CALLS_AFTER_REJECTION = 1024
_MAX_FIELDS = 16  # for each method; more are evidently the keys of a map

IN_READ = "{method} is read_only, but it changed {place}; remove the change or the decorator"
OUTSIDE_APPLY = "{method} changed {place} outside `apply`, so a recovery loses it; emit an event"
UNREPEATABLE = ("`apply` gives {place} another value each time for an event of {method}; put "
                "times and random values into the event")
IN_BACKGROUND = ("background work changed {place} outside `apply`, which is undone; have it send "
                 "the entity a message")
BESIDE_BACKGROUND = ("{method} or background work changed {place} outside `apply`, which is "
                     "undone; emit an event from a handler")


class UnstoredChange(RuntimeError):
    """The live entity differs from the one that a recovery would give."""


class Audit:
    """Logs one error for each method and field. A race between threads only shifts the sample."""

    def __init__(self, subject: str) -> None:
        self._subject = subject
        self._calls: collections.Counter[str] = collections.Counter()
        self._wary_until: dict[str, int] = {}
        self._logged: dict[str, set[str]] = {}

    def samples(self, method: str) -> bool:
        count = self._calls[method] = self._calls[method] + 1
        return count <= FIRST_CALLS or count % PERIOD == 0

    def note_rejection(self, method: str) -> None:
        self._wary_until[method] = self._calls[method] + _CALLS_AFTER_REJECTION

    def expects_rejection(self, method: str) -> bool:
        return self._calls[method] < self._wary_until.get(method, 0)

    def log(self, problem: str, method: str, place: list[str]) -> None:
        field = "".join(step for step in place[:2] if step.startswith("."))
        logged = self._logged.setdefault(method, set())
        if field not in logged and len(logged) < _MAX_FIELDS:
            logged.add(field)
            LOG.error("%s: %s", self._subject, describe(problem, method, place))


def describe(problem: str, method: str, place: list[str]) -> str:
    return problem.format(method=method, place="".join(place))
