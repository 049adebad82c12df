"""Asks of background work that wait until the change before them has been reported."""

from __future__ import annotations

from .. import clock
from ..call import Call
from ..error_table import Overloaded, StaleOwner
from ..errors import ShardbusError
from ..session.link import Link
from ..session.session import Session

_MAX_ASKS = 65_536


class LateAsks:
    """Keeps their order. The session lists them as unsent, so they can expire or be cancelled."""

    def __init__(self, link: Link, session: Session) -> None:
        self._link, self._session = link, session
        self._count = 0
        self._numbers: list[int] = []

    def add(self, call: Call) -> None:
        if self._count >= _MAX_ASKS:
            raise Overloaded(f"{self._count} asks wait for their entity's state to be saved; "
                             "await some first")
        self._count += 1
        self._link.call(lambda: self._numbers.append(self._session.outbox.open_ask(call)))

    def send(self) -> None:
        self._link.call(self._send)

    def fail(self) -> None:
        self._link.call(lambda: self._session.outbox.asks.fail_all(
            self._numbers, StaleOwner, "the ask was not sent, because the change before it was "
            "not stored; stop the background work of this object"))

    def _send(self) -> None:
        for number in self._numbers:
            if call := self._session.outbox.asks.pop(number)[0]:
                try:
                    self._session.call(call, clock.now(), accepted=True)
                except ShardbusError as error:
                    call.done(None, error)
