"""The asks of one watch, and what their answers mean (lib/wire/WATCHES.md)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Protocol

from .. import wire
from ..call import AskHandle, Call
from ..error_table import DecodeFailed, Malformed, NoSuchType, Stopped
from ..errors import ShardbusError
from ..replies import advised_pause
from ..values.packing import unpack

if TYPE_CHECKING:
    from .link import Link

ASK_SECONDS = 30.0


class Listener(Protocol):
    """Gets one call for each ask, on the link's thread. It returns True to have another sent."""

    def received(self, value: bytes | None) -> bool:
        """None means that the value is unchanged."""

    def interrupted(self) -> bool:
        """The ask failed, but another one may succeed."""

    def ended(self, error: ShardbusError) -> None:
        """No further ask can succeed."""


class WatchFeed:
    def __init__(self, link: Link, read: Call) -> None:
        self.link = link
        self._read = read
        self._cursor: bytes | None = None
        self._handle = AskHandle()
        self._is_open = False  # an ask

    # --- from any thread ---

    def request(self, listener: Listener) -> None:
        """Asks for the next value. The previous request must have ended."""
        self.link.watches.add(self, listener)

    def close(self) -> None:
        """An ask that is open may still reach its listener."""
        if not self.link.inherited:
            self.link.watches.discard(self)
            self.link.queue.cancel(self._handle)

    # --- on the link's thread ---

    @property
    def is_unsent(self) -> bool:
        outbox = self._handle.outbox
        return self._is_open and (outbox is None or self._handle.correlation in outbox.asks.unsent)

    def send(self, listener: Listener, now: float) -> None:
        def done(reply: bytes | None, error: ShardbusError | None) -> None:
            self._is_open = False
            if error is None:
                self._replied(listener, reply or b"")
            else:
                self._failed(listener, error)

        read = self._read
        payload = wire.pack((read.type, read.method, read.payload, self._cursor))
        self._is_open, self._handle.outbox = True, None
        try:
            self.link.session.call(Call(wire.WATCH_TYPE, read.id, "next", payload,
                                        now + ASK_SECONDS, done, handle=self._handle),
                                   now, accepted=True)
        except ShardbusError as error:
            done(None, error)

    def _replied(self, listener: Listener, reply: bytes) -> None:
        try:
            cursor, value = wire.as_list(unpack(reply), 2)[:2]
            self._cursor = wire.as_bytes(cursor, wire.CURSOR_BYTES)
            value = None if value is None else wire.as_bytes(value, wire.PAYLOAD_BYTES)
        except (DecodeFailed, wire.Malformed, wire.TooLarge) as error:
            listener.ended(Malformed(f"the node's answer to a watch is unreadable: {error}"))
            return
        if listener.received(value):
            self.request(listener)

    def _failed(self, listener: Listener, error: ShardbusError) -> None:
        transient = error.retry != "no" or isinstance(error, Stopped)  # another node may be up
        if self.link.watches.closed:
            listener.ended(Stopped("the client is closed"))
        elif isinstance(error, NoSuchType) or not transient:
            listener.ended(error)
        elif listener.interrupted():
            outbox = self._handle.outbox
            if outbox is not None and outbox.is_closing:  # the next ask goes to another node
                self.request(listener)
            else:
                self.link.watches.add_after_pause(self, listener, advised_pause(error))
