"""An event as followers and subscribers get it."""

from __future__ import annotations

import dataclasses
from typing import Any


@dataclasses.dataclass(frozen=True)
class CommittedEvent:
    revision: int
    event: Any
    cursor: str  # to continue from; unlike a revision, it reveals a changed history
    time_ms: int  # Unix time of the commit, by the store's clock
    version: int  # of the type when it was stored, or of the class that has upgraded it
