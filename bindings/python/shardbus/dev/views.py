"""Brings the stored views up to date with the code that was just loaded."""

from __future__ import annotations

import shlex
import time
from collections.abc import Iterator, Sequence
from typing import Any

from ..client.client import Caller
from ..errors import ShardbusError
from ..worker.durable_context import VIEW_METHOD
from .loading import starts_quietly

_MAX_ENTITIES = 1000
_SECONDS = 20  # for all types, so that the parent does not give up on this process


def _write(cls: Any, caller: Caller, deadline: float) -> str | None:
    """Returns the reason if a view of the type was not written."""
    def time_left() -> float:
        return max(deadline - time.monotonic(), 0.001)

    subject = "listing its ids"
    try:
        ids = list(caller.stored_ids(cls, limit=_MAX_ENTITIES + 1, timeout=time_left()))
        if ids and not starts_quietly(cls):
            return "it has hooks or is remembered"
        if len(ids) > _MAX_ENTITIES:
            return f"it has more than {_MAX_ENTITIES} entities"
        for entity_id in ids:
            subject = repr(entity_id)
            caller.entity(cls, entity_id).ask(VIEW_METHOD, timeout=time_left())
    except ShardbusError as error:
        return f"{subject} gave {error.name}"
    return None


def reindex(classes: Sequence[Any], caller: Caller, address: str) -> Iterator[str]:
    """Yields lines for the user. A view can call any code, so every edit may have changed it."""
    deadline, done = time.monotonic() + _SECONDS, []
    for cls in classes:
        hosted = cls.__shardbus_type__
        if not hosted.durability.view:
            continue
        if reason := _write(cls, caller, deadline):
            yield (f"{hosted.name} may be outdated, because {reason}; to update it, run "
                   f"`shardbusctl --node {address} reindex {shlex.quote(hosted.name)}`")
        else:
            done.append(hosted.name)
    if done:
        yield "reindexed " + ", ".join(done)
