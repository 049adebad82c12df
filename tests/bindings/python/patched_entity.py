"""Runs the journal of one entity against a model of the node, which merges its patches."""

import msgpack
from shardbus.worker.binding import EntityClass
from shardbus.worker.changes import Changes
from shardbus.worker.durability import Durability
from shardbus.worker.journal import Journal


def parts(data, is_map=False):
    reader = msgpack.Unpacker()
    reader.feed(data)
    count = 2 * reader.read_map_header() if is_map else reader.read_array_header()
    ends = [reader.tell(), *(reader.skip() or reader.tell() for _ in range(count))]
    items = [data[start:end] for start, end in zip(ends, ends[1:])]
    return list(zip(items[::2], items[1::2])) if is_map else items


def is_map(data):
    return data[0] >> 4 == 8 or data[0] in (0xde, 0xdf)


def merge(old, new, edits):
    if is_map(new) and is_map(old):
        before = dict(parts(old, True))
        pairs = [(key, merge(before.get(key, b"\0"), one, edits)) for key, one in parts(new, True)]
    elif new[0] in b"\xc7\xc8\xc9\xd4\xd5\xd6\xd7\xd8" and msgpack.unpackb(new).code == 80:
        entries = dict(parts(old, True))
        edits.append(new)
        for key, *value in map(parts, parts(msgpack.unpackb(new).data)):
            if value:
                entries[key] = value[0]
            else:
                del entries[key]
        pairs = list(entries.items())
    else:
        return new
    return msgpack.Packer().pack_map_header(len(pairs)) + b"".join(map(b"".join, pairs))


class Patched:
    def __init__(self, hint, stored=None, patches=True, version=1, **members):
        cls = type("Probe", (), {"__annotations__": {"state": hint}, "act": lambda _: 0, **members})
        self.kind = EntityClass(cls, 1, {}, Durability(persistence="state", version=version))
        self.stored, self._patches = stored, patches
        self.recover()

    @property
    def state(self):
        return self.entity.state

    def recover(self):
        self.entity = self.kind.state.construct(None)
        self.journal = Journal(self.kind, 0, 0, self._patches)
        if self.stored:
            self.journal.load(self.entity, 1, self.stored)
        self.journal.replay(self.entity, [])

    def packed(self):
        return self.kind.state.codec(self.entity).pack(self.state)

    def turn(self, *jobs):
        """Saves after each job, and returns the number of bytes that the turn reports."""
        changes, revision = Changes(), self.journal.revision
        for job in jobs or [lambda: None]:
            job()
            self.journal.save(self.kind.state.save(self.entity), changes)
        assert self.journal.revision - revision == len(changes.events) + bool(changes.state) <= 1
        self.stored = changes.state or self.stored
        for patch in changes.events:
            *head, state = parts(patch)
            self.stored = merge(self.stored, state, edits := [])
            assert self._patches and [*map(msgpack.unpackb, head)] == ["$patch", 1, len(edits)]
        return len(changes.state or b"".join(changes.events))
