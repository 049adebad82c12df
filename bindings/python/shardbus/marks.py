"""Decorators for the methods of an entity. They mark a function without wrapping it."""

from __future__ import annotations

import contextlib
import functools
import inspect
from collections.abc import Callable
from typing import Any, Literal, NamedTuple, overload

from . import checks
from .error_table import InvalidArgument
from .stored_messages import Redelivery, encode_policy
from .subscriptions import Subscription, declare
from .values import hints

DEFAULT_BATCH = 200
MAX_BATCH = 10_000
_MAX_WRAPPERS = 32

type _Function = Callable[..., Any]


class Marks(NamedTuple):
    access: str = ""  # "read_only", "reentrant", or empty for exclusive
    batch: int = 0
    hook: str = ""  # "on_activate" or "on_deactivate"
    coalesce: bool = False
    cancellable: bool = False
    redelivery: Redelivery | None = None
    on_dead_letter: bool = False
    subscribes: tuple[Subscription, ...] = ()

    @property
    def decorators(self) -> list[str]:
        return [value if isinstance(value, str) else name
                for name, value in zip(self._fields, self) if value]


@overload
def read_only[F: _Function](method: F) -> F: ...


@overload
def read_only[F: _Function](*, coalesce: bool = False) -> Callable[[F], F]: ...


def read_only(method: Any = None, *, coalesce: bool = False) -> Any:
    """Lets the handler start while other read-only handlers of its entity are waiting.

    With `coalesce`, identical asks that wait together share one execution.
    """
    checks.flag("coalesce", coalesce)
    if isinstance(method, bool):
        raise InvalidArgument(f"@read_only({method}) needs a keyword; write coalesce={method}")
    if method is None:
        return functools.partial(read_only, coalesce=coalesce)
    _mark(method, "access", "read_only")
    return _mark(method, "coalesce", True) if coalesce else method


def cancellable[F: _Function](method: F) -> F:
    """Signals the running handler when its caller cancels the ask.

    An `async def` handler gets CancelledError. A `def` handler reads `ctx.cancelled` or calls
    `ctx.wait_cancelled`, and gives up by raising `shardbus.Cancelled`.
    """
    return _mark(method, "cancellable", True)


def reentrant[F: _Function](method: F) -> F:
    """Lets the handler interleave with any other handler of its entity, where either waits."""
    return _mark(method, "access", "reentrant")


@overload
def batch[F: _Function](method: F, /) -> F: ...
@overload
def batch[F: _Function](*, limit: int = DEFAULT_BATCH) -> Callable[[F], F]: ...
def batch(method: Any = None, /, *, limit: int = DEFAULT_BATCH) -> Any:
    """Passes the handler a list of up to `limit` consecutive queued payloads.

    It returns None, or one reply for each. An exception in place of a reply fails only that call.
    """
    checks.whole("batch limit", limit, 1, MAX_BATCH)
    if isinstance(method, int):
        raise InvalidArgument(f"@batch({method}) needs a keyword; write @batch(limit={method})")
    if method is None:
        return lambda function: _mark(function, "batch", limit)
    return _mark(method, "batch", limit)


def on_activate[F: _Function](method: F) -> F:
    """Runs the method after `__init__` and `load`, before the first message."""
    return _mark(method, "hook", "on_activate")


def on_deactivate[F: _Function](method: F) -> F:
    """Runs the method after the last message, before `save`.

    It may take the reason: "moved", "idle", "evicted", "requested" or "failed".
    """
    return _mark(method, "hook", "on_deactivate")


def redelivery[F: _Function](policy: Redelivery) -> Callable[[F], F]:
    """Gives one handler a policy for stored messages, in place of its type's."""
    encode_policy("", policy)
    return lambda method: _mark(method, "redelivery", policy)


def on_dead_letter[F: _Function](method: F) -> F:
    """Passes the handler a DeadLetter for each tell or reminder of its entity that is given up."""
    return _mark(method, "on_dead_letter", True)


def subscribes[F: _Function](
        source: str | type, *, after: Literal[0, "oldest", "now"] = 0, to: str | None = None,
        buckets: int | None = None,
        on_notice: str | Callable[..., Any] | None = None) -> Callable[[F], F]:
    """Passes the handler a SubscribedEvent for each event of the type `source`, once and in order.

    The receiver has the source's id, or the id `to`, or one of the ids "0" to `buckets` - 1.
    `on_notice` names a method that takes a SubscriptionNotice. If either handler raises, that
    source's later events wait until a retry succeeds.
    """
    subscription = declare(source, after, to, buckets, on_notice)

    def mark(method: F) -> F:
        old = _marks_of(method, getattr(method, "__name__", ""))
        new = old._replace(subscribes=(*old.subscribes, subscription))
        method.__shardbus_marks__ = new  # type: ignore[attr-defined]
        return method

    return mark


def marks_in(cls: type) -> dict[str, Marks]:
    """Returns the marked methods, those of base classes first.

    An override is still a hook, a subscriber or a batch handler and keeps its redelivery policy,
    but must declare its own access.
    """
    found: dict[str, Marks] = {}
    for base in reversed(cls.__mro__):
        for name, member in vars(base).items():
            own, old = _marks_of(member, name), found.get(name, Marks())
            found[name] = own._replace(batch=own.batch or old.batch, hook=own.hook or old.hook,
                                       redelivery=own.redelivery or old.redelivery,
                                       subscribes=own.subscribes or old.subscribes,
                                       on_dead_letter=own.on_dead_letter or old.on_dead_letter)
    return {name: marks for name, marks in found.items()
            if any(marks) and callable(getattr(cls, name))}


def takes_reason(hook: Any, name: str) -> bool:
    """Whether a bound deactivation hook has a positional parameter."""
    function = getattr(hook, "__func__", hook)
    arguments = ("reason",) if function is hook else ("self", "reason")
    for _ in range(_MAX_WRAPPERS):  # skips decorators that pass on *args
        signature = hints.signature(function, follow_wrapped=False)
        inner = _wrapped_by(function, name)
        if inner is None or all(parameter.kind is not parameter.VAR_POSITIONAL
                                for parameter in signature.parameters.values()):
            break
        function = inner
    try:
        signature.bind_partial(*arguments)
    except TypeError:
        return False
    return True


def _mark[F: _Function](method: F, field: str, value: Any) -> F:
    name = getattr(method, "__name__", repr(method))
    old = _marks_of(method, name)
    new = old._replace(**{field: value})
    if old.redelivery not in (None, new.redelivery):
        raise InvalidArgument(f"{name} has two redelivery policies; remove one")
    if getattr(old, field) not in ("", 0, None, value) or (new.hook and (new.access or new.batch)):
        raise InvalidArgument(f"{name} is marked both {old.hook or old.access or 'batch'} and "
                              f"{'batch' if field == 'batch' else value}; remove one")
    method.__shardbus_marks__ = new  # type: ignore[attr-defined]
    return method


def _marks_of(member: object, name: str) -> Marks:
    for _ in range(_MAX_WRAPPERS):
        # Static, because a class attribute may be a lazy proxy that acts on any access.
        marks = inspect.getattr_static(member, "__shardbus_marks__", None)
        if isinstance(marks, Marks):
            return marks
        member = _wrapped_by(member, name)
        if member is None:
            break
    return Marks()


def _wrapped_by(wrapper: Any, name: str) -> object:
    """Returns the decorated function, also if the decorator did not use functools.wraps."""
    if type(wrapper) in (staticmethod, classmethod):
        return wrapper.__func__
    for cell in (wrapper.__closure__ or ()) if type(wrapper) is type(_wrapped_by) else ():
        with contextlib.suppress(ValueError):  # an empty cell
            inner = cell.cell_contents
            if type(inner) is type(wrapper) and inner.__name__ == name:
                return inner
    return inspect.getattr_static(wrapper, "__wrapped__", None)
