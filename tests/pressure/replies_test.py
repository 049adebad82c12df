"""Large replies wait for their client, at a bounded cost."""

import time

import msgpack
import pytest
from daemons import SLOWER
from raw_peer import ASK, ERROR, GREETED, REPLY, RawPeer, pack
from sinks import MIB, Sinks
from waiting import wait_until

SIZE = 1_000_000
TIMEOUT_MS = 120_000 * SLOWER


def ask_many(peer, count, flags):
    payload = msgpack.packb({"size": SIZE})
    peer.send(b"".join(pack(ASK, flags, number, "sink", b"big", "large", None, None, TIMEOUT_MS, 0,
                            None, payload) for number in range(count)))


def wait_until_stalled(cluster):
    def stands_still():
        before = cluster.counted("delivered")
        for _ in range(20):
            assert cluster.get("big") == [0, 0]  # the same entity serves others
        return before > 5 and cluster.counted("delivered") == before + 20
    wait_until(stands_still, "no more asks start")


@pytest.mark.parametrize("backend, forwarded, handshake", [
    ("inline", False, True), ("inline", False, False), ("pool", True, True),
    ("worker", False, True)])
def test_a_client_that_never_reads_costs_little(backend, forwarded, handshake):  # C5
    with Sinks(backend) as cluster:
        node = cluster.gateway() if forwarded else cluster.owner
        before = [one.daemon.memory("VmRSS") for one in cluster]
        with RawPeer(node.address, RCVHWM=1) as deaf:
            if handshake:
                deaf.greet()
            for _ in range(2):
                ask_many(deaf, 1000, GREETED if handshake else 0)
            wait_until_stalled(cluster)
            grown = [one.daemon.memory("VmHWM") - idle for one, idle in zip(cluster, before)]
        print(f"{backend}: grown by", [size // MIB for size in grown], "MiB")
        assert SLOWER > 1 or max(grown) <= 64 * MIB


@pytest.mark.parametrize("backend, forwarded", [
    ("inline", False), pytest.param("pool", True, marks=pytest.mark.full)])
def test_a_client_that_reads_late_gets_every_reply(backend, forwarded):
    with Sinks(backend) as cluster:
        node = cluster.gateway() if forwarded else cluster.owner
        with RawPeer(node.address, RCVHWM=1) as reader:
            reader.greet()
            ask_many(reader, 300, GREETED)
            wait_until_stalled(cluster)
            for number in range(300):
                kind, _, correlation, payload, *_ = reader.receive(REPLY, ERROR)
                assert (kind, correlation, len(payload)) == (REPLY, number, SIZE + 5)
        assert cluster.counted("kicked") == 0


def test_a_leaving_node_waits_for_replies_that_are_in_its_socket():
    count = 8  # as many as the socket takes
    with Sinks("inline") as cluster:
        before = cluster.counted("delivered")
        with RawPeer(cluster.owner.address, RCVHWM=1, RCVBUF=1 << 16) as reader:
            reader.greet()
            ask_many(reader, count, GREETED)
            wait_until(lambda: cluster.counted("delivered") == before + count, "all are answered")
            cluster.owner.daemon.terminate()
            time.sleep(0.5)  # the reader is slower than the rest of the leave
            assert [reader.receive(REPLY, ERROR)[:3] for _ in range(count)] == [
                [REPLY, 0, number] for number in range(count)]
