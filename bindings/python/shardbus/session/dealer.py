"""The socket of one session."""

from __future__ import annotations

import collections
import logging
from typing import Optional

import zmq
from zmq.utils.monitor import recv_monitor_message

from .. import clock
from .dialer import Dialer
from .handshake import FAILED, Handshake, Next
from .mechanism_probe import MechanismProbe
from .poller import Poller, is_readable
from .resolver import Resolver
from .session import Session
from .settings import SLICE

LOG = logging.getLogger("shardbus")

MAX_MESSAGE_BYTES = 2 << 20
TURN_SECONDS = 0.01  # of receiving, so that sending, timers and other sockets have their turn
LAST_TURN_SECONDS = 1.0  # for what a connection that broke has left behind
LINGER_MS = 1000
# A retry by libzmq would deliver the HELLO of a failed attempt, and the node would give work to a
# session that is about to be closed. An interval of -1 would also remove the endpoint.
NO_REDIAL_MS = 7 * 86_400_000
_DONTWAIT = int(zmq.DONTWAIT)  # an enum is slower
# A connection ended, or an attempt to make one failed.
BROKEN = zmq.EVENT_DISCONNECTED | zmq.EVENT_CLOSED | zmq.EVENT_CONNECT_RETRIED


class Dealer:
    """Carries frames between a session and the node at one of its addresses.

    It makes a new socket, to the next endpoint, whenever the session wants one. Threads: its own.
    """

    def __init__(self, context: zmq.Context, poller: Poller, session: Session,
                 resolver: Resolver):
        self.session = session
        self._context = context
        self._poller = poller
        self._resolver = resolver
        # States that follow a worker to its next node wait for only a few seconds.
        self._dialer = Dialer(resolver, session.settings.addresses, session.settings.first,
                              lambda endpoint: MechanismProbe(context, poller, endpoint),
                              hurried=session.settings.role == "worker")
        self._frames: collections.deque = collections.deque()
        self._socket: Optional[zmq.Socket] = None
        self._monitor: Optional[zmq.Socket] = None
        self._handshake = Handshake(None, "")
        self._failure: Optional[tuple] = None  # event and value, if the socket's handshake failed
        self._probe: Optional[MechanismProbe] = None  # takes the place of the socket

    @property
    def blocked(self) -> bool:
        """Frames are left that the socket did not take."""
        return bool(self._frames)

    def receive(self, ready: set) -> None:
        if self._probe is not None:
            mechanism = self._probe.result()
            if mechanism is not None:
                self._follow(self._handshake.probed(mechanism), clock.now())
            return
        broken = self._monitor in ready and self._take_events()
        if self._socket in ready or broken:
            session, rejection = self.session, self.session.rejection
            self._drain(broken)
            if self.session.state == "open" or self.session is not session:
                self._dialer.succeeded()
            elif self.session.rejection is not rejection:
                self._dialer.rejected(clock.now())
        if self._failure is not None:
            self._follow(self._handshake.failed(*self._failure), clock.now())
        elif broken:
            self._broke(clock.now())

    def replacement(self, drained: Session) -> Dealer:
        """Returns a dealer for the session that has passed this one on, at its next address."""
        other = Dealer(self._context, self._poller, drained, self._resolver)
        other._dialer, self._dialer = self._dialer, other._dialer
        return other

    def _broke(self, now: float) -> None:
        if self.session.state == "greeting" and self._dialer.has_more_records:
            self._rebuild(now)  # the address has not failed until all its records have
        else:
            self.session.disconnected(now)

    def _follow(self, step: Next, now: float) -> None:
        """Goes on after a failed handshake."""
        self.close(0)
        self._frames.clear()
        if step is Next.BROKEN or self.session.state != "greeting":
            self._broke(now)
        elif step is Next.REFUSED:
            self._dialer.rejected(now)
            self.session.authentication_failed(self._handshake.reason, now)
        elif step is Next.PROBE:
            self._probe = MechanismProbe(self._context, self._poller, self._handshake.endpoint)
        elif self._connect(self._handshake.endpoint):
            self._dialer.stay()
            self.session.connected(now, self._dialer.address, self._dialer.has_more_records)
        else:
            self._broke(now)

    def send(self) -> None:
        if self.session.outbox.ready:
            self._frames.extend(self.session.take_frames())
        if self._probe is not None:
            self._frames.clear()
        while self._frames and self._socket is not None:
            self._poller.used.add(self._socket)
            try:
                self._socket.send(self._frames[0], _DONTWAIT)
            except zmq.Again:
                return
            self._frames.popleft()

    def rebuild_if_due(self, now: float) -> None:
        due = self.session.rebuild_at
        if due is not None:
            if now >= due or self._dialer.waits_until is not None:
                self._rebuild(now)
        elif now >= self._dialer.move_on_at and self.session.state == "greeting":
            self._rebuild(now)

    def _rebuild(self, now: float) -> None:
        self.close(0)
        self._frames.clear()
        if self.session.moving:
            self._dialer.begin_move()
        endpoint = self._dialer.next_endpoint(now)
        while endpoint is not None and not self._begin(endpoint):
            endpoint = self._dialer.next_endpoint(now) if self._dialer.has_more_records else None
        if self._dialer.waits_until is not None:
            self.session.rebuild_at = self._dialer.waits_until
            return
        self.session.connected(now, self._dialer.address, self._dialer.has_more_records)
        if endpoint is None:
            self.session.disconnected(now)

    def _begin(self, endpoint: str) -> bool:
        self._handshake = Handshake(self.session.settings.credentials, endpoint)
        return self._connect(endpoint)

    def _connect(self, endpoint: str) -> bool:
        self._socket = self._context.socket(zmq.DEALER)
        self._socket.setsockopt(zmq.LINGER, LINGER_MS)
        self._socket.setsockopt(zmq.RECONNECT_IVL, NO_REDIAL_MS)
        self._socket.setsockopt(zmq.MAXMSGSIZE, MAX_MESSAGE_BYTES)
        self._socket.setsockopt(zmq.RCVHWM, 0)
        self._socket.setsockopt(zmq.IPV6, "[" in endpoint)
        self._handshake.configure(self._socket)
        self._monitor = self._socket.get_monitor_socket(
            BROKEN | FAILED | zmq.EVENT_HANDSHAKE_SUCCEEDED)
        self._poller.register(self._socket)
        self._poller.register(self._monitor)
        try:
            self._socket.connect(endpoint)
        except zmq.ZMQError as error:
            LOG.info("cannot connect to %s: %s", endpoint, error)
            self.close(0)
        return self._socket is not None

    def retire(self) -> None:
        """Closes the socket. A session that ended gracefully has its GOODBYE to send."""
        self._dialer.end_race()
        if self.session.state == "stopped":
            self.send()
            self.finish()
        else:
            self.close(0)

    def finish(self) -> None:
        """Closes the socket for good, once what was sent to a node that greeted us is out."""
        self._dialer.end_race()
        self.close(0 if self.session.welcome is None else LINGER_MS)

    def close(self, linger_ms: int) -> None:
        self._failure = None
        if self._probe is not None:
            self._probe.close()
            self._probe = None
        if self._socket is not None:
            self._poller.unregister(self._socket)
            self._poller.unregister(self._monitor)
            self._socket.disable_monitor()
            # Not left to the collector: the traceback of an ask's error may hold it for long, and
            # a context with an open socket does not end.
            self._monitor.close()
            self._socket.close(linger=linger_ms)
            self._socket = self._monitor = None

    def _drain(self, broken: bool) -> None:
        end, count = clock.now() + (LAST_TURN_SECONDS if broken else TURN_SECONDS), 0
        while is_readable(self._socket):
            if clock.now() >= end or (count >= SLICE and not broken):
                self._poller.used.add(self._socket)
                return
            count += self.session.receive(self._socket.recv_multipart(_DONTWAIT), clock.now())
            if (successor := self.session.successor) is not None:
                self.session.successor, self.session = None, successor

    def _take_events(self) -> bool:
        """Reads what happened to the connection; whether it broke or was refused.

        Without this, only silence would show that a session is over, many seconds later.
        """
        broken = False
        while is_readable(self._monitor):
            message = recv_monitor_message(self._monitor)
            event = message["event"]
            if event == zmq.EVENT_HANDSHAKE_SUCCEEDED:
                self._handshake.succeeded()
                self.session.reached_node = True
                # The node now gets the HELLO, and will give a worker entities to run.
                if self.session.settings.role == "worker" or not self._dialer.has_more_records:
                    self._dialer.stay()
                continue
            if event & FAILED and not broken:
                self._failure = (event, message["value"])
            broken = True
        return broken
