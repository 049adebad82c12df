"""One entity object, and the jobs that activate, invoke and deactivate it.

Only invocations of an active entity may overlap; its gate keeps them from running in parallel.
"""

from __future__ import annotations

import asyncio
import contextvars
import decimal
import functools
import inspect
import logging
import sys
import threading
from collections.abc import Awaitable, Callable, Hashable, Sequence
from typing import Any

from .. import replies, wire
from ..concurrency import pool
from ..concurrency.scope import SCOPE, Scope
from .binding import EntityClass
from .context import Context
from .invocation import BatchInvocation, Invocation
from .job import ANY, LOOP, THREAD, Job, Place, Step
from .reports import FAILED, INACTIVE, SKIPPED, Failure

LOG = logging.getLogger("shardbus")

_REFUSE: Step = (ANY, Invocation.refuse_method)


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
    __slots__ = ("kind", "context", "entity", "_state", "_variables", "_mutable", "key", "pinned",
                 "state_limit")
    _FORMS: tuple[type[Invocation], ...] = (Invocation, BatchInvocation)

    def __init__(self, kind: EntityClass, context: Context, variables: contextvars.Context) -> None:
        self.kind = kind
        self.context = context
        self.entity: Any = None  # set only when it is constructed and loaded
        self._state: bytes | None = None  # kept until `load` succeeds
        self._variables = variables
        self._mutable = False  # whether they include a decimal context
        self.key: Hashable = (context.type, context.id_bytes)
        self.pinned = False
        self.state_limit = wire.PAYLOAD_BYTES  # the node may allow more

    def __str__(self) -> str:
        return f"{self.context.type} {self.context.id!r}"

    def restore(self, state: bytes) -> None:
        """Makes the next job start from this state."""
        self.entity, self._state = None, state

    def activate(self, scope: Scope | None = None) -> Job:
        steps = self._start_steps() if self.entity is None else [(ANY, lambda _: None)]
        return Job(self, steps, self._start_failed, False, scope)

    def load(self, scope: Scope) -> Job:
        """Returns the job that makes the object from its state, without activating it."""
        steps = self._start_steps(hooks=False)
        after_constructor = len(steps) - 1

        def failed(job: Job, error: BaseException) -> Failure:
            if len(job.steps) == after_constructor:  # the old object may hold what it needs
                return Failure(SKIPPED, replies.describe(error))
            LOG.error("%s: load failed: %r", self, error, exc_info=error)
            return Failure(INACTIVE, replies.describe(error))

        return Job(self, steps, failed, False, scope)

    def resume(self, scope: Scope) -> Job:
        """Returns the job that activates the object which `load` or `deactivate` has left."""
        def publish(_: object) -> None:
            if self.entity is None:
                raise RuntimeError("the worker no longer has the object")
            self._publish(self.entity)

        steps = [*self._activation_hooks(lambda: self.entity), (ANY, publish)]
        return Job(self, steps, self._start_failed, False, scope)

    def invoke(self, calls: Sequence[wire.TurnCall], deadline: float,
               scope: Scope | None = None) -> Job:
        """Returns the job that calls a handler once, activating the entity if needed."""
        address, method, _, _, _ = calls[0]
        self.context._sender = sender = address[0] if type(address) is list else None
        if scope is not None:
            scope.sender = sender
        plan = self.kind.plans.get(method)
        if plan is None or self.entity is None or self.pinned:
            return self._plan_invocation(calls, deadline, scope)
        form, steps, on_loop = plan
        job: Job = form(self, steps.copy(), on_loop, calls, deadline, scope)
        return job

    def _plan_invocation(self, calls: Sequence[wire.TurnCall], deadline: float,
                         scope: Scope | None) -> Job:
        method = calls[0].method
        if not self.kind.has_handler(method):
            return Invocation(self, [_REFUSE], False, calls, deadline, scope)
        form, place = self._FORMS[method in self.kind.batch_limits], self._place(method)
        steps: list[Step] = [(place, form.run), (ANY, form.finish)]
        if not self.pinned:
            self.kind.plans[method] = (form, steps, place is LOOP)
        first = self._start_steps() if self.entity is None else []
        return form(self, first + steps, place is LOOP, calls, deadline, scope)

    def deactivate(self, reason: str = "moved", scope: Scope | None = None) -> Job:
        """Returns the job whose result is the state to hand over, None, or a Failure."""
        active, moved = self.entity is not None, reason == "moved"
        steps: list[Step] = [(self._place(name), functools.partial(self._stop_hook, name, reason))
                             for name in self.kind.on_deactivate if active]
        if active and moved and self.kind.state.may_save(self.entity):
            steps += [(self._place("save"), self._save), (ANY, self._encode_state)]
        else:
            steps.append((ANY, lambda _: self._state if moved else None))
        return Job(self, steps, self._save_failed, moved, scope)

    def explain(self, error: BaseException) -> str:
        """Describes an exception from the entity's code for its caller."""
        text = replies.describe(error)
        if self._state is not None:
            return (f"{self} could not load its state: {text}; the state is kept and each message "
                    "retries, so fix `load` or what it depends on")
        if isinstance(error, TypeError) and "await" in text:
            return text + "; to await an ask, use ask_async"
        return text

    def new_variables(self, scope: Scope | None) -> contextvars.Context:
        variables = isolated(self._variables) if self._mutable else self._variables.copy()
        variables.run(SCOPE.set, scope)
        return variables

    def _place(self, method: str) -> Place:
        return LOOP if self.kind.is_async(method) and not self.pinned else THREAD

    def _activation_hooks(self, entity: Callable[[], Any]) -> list[Step]:
        def hook(name: str, _: object) -> Any:
            return getattr(entity(), name)()

        return [(self._place(name), functools.partial(hook, name))
                for name in self.kind.on_activate]

    def _start_steps(self, hooks: bool = True) -> list[Step]:
        entity: Any = None
        state = self._state

        def construct(_: object) -> None:
            nonlocal entity
            entity = self._construct()

        def load(_: object) -> Any:
            return None if state is None else self.kind.state.take_over(entity, state)

        def publish(_: object) -> None:
            self._publish(entity)

        place = ANY if state is None else self._place("load")
        activation = self._activation_hooks(lambda: entity) if hooks else []
        return [(THREAD, construct), (place, load), *activation, (ANY, publish)]

    def _construct(self) -> Any:
        entity = self.kind.state.construct(self.context)
        self.pinned = _needs_this_thread(entity)
        return entity

    def _publish(self, entity: Any) -> None:
        self.entity, self._state = entity, None
        self._variables = isolated(contextvars.copy_context())
        self._variables.run(SCOPE.set, None)
        self._mutable = decimal.Context in map(type, self._variables.values())

    def _hook_failed(self, name: str) -> None:
        LOG.exception("%s: deactivation hook %s failed", self, name)

    def _stop_hook(self, name: str, reason: str, _: object) -> Awaitable[None] | None:
        """A failure is only logged, so that the other hooks and `save` still run."""
        async def finish(result: Awaitable[object]) -> None:
            try:
                await result
            except (Exception, SystemExit, asyncio.CancelledError):
                self._hook_failed(name)

        try:
            hook = getattr(self.entity, name)
            result = hook(reason) if self.kind.takes_reason(name, hook) else hook()
        except BaseException:
            self._hook_failed(name)
            return None
        return finish(result) if inspect.isawaitable(result) else None

    def _save(self, _: object) -> Any:
        return self.kind.state.save(self.entity)

    def _encode_state(self, job: Job) -> bytes | Failure | None:
        if job.value is NotImplemented:
            return None
        state = self.kind.state.hand_over(self.entity, job.value)
        if state is None or len(state) <= self.state_limit:
            return state
        remedy = ("upgrade the node" if self.state_limit == wire.PAYLOAD_BYTES
                  else "raise max_state_bytes")
        text = (f"its state has {len(state)} bytes, more than {self.state_limit}; "
                f"{remedy} or shrink the state")
        LOG.error("%s: save failed: %s", self, text)
        return Failure(FAILED, text)

    def _start_failed(self, _: Job, error: BaseException) -> Failure:
        what = "activation" if self._state is None else "load"
        LOG.error("%s: %s failed: %r", self, what, error, exc_info=error)
        return Failure(INACTIVE, self.explain(error))

    def _save_failed(self, _: Job, error: BaseException) -> Failure:
        LOG.error("%s: save failed: %r", self, error, exc_info=error)
        return Failure(FAILED, replies.describe(error))
