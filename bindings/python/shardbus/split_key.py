"""Spreads one hot key over several entities of its type, its copies."""

from __future__ import annotations

import itertools
import os
import random
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from . import checks
from .admin import run_blocking
from .client import DEFAULT_TIMEOUT, Entity
from .copies import MAX_COPIES, CopySearch
from .copy_placement import CopyPlacement
from .entity_checks import blocking_form, checked_entity, outcome_of_call
from .error_table import InvalidArgument, NoSuchType, UnknownOutcome
from .errors import ShardbusError, error_from_code
from .fan_out import BlockingFanOut, FanOut
from .hashing import fnv1a64, shard_of
from .retry import RetryPolicy

PLACE_TIMEOUT = 30.0

_Result = TypeVar("_Result")


class PartialWrite(UnknownOutcome):
    """Raised by a replicated write that may have reached only some copies.

    Repeat it with this `operation`: copies that have handled it then only repeat their answer.
    `replies` and `errors` are by id of the copy.
    """

    operation: str | bytes
    replies: dict[bytes, Any]
    errors: dict[bytes, ShardbusError]


class SplitKey:
    """The copies of `entity`; the first is the entity itself. Threads: safe from any.

    Nothing is sent until the first call, which asks a node how the type is sharded. Each `timeout`
    is in seconds and covers the whole call. All users of a key must agree on `copies`.
    """

    def __init__(self, entity: Entity, copies: int) -> None:
        self._entity = checked_entity(entity)
        self._count = checks.whole("copies", copies, 1, MAX_COPIES)
        self._ids: dict[int, bytes] = {}  # by shard, once known
        # A random start, so that short-lived clients do not all use the first copy.
        self._turns = itertools.count(random.randrange(copies))

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._entity!r}, copies={self._count})"

    def copies(self, timeout: float | None = DEFAULT_TIMEOUT) -> list[Entity]:
        """Returns the address of each copy."""
        return _run(self._entities(self._blocking("copies", timeout)))

    async def copies_async(self, timeout: float | None = DEFAULT_TIMEOUT) -> list[Entity]:
        return await _marked(self._entities(FanOut(self._entity, timeout)))

    def place(self, timeout: float | None = PLACE_TIMEOUT) -> list[str]:
        """Pins the copies' shards to distinct nodes and waits. Returns the node of each copy.

        With fewer nodes than copies it spreads them evenly. Active pins are kept, so any number of
        clients may call it at any time. After a Timeout the moves go on.
        """
        return _run(self._place(self._blocking("place", timeout)))

    async def place_async(self, timeout: float | None = PLACE_TIMEOUT) -> list[str]:
        return await _marked(self._place(FanOut(self._entity, timeout)))

    def unplace(self, timeout: float | None = PLACE_TIMEOUT) -> None:
        """Removes the pins of the copies' shards, whoever has set them."""
        _run(self._unplace(self._blocking("unplace", timeout)))

    async def unplace_async(self, timeout: float | None = PLACE_TIMEOUT) -> None:
        await _marked(self._unplace(FanOut(self._entity, timeout)))

    def _blocking(self, name: str, timeout: float | None, reply_type: Any = None,
                  retry: RetryPolicy | None = None) -> FanOut:
        blocking_form(self._entity, name)
        return BlockingFanOut(self._entity, timeout, reply_type, retry)

    async def _resolve(self, calls: FanOut) -> list[bytes]:
        if not self._ids:
            where = await self._where(calls, self._entity.id)
            count, custom = where["shard_count"], "partitioner" in where
            search = CopySearch(self._entity.id, self._count, count)
            while not search.complete:
                search.offer((await self._where(calls, search.candidate))["shard"] if custom
                             else shard_of(search.candidate, count))
            self._ids = search.found
        return list(self._ids.values())

    async def _where(self, calls: FanOut, entity_id: bytes) -> Any:
        type_name = self._entity.type
        where = await calls.admin().ask("", "where", {"type": type_name, "id": entity_id})
        if where.get("shard") is None:
            await calls.admin().members()  # NotReady is the better explanation where it applies
            raise NoSuchType(f"no node hosts the type {type_name!r}; check the name or start a "
                             "worker")
        return where

    async def _entities(self, calls: FanOut) -> list[Entity]:
        entity = self._entity
        return [type(entity)(entity._caller, entity.type, entity_id)
                for entity_id in await self._resolve(calls)]

    async def _place(self, calls: FanOut) -> list[str]:
        await self._resolve(calls)
        return await CopyPlacement(calls, self._entity.type, self._ids).place()

    async def _unplace(self, calls: FanOut) -> None:
        await self._resolve(calls)
        await CopyPlacement(calls, self._entity.type, self._ids).unplace()


class ReplicatedKey(SplitKey):
    """For a key that is mostly read: each copy holds the whole value."""

    def read(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT, *,
             reply_type: Any = None, retry: RetryPolicy | None = None) -> Any:
        """Asks the copies in turn. After a transient error it tries the next, while time is left.

        The method must be read-only.
        """
        return _run(self._read(self._blocking("read", timeout, reply_type, retry), method, payload))

    async def read_async(self, method: str, payload: Any = None,
                         timeout: float | None = DEFAULT_TIMEOUT, *, reply_type: Any = None,
                         retry: RetryPolicy | None = None) -> Any:
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._read(calls, method, payload))

    def write(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
              operation: str | bytes | None = None, *, reply_type: Any = None,
              retry: RetryPolicy | None = None) -> list[Any]:
        """Asks all copies in parallel under one operation id, and returns their replies.

        If any fails it raises PartialWrite, or the plain error if no copy can have been changed.
        """
        calls = self._blocking("write", timeout, reply_type, retry)
        return _run(self._write(calls, method, payload, operation))

    async def write_async(self, method: str, payload: Any = None,
                          timeout: float | None = DEFAULT_TIMEOUT,
                          operation: str | bytes | None = None, *, reply_type: Any = None,
                          retry: RetryPolicy | None = None) -> list[Any]:
        """Cancelling it can leave some copies unwritten; pass `operation` to be able to repeat."""
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._write(calls, method, payload, operation))

    async def _read(self, calls: FanOut, method: str, payload: Any) -> Any:
        ids, first = await self._resolve(calls), next(self._turns)
        for step in itertools.count():
            try:
                return await calls.ask(ids[(first + step) % len(ids)], method, payload)
            except ShardbusError as error:
                if step == len(ids) - 1 or not (calls.is_transient(error) and calls.has_time()):
                    raise

    async def _write(self, calls: FanOut, method: str, payload: Any,
                     operation: str | bytes | None) -> list[Any]:
        checks.operation(operation)
        repeatable = operation or os.urandom(16)
        ids = await self._resolve(calls)
        outcomes = await calls.ask_all(ids, method, payload, repeatable)
        errors = _errors(ids, outcomes)
        if not errors:
            return outcomes
        first_id, first = next(iter(errors.items()))
        if len(errors) == len(ids) and not any(one.may_have_happened for one in errors.values()):
            raise first
        partial = PartialWrite(f"{len(errors)} of {len(ids)} copies failed, first {first_id!r} "
                               f"with {first}; repeat the write with this error's `operation`")
        partial.operation, partial.errors = repeatable, errors
        partial.replies = {one: reply for one, reply in zip(ids, outcomes) if one not in errors}
        raise partial from first


class CommutativeKey(SplitKey):
    """For a key that is mostly written, in any order: each copy holds a part of the value."""

    def write(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
              operation: str | bytes | None = None, *, reply_type: Any = None,
              retry: RetryPolicy | None = None) -> Any:
        """Asks the copies in turn. An operation id always goes to the same copy."""
        calls = self._blocking("write", timeout, reply_type, retry)
        return _run(self._write(calls, method, payload, operation))

    async def write_async(self, method: str, payload: Any = None,
                          timeout: float | None = DEFAULT_TIMEOUT,
                          operation: str | bytes | None = None, *, reply_type: Any = None,
                          retry: RetryPolicy | None = None) -> Any:
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._write(calls, method, payload, operation))

    def tell(self, method: str, payload: Any = None, operation: str | bytes | None = None) -> None:
        """`write` without a reply. It waits only as the key's first call."""
        _run(self._tell(self._blocking("tell", DEFAULT_TIMEOUT), method, payload, operation))

    async def tell_async(self, method: str, payload: Any = None,
                         operation: str | bytes | None = None) -> None:
        await _marked(self._tell(FanOut(self._entity, DEFAULT_TIMEOUT), method, payload, operation))

    def read(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT, *,
             merge: Callable[[list[Any]], _Result], reply_type: Any = None,
             retry: RetryPolicy | None = None) -> _Result:
        """Asks all copies and returns `merge(replies)`. If one fails, it raises that error."""
        calls = self._blocking("read", timeout, reply_type, retry)
        return _run(self._read(calls, method, payload, merge))

    async def read_async(self, method: str, payload: Any = None,
                         timeout: float | None = DEFAULT_TIMEOUT, *,
                         merge: Callable[[list[Any]], _Result], reply_type: Any = None,
                         retry: RetryPolicy | None = None) -> _Result:
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._read(calls, method, payload, merge))

    async def _choose(self, calls: FanOut, operation: str | bytes | None) -> bytes:
        checks.operation(operation)
        ids = await self._resolve(calls)
        raw = operation.encode() if isinstance(operation, str) else operation
        return ids[(fnv1a64(raw) if raw else next(self._turns)) % len(ids)]

    async def _write(self, calls: FanOut, method: str, payload: Any,
                     operation: str | bytes | None) -> Any:
        return await calls.ask(await self._choose(calls, operation), method, payload, operation)

    async def _tell(self, calls: FanOut, method: str, payload: Any,
                    operation: str | bytes | None) -> None:
        address = (self._entity.type, await self._choose(calls, operation))
        self._entity._caller.tell(address, method, payload, operation)

    async def _read(self, calls: FanOut, method: str, payload: Any,
                    merge: Callable[[list[Any]], _Result]) -> _Result:
        if not callable(merge):
            raise InvalidArgument(f"merge={merge!r}: use a function of the list of replies")
        ids = await self._resolve(calls)
        outcomes = await calls.ask_all(ids, method, payload)
        for entity_id, error in _errors(ids, outcomes).items():
            text = f"the part in copy {entity_id!r} is missing: {error.text or error.name}"
            raise error_from_code(error.code, text) from error
        return merge(outcomes)


def _errors(ids: list[bytes], outcomes: list[Any]) -> dict[bytes, ShardbusError]:
    return {entity_id: outcome for entity_id, outcome in zip(ids, outcomes)
            if isinstance(outcome, ShardbusError)}


async def _marked(call: Coroutine[Any, Any, _Result]) -> _Result:
    with outcome_of_call:
        return await call


def _run(call: Coroutine[Any, Any, _Result]) -> _Result:
    with outcome_of_call:
        return run_blocking(call)
