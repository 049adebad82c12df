"""The ids of the copies of a split key. They are the same in every client and language. Pure."""

from __future__ import annotations

import re

from .. import checks, wire
from ..error_table import InvalidArgument
from ..hashing import fnv1a64, shard_of

MAX_COPIES = 64
MAX_CANDIDATES = 4096

_COPY = re.compile(rb"\{([0-9a-f]{8})\.[1-9][0-9]*\}(.*)", re.DOTALL)


def _digest(entity_id: bytes) -> bytes:
    return b"%08x" % (fnv1a64(entity_id) & 0xFFFFFFFF)


class CopySearch:
    """Until it is `complete`, pass the shard of each `candidate` to `offer`."""

    def __init__(self, entity_id: bytes, copies: int, shard_count: int) -> None:
        if checks.whole("copies", copies, 1, MAX_COPIES) > shard_count:
            raise InvalidArgument(f"copies={copies}: each needs its own shard, and the type has "
                                  f"only {shard_count}; use fewer copies")
        self._id = entity_id
        self._copies = copies
        self._digest = _digest(entity_id)
        self._number = 0
        self.candidate = entity_id
        self.found: dict[int, bytes] = {}  # ids by shard, in the order of the copies

    @property
    def complete(self) -> bool:
        return len(self.found) == self._copies

    def offer(self, shard: int) -> None:
        self.found.setdefault(shard, self.candidate)
        if self.complete:
            return
        self._number += 1
        if self._number > MAX_CANDIDATES:
            raise InvalidArgument(
                f"the type's partitioner puts {MAX_CANDIDATES} candidate ids into only "
                f"{len(self.found)} shards; use that many copies, or let it hash the {{tag}} that "
                "begins an id")
        self.candidate = b"{%s.%d}%s" % (self._digest, self._number, self._id)
        if len(self.candidate) > wire.ID_BYTES:
            raise InvalidArgument(
                f"the id has {len(self._id)} bytes, and that of a copy would have "
                f"{len(self.candidate)}, limit {wire.ID_BYTES}; shorten the id")


def copy_ids(entity_id: str | bytes, copies: int, shard_count: int) -> list[bytes]:
    """Returns the ids of the copies under the standard hash. The first is the id itself."""
    checks.whole("shard_count", shard_count, 1, wire.SHARD_COUNT)
    search = CopySearch(checks.raw_id(entity_id), copies, shard_count)
    while not search.complete:
        search.offer(shard_of(search.candidate, shard_count))
    return list(search.found.values())


def original_id(entity_id: str | bytes) -> bytes:
    """Returns the id that this one is a copy of, or the id itself."""
    raw = checks.raw_id(entity_id)
    match = _COPY.fullmatch(raw)
    return match[2] if match and match[1] == _digest(match[2]) else raw
