"""The partition map of a type: which ids have left their original shard (PARTITIONS.md)."""

from __future__ import annotations

import functools
from collections.abc import Callable
from typing import NamedTuple

from .. import hashing
from ..wire import ID_BYTES, SHARD_COUNT, as_bytes, as_int, as_list


class Cut(NamedTuple):
    shard: int
    parent: int
    key: bytes  # the digest of an isolated key; empty for a half


class Family:
    """An original shard and those split off it."""

    def __init__(self, root: int) -> None:
        self.root = root
        self.cuts: list[Cut] = []
        self.owners: dict[int, int | None] = {}  # by shard

    def shard_of(self, entity_id: bytes) -> int:
        digest, bits = digest_and_bits(entity_id)
        shard = self.root
        for cut in self.cuts:
            if cut.key:
                if cut.key == digest:
                    return cut.shard
            elif cut.parent == shard:
                if bits & 1:
                    shard = cut.shard
                bits >>= 1
        return shard


def read_families(value: object, owner_of: Callable[[int], int | None]) -> dict[int, Family]:
    """Gives the families of a map by their original shards. Raises Malformed or TooLarge."""
    families: dict[int, Family] = {}
    for cut in as_list(as_list(value, 2)[1], 0):
        shard, root, parent = (as_int(number, SHARD_COUNT - 1) for number in as_list(cut, 5)[:3])
        family = families.setdefault(root, Family(root))
        family.cuts.append(Cut(shard, parent, as_bytes(cut[4], ID_BYTES)))
        family.owners.update({root: owner_of(root), shard: owner_of(shard)})
    return families


@functools.lru_cache(maxsize=4096)
def digest_and_bits(entity_id: bytes) -> tuple[bytes, int]:
    """Gives what stands for the id's key in a map, and the bits that choose its halves."""
    bits = hashing.fnv1a64(hashing.hash_tag(entity_id))
    digest = ((bits ^ (bits >> 32)) & 0xFFFFFFFF).to_bytes(4, "big")
    for factor in (0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53):
        bits = (bits ^ (bits >> 33)) * factor % (1 << 64)
    return digest, bits ^ (bits >> 33)
