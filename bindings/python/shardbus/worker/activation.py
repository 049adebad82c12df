"""One entity object, and the coroutines that activate and deactivate it.

Only invocations of an active entity may overlap; its gate keeps them from running in parallel.
"""

from __future__ import annotations

import contextvars
import decimal
import logging
import sys
import threading
from collections.abc import Awaitable, Callable, Hashable
from typing import TYPE_CHECKING, Any

from .. import replies, wire
from ..concurrency import pool
from ..concurrency.scope import SCOPE
from .binding import EntityClass
from .context import Context
from .executor import LINK, LOOP, THREAD, Place
from .invocation import refuse_method
from .reports import FAILED, INACTIVE, SKIPPED, Failure

if TYPE_CHECKING:
    from .turn import Turn

LOG = logging.getLogger("shardbus")

# Where a turn begins, and what it does instead of calling a handler.
Plan = tuple[Place, Callable[[Any], Awaitable[Any]] | None]


def isolated(variables: contextvars.Context) -> contextvars.Context:
    """Copies context variables. A plain copy would share the mutable decimal context."""
    copy = variables.copy()
    for variable, value in variables.items():
        if isinstance(value, decimal.Context):
            copy.run(variable.set, value.copy())
    return copy


def _needs_this_thread(entity: object) -> bool:
    """True if the entity holds a thread-bound object and this is the only handler thread."""
    threads = pool.current()
    if threads is None or threads.size > 1:
        return False
    bound = (threading.local, getattr(sys.modules.get("sqlite3"), "Connection", threading.local))
    return any(isinstance(value, bound) for value in getattr(entity, "__dict__", {}).values())


class Activation:
    __slots__ = ("kind", "context", "entity", "_state", "variables", "mutable", "key", "pinned")

    def __init__(self, kind: EntityClass, context: Context, variables: contextvars.Context) -> None:
        self.kind = kind
        self.context = context
        self.entity: Any = None  # set only when it is constructed and loaded
        self._state: bytes | None = None  # kept until `load` succeeds
        self.variables = variables
        self.mutable = False  # whether they include a decimal context
        self.key: Hashable = (context.type, context.id_bytes)
        self.pinned = False  # if true, coroutines run on the handler thread, each in a new loop

    def __str__(self) -> str:
        return f"{self.context.type} {self.context.id!r}"

    @property
    def has_state_to_lose(self) -> bool:
        if self.kind.durable:
            return False
        entity = self.entity
        return self._state is not None if entity is None else self.kind.state.may_save(entity)

    def restore(self, state: bytes) -> None:
        """Makes the next turn start from this state."""
        self.entity, self._state = None, state

    def place(self, method: str) -> Place:
        return LOOP if self.kind.is_async(method) and not self.pinned else THREAD

    def plan(self, turn: Turn) -> Plan:
        kind, active = self.kind, self.entity is not None
        if turn.reason is not None:
            steps = [*kind.on_deactivate, *["save"] * self._saves(turn)] if active else []
            return self.place(steps[0]) if steps else LINK, self._stop
        if turn.dormancy == wire.RESUME:
            return self.place(kind.on_activate[0]) if kind.on_activate else LINK, self._resume
        if not turn.is_invoke:
            return LINK if active and not turn.dormancy else THREAD, self.start
        method = turn.method
        if not kind.has_handler(method):
            return LINK, refuse_method
        if not self.pinned and self.place(method) is turn.pool:
            kind.places[method] = self.place(method)
        turn.urgent = self.place(method) is LOOP
        return self.place(method) if active else THREAD, None

    async def start(self, turn: Turn) -> Failure | None:
        """Makes the object from its state, and activates it unless it is to stay dormant."""
        if self.entity is not None and not turn.dormancy:
            return None
        try:
            entity = self._construct()
        except BaseException as error:
            if turn.dormancy:  # the old object may hold what it needs
                return Failure(SKIPPED, replies.describe(error))
            raise
        if self._state is not None:
            await turn.move_to(self.place("load"))
            await turn.result_of(self.kind.state.take_over(entity, self._state))
        await self._activate(turn, entity)
        return None

    async def _resume(self, turn: Turn) -> None:
        if self.entity is None:
            raise RuntimeError("the worker no longer has the object")
        await self._activate(turn, self.entity)

    async def _activate(self, turn: Turn, entity: Any) -> None:
        for name in self.kind.on_activate if turn.dormancy != wire.KEEP else ():
            await turn.move_to(self.place(name))
            await turn.result_of(getattr(entity, name)())
        self.entity, self._state = entity, None
        self.variables = isolated(contextvars.copy_context())
        self.variables.run(SCOPE.set, None)
        self.mutable = decimal.Context in map(type, self.variables.values())

    def _construct(self) -> Any:
        entity = self.kind.state.construct(self.context)
        self.pinned = _needs_this_thread(entity)
        return entity

    async def _stop(self, turn: Turn) -> bytes | Failure | None:
        """A hook's failure is only logged, so that the other hooks and `save` still run."""
        for name in self.kind.on_deactivate if self.entity is not None else ():
            await turn.move_to(self.place(name))
            try:
                hook = getattr(self.entity, name)
                await turn.result_of(
                    hook(turn.reason) if self.kind.takes_reason(name, hook) else hook())
            except BaseException as error:
                if turn.is_interrupted_by(error):
                    raise
                LOG.exception("%s: deactivation hook %s failed", self, name)
                turn.spoil(replies.describe(error))
        return await self._last_state(turn)

    def _saves(self, turn: Turn) -> bool:
        return turn.reason == "moved" and self.kind.state.may_save(self.entity)

    async def _last_state(self, turn: Any) -> bytes | Failure | None:
        if self.entity is None or not self._saves(turn):
            return self._state if turn.reason == "moved" else None
        await turn.move_to(self.place("save"))
        saved = await turn.result_of(self.kind.state.save(self.entity))
        state = None if saved is NotImplemented else self.kind.state.hand_over(self.entity, saved)
        limit = turn.state_limit or wire.PAYLOAD_BYTES
        if state is None or len(state) <= limit:
            return state
        remedy = "upgrade the node" if limit == wire.PAYLOAD_BYTES else "raise max_state_bytes"
        text = f"its state has {len(state)} bytes, more than {limit}; {remedy} or shrink the state"
        LOG.error("%s: save failed: %s", self, text)
        return Failure(FAILED, text)

    def failed(self, turn: Turn, error: BaseException) -> Failure:
        """Returns the result of a turn without a handler that raised."""
        what = "save" if turn.reason else "activation" if self._state is None else "load"
        LOG.error("%s: %s failed: %r", self, what, error, exc_info=error)
        describe = replies.describe if turn.reason or turn.dormancy == wire.KEEP else self.explain
        return Failure(FAILED if turn.reason else INACTIVE, describe(error))

    def explain(self, error: BaseException) -> str:
        """Describes an exception from the entity's code for its caller."""
        text = replies.describe(error)
        if self._state is not None:
            return (f"{self} could not load its state: {text}; the state is kept and each message "
                    "retries, so fix `load` or what it depends on")
        if isinstance(error, TypeError) and "await" in text:
            return text + "; to await an ask, use ask_async"
        return text
