"""Calls under slot ids, which a test can repeat exactly as a retry policy would."""

import os

import msgpack
from raw_peer import ASK, ERROR, REPLY, RawPeer, pack

# Stops the periodic settling, so that the ids stay in the operation log.
KEEP_LOG = """CREATE OR REPLACE PROCEDURE shardbus.prune(
  p_wait_ms bigint, p_rows bigint, p_writer_retention bigint, INOUT o_removed bigint)
LANGUAGE plpgsql AS 'BEGIN o_removed := 0; END'"""


class SlotCalls:
    """One caller for each of `names`, which adds 1 to that counter."""

    def __init__(self, names: list[str]) -> None:
        self.names = names
        self._slots = [b"\xffsl1" + os.urandom(12) for _ in names]

    def send(self, address: str, use: int, repeat: bool = False) -> list[object]:
        """Gives each caller's reply, or its whole error envelope."""
        results: dict[int, object] = {}
        asks = [self._ask(number, use, repeat) for number in range(len(self.names))]
        with RawPeer(address) as peer:
            peer.greet()
            for first in range(0, len(asks), 100):
                peer.send(b"".join(asks[first:first + 100]))
            while len(results) < len(asks):
                answer = peer.receive(REPLY, ERROR)
                results[answer[2]] = msgpack.unpackb(answer[3]) if answer[0] == REPLY else answer
        return [results[number] for number in sorted(results)]

    def _ask(self, number: int, use: int, repeat: bool) -> bytes:
        headers = {"op": self._slots[number] + use.to_bytes(2, "big"), "$keep": 600_000}
        envelope: bytes = pack(
            ASK, 1, number + 1, "counter", self.names[number].encode(), "add", None, None, 60_000,
            0, headers | ({"$repeat": True} if repeat else {}), msgpack.packb({"amount": 1}))
        return envelope
