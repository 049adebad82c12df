"""An event as followers and subscribers get it."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable
from typing import Any

from .error_table import DecodeFailed


@dataclasses.dataclass(frozen=True)
class CommittedEvent:
    revision: int
    event: Any
    cursor: str  # to continue from; unlike a revision, it reveals a changed history
    time_ms: int  # Unix time of the commit, by the store's clock
    version: int  # of the type when it was stored; no upgrade is applied


def read_event(read: Callable[[bytes], Any], revision: int, data: bytes) -> Any:
    try:
        return read(data)
    except DecodeFailed as error:
        raise DecodeFailed(f"event {revision}: {error.text}") from None
