"""What nodes say about the owners of shards, as values; and a client's fence (PROTOCOL.md 6.3)."""

from __future__ import annotations

from typing import Any, NamedTuple, Optional, Sequence

from ..wire import (ADDRESS_BYTES, SHARD_COUNT, Kind, Malformed, as_generation, as_int, as_list,
                    as_node, as_text, as_type, envelope, read_rows, table_head, table_types)
from .partitions import Family, read_families


class Entry(NamedTuple):
    """Who owns a shard. Generations only grow; the higher one holds, whichever came last."""

    owner: Optional[int] = None  # node key; None: nobody
    generation: Optional[tuple] = None  # None: nothing is known

    def is_older(self, generation: Optional[tuple]) -> bool:
        if self.generation is None or generation is None:
            return generation is not None
        return self.generation < generation

    def gives_way(self, new: Entry, table: Table) -> bool:
        """Whether a row of the table replaces this.

        A next owner answers fences before the shard is its own. If it dies, and with it the
        coordinator that knew of the move, the old owner goes on under its older generation.
        After a split brain, the side that is gone may have used the term of the one that remains.
        """
        if self.generation is None or self.is_older(new.generation):
            return self.is_older(new.generation)
        died = self.owner is not None and self.owner not in table.fronts
        term, claimant, _ = self.generation
        superseded = term < table.term or (term == table.term and claimant != table.claimant)
        return died and new.owner is not None and superseded

    def is_foreign(self, listed: Entry, table: Table) -> bool:
        """Whether this looks like an entry from the other side of a split brain.

        Its term may be higher than any that the table's side will reach.
        """
        return (self.generation is not None and listed.is_older(self.generation)
                and self.generation[:2] != (table.term, table.claimant)
                and self.owner not in table.fronts and listed.owner in table.fronts)


class TableNews:
    """A TABLE of which no more is read than whether the rest is worth reading.

    After each change every node sends all of it, so most of them say what is known already, or
    what the next one in the queue overtakes.
    """

    def __init__(self, raw: bytes, has_maps: bool = False):
        self.raw = raw
        self.has_maps = has_maps  # its session has that feature
        self._nodes, version = table_head(raw)
        term, key, number = as_list(version, 3)[:3]
        self.version = as_int(term), as_key(key) or 0, as_int(number)

    def keys(self) -> set:
        """The keys of the nodes in it."""
        return set(self.fronts())

    def fronts(self) -> dict:
        nodes = [as_node(node) for node in as_list(self._nodes, 0)]
        return {node.key: node.front for node in nodes}

    def overtakes(self, other: Optional[TableNews]) -> bool:
        if other is None or self.version != other.version:
            return other is None or self.version > other.version or self._of_new_cluster(other)
        if self.has_maps and not other.has_maps:
            return True
        # At one version there may be news of nodes that are gone.
        return self._nodes != other._nodes and not other.keys() <= self.keys()

    def _of_new_cluster(self, other: TableNews) -> bool:
        """A re-bootstrapped cluster numbers its tables from the start again.

        A node that merely lags behind `other` still lists the coordinator that wrote it.
        """
        author, known = self.version[1], other.version[1]
        return author not in (0, known) and known not in self.keys()


class Table:
    """A table that is read but for the rows of each type: a client uses few types."""

    def __init__(self, news: TableNews):
        keys, types = table_types(news.raw)
        self.term, self.claimant, _ = news.version
        self.fronts = news.fronts()  # node key -> address
        self._keys = [as_int(key) for key in as_list(keys, 0)]
        self._counts = {name: count for name, count, _, _ in types}
        self._raw = {name: raw for name, _, raw, _ in types}
        self._unread_maps = {name: value for name, _, _, value in types if value is not None}
        self._families: dict[str, dict[int, Family]] = {}
        self._rows: dict = {}  # of those that were asked for

    @property
    def types(self) -> Sequence[str]:
        return tuple(self._raw)

    def shard_count(self, name: str) -> Optional[int]:
        return self._counts.get(name)

    def forget(self, name: str) -> None:
        """A type whose rows are wrong is one that is not listed."""
        del self._raw[name]
        self._unread_maps.pop(name, None)

    def family(self, name: str, root: int) -> Optional[Family]:
        """Gives None for a shard without cuts. A wrong map raises once, and then has no cuts."""
        if name in self._unread_maps:
            value = self._unread_maps.pop(name)
            rows = read_rows(self._raw[name])
            self._families[name] = read_families(
                value, lambda shard: _entry(as_list(rows, shard + 1)[shard], self._keys).owner)
        return self._families.get(name, {}).get(root)

    def entries(self, name: str, known: Sequence[Entry] = (),
                before: Optional[Table] = None) -> Optional[list]:
        """Gives the newest Entry of each shard of a type, be it in the table or in `known`.

        `known` is what came out of this for the table `before`. None: the type is not listed.
        """
        if name not in self._raw:
            return None
        alike = before is not None and (
            (before.term, before.claimant, before.fronts, before._keys)
            == (self.term, self.claimant, self.fronts, self._keys))
        # The same row says the same, and most rows are: this is what makes many moves cheap.
        if alike and before._raw.get(name) == self._raw[name]:
            self._rows[name] = before._rows[name]
            return list(known)
        shards = self._counts[name]
        rows = self._rows[name] = as_list(read_rows(self._raw[name]), shards)[:shards]
        old = before._rows.get(name, ()) if alike else ()
        return [known[index] if index < len(old) and row == old[index]
                else self._newest(known, index, row) for index, row in enumerate(rows)]

    def _newest(self, known: Sequence[Entry], index: int, row: Any) -> Entry:
        new = _entry(row, self._keys)
        stays = index < len(known) and not known[index].gives_way(new, self)
        return known[index] if stays else new


class Moved(NamedTuple):
    type: str
    shard: int
    entry: Entry
    front: str


class FenceAnswer(NamedTuple):
    type: str
    shard: int
    id: int
    generation: Optional[tuple]
    node: Optional[int]


def as_key(value: Any) -> Optional[int]:
    return None if value is None else as_int(value)


def _entry(row: Any, keys: list) -> Entry:
    if row is None:
        return Entry()
    owner, term, claimant, counter = as_list(row, 4)[:4]
    generation = as_generation([term, _key_at(claimant, keys) or 0, counter])
    return Entry(_key_at(owner, keys), generation)


def _key_at(index: Any, keys: list) -> Optional[int]:
    if index is None:
        return None
    if as_int(index) >= len(keys):
        raise Malformed("an index behind the keys")
    return keys[int(index)]


def _shard(value: Any) -> int:
    return as_int(value, SHARD_COUNT - 1)


def parse_moved(body: list) -> Moved:
    name, shard, owner, generation, front, slot = as_list(body, 6)[:6]
    as_int(slot)
    return Moved(as_type(name), _shard(shard), Entry(as_key(owner), as_generation(generation)),
                 as_text(front, ADDRESS_BYTES))


def parse_fence_answer(body: list) -> FenceAnswer:
    name, shard, number, sender, generation, node = as_list(body, 6)[:6]
    as_int(sender)
    return FenceAnswer(as_type(name), _shard(shard), as_int(number), as_generation(generation),
                       as_key(node))


def fence(type_name: str, shard: int, number: int, sender: int, entry: Entry) -> bytes:
    return envelope(Kind.FENCE, type_name, shard, number, sender, entry.generation, entry.owner,
                    None)
