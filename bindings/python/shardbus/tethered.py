"""A child process that does not outlive this one."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
from collections.abc import Sequence
from typing import IO, Any

# Its second `read` returns when this process ends. PR_SET_PDEATHSIG would already fire when the
# thread that started the child ends.
_WATCHDOG = 'read -r group || exit; read -r _; kill -9 "-$group"'
_pipes: set[IO[bytes]] = set()


def _close_pipes_in_fork() -> None:
    while _pipes:
        _pipes.pop().close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_pipes_in_fork)


class Tethered:
    """Runs a command in its own session, so Ctrl-C reaches only the parent, which stops it."""

    def __init__(self, command: Sequence[str], **options: Any) -> None:
        self._watchdog = subprocess.Popen(
            ["/bin/sh", "-c", _WATCHDOG], stdin=subprocess.PIPE, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL, bufsize=0, start_new_session=True)
        assert self._watchdog.stdin is not None
        self._pipe = self._watchdog.stdin
        _pipes.add(self._pipe)
        try:
            self.process = subprocess.Popen(command, start_new_session=True, **options)
            self._pipe.write(b"%d\n" % self.process.pid)
        except BaseException:
            self._release()
            raise

    def stop(self, timeout: float) -> int:
        """Sends SIGTERM, and after `timeout` seconds kills the process and its children."""
        try:
            self.process.send_signal(signal.SIGTERM if timeout else signal.SIGKILL)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.wait(timeout)
        finally:
            self.process.kill()
            self._release()
        return self.process.wait()

    def _release(self) -> None:
        _pipes.discard(self._pipe)
        self._pipe.close()
        self._watchdog.wait()
