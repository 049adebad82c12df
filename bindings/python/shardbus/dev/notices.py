"""Shows the broker's warnings about messages that no caller waits for."""

from __future__ import annotations

import contextlib
from pathlib import Path

from .output import warn

_BYTES_PER_LOOK = 1 << 20
_REMEDIES = {
    "outbox.dead_letter": "It was given up. Fix the cause, find its number with `shardbusctl "
                          "--node {} dead-letters`, and add `--redeliver NUMBER`.",
    "outbox.stalled": "It is tried again until it arrives. Check the name of its type, and that "
                      "your file defines or imports the class.",
    "delivery.tell_dropped": "It is lost. Fix the cause, and send it again.",
}


class Notices:
    def __init__(self, log: Path) -> None:
        self._log = log
        self._position = log.stat().st_size if log.exists() else 0

    def show(self, address: str) -> None:
        with contextlib.suppress(FileNotFoundError), self._log.open("rb") as log:
            log.seek(self._position)
            for line in log.readlines(_BYTES_PER_LOOK):
                if not line.endswith(b"\n"):
                    return
                self._position += len(line)
                text = "".join(line.decode(errors="replace").rstrip().split(maxsplit=2)[2:])
                if remedy := _REMEDIES.get(text.partition(" ")[0]):
                    warn(f"WARNING {text}\n  {remedy.format(address)}")
