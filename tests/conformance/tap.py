"""A proxy that shows a test what a package sends."""

import io

import msgpack
from proxy import Proxy
from raw_peer import ASK, TELL

ID, HEADERS = 4, 10  # positions in an envelope


class Tap(Proxy):
    """Records the envelopes between a node and one client or worker."""

    def __init__(self, node, port=0):
        self.envelopes = []
        super().__init__(int(node.address.rpartition(":")[2]), port, edit=self._record)
        self.place = {"addresses": [self.address], "timeout_ms": 60000}

    def _record(self, body):
        self.envelopes += msgpack.Unpacker(io.BytesIO(body), strict_map_key=False)
        return [body]

    def headers_for(self, entity):
        return [one[HEADERS] or {} for one in self.envelopes
                if one[0] in (ASK, TELL) and one[ID] in (entity.id, entity.id.encode())]
