"""A client or worker that uses nothing but PROTOCOL.md."""

import msgpack
from daemons import SOURCE
from raw_peer import ASK, ERROR, PING, PONG, REPLY, RawPeer, pack

PROTOCOL = "".join((SOURCE / f"lib/wire/{page}.md").read_text()
                   for page in ("ROUTING", "ADMIN", "NODES", "PROTOCOL"))
GOODBYE, MOVED, TABLE, FENCE, FENCE_OK = 14, 30, 31, 32, 33
DIGEST, RESTORE, RELEASE, RELEASED, OFFER = 62, 70, 71, 72, 73


def code(name):
    """Returns the number that section 14 gives an error."""
    errors = PROTOCOL.partition("\n## 14. Errors\n")[2]
    return int(errors.partition(f" | {name} |")[0].rpartition("| ")[2])


def envelopes(frame):
    unpacker = msgpack.Unpacker(raw=False)
    unpacker.feed(frame)
    return list(unpacker)


def message(type_name, entity, method, value=None, *, kind=ASK, correlation=1, flags=0,
            generation=None, left=20_000, headers=None):
    return pack(kind, flags, correlation if kind == ASK else None, type_name, entity, method,
                generation, None, left, 0, headers, msgpack.packb(value))


class Caller(RawPeer):
    def answer(self):
        """Returns the value of a reply, or the tuple ("error", code)."""
        kind, _, _, body, *_ = self.receive(REPLY, ERROR)
        return ("error", body) if kind == ERROR else msgpack.unpackb(body or b"\xc0")

    def ask(self, *arguments, **named):
        self.send(message(*arguments, **named))
        return self.answer()

    def admin(self, method, value=None, node=""):
        return self.ask("$node", node, method, value)

    def sync(self):
        """Returns once the node has read all that was sent; fails if it has answered any of it."""
        self.send(pack(PING, 0, None))
        assert self.receive() == [PONG, 0, None]


def error(name):
    return ("error", code(name))
