"""The socket of one session."""

from __future__ import annotations

import collections
import logging
from typing import Optional

import zmq
from zmq.utils.monitor import recv_monitor_message

from . import clock
from .dialer import Dialer
from .resolver import Resolver
from .session import Session

LOG = logging.getLogger("shardbus")

MAX_MESSAGE_BYTES = 2 << 20
TURN_SECONDS = 0.01  # of receiving, so that sending, timers and other sockets have their turn
LAST_TURN_SECONDS = 1.0  # for what a connection that broke has left behind
LINGER_MS = 1000
# A connection ended, or an attempt to make one failed.
BROKEN = zmq.EVENT_DISCONNECTED | zmq.EVENT_CLOSED | zmq.EVENT_CONNECT_RETRIED


class Dealer:
    """Carries frames between a session and the node at one of its addresses.

    It makes a new socket, to the next endpoint, whenever the session wants one. Threads: its own.
    """

    def __init__(self, context: zmq.Context, poller: zmq.Poller, session: Session,
                 resolver: Resolver):
        self.session = session
        self._context = context
        self._poller = poller
        self._dialer = Dialer(resolver, session.settings.addresses, session.settings.first)
        self._frames: collections.deque = collections.deque()
        self._socket: Optional[zmq.Socket] = None
        self._monitor: Optional[zmq.Socket] = None

    @property
    def blocked(self) -> bool:
        """Frames are left that the socket did not take."""
        return bool(self._frames)

    def receive(self, ready: dict) -> None:
        broken = self._monitor in ready and self._take_events()
        if self._socket in ready or broken:
            rejection = self.session.rejection
            self._drain(LAST_TURN_SECONDS if broken else TURN_SECONDS)
            if self.session.state == "open":
                self._dialer.succeeded()
            elif self.session.rejection is not rejection:
                self._dialer.rejected(clock.now())
        if broken and self.session.state == "greeting" and self._dialer.has_more_records:
            self._rebuild(clock.now())  # the address has not failed until all its records have
        elif broken:
            self.session.disconnected(clock.now())

    def send(self) -> None:
        self._frames.extend(self.session.take_frames())
        while self._frames and self._socket is not None:
            try:
                self._socket.send(self._frames[0], zmq.DONTWAIT)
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
        endpoint = self._dialer.next_endpoint(now)
        while endpoint is not None and not self._connect(endpoint):
            endpoint = self._dialer.next_endpoint(now) if self._dialer.has_more_records else None
        if self._dialer.waits_until is not None:
            self.session.rebuild_at = self._dialer.waits_until
            return
        self.session.connected(now, self._dialer.address, self._dialer.has_more_records)
        if endpoint is None:
            self.session.disconnected(now)

    def _connect(self, endpoint: str) -> bool:
        self._socket = self._context.socket(zmq.DEALER)
        self._socket.setsockopt(zmq.LINGER, LINGER_MS)
        self._socket.setsockopt(zmq.MAXMSGSIZE, MAX_MESSAGE_BYTES)
        self._socket.setsockopt(zmq.RCVHWM, 0)
        self._socket.setsockopt(zmq.IPV6, "[" in endpoint)
        self._monitor = self._socket.get_monitor_socket(BROKEN)
        self._poller.register(self._socket, zmq.POLLIN)
        self._poller.register(self._monitor, zmq.POLLIN)
        try:
            self._socket.connect(endpoint)
        except zmq.ZMQError as error:
            LOG.info("cannot connect to %s: %s", endpoint, error)
            self.close(0)
        return self._socket is not None

    def finish(self) -> None:
        """Closes the socket for good, once what was sent to a node that greeted us is out."""
        self.close(0 if self.session.welcome is None else LINGER_MS)

    def close(self, linger_ms: int) -> None:
        if self._socket is not None:
            self._poller.unregister(self._socket)
            self._poller.unregister(self._monitor)
            self._socket.disable_monitor()
            # Not left to the collector: the traceback of an ask's error may hold it for long, and
            # a context with an open socket does not end.
            self._monitor.close()
            self._socket.close(linger=linger_ms)
            self._socket = self._monitor = None

    def _drain(self, seconds: float) -> None:
        now = clock.now()
        end = now + seconds
        while now < end:
            try:
                parts = self._socket.recv_multipart(zmq.DONTWAIT)
            except zmq.Again:
                return
            now = clock.now()
            self.session.receive(parts, now)

    def _take_events(self) -> bool:
        """Reads what happened to the connection; whether it broke or was refused.

        libzmq reconnects by itself, which would hide that a session is over; without this, only
        silence would show it, many seconds later.
        """
        broken = False
        while self._monitor.poll(0):
            event = recv_monitor_message(self._monitor)["event"]
            broken = broken or event & BROKEN != 0
        return broken
