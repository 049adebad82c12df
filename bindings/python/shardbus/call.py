"""A tell or ask on its way from the application to a session."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, NamedTuple

from .error_table import ConfigMismatch
from .errors import ShardbusError

if TYPE_CHECKING:
    from .session.outbox import Outbox
    from .session.tell_ledger import Batch

# Called once, with the reply's payload or the error.
Done = Callable[[bytes | None, ShardbusError | None], None]


class Origin(NamedTuple):
    """The entity whose number is in the header `$act`."""

    epoch: int  # of the session in which that number is valid
    durable: bool
    holds_ask: Callable[[Call], bool] | None = None  # true if the entity will send it later
    handed_off: Callable[[], bool] = lambda: False  # it ended gracefully, as did its session


class AskHandle:
    """Follows an ask through its attempts and routes, so that its caller can cancel it."""

    __slots__ = ("cancelled", "outbox", "correlation")
    correlation: int

    def __init__(self) -> None:
        self.cancelled = False  # set by any thread; from then on, no attempt is sent
        self.outbox: Outbox | None = None  # that has the newest attempt, under `correlation`


class Call(NamedTuple):
    """A message that the application asked for. `done` is None for a tell."""

    type: str
    id: bytes
    method: str
    payload: bytes
    deadline: float | None = None
    done: Done | None = None
    headers: dict[str, Any] | None = None
    generation: tuple[int, ...] | None = None  # of the shard's owner that it is sent to, if known
    repeats: bool = False  # an earlier attempt may have taken effect
    origin: Origin | None = None
    handle: AskHandle | None = None
    batch: Batch | None = None  # that counts this tell until a node confirms it

    def as_attempt(self, deadline: float | None, done: Done, headers: dict[str, Any],
                   repeats: bool) -> Call:
        name, entity_id, method, payload, _, _, _, generation, _, origin, handle, batch = self
        return tuple.__new__(Call, (name, entity_id, method, payload, deadline, done, headers,
                                    generation, repeats, origin, handle, batch))

    def in_batch(self, batch: Batch) -> Call:
        return tuple.__new__(Call, (*self[:-1], batch))  # several times faster than `_replace`


def cannot_deduplicate(who: str) -> ShardbusError:
    return ConfigMismatch(f"{who} lacks the lifecycle feature and could apply the ask twice; "
                          "upgrade all nodes")
