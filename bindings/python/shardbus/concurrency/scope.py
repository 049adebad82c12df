"""The turn that the current code belongs to, and what its outgoing messages inherit from it."""

from __future__ import annotations

import asyncio
import contextvars
import math
import threading
import weakref
from typing import TYPE_CHECKING, Any

from .. import wire
from ..call import Call, Origin
from ..error_table import StaleOwner
from . import task_graph
from .cancel_signal import CancelSignal
from .gate import Gate

if TYPE_CHECKING:
    from ..worker.background import Work
    from ..worker.context import Context, ReplyPort

CHAIN_BYTES = 2048
_LINK_OVERHEAD = 16

SCOPE: contextvars.ContextVar[Scope | None] = contextvars.ContextVar("shardbus_scope", default=None)
# Set in the tasks that a handler creates; threads started with asyncio.to_thread inherit it.
CHILD_TASK: contextvars.ContextVar[weakref.ref[Any] | None] = contextvars.ContextVar(
    "shardbus_child_task", default=None)


class Scope:
    """Exists only with the `lifecycle` feature."""

    __slots__ = ("context", "number", "gate", "runner", "deadline", "headers", "sender", "port",
                 "is_invoke", "signal", "message_id")

    durable = False  # if true, replies are held until the turn ends

    context: Context
    number: int  # of the turn
    gate: Gate | None  # only for classes whose handlers may overlap
    runner: object  # the handler's task or thread id while it runs, otherwise None
    deadline: float
    headers: dict[str, Any] | None  # of the first call
    sender: int | None
    port: ReplyPort | None  # if the handler takes one
    is_invoke: bool
    signal: CancelSignal | None  # only for a cancellable method
    message_id: str | None  # once the handler has asked for it

    def own_work(self) -> Work | None:
        """Only a durable turn follows the tasks that it starts."""
        return None

    def waits(self, releases: bool) -> None:
        """The handler has begun to wait. It `releases` its slot if others can run in its place."""

    def hosts_any(self, entities: list[Any]) -> bool:
        return any(type(key) is tuple and key[0] in self.context._worker._classes
                   for key in entities)

    def holds(self, call: Call, caller: object) -> bool:
        """True if the turn keeps this tell for its outbox."""
        return False

    def stamp(self, call: Call, caller: object, waits: bool) -> Call:
        """Adds the activation and, if the handler waits for the reply, its chain and deadline."""
        if self.runner is None:
            return call
        context, headers, deadline = self.context, dict(call.headers or ()), call.deadline
        origin = None
        if caller is context._worker and context.epoch == context._worker._protocol.epoch:
            if context._discarded:
                raise StaleOwner(f"{context.type} {context.id!r} was discarded while this handler "
                                 "ran; finish handlers within the node's handoff_timeout, or "
                                 "look for lease.lost in its log")
            headers["$act"] = context._activation
            origin = call.origin or Origin(context.epoch, self.durable)
        if waits and self._handler_waits_here():
            port = self.port
            caller_waits = port is None or not port._answered or self.durable
            chain = _read_chain(self.headers) if caller_waits else []
            headers["$chain"] = _newest([*chain, (context.type, context.id_bytes, self.number)])
            if caller_waits and self.deadline < (math.inf if deadline is None else deadline):
                deadline = self.deadline
        return call._replace(headers=headers or None, deadline=deadline, origin=origin)

    def _handler_waits_here(self) -> bool:
        runner = self.runner
        if not isinstance(runner, asyncio.Task):
            return runner == threading.get_ident()
        if asyncio._get_running_loop() is runner.get_loop():
            return task_graph.waits_for(runner, asyncio.current_task())
        child = CHILD_TASK.get()
        return child is None or task_graph.waits_for(runner, child())


def held_gate() -> Gate | None:
    """Returns the gate that the calling thread holds."""
    scope = SCOPE.get()
    return scope.gate if scope and scope.gate and scope.gate.held_here() else None


def _read_chain(headers: dict[str, Any] | None) -> list[tuple[str, bytes, int]]:
    try:
        return [(wire.as_type(name), wire.as_bytes(entity, wire.ID_BYTES),
                 wire.as_int(turn, wire.MAX_UINT64))
                for name, entity, turn, *_ in (headers or {}).get("$chain", ())]
    except (TypeError, ValueError):  # nodes ignore an unreadable chain too
        return []


def _newest(chain: list[tuple[str, bytes, int]]) -> list[tuple[str, bytes, int]]:
    size = 0
    for index in reversed(range(len(chain))):
        size += len(chain[index][0].encode()) + len(chain[index][1]) + _LINK_OVERHEAD
        if size > CHAIN_BYTES:
            return chain[index + 1:]
    return chain
