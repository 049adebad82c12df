"""Shows what a node sends to a worker."""

import io
from typing import Any

import msgpack
from proxy import Proxy

INVOKE = 74


class InvokeTap(Proxy):
    """A worker connects to `address`. `frames` has the payloads of a method's calls, by frame."""

    def __init__(self, node_address: str, method: str) -> None:
        self.frames: list[list[Any]] = []
        self._method = method
        super().__init__(int(node_address.rpartition(":")[2]), edit=self._record)

    def sent(self) -> list[Any]:
        return [payload for frame in list(self.frames) for payload in frame]

    def _record(self, body: bytes) -> list[bytes]:
        envelopes = msgpack.Unpacker(io.BytesIO(body), strict_map_key=False)
        if payloads := [msgpack.unpackb(call[4]) for envelope in envelopes if envelope[0] == INVOKE
                        for call in envelope[8] if call[1] == self._method]:
            self.frames.append(payloads)
        return [body]
