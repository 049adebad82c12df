"""The PULL port closes no connection on which messages may be waiting."""

import socket
import struct
import time

import pytest
import zmq
from daemons import SLOWER
from keyed import reload
from plain import ANY, TIMEOUT, curve, flags
from proxy import Proxy
from pushing import ADD, GREETING, RAW_ADD, READY, connect_once, connect_raw, frame, read_to_end
from waiting import wait_until


def test_a_paused_sender_with_heartbeats_may_reset_its_connection(cluster):
    """This aborts libzmq 4.3.4 where a high-water mark does the pausing."""
    node = cluster.add("a", "--pull-listen", ANY, "--client-rate", "10")
    message = RAW_ADD + frame(4, b"\x04PING\0\0")
    with connect_raw(node.daemon) as raw:
        raw.sendall(GREETING + READY)
        with raw.makefile("rb") as answer:
            assert answer.read(92).endswith(b"PULL")
        node.pause()  # or it could stop reading after a first, smaller segment
        raw.sendall(message * 3000)
        node.resume()
        wait_until(lambda: node.counter("pull_waiting") > 1000)
        raw.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    assert node.stop() == 0


def test_a_handshake_that_the_sender_takes_for_complete_does_not_expire(cluster):
    """A paused or busy port can take any time to read the sender's part of it."""
    node = cluster.add("a", "--pull-listen", ANY)
    with connect_raw(node.daemon) as raw, raw.makefile("rb") as answer:
        raw.sendall(GREETING)
        assert answer.read(92).endswith(b"PULL")
        with connect_raw(node.daemon, "listen") as later:
            read_to_end(later)  # until the time for a handshake is over
        raw.sendall(READY + RAW_ADD)
        wait_until(lambda: node.ask("counter", "c", "get") == 1)
    assert node.counter("pull_disconnects") == 0


def test_with_keys_only_an_unfinished_handshake_expires(keys, sockets):
    meter = keys.admit("meter", call={"counter": ["add"]})
    with keys.daemon("--pull-listen", ANY, "--max-handshakes", "0") as node:
        node.ready()
        idle = connect_once(sockets, node, **curve(keys, meter))
        with connect_raw(node) as silent:
            read_to_end(silent)
        node.wait_for_log("pull.disconnected")
        idle.send_multipart(ADD)
        wait_until(lambda: keys.counted(node, "pull_messages") == 1)
        assert keys.counted(node, "pull_disconnects") == 1


@pytest.mark.parametrize("limit", ["2", "100"])
def test_an_admitted_sender_is_not_cut_for_others(keys, sockets, limit):
    """Its first messages may be waiting to be read."""
    meter, former = (keys.admit(name, call={"counter": ["add"]}) for name in ("meter", "former"))
    with keys.daemon("--pull-listen", ANY, "--max-handshakes", limit) as node:
        node.ready()
        senders = [connect_once(sockets, node, **curve(keys, meter)) for _ in range(5)]
        silent = sockets.connect(zmq.DEALER, node.address, immediate=True, **curve(keys, former))
        assert silent.poll(TIMEOUT * 1000, zmq.POLLOUT)
        keys.revoke("former")
        reload(node)
        for sender in senders:
            sender.send_multipart(ADD)
        wait_until(lambda: keys.counted(node, "pull_messages") == len(senders))


def test_without_keys_senders_do_not_count_as_handshakes(cluster, sockets):
    node = cluster.add("a", "--pull-listen", ANY, "--max-handshakes", "2")
    for sender in [connect_once(sockets, node.daemon) for _ in range(5)]:
        sender.send_multipart(ADD)
    wait_until(lambda: node.ask("counter", "c", "get") == 5)


def test_a_sender_of_many_heartbeats_is_asked_to_reconnect(cluster):
    """They would otherwise count towards the size of its next message."""
    node = cluster.add("a", "--pull-listen", ANY)
    ping, pong = frame(4, b"\x04PING\0\0" + bytes(16)), frame(4, b"\x04PONG" + bytes(16))
    with connect_raw(node.daemon) as raw, raw.makefile("rb") as answer:
        raw.sendall(GREETING + READY)
        assert answer.read(92).endswith(b"PULL")
        for _ in range(100):
            raw.sendall(ping * 1000)
            if answer.read(1000 * len(pong)) != pong * 1000:
                break
        else:
            pytest.fail("it has answered 2 MB of heartbeats")
        raw.sendall(RAW_ADD)
        wait_until(lambda: node.ask("counter", "c", "get") == 1)
    assert node.counter("pull_disconnects") == 0


def test_the_idle_senders_of_a_removed_key_are_disconnected(keys, sockets):
    former = keys.admit("former", call={"counter": ["add"]})
    with keys.daemon("--pull-listen", ANY) as node:
        node.ready()
        connect_once(sockets, node, **curve(keys, former))
        keys.revoke("former")
        reload(node)
        wait_until(lambda: keys.counted(node, "pull_disconnects") == 1)


def test_a_connection_whose_key_was_refused_expires(keys, sockets):
    class KeepsOpen(Proxy):
        def forwarding(self, connection, inbound, data):
            if inbound and not data:
                connection.hold()

    with keys.daemon("--pull-listen", ANY, "--max-handshakes", "0") as node:
        with KeepsOpen(int(node.ready().fields["pull"].rpartition(":")[2])) as proxy:
            sockets.connect(zmq.PUSH, proxy.address, **curve(keys, keys.make("stranger")))
            node.wait_for_log("reason=unknown_key")
            node.wait_for_log("pull.disconnected")
            assert keys.counted(node, "pull_disconnects") == 1


@pytest.mark.parametrize("resumes", [True, False])
def test_a_stop_waits_longer_for_a_sender_that_had_a_backlog(cluster, tmp_path, resumes):
    """After a pause, TCP may take seconds to send the rest."""
    node = cluster.add("a", *flags(f"sqlite:{tmp_path}/db"), "--builtin-persistence", "state",
                       "--leave-timeout", "10m" if resumes else f"{6 * SLOWER}s")
    with connect_raw(node.daemon) as raw, raw.makefile("rb") as answer:
        raw.sendall(GREETING + READY)
        assert answer.read(92).endswith(b"PULL")
        node.pause()
        raw.sendall(RAW_ADD * 3000)
        node.resume()
        wait_until(lambda: node.ask("counter", "c", "get") == 3000)
        node.daemon.terminate()
        assert answer.read() == b""
        if not resumes:
            assert node.wait_ended() == 6 and "had not closed its connection" in node.log()
            return
        time.sleep(1.5)  # An idle sender is given up after a second.
        raw.sendall(RAW_ADD)
    assert node.wait_ended() == 0
    assert node.start().ask("counter", "c", "get") == 3001
