"""The asks of one call to a split key, under one deadline.

As with Admin, their users are written once, as coroutines; a BlockingFanOut never suspends.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from concurrent.futures import Future
from typing import Any

from .. import checks, clock
from ..client.admin import Admin, BlockingAdmin
from ..client.entity import Entity
from ..client.retry import RetryPolicy, checked_policy
from ..error_table import Stopped, WouldDeadlock
from ..errors import ShardbusError

LEAST_SECONDS = 0.01  # a node's timer can fire just before ours


class FanOut:
    _admin_class = Admin

    def __init__(self, entity: Entity, timeout: float | None, reply_type: Any = None,
                 retry: RetryPolicy | None = None) -> None:
        self._caller = entity._caller
        self._type = entity.type
        self._deadline = None if timeout is None else clock.now() + (checks.seconds(timeout) or 0)
        self._reply_type = reply_type
        self._retry = checked_policy(retry)

    def time_left(self, limit: float | None = None) -> float | None:
        if self._deadline is None:
            return limit
        left = max(0.0, self._deadline - clock.now())
        return left if limit is None else min(left, limit)

    def has_time(self) -> bool:
        left = self.time_left()
        return left is None or left > LEAST_SECONDS

    def is_transient(self, error: ShardbusError) -> bool:
        if isinstance(error, Stopped):  # by a node, or by the client
            return bool(self._caller.link.session.state != "stopped")
        return error.retry != "no"

    def admin(self) -> Admin:
        """For one request: it has the time that is left now."""
        return self._admin_class(self._caller, self.time_left())

    async def ask(self, entity_id: bytes, method: str, payload: Any,
                  operation: str | bytes | None = None, limit: float | None = None) -> Any:
        return await Entity(self._caller, self._type, entity_id).ask_async(
            method, payload, self.time_left(limit), operation, reply_type=self._reply_type,
            retry=self._retry)

    async def ask_all(self, ids: Sequence[bytes], method: str, payload: Any,
                      operation: str | bytes | None = None) -> list[Any]:
        """Asks in parallel. Returns the reply or the ShardbusError of each entity."""
        async def outcome(entity_id: bytes) -> Any:
            try:
                return await self.ask(entity_id, method, payload, operation)
            except ShardbusError as error:
                return error

        return await asyncio.gather(*map(outcome, ids))


class BlockingFanOut(FanOut):
    _admin_class = BlockingAdmin

    async def ask(self, entity_id: bytes, method: str, payload: Any,
                  operation: str | bytes | None = None, limit: float | None = None) -> Any:
        return self._send(entity_id, method, payload, operation, limit).result()

    async def ask_all(self, ids: Sequence[bytes], method: str, payload: Any,
                      operation: str | bytes | None = None) -> list[Any]:
        sent: list[Future[Any] | ShardbusError] = []
        for entity_id in ids:
            try:
                sent.append(self._send(entity_id, method, payload, operation))
            except ShardbusError as error:
                sent.append(error)
        return [one if isinstance(one, ShardbusError) else one.exception() or one.result()
                for one in sent]

    def _send(self, entity_id: bytes, method: str, payload: Any,
              operation: str | bytes | None, limit: float | None = None) -> Future[Any]:
        if self._caller.link.in_callback():
            raise WouldDeadlock("do not wait for a split key in callbacks")
        return self._caller.ask_future(
            (self._type, entity_id), method, payload, self.time_left(limit), operation,
            self._reply_type, self._retry, waits=True)
