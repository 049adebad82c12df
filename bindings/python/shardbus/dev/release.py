"""One version of the user's code, in a process of its own (host.py)."""

from __future__ import annotations

import contextlib
import multiprocessing
import os
import subprocess
import sys
import time

from ..tethered import Tethered
from ..worker.worker import STOP_PATIENCE
from .sources import Sources

POLL_SECONDS = 0.2


class Failed(Exception):
    """The code cannot run. The text may be a traceback."""


class Refused(Failed):
    """The broker does not accept the options of a type."""


class Release:
    def __init__(self, file: str, address: str) -> None:
        self.sources = Sources(file)
        environment = {name: value for name, value in os.environ.items()
                       if name not in ("SHARDBUS_CLIENT_KEY", "SHARDBUS_SERVER_KEY")}
        self._channel, theirs = multiprocessing.Pipe()
        with theirs:
            self._child = Tethered(
                [sys.executable, "-u", "-m", f"{__package__}.host", str(theirs.fileno())],
                pass_fds=[theirs.fileno()], env={**environment, "SHARDBUS_NODE": address})

    def send(self, *command: object) -> None:
        with contextlib.suppress(OSError):  # `poll` reports the end of the process
            self._channel.send(command)

    def poll(self) -> str | None:
        """Waits briefly for an answer. Raises Failed for a bad one, or if the process has ended."""
        try:
            while self._channel.poll(POLL_SECONDS):
                kind, content = self._channel.recv()
                if kind == "done":
                    return str(content or "")
                if kind != "file":
                    raise Refused(content) if kind == "refused" else Failed(content)
                self.sources.add(*content)
        except (EOFError, OSError):
            self.kill()
        if (code := self._child.process.poll()) is not None:
            raise Failed(f"the worker process ended with exit code {code}")
        return None

    def call(self, *command: object, timeout: float = 60) -> str:
        self.send(*command)
        deadline = time.monotonic() + timeout
        while (answer := self.poll()) is None:
            if time.monotonic() > deadline:
                self.kill()
                raise Failed(f"the worker process did not answer for {timeout:g} s")
        return answer

    def detach(self) -> None:
        """Finishes the running handlers and hands the entities back to the broker."""
        with contextlib.suppress(Failed):
            self.call("detach", timeout=3 * STOP_PATIENCE)

    def stop(self) -> None:
        self.detach()
        self._channel.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._child.process.wait(1)  # for the application's exit handlers
        self.kill()

    def kill(self) -> None:
        self._child.stop(0)
        self._channel.close()
