"""How long a socket may keep others waiting: its turn, and its end."""

from contextlib import closing
from types import SimpleNamespace

import pytest
import zmq
from ports import free_port
from shardbus import clock
from shardbus.session import dealer
from shardbus.session.dialer import RECORD_PATIENCE
from shardbus.session.poller import Poller
from shardbus.session.resolver import Resolver
from shardbus.session.session import Session, Settings


class Endless:
    """A socket that always has one more message, or so many."""

    def __init__(self, left=1 << 30):
        self.left = left

    def recv_multipart(self, _flags):
        if not self.left:
            raise zmq.Again
        self.left -= 1
        return [b""]

    def getsockopt(self, _events):
        return zmq.POLLIN if self.left else 0

    def poll(self, _timeout):
        return False


class Slow:
    """A session to which each message is three milliseconds of work."""

    def __init__(self, monkeypatch):
        self.settings = Settings("client", 7)
        self.state, self.rejection, self.successor = "open", None, None
        self.now, self.received, self.ended = 100.0, 0, False
        monkeypatch.setattr(clock, "now", lambda: self.now)

    def receive(self, _parts, _now):
        assert not self.ended
        self.now += 0.003
        self.received += 1
        return 0

    def disconnected(self, _now):
        self.ended = True


def test_a_socket_that_never_runs_dry_has_a_turn_of_ten_milliseconds(monkeypatch):
    session = Slow(monkeypatch)
    one = dealer.Dealer(None, SimpleNamespace(used=set()), session, None)
    one._socket, one._monitor = Endless(), Endless()
    one.receive({one._socket: zmq.POLLIN})
    first = session.received
    assert 3 <= first <= 5
    one.receive({one._socket: zmq.POLLIN})
    assert first < session.received <= 2 * first


def test_reading_pauses_after_a_slice_and_goes_on_in_the_next_step(monkeypatch):
    session, poller = Slow(monkeypatch), SimpleNamespace(used=set())
    session.receive = lambda *_: dealer.SLICE // 2
    one = dealer.Dealer(None, poller, session, None)
    one._socket, one._monitor = Endless(left=5), Endless()
    one.receive({one._socket})
    assert (one._socket.left, poller.used) == (3, {one._socket})


def test_what_a_broken_connection_left_behind_is_read_before_the_session_ends(monkeypatch):
    session = Slow(monkeypatch)
    one = dealer.Dealer(None, SimpleNamespace(used=set()), session, None)
    one._socket, one._monitor = Endless(left=100), Endless()
    monkeypatch.setattr(one, "_take_events", lambda: True)
    one.receive({one._monitor: zmq.POLLIN})
    assert (session.received, session.ended) == (100, True)


class Closing:
    """Notes how long it may linger."""

    linger = None

    def close(self, linger=None):
        self.linger = linger

    def disable_monitor(self):
        pass

    def unregister(self, _socket):
        pass


@pytest.mark.parametrize("greeted", [True, False])
def test_only_a_node_that_has_greeted_us_is_waited_for_at_the_end(greeted):
    session = Session(Settings("client", 7))
    session.welcome = object() if greeted else None
    one = dealer.Dealer(None, Closing(), session, None)
    one._socket = socket = Closing()
    one._monitor = Closing()
    one.finish()
    assert socket.linger == (dealer.LINGER_MS if greeted else 0)


def test_a_refused_attempt_does_not_greet_a_node_that_starts_later():
    """That node would give work to a session that is about to be closed."""
    address = f"tcp://127.0.0.1:{free_port()}"
    session = Session(Settings("worker", 7, addresses=(address,)))
    with zmq.Context() as context, context.socket(zmq.ROUTER) as node, closing(Poller()) as poller:
        one = dealer.Dealer(context, poller, session, Resolver(lambda found: found()))
        try:
            one.rebuild_if_due(clock.now())
            one.send()
            while session.state == "greeting":
                one.receive(poller.poll(None if poller.has_input() else 60))
            node.bind(address)
            assert not node.poll(500)  # by default, libzmq tries again within 200 ms
            one.rebuild_if_due(session.rebuild_at)
            one.send()
            assert node.poll(60_000)
        finally:
            one.close(0)


@pytest.mark.parametrize(("role", "stays"), [("worker", True), ("client", False)])
def test_only_a_worker_waits_for_a_busy_node_that_has_its_hello(role, stays):
    """That node will give it work, which would fail if it had gone on to the next record."""
    with zmq.Context() as context, context.socket(zmq.ROUTER) as busy, closing(Poller()) as poller:
        address = f"tcp://127.0.0.1:{busy.bind_to_random_port('tcp://127.0.0.1')}"
        resolver = Resolver(lambda found: found())
        resolver.lookup(address, 0).records.append(f"tcp://127.0.0.1:{free_port()}")
        one = dealer.Dealer(context, poller, Session(Settings(role, 7, addresses=(address,))),
                            resolver)
        try:
            one.rebuild_if_due(0)
            first = one._socket
            one.send()
            assert busy.poll(60_000) and one._monitor.poll(60_000)
            one.receive({one._monitor})
            one.rebuild_if_due(RECORD_PATIENCE)
            assert (one._socket is first) == stays
        finally:
            one.close(0)
