"""One entity object, and the jobs that activate, invoke and deactivate it.

The driver runs at most one job of an activation at a time.
"""

from __future__ import annotations

import contextvars
import decimal
import logging
import sys
import threading
from typing import Any

from . import clock, convert, pool, replies, wire
from .binding import Arguments, Binding, EntityClass
from .client import unpack
from .context import Context, ReplyPort
from .error_table import DecodeFailed, HandlerFailed, NoSuchMethod, Timeout
from .errors import Refusal, ShardbusError
from .executor import Job, Place, Step

LOG = logging.getLogger("shardbus")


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
    __slots__ = ("kind", "context", "entity", "_state", "_variables", "_pinned")

    def __init__(self, kind: EntityClass, context: Context, variables: contextvars.Context) -> None:
        self.kind = kind
        self.context = context
        self.entity: Any = None  # set only when it is constructed and loaded
        self._state: bytes | None = None  # kept until `load` succeeds
        self._variables = variables
        self._pinned = False

    def __str__(self) -> str:
        return f"{self.context.type} {self.context.id!r}"

    @property
    def loading(self) -> bool:
        return self._state is not None

    def restore(self, state: bytes) -> None:
        """Makes the next job start from this state."""
        self.entity, self._state = None, state

    def activate(self) -> Job:
        return self._job(self._start_steps(), self._load_failed)

    def invoke(self, message: wire.Message, deadline: float) -> Job:
        """Returns the job that handles and answers a message, activating the entity if needed."""
        call = _Invocation(self, message, deadline)
        if not self.kind.has_handler(message.method):
            return self._job([(Place.ANY, call.refuse_method)], call.failed)
        place = self._place(message.method)
        steps: list[Step] = [(place, call.run), (Place.ANY, call.reply)]
        if self.entity is None:
            steps[:0] = self._start_steps()
        return self._job(steps, call.failed, urgent=place is Place.LOOP)

    def deactivate(self) -> Job:
        """Returns the job whose result is the state to hand over, or None."""
        steps: list[Step] = [(Place.ANY, lambda _: self._state)]
        if self.entity is not None and self._may_save():
            steps = [(self._place("save"), self._save), (Place.ANY, self._encode_state)]
        return self._job(steps, self._save_failed, urgent=True)

    def _job(self, steps: list[Step], failed: Any, urgent: bool = False) -> Job:
        key = (self.context.type, self.context.id_bytes)
        return Job(key, steps, failed, isolated(self._variables), urgent, self._is_pinned)

    def _is_pinned(self) -> bool:
        return self._pinned

    def _place(self, method: str) -> Place:
        return Place.LOOP if self.kind.is_async(method) and not self._pinned else Place.THREAD

    def _start_steps(self) -> list[Step]:
        entity: Any = None
        state = self._state

        def construct(_: object) -> None:
            nonlocal entity
            entity = self.kind.cls(self.context)
            self._pinned = _needs_this_thread(entity)

        def load(_: object) -> Any:
            if state is None or not hasattr(entity, "load"):
                return None
            return entity.load(self.kind.binding("load", entity.load).single(unpack(state)))

        def publish(_: object) -> None:
            self.entity, self._state = entity, None
            self._variables = isolated(contextvars.copy_context())

        place = Place.ANY if state is None else self._place("load")
        return [(Place.THREAD, construct), (place, load), (Place.ANY, publish)]

    def _may_save(self) -> bool:
        """Decides without running application code, which the driver's thread must not do."""
        cls = type(self.entity)
        return (hasattr(cls, "save") or hasattr(cls, "__getattr__")
                or "save" in getattr(self.entity, "__dict__", ()))

    def _save(self, _: object) -> Any:
        return self.entity.save() if hasattr(self.entity, "save") else NotImplemented

    def _encode_state(self, value: object) -> bytes | None:
        if value is NotImplemented:
            return None
        state = convert.pack(value)
        if len(state) <= wire.PAYLOAD_BYTES:
            return state
        LOG.error("%s: its state of %d bytes is lost in the move, limit %d", self, len(state),
                  wire.PAYLOAD_BYTES)
        return None

    def _load_failed(self, error: BaseException) -> None:
        LOG.error("%s: load failed: %r", self, error, exc_info=error)

    def _save_failed(self, error: BaseException) -> None:
        LOG.error("%s: save failed, its state is lost in the move: %r", self, error, exc_info=error)


class _Invocation:
    """The steps of handling one message."""

    def __init__(self, activation: Activation, message: wire.Message, deadline: float) -> None:
        self._activation = activation
        self._message = message
        self._deadline = deadline
        self._address = message.correlation if message.kind == wire.Kind.ASK else None
        self._opened: ReplyPort | None = None
        self._called: tuple[Binding, Arguments] | None = None
        activation.context.sender = self._address[0] if isinstance(self._address, list) else None

    def _port(self) -> ReplyPort:
        """Created on demand: a discarded port answers `no_reply`, but a withdrawn job must not."""
        if self._opened is None:
            context = self._activation.context
            self._opened = ReplyPort(context._worker, self._address, context.epoch)
        return self._opened

    def refuse_method(self, _: object) -> None:
        self._port().fail(NoSuchMethod(self._message.method))

    def run(self, _: object) -> Any:
        if clock.now() >= self._deadline:
            raise Refusal(Timeout("the deadline passed while the entity was being activated"))
        name = self._message.method
        method = getattr(self._activation.entity, name)
        binding = self._activation.kind.binding(name, method)
        try:
            arguments = binding.arguments(unpack(self._message.payload), self._port())
        except DecodeFailed as error:
            raise Refusal(error) from None
        self._called = binding, arguments
        return method(*arguments[0], **arguments[1])

    def reply(self, result: object) -> None:
        assert self._called is not None
        binding, self._called = self._called[0], None
        if binding.port is None or (binding.port_is_optional and result is not None):
            self._port().send(result)
        self._opened = None

    def failed(self, error: BaseException) -> None:
        self._port().fail(self._error_for_caller(error))

    def _error_for_caller(self, error: BaseException) -> ShardbusError:
        message = self._message
        if isinstance(error, Refusal):
            return error.error
        mismatch = self._called and self._called[0].mismatch(error, self._called[1])
        if mismatch:
            return DecodeFailed(f"{message.method}: {mismatch}")
        LOG.error("%s %r %s failed", message.type, message.id, message.method, exc_info=error)
        text = replies.describe(error)
        if self._activation.loading:
            text = (f"{self._activation} could not load its state: {text}; the state is kept and "
                    "each message retries, so fix `load` or what it depends on")
        elif isinstance(error, TypeError) and "await" in text:
            text += "; to await an ask, use ask_async"
        return HandlerFailed(text)
