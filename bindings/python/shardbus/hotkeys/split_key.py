"""Spreads one hot key over several entities of its type, its copies."""

from __future__ import annotations

import itertools
import os
import random
from collections.abc import Callable, Coroutine
from typing import Any, Optional

from .. import checks
from ..client.admin import run_blocking
from ..client.entity import DEFAULT_TIMEOUT, AsyncEntity, Entity
from ..client.retry import RetryPolicy
from ..error_table import InvalidArgument, NoSuchType, Timeout, UnknownOutcome
from ..errors import ShardbusError, outcome_of_call
from ..hashing import fnv1a64, shard_of
from ..replies import copy_error
from .copies import MAX_COPIES, CopySearch
from .copy_survey import CopyPlacement
from .entity_checks import checked_entity, follow_client
from .fan_out import BlockingFanOut, FanOut
from .spreader import Spreader

PLACE_TIMEOUT = 30.0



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

    _AWAITABLE = ("copies", "place", "unplace", "read", "write")

    def __init__(self, entity: Entity, copies: int) -> None:
        self._entity = checked_entity(entity)
        self._count = checks.whole("copies", copies, 1, MAX_COPIES)
        self._ids: dict[int, bytes] = {}  # by shard, once known
        # A random start, so that short-lived clients do not all use the first copy.
        self._turns = itertools.count(random.randrange(copies))
        follow_client(self, entity, *self._AWAITABLE)

    def __repr__(self) -> str:
        return f"{type(self).__name__}({self._entity!r}, copies={self._count})"

    def copies(self, timeout: float | None = DEFAULT_TIMEOUT) -> list[Entity]:
        """Returns the address of each copy."""
        return _run(self._entities(BlockingFanOut(self._entity, timeout)))

    async def copies_async(self, timeout: float | None = DEFAULT_TIMEOUT) -> list[Entity]:
        return await _marked(self._entities(FanOut(self._entity, timeout)))

    def place(self, timeout: float | None = PLACE_TIMEOUT, *,
              repin: bool = False) -> list[CopyPlacement]:
        """Pins the copies' shards to distinct nodes, or as evenly as there are nodes, and waits.

        Any number of clients may call it at once. It replaces pins to nodes that are gone or
        draining, and others only with `repin`, as after nodes were added. After a Timeout the moves
        go on.
        """
        return _run(self._place(BlockingFanOut(self._entity, timeout), repin))

    async def place_async(self, timeout: float | None = PLACE_TIMEOUT, *,
                          repin: bool = False) -> list[CopyPlacement]:
        return await _marked(self._place(FanOut(self._entity, timeout), repin))

    def unplace(self, timeout: float | None = PLACE_TIMEOUT) -> list[CopyPlacement]:
        """Unpins the copies' shards, whoever pinned them. The copies and their states stay."""
        return _run(self._unplace(BlockingFanOut(self._entity, timeout)))

    async def unplace_async(self, timeout: float | None = PLACE_TIMEOUT) -> list[CopyPlacement]:
        return await _marked(self._unplace(FanOut(self._entity, timeout)))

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
            await calls.admin().check_joined()  # NotReady would be the better explanation
            raise NoSuchType(f"no node hosts the type {type_name!r}; check the name or start a "
                             "worker")
        return where

    async def _entities(self, calls: FanOut) -> list[Entity]:
        kind = getattr(self._entity, "_cls", self._entity.type)
        return [type(self._entity)(self._entity._caller, kind, entity_id)
                for entity_id in await self._resolve(calls)]

    async def _spreader(self, calls: FanOut) -> Spreader:
        """A copy whose shard was split may be in the new half, which only a node knows."""
        ids = {(await self._where(calls, entity_id))["shard"]: entity_id
               for entity_id in await self._resolve(calls)}
        return Spreader(calls, self._entity.type, ids)

    async def _place(self, calls: FanOut, repin: bool) -> list[CopyPlacement]:
        return await (await self._spreader(calls)).place(repin)

    async def _unplace(self, calls: FanOut) -> list[CopyPlacement]:
        return await (await self._spreader(calls)).unplace()

    async def _in_turn(self, calls: FanOut) -> list[bytes]:
        """Returns all ids, beginning with the copy whose turn it is."""
        ids = await self._resolve(calls)
        first = next(self._turns) % len(ids)
        return ids[first:] + ids[:first]


class ReplicatedKey(SplitKey):
    """For a key that is mostly read: each copy holds the whole value.

    With `skip_empty`, a reply of None means that the copy has no state, as when it is new or its
    node has crashed, and the read goes on to the next. So it does after `attempt_timeout` seconds.
    """

    def __init__(self, entity: Entity, copies: int, *, skip_empty: bool = False,
                 attempt_timeout: float | None = None) -> None:
        super().__init__(entity, copies)
        if attempt_timeout is not None and not checks.milliseconds("attempt_timeout",
                                                                   attempt_timeout):
            raise InvalidArgument("attempt_timeout=0: use a positive number of seconds, or None")
        self._skip_empty = skip_empty
        self._attempt_timeout = attempt_timeout

    def read(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT, *,
             reply_type: Any = None, retry: RetryPolicy | None = None) -> Any:
        """Asks the copies in turn. After a transient error it tries the next, while time is left.

        The method must be read-only.
        """
        calls = BlockingFanOut(self._entity, timeout, self._or_empty(reply_type), retry)
        return _run(self._read(calls, method, payload))

    async def read_async(self, method: str, payload: Any = None,
                         timeout: float | None = DEFAULT_TIMEOUT, *, reply_type: Any = None,
                         retry: RetryPolicy | None = None) -> Any:
        calls = FanOut(self._entity, timeout, self._or_empty(reply_type), retry)
        return await _marked(self._read(calls, method, payload))

    def write(self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT,
              operation: str | bytes | None = None, *, reply_type: Any = None,
              retry: RetryPolicy | None = None) -> list[Any]:
        """Asks all copies in parallel under one operation id, and returns their replies.

        If any fails it raises PartialWrite, or the plain error if no copy can have been changed.
        """
        calls = BlockingFanOut(self._entity, timeout, reply_type, retry)
        return _run(self._write(calls, method, payload, operation))

    async def write_async(self, method: str, payload: Any = None,
                          timeout: float | None = DEFAULT_TIMEOUT,
                          operation: str | bytes | None = None, *, reply_type: Any = None,
                          retry: RetryPolicy | None = None) -> list[Any]:
        """Cancelling it can leave some copies unwritten; pass `operation` to be able to repeat."""
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._write(calls, method, payload, operation))

    def _or_empty(self, reply_type: Any) -> Any:
        if not self._skip_empty or reply_type is None:
            return reply_type
        return Optional[reply_type]  # noqa: UP045  it may be a string

    async def _read(self, calls: FanOut, method: str, payload: Any) -> Any:
        ids = await self._in_turn(calls)
        failure: ShardbusError | None = None
        for entity_id in ids:
            last = entity_id is ids[-1]
            try:
                reply = await calls.ask(entity_id, method, payload,
                                        limit=None if last else self._attempt_timeout)
                if reply is not None or not self._skip_empty:
                    return reply
            except ShardbusError as error:
                if not calls.is_transient(error):
                    raise
                failure = error
            if not last and not calls.has_time():
                raise failure or Timeout("the copies that were read in time have no state")
        if failure is not None:  # that copy may be the one with the state, so None would be a guess
            raise failure
        return None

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
        """Asks the copies in turn, and the next if the write was certainly not delivered.

        An operation id always goes to the same copy.
        """
        calls = BlockingFanOut(self._entity, timeout, reply_type, retry)
        return _run(self._write(calls, method, payload, operation))

    async def write_async(self, method: str, payload: Any = None,
                          timeout: float | None = DEFAULT_TIMEOUT,
                          operation: str | bytes | None = None, *, reply_type: Any = None,
                          retry: RetryPolicy | None = None) -> Any:
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._write(calls, method, payload, operation))

    def tell(self, method: str, payload: Any = None, operation: str | bytes | None = None) -> None:
        """`write` without a reply. It waits only as the key's first call."""
        if isinstance(self._entity, AsyncEntity):
            raise InvalidArgument("on an asyncio client, await `tell_async`")
        _run(self._tell(BlockingFanOut(self._entity, DEFAULT_TIMEOUT), method, payload, operation))

    async def tell_async(self, method: str, payload: Any = None,
                         operation: str | bytes | None = None) -> None:
        await _marked(self._tell(FanOut(self._entity, DEFAULT_TIMEOUT), method, payload, operation))

    def read[T](self, method: str, payload: Any = None, timeout: float | None = DEFAULT_TIMEOUT, *,
                merge: Callable[[list[Any]], T], reply_type: Any = None,
                retry: RetryPolicy | None = None) -> T:
        """Asks all copies and returns `merge(replies)`. If one fails, it raises that error."""
        calls = BlockingFanOut(self._entity, timeout, reply_type, retry)
        return _run(self._read(calls, method, payload, merge))

    async def read_async[T](self, method: str, payload: Any = None,
                            timeout: float | None = DEFAULT_TIMEOUT, *,
                            merge: Callable[[list[Any]], T], reply_type: Any = None,
                            retry: RetryPolicy | None = None) -> T:
        calls = FanOut(self._entity, timeout, reply_type, retry)
        return await _marked(self._read(calls, method, payload, merge))

    async def _choices(self, calls: FanOut, operation: str | bytes | None) -> list[bytes]:
        """Only the copy that has seen an operation id recognises its repeat."""
        checks.operation(operation)
        if not operation:
            return await self._in_turn(calls)
        ids = await self._resolve(calls)
        raw = operation.encode() if isinstance(operation, str) else operation
        return [ids[fnv1a64(raw) % len(ids)]]

    async def _write(self, calls: FanOut, method: str, payload: Any,
                     operation: str | bytes | None) -> Any:
        *others, last = await self._choices(calls, operation)
        for entity_id in others:
            try:
                return await calls.ask(entity_id, method, payload)
            except ShardbusError as error:
                if error.may_have_happened or not (calls.is_transient(error) and calls.has_time()):
                    raise
        return await calls.ask(last, method, payload, operation)

    async def _tell(self, calls: FanOut, method: str, payload: Any,
                    operation: str | bytes | None) -> None:
        address = (self._entity.type, (await self._choices(calls, operation))[0])
        self._entity._caller.tell(address, method, payload, operation)

    async def _read[T](self, calls: FanOut, method: str, payload: Any,
                       merge: Callable[[list[Any]], T]) -> T:
        if not callable(merge):
            raise InvalidArgument(f"merge={merge!r}: use a function of the list of replies")
        ids = await self._resolve(calls)
        outcomes = await calls.ask_all(ids, method, payload)
        for entity_id, error in _errors(ids, outcomes).items():
            text = f"the part in copy {entity_id!r} is missing: {error.text or error.name}"
            raise copy_error(error, text) from error
        return merge(outcomes)


def _errors(ids: list[bytes], outcomes: list[Any]) -> dict[bytes, ShardbusError]:
    return {entity_id: outcome for entity_id, outcome in zip(ids, outcomes)
            if isinstance(outcome, ShardbusError)}


async def _marked[T](call: Coroutine[Any, Any, T]) -> T:
    with outcome_of_call:
        return await call


def _run[T](call: Coroutine[Any, Any, T]) -> T:
    with outcome_of_call:
        return run_blocking(call)
