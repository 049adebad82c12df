"""A worker whose small states take longer than handoff_timeout to save, all together."""

import time

import msgpack
from daemons import SLOWER, Daemon, ctl_json
from raw_peer import HELLO, PING, WELCOME, RawPeer, pack, tell

GOODBYE, OFFER, INVOKE, DEACTIVATE, COMPLETED = 14, 73, 74, 76, 78
ENTITIES = 60


def test_a_worker_that_keeps_reporting_states_is_not_cut_off():
    with (Daemon("--builtin-types=false", f"--handoff-timeout={1000 * SLOWER}ms") as node,
          RawPeer(node.ready().address) as worker, RawPeer(node.address) as successor,
          RawPeer(node.address) as client):
        hello = pack(HELLO, 0, None, {"version": [1, 0], "role": "worker", "types": [["t", 16]],
                                      "features": ["lifecycle"], "credit": [1000, 1 << 20]})
        worker.send(hello)
        worker.receive(WELCOME)
        for number in range(ENTITIES):
            client.send(tell(str(number), "start", msgpack.packb(None), "t"))
            worker.send(pack(COMPLETED, 0, None, [[worker.receive(INVOKE)[3], 0, None]]))
        successor.send(hello)
        successor.receive(WELCOME)
        worker.send(pack(OFFER, 0, None, []))
        for turn in [worker.receive(DEACTIVATE)[3] for _ in range(ENTITIES)]:
            time.sleep(0.04 * SLOWER)  # its `save`
            worker.send(pack(COMPLETED, 0, None, [[turn, 0, b"\x01"]]))
            successor.send(pack(PING, 0, None))
        worker.receive(GOODBYE)
        counters = ctl_json("status", node=node.address)["counters"]
        assert (counters["forced_stops"], counters["states_lost"]) == (0, 0)
