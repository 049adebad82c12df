"""The process that runs one release of the user's code, on the commands of release.py.

It sends ("file", (path, stamp)) at any time. It answers each command with
("done", text), or with "failed" or "refused" and the reason.
"""

from __future__ import annotations

import contextlib
import logging
import sys
import threading
import traceback
from multiprocessing.connection import Connection
from pathlib import Path

from ..error_table import ConfigMismatch
from ..errors import ShardbusError
from ..worker import admission, audit, declaration, durable_turn
from ..worker.worker import Worker
from . import example, loading, sources, views

_DEBUGGER_PAUSE_SECONDS = 3600


def _describe(error: BaseException) -> str:
    """Starts the traceback in the user's code."""
    trace = error.__traceback__
    while trace and not loading.is_local(trace.tb_frame.f_code.co_filename):
        trace = trace.tb_next
    if trace is None and isinstance(error, ShardbusError):
        return str(error)
    return "".join(traceback.format_exception(type(error), error, trace)).rstrip()


class Host:
    def __init__(self, channel: Connection) -> None:
        self._channel = channel
        self._sending = threading.Lock()  # handlers import modules too
        self._classes: list[type] = []
        self._worker: Worker | None = None

    def load(self, file: Path, preferred: list[str]) -> str:
        sys.argv = [str(file)]
        loading.follow_imports(lambda path: self._send("file", (path, sources.stamp(path))))
        self._classes = classes = loading.entity_classes([loading.import_file(file)], preferred)
        return ", ".join(sorted(cls.__shardbus_type__.name for cls in classes))

    def attach(self, address: str) -> None:
        self._worker = Worker(address, self._classes, max_pause=_DEBUGGER_PAUSE_SECONDS)
        admission.start(self._worker, address, 30)

    def detach(self) -> None:
        if self._worker:
            self._worker.stop()
        self._worker = None

    def suggest(self, gateway: str) -> str:
        assert self._worker is not None
        return example.curl_line(self._classes, self._worker, gateway)

    def reindex(self, address: str) -> str:
        assert self._worker is not None
        return "\n".join(views.reindex(self._classes, self._worker, address))

    def serve(self) -> None:
        while True:
            command, *arguments = self._channel.recv()
            try:
                self._send("done", getattr(self, command)(*arguments))
            except (Exception, SystemExit) as error:
                # A new broker would read the same releases from the store, and refuse it again.
                refused = (command == "attach" and isinstance(error, ConfigMismatch)
                           and not isinstance(error, admission.ReleaseRefused))
                self._send("refused" if refused else "failed", _describe(error))

    def _send(self, kind: str, content: object) -> None:
        with self._sending:
            self._channel.send((kind, content))


def main() -> None:
    # A node that knows the methods lets calls of a removed one wait, in case its release returns.
    declaration.MAX_HANDLERS = -1
    # Otherwise each saved draft of a field or an upgrade would be stored in every entity.
    durable_turn.REINDEX_SAVES_STATE = False
    audit.PERIOD = 1
    # Unlike basicConfig, this leaves the application's own logging settings in effect.
    assert logging.lastResort is not None
    logging.lastResort.setFormatter(logging.Formatter("%(levelname)s %(message)s"))
    # The parent reports a refusal, and resolves it if it can.
    loading.LOG.addFilter(lambda record: not str(record.msg).startswith("rejected by "))
    with contextlib.suppress(EOFError, ConnectionError):
        Host(Connection(int(sys.argv[1]))).serve()


if __name__ == "__main__":
    main()
