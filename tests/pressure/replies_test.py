"""Large replies wait for their client, at a bounded cost."""

import time

import msgpack
import pytest
import shardbus
from daemons import SLOWER
from raw_peer import ASK, ERROR, GREETED, PING, REPLY, RawPeer, pack
from sinks import MIB, Sinks
from waiting import wait_until

SIZE = 1_000_000
TIMEOUT_MS = 120_000 * SLOWER


def ask_many(peer, count, flags, size=SIZE, first=0):
    payload = msgpack.packb({"size": size})
    peer.send(b"".join(pack(ASK, flags, number, "sink", b"big", "large", None, None, TIMEOUT_MS, 0,
                            None, payload) for number in range(first, first + count)))


def wait_until_stalled(cluster):
    def stands_still():
        before = cluster.counted("delivered")
        for _ in range(20):
            try:
                assert cluster.get("big") == [0, 0]  # the same entity serves others
            except shardbus.MailboxFull:  # until the owner hears that the client is behind
                return False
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
            for _ in range(2):  # the second burst finds the first one waiting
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


def fill_socket(cluster, reader, count, size):
    """Asks one at a time, so that each reply is a frame of its own."""
    before = cluster.counted("delivered")
    reader.greet()
    for number in range(count):
        ask_many(reader, 1, GREETED, size, number)
        wait_until(lambda n=number: cluster.counted("delivered") > before + n, "it is answered")


@pytest.mark.parametrize("count, size, more", [
    (8, SIZE, 0), (40, 3000, 0), pytest.param(8, SIZE, 72, marks=pytest.mark.full)])
def test_a_leaving_node_waits_for_replies_that_are_in_its_socket(count, size, more):
    with (Sinks("inline") as cluster,
          RawPeer(cluster.owner.address, RCVHWM=1, RCVBUF=min(size, 1 << 16)) as reader):
        fill_socket(cluster, reader, count, size)
        if more:
            ask_many(reader, more, GREETED, size, count)
        cluster.owner.daemon.terminate()
        time.sleep(0.5)  # the reader is slower than the rest of the leave
        reader.send(pack(PING, 0, None))  # a closed socket would now drop the kernel's queue
        assert [reader.receive(REPLY, ERROR)[:3] for _ in range(count + more)] == [
            [REPLY, 0, number] for number in range(count + more)]
        assert cluster.owner.daemon.wait() == 0
        assert "left_unheard" not in cluster.owner.daemon.log()


@pytest.mark.full
def test_a_leaving_node_reports_replies_that_nobody_read():
    with (Sinks("inline") as cluster,
          RawPeer(cluster.owner.address, RCVHWM=1, RCVBUF=1 << 16) as deaf):
        fill_socket(cluster, deaf, 6, SIZE)
        # The deadline must come before TCP drops the stalled connection, which takes 30 s.
        assert cluster.owner.daemon.end("hurry") == 6
        cluster.owner.daemon.wait_for_log("did not read its replies")
        assert "membership.left_unheard" in cluster.owner.daemon.log()
