"""Repeats an ask under one operation id, so that it takes effect at most once."""

from __future__ import annotations

import dataclasses
import math
import random
import types
from typing import Any

from .. import behaviour, checks, clock, wire
from ..call import Call, cannot_deduplicate
from ..error_table import (
    Cancelled,
    Expired,
    InvalidArgument,
    NoSuchMethod,
    OperationConflict,
    Overloaded,
    Rejected,
    Stopped,
    UnknownOutcome,
)
from ..errors import ShardbusError
from ..replies import advised_pause
from ..session.link import Link
from .id_slots import MAX_KEEP_MS, IdSlot

_LONGEST_RETENTION = checks.YEAR_DAYS * 86_400  # of an operation id on any node, in seconds


@dataclasses.dataclass(frozen=True)
class RetryPolicy:
    """How to retry asks. Times are in seconds; the ask's `timeout` covers all attempts."""

    max_attempts: int | None = None  # including the first; None: as many as fit the timeout
    attempt_timeout: float | None = None  # None: all the time that is left
    backoff: float = 0.01  # doubles after each attempt, with jitter
    backoff_max: float = 1.0

    def __post_init__(self) -> None:
        if self.max_attempts is not None:
            checks.whole("max_attempts", self.max_attempts, 1, behaviour.MAX_COUNT)
        times = {"backoff": self.backoff, "backoff_max": self.backoff_max}
        if self.attempt_timeout is not None:
            times["attempt_timeout"] = self.attempt_timeout
        for name, seconds in times.items():
            if not checks.milliseconds(name, seconds):
                raise InvalidArgument(f"{name}={seconds}: use a positive number of seconds")


def checked_policy(policy: object) -> RetryPolicy | None:
    if policy is None or isinstance(policy, RetryPolicy):
        return policy
    raise InvalidArgument(f"retry={policy!r}: use a shardbus.RetryPolicy or None")


def with_older_form(link: Link, policy: RetryPolicy | None, call: Call, payload: bytes) -> Call:
    """After a conflict, sends `payload` once: 0.2.0 may have stored the id with unsorted sets."""
    def answered(reply: bytes | None, error: ShardbusError | None) -> None:
        assert call.done is not None
        if not isinstance(error, OperationConflict):
            call.done(reply, error)
            return
        again = RetriedAsk(link, policy or RetryPolicy(max_attempts=1),
                           call._replace(payload=payload), clock.now())
        link.call_at(clock.now(), again._retry, len(payload))

    return call._replace(done=answered)


def first_attempt(link: Link, policy: RetryPolicy, call: Call) -> Call:
    """Most asks succeed at once, so a RetriedAsk is made only after an error."""
    headers, deadline, began = {**call.headers} if call.headers else {}, call.deadline, clock.now()
    slot = None
    if not headers.get("op"):
        # Nobody can repeat this id after the deadline, so the node may forget it then.
        if deadline is not None and deadline - began <= _LONGEST_RETENTION:
            headers["$keep"] = max(1, math.ceil((deadline - began) * 1000))
            # `$keep` and `$repeat` always fit: other headers take less than half of the room.
            # The id of a stored tell outlives the call.
            if call.type != wire.ENQUEUE_TYPE and headers["$keep"] <= MAX_KEEP_MS:
                slot = IdSlot()
        headers["op"] = slot.id if slot else next(link.operations).to_bytes(16, "big")
    if policy.attempt_timeout:
        deadline = min(deadline or math.inf, began + policy.attempt_timeout)
    done = types.MethodType(_first_answer, (link, policy, call, headers, began, slot))
    return call.as_attempt(deadline, done, headers, False)


def _first_answer(ask: Any, payload: bytes | None, error: ShardbusError | None) -> None:
    link, policy, call, headers, began, slot = ask
    if error is None:
        if slot:
            slot.release()
        call.done(payload, None)
    else:
        RetriedAsk(link, policy, call._replace(headers=headers), began, slot)._answered(None, error)


class RetriedAsk:
    """The attempts after the first. They happen on the link's thread."""

    def __init__(self, link: Link, policy: RetryPolicy, call: Call, began: float,
                 slot: IdSlot | None = None) -> None:
        assert call.done is not None
        self._link = link
        self._policy = policy
        self._call = call
        self._done = call.done
        self._began = began
        self._slot = slot
        self._deadline = math.inf if call.deadline is None else call.deadline
        self._attempts_left = policy.max_attempts or math.inf
        self._backoff = min(policy.backoff, policy.backoff_max)
        self._uncertain: ShardbusError | None = None  # of an attempt that may have taken effect
        self._refusal: Overloaded | None = None

    def attempt(self) -> Call:
        limit = self._policy.attempt_timeout
        deadline = min(self._deadline, clock.now() + limit) if limit else self._deadline
        headers, repeats = self._call.headers or {}, self._uncertain is not None
        return self._call.as_attempt(None if deadline == math.inf else deadline, self._answered,
                                     {**headers, "$repeat": True} if repeats else headers, repeats)

    def _answered(self, payload: bytes | None, error: ShardbusError | None) -> None:
        if error is None or isinstance(error, Rejected):  # the entity's answer to every attempt
            if self._slot and self._uncertain is None:  # an uncertain attempt may still arrive
                self._slot.release()
            self._done(payload, error)
            return
        if error.may_have_happened:
            self._uncertain = error
        elif isinstance(error, Overloaded):
            self._refusal = error
        self._failed(error)

    def _failed(self, error: ShardbusError) -> None:
        self._attempts_left -= 1
        now = clock.now()
        due = now + max(self._backoff * random.uniform(0.5, 1),
                        advised_pause(error, self._deadline - now))
        self._backoff = min(2 * self._backoff, self._policy.backoff_max)
        transient = error.retry != "no" or isinstance(error, Stopped)  # another node may be up
        if (transient and self._link.session.state != "stopped"
                and self._attempts_left > 0 and due < self._deadline):
            self._link.call_at(due, self._retry, len(self._call.payload))
        else:
            self._give_up(error)

    def _retry(self) -> None:
        call = self.attempt()
        if call.repeats:
            since = wire.pack({"since_ms": math.ceil((clock.now() - self._began) * 1000),
                               "type": call.type})
            call = Call("$node", b"", "deduplicates", since, call.deadline, self._checked,
                        repeats=True)
        self._send(call)

    def _checked(self, payload: bytes | None, error: ShardbusError | None) -> None:
        if payload == wire.pack(True):
            self._link.call(lambda: self._send(self.attempt()))
        elif error is None or isinstance(error, NoSuchMethod):
            self._give_up(cannot_deduplicate("a member of the cluster"))
        else:
            self._failed(error)

    def _send(self, call: Call) -> None:
        if self._call.handle is not None and self._call.handle.cancelled:
            self._give_up(Cancelled())
            return
        try:
            self._link.session.call(call, clock.now(), accepted=True)
        except ShardbusError as error:
            self._give_up(error)

    def _give_up(self, error: ShardbusError) -> None:
        """The last error must not claim that nothing happened if an earlier attempt may have."""
        if isinstance(error, Expired) and self._refusal is not None:
            error = self._refusal  # waiting for it used up the time, and it says when to try again
        if self._uncertain is not None and not error.may_have_happened:
            cause = error.cause
            error = UnknownOutcome(f"an attempt may have taken effect ({self._uncertain}), and "
                                   f"retrying ended with {error}")
            error.cause = cause
        self._done(None, error)
