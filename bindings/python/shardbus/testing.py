"""Tests entities on a real broker with a memory store, and a clock that the test moves."""

from __future__ import annotations

import asyncio
import contextlib
import sys
import warnings
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import overload

from . import behaviour, checks, clock
from .broker import Broker
from .client.client import Client, connect
from .client.entity import Entity, EntityId, Hosted, TypedEntity
from .error_table import InvalidArgument
from .errors import ShardbusError
from .stored_messages import DeadLetter, decode_letter
from .values import hints
from .worker import admission
from .worker.event_loop import HandlerLoop
from .worker.worker import Worker

__all__ = ["Cluster"]

_START_SECONDS = 60.0
_LAST_LOOK_SECONDS = 5.0
_DAY_SECONDS = 86_400
_TIMEOUTS_PER_ADVANCE = 30
# With the long times, a session outlasts a stop in a debugger.
_FLAGS = ("--testing", "--builtin-types=false", "--log-level=warn", "--lease-time=600s",
          "--ping-interval=60s")

_Release = dict[str, tuple[type, Mapping[str, object]]]  # by type, a class and its arguments


class Cluster:
    """A private broker, and a worker for `classes` in this process. Use it in `with`.

    With `async with`, the `async def` handlers run on the caller's event loop.

    `arguments` maps a class to keyword arguments for its constructor, such as fakes.
    With `recover`, a durable entity is rebuilt from its stored bytes between any two messages.
    `timeout` is the real time for all that is due at one instant; a whole `advance` may take 30
    times as long. `start` is the first time of the clock, with a zone; by default it is the real
    time. `flags` are for shardbusd, and win over the kit's own.
    """

    def __init__(self, classes: Iterable[type], *,
                 arguments: Mapping[type, Mapping[str, object]] | None = None,
                 recover: bool = True, timeout: float | timedelta = 10.0,
                 start: datetime | None = None, flags: Sequence[str] = ()) -> None:
        hosted = checks.hosted(classes).values()
        self._first = self._release = _with_classes({}, [cls for cls, _ in hosted], arguments or {})
        self._start_ms = None if start is None else _unix_ms(start)
        self._worker: Worker | None = None
        self._loop: asyncio.AbstractEventLoop | None = None  # the test's, for `async with`
        self._timeout_ms = checks.milliseconds("timeout", timeout, days=1)
        if not self._timeout_ms:
            raise InvalidArgument(f"timeout={timeout!r}: use at least 0.001 seconds")
        self._limit = min(_TIMEOUTS_PER_ADVANCE * self._timeout_ms / 1000, _DAY_SECONDS)
        roles = {role for _, mark in hosted for role in mark.placement.role.split(",") if role}
        given = {flag.partition("=")[0] for flag in flags}
        defaults = [flag for flag in _FLAGS if flag.partition("=")[0] not in given]
        self._flags = [*defaults, *(f"--roles={role}" for role in sorted(roles)), *flags]
        if not checks.flag("recover", recover):
            self._flags.append("--testing-recover=false")
        self._running: tuple[Broker, Client] | None = None
        self._last_read = 0  # the number of a dead letter
        self._cleanup = contextlib.ExitStack()

    @property
    def broker(self) -> Broker:
        """Has the `address` for further workers and clients, and the broker's `log()`."""
        return self._parts()[0]

    @property
    def client(self) -> Client:
        """For queries, and for code that takes a client. `advance` waits for its earlier tells."""
        return self._parts()[1]

    @overload
    def entity(self, type_name: str, entity_id: EntityId) -> Entity: ...

    @overload
    def entity(self, type_name: type[Hosted], entity_id: EntityId) -> TypedEntity[Hosted]: ...

    def entity(self, type_name: str | type, entity_id: EntityId) -> Entity:
        return self.client.entity(type_name, entity_id)

    @property
    def now(self) -> datetime:
        """What handlers read from `ctx.now`. It changes only in `advance`."""
        return clock.from_unix_ms(self._node.ask("test_now", None, self._limit))

    def advance(self, seconds: float | timedelta | datetime) -> None:
        """Moves the clock, and returns once all that came due has been handled, in due order.

        A datetime with a zone is the time to move to.
        Raises Timeout if something does not end, and NoSuchType if a message has no host. The
        clock then stays at the time that it had reached.
        """
        self._node.ask("test_advance", self._request(seconds), self._limit)

    def settle(self) -> None:
        """Waits for all tells and stored messages that are due, without moving the clock."""
        self.advance(0)

    def crash(self) -> None:
        """Drops all entities, timers and mailboxes without running a hook. Stored data survives.

        A running handler is not waited for. It goes on, but its changes and messages are lost.
        """
        self._node.ask("test_crash", None, self._limit)

    def deploy(self, classes: Iterable[type], *,
               arguments: Mapping[type, Mapping[str, object]] | None = None) -> None:
        """Replaces the classes of these types, and adds new types. Stored data and the clock stay.

        A class that is not in `arguments` gets those of the class that it replaces.
        Raises ConfigMismatch if the broker refuses the release. The earlier one then keeps running.
        """
        release = _with_classes(self._release, classes, arguments or {})
        old, self._worker = self._worker, self._attach(self.broker, release)
        self._release = release
        assert old is not None
        old.stop(self._timeout_ms / 1000)

    async def deploy_async(self, classes: Iterable[type], *,
                           arguments: Mapping[type, Mapping[str, object]] | None = None) -> None:
        await asyncio.to_thread(self.deploy, classes, arguments=arguments)

    async def advance_async(self, seconds: float | timedelta | datetime) -> None:
        if isinstance(seconds, datetime):
            seconds = await asyncio.to_thread(self._time_until, seconds)
        await self._node.ask_async("test_advance", self._request(seconds), self._limit)

    async def settle_async(self) -> None:
        await self.advance_async(0)

    async def crash_async(self) -> None:
        await self._node.ask_async("test_crash", None, self._limit)

    def dead_letters(self) -> list[DeadLetter]:
        """Returns the stored messages that were given up, oldest first.

        One that this has never returned causes a RuntimeWarning when the cluster ends.
        """
        letters, number = [], 0
        while found := self._node.ask("test_dead_letter", number, self._limit):
            number, fields = found
            letters.append(decode_letter(fields))
        self._last_read = number
        return letters

    def _warn_of_unread(self) -> None:
        with contextlib.suppress(ShardbusError):  # the test may have ended the broker or client
            if found := self._node.ask("test_dead_letter", self._last_read, _LAST_LOOK_SECONDS):
                first = decode_letter(found[1])
                warnings.warn(f"the test left dead letters, first {first.method!r} to "
                              f"{first.type!r} {first.id!r} ({first.error}: {first.text!r}); fix "
                              "the cause, or read cluster.dead_letters()", RuntimeWarning, 3)

    def __enter__(self) -> Cluster:
        self._start(None)
        return self

    def __exit__(self, failure: object, *_: object) -> None:
        with self._cleanup:
            if failure is not None:
                sys.stderr.write(self.broker.log())
            elif self._running and self.broker.process.poll() is None:
                self._warn_of_unread()

    async def __aenter__(self) -> Cluster:
        loop = asyncio.get_running_loop()
        starting = asyncio.ensure_future(asyncio.to_thread(self._start, loop))
        try:
            await asyncio.shield(starting)
        except BaseException:
            await asyncio.wait([starting])  # a cancellation does not stop its thread
            await self.__aexit__(None)
            raise
        return self

    async def __aexit__(self, failure: object, *_: object) -> None:
        await asyncio.to_thread(self.__exit__, failure)

    def _start(self, loop: asyncio.AbstractEventLoop | None) -> None:
        if self._running is not None:
            raise RuntimeError("this Cluster is running already; enter it only once")
        self._last_read, self._loop, self._release = 0, loop, self._first
        with contextlib.ExitStack() as cleanup:
            broker = Broker(self._flags)
            cleanup.callback(broker.kill)
            if self._start_ms is not None:
                with connect(broker.address, timeout=_START_SECONDS) as early:
                    early.entity("$node", "").ask("test_start_at", {"ms": self._start_ms},
                                                  _START_SECONDS)
            self._worker = self._attach(broker, self._release)
            cleanup.callback(lambda: _drop(self._worker))
            self._running = broker, connect(broker.address, timeout=_START_SECONDS)
            cleanup.callback(setattr, self, "_running", None)
            cleanup.callback(self.client.close, 1)
            # Otherwise the first ask would spend its timeout waiting for the shards.
            first = {"timeout_ms": max(self._timeout_ms, 10_000)}
            self._node.ask("test_advance", first, _START_SECONDS + self._limit / 2)
            self._cleanup = cleanup.pop_all()

    def _attach(self, broker: Broker, release: _Release) -> Worker:
        worker = Worker(broker.address, [cls for cls, _ in release.values()],
                        max_pause=_DAY_SECONDS)
        for name, (_, arguments) in release.items():
            worker._classes[name].state.arguments = arguments
        if self._loop is not None:
            worker._serving_on = asyncio.run_coroutine_threadsafe(
                _handler_loop(), self._loop).result(_START_SECONDS)
        return admission.start(worker, broker.address, _START_SECONDS)

    def _parts(self) -> tuple[Broker, Client]:
        if self._running is None:
            raise RuntimeError("this Cluster is not running; use it in `with Cluster(...) as c:`")
        return self._running

    @property
    def _node(self) -> Entity:
        return self.client.entity("$node", "")

    def _time_until(self, moment: datetime) -> timedelta:
        now = self.now
        if moment.utcoffset() is None or moment < now:
            raise InvalidArgument(f"cannot advance to {moment}; give a time with a zone, and not "
                                  f"before {now}")
        return moment - now

    def _request(self, seconds: float | timedelta | datetime) -> dict[str, int]:
        if isinstance(seconds, datetime):
            seconds = self._time_until(seconds)
        return {"ms": checks.milliseconds("seconds", seconds, behaviour.REMINDER_DAYS),
                "timeout_ms": self._timeout_ms}


async def _handler_loop() -> HandlerLoop:
    return HandlerLoop(asyncio.get_running_loop())


def _with_classes(release: _Release, classes: Iterable[type],
                  arguments: Mapping[type, Mapping[str, object]]) -> _Release:
    added = {name: (cls, arguments.get(cls, release[name][1] if name in release else {}))
             for name, (cls, _) in checks.hosted(classes).items()}
    for cls in arguments.keys() - {cls for cls, _ in added.values()}:
        raise InvalidArgument(f"arguments has {cls!r}; use one of the cluster's classes")
    for cls, named in added.values():
        try:
            if named:
                hints.signature(cls).bind(None, **named)
        except TypeError as error:
            raise InvalidArgument(f"cannot call {cls.__name__}(ctx, **{named!r}): {error}; "
                                  "name parameters that follow the context") from None
    return release | added


def _unix_ms(start: datetime) -> int:
    epoch = clock.from_unix_ms(0)
    if not isinstance(start, datetime) or start.utcoffset() is None or start <= epoch:
        raise InvalidArgument(f"start={start!r}: use a datetime with a zone, after {epoch}")
    return (start - epoch) // timedelta(milliseconds=1)


def _drop(worker: Worker | None) -> None:
    """A graceful stop would wait for stuck handlers, and report every state as lost."""
    assert worker is not None
    worker.link.abort()
    worker.link.wait_over(_START_SECONDS)
    worker.stop(0)
