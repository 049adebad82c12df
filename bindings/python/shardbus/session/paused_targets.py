"""The entities that a worker must not tell, as its node has reported them (PRESSURE.md)."""

from __future__ import annotations

from collections.abc import Iterable

from .. import wire
from ..call import Call
from ..error_table import Overloaded


class PausedTargets:
    """Written by the link's thread and read by any; the set is replaced as a whole."""

    def __init__(self) -> None:
        self.targets: frozenset[tuple[str, bytes | None]] = frozenset()
        self.leaving = False  # the worker is handing all its entities back
        self.version = 0  # changes whenever a waiting tell may be able to go on

    def replace(self, notices: Iterable[wire.Notice]) -> None:
        self.targets = frozenset((notice.type, notice.id) for notice in notices
                                 if notice.level >= wire.OVERFLOW)
        self.version += 1

    def refuses(self, call: Call) -> bool:
        targets = self.targets
        return call.done is None and not targets.isdisjoint(
            ((call.type, call.id), (call.type, None)))

    @staticmethod
    def error(call: Call) -> Overloaded:
        return Overloaded(f"too many messages wait for entity {call.id!r} of type {call.type}: "
                          "tell it again later, or use tell_wait")
