"""The objects that a worker passes to entities."""

from __future__ import annotations

import contextlib
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from . import replies, wire
from .client import Entity, EntityId
from .error_table import NoReply
from .errors import ShardbusError

if TYPE_CHECKING:
    from .worker import Worker


class ReplyPort:
    """Answers one ask, now or later, from any thread. The first answer counts.

    A handler gets one through a parameter with this annotation; its return value is then ignored.
    """

    def __init__(self, worker: Worker, address: Any, epoch: int) -> None:
        self._worker = worker
        self._address: list[int] | None = address
        self._epoch = epoch
        self._open = address is not None

    def __del__(self) -> None:
        if self._open:
            with contextlib.suppress(ShardbusError):  # the worker has stopped
                self.fail(NoReply())

    @property
    def valid(self) -> bool:
        """True until the port is used; always false for a tell."""
        return self._open

    @property
    def address(self) -> list[int] | None:
        """The port as a plain value for `Context.port`. Whoever receives it must answer."""
        self._open = False
        return self._address

    def send(self, value: Any = None) -> None:
        """Replies. If the value cannot be encoded, this raises and the port stays valid."""
        if self._open:
            welcome = self._worker._session.welcome
            limit = welcome.payload_bytes if welcome else wire.PAYLOAD_BYTES
            self._answer(replies.encode_reply(self._address, value, limit))

    def fail(self, error: ShardbusError) -> None:
        if self._open:
            self._answer(replies.encode_error(self._address, error))

    def _answer(self, envelope: bytes) -> None:
        self._open = False
        self._worker.answer(envelope, self._epoch)


class Context:
    """An entity's identity (`type`, `id`, `node`) and its access to other entities."""

    def __init__(self, worker: Worker, type_name: str, entity_id: bytes, epoch: int) -> None:
        self._worker = worker
        self.epoch = epoch
        self.type = type_name
        self.id_bytes = entity_id
        # Key of the caller's node during a handler, None for a tell.
        self.sender: int | None = None

    @property
    def id(self) -> str:
        """The id as text. Use `id_bytes` for ids that are not UTF-8."""
        return self.id_bytes.decode("utf-8", "backslashreplace")

    @property
    def node(self) -> str:
        """Name of the node that this worker serves."""
        welcome = self._worker._session.welcome
        return welcome.node.name if welcome else ""

    def entity(self, type_name: str, entity_id: EntityId) -> Entity:
        return self._worker.entity(type_name, entity_id)

    def port(self, address: Sequence[int]) -> ReplyPort:
        """Makes a reply port from the address that another entity passed on."""
        return ReplyPort(self._worker, wire.as_correlation(list(address)), self.epoch)
