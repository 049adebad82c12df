"""Replies that can no longer reach their client are counted."""

import queue

import pytest
import shardbus
from daemons import PATIENCE
from raw_peer import RawPeer, ask, descriptors
from waiting import wait_until


@pytest.mark.parametrize("handshake", [True, False])
def test_each_reply_to_a_client_that_has_died_is_counted_once(cluster, handshake):
    ports = queue.Queue()

    @shardbus.host("desk", shards=1)
    class Desk:
        def hold(self, reply: shardbus.ReplyPort):
            ports.put(reply)

    node = cluster.add("a")
    with shardbus.Worker(node.address, [Desk]):
        cluster.wait(types=["desk"])
        with RawPeer(node.address) as peer:
            if handshake:
                peer.greet()
            for number in range(1, 6):
                peer.send(ask(number, method="hold", type_name="desk"))
            held = [ports.get(timeout=PATIENCE) for _ in range(5)]
            connected = descriptors(node.daemon.process.pid)
        wait_until(lambda: descriptors(node.daemon.process.pid) < connected, "it is disconnected")
        assert node.counter("late_answers") == 0
        for sent, port in enumerate(held, 1):
            port.send("late")
            wait_until(lambda sent=sent: node.counter("late_answers") == sent, "it is counted")
        node.daemon.wait_for_log("delivery.reply_dropped")
