"""The process's pool of slots for operation ids (lib/wire/PROTOCOL.md, "Slot ids")."""

from __future__ import annotations

import collections
import os

MAX_KEEP_MS = 2**32 - 1  # a slot id needs `$keep`, and a node ignores a larger one
_PREFIX = b"\xffsl1"
_ID_BYTES = 18
_LAST_USE = 65_535
_MAX_IDLE = 65_536

# The next id of each idle slot. A deque is thread-safe without a lock that a fork could inherit.
_idle: collections.deque[bytes] = collections.deque(maxlen=_MAX_IDLE)
_pid = os.getpid()


class IdSlot:
    """One call's hold on a slot. A slot that is not released is never used again."""

    __slots__ = ("id", "_pool")

    def __init__(self) -> None:
        if _pid != os.getpid():  # a server that forks in C may skip Python's hooks
            discard_slots()
        self._pool: collections.deque[bytes] | None = _idle
        try:
            self.id = self._pool.pop()
        except IndexError:
            self.id = _PREFIX + os.urandom(12) + bytes(2)

    def release(self) -> None:
        """Only for a call that has ended, and none of whose attempts can still arrive."""
        pool, self._pool = self._pool, None
        use = int.from_bytes(self.id[-2:], "big")
        if pool is not None and use < _LAST_USE:
            pool.append(self.id[:-2] + (use + 1).to_bytes(2, "big"))


def is_slot_id(operation: str | bytes) -> bool:
    return (len(operation) == _ID_BYTES and not isinstance(operation, str)
            and operation[:len(_PREFIX)] == _PREFIX)


def discard_slots() -> None:
    """Includes the slots of running calls, because those return to the old pool."""
    global _idle, _pid
    _idle = collections.deque(maxlen=_MAX_IDLE)
    _pid = os.getpid()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=discard_slots)
