"""Requests to the `$node` type (PROTOCOL.md section 11).

The control API is written once, as coroutines. With a BlockingAdmin they never suspend.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Coroutine
from typing import TYPE_CHECKING, Any, cast

from ..concurrency import blocking
from ..error_table import NoSuchMethod, NotAuthorised, NotReady, VersionMismatch

if TYPE_CHECKING:
    from .client import Caller
    from .entity import Entity



class Admin:
    def __init__(self, caller: Caller, timeout: float | None) -> None:
        self._caller = caller
        self._timeout = timeout

    async def ask(self, node: str, method: str, payload: object = None) -> Any:
        """An empty `node` is the connected one."""
        try:
            return await self._ask(self._caller.entity("$node", node), method, payload)
        except NoSuchMethod:
            who = f"node {node!r}" if node else "the connected node"
            raise VersionMismatch(f"{who} does not support `{method}`; upgrade it") from None

    async def members(self) -> list[dict[str, Any]]:
        members: list[dict[str, Any]] = await self.ask("", "members")
        if not members:
            raise NotReady("the node has not joined a cluster; try again")
        return members

    async def check_joined(self) -> None:
        """Raises NotReady if the node is in no cluster and the client may know that."""
        with contextlib.suppress(NotAuthorised):
            await self.members()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def _ask(self, node: Entity, method: str, payload: object) -> Any:
        return await node.ask_async(method, payload, self._timeout)


class BlockingAdmin(Admin):
    async def sleep(self, seconds: float) -> None:
        blocking.Event().wait(seconds)

    async def _ask(self, node: Entity, method: str, payload: object) -> Any:
        return node.ask(method, payload, self._timeout)


def run_blocking[T](request: Coroutine[Any, Any, T]) -> T:
    try:
        request.send(None)
    except StopIteration as finished:
        return cast(T, finished.value)
    raise AssertionError("a blocking request suspended")
