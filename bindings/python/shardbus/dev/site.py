"""The broker of `dev`, with its data folder and its ports."""

from __future__ import annotations

import argparse
import fcntl
import os
import socket
from pathlib import Path
from typing import IO

from ..broker import Broker, BrokerError
from .notices import Notices
from .options import DEFAULT_PORTS, flag_of
from .output import warn

_HOST = "127.0.0.1"


def _lock(folder: Path) -> IO[bytes]:
    try:
        if not folder.exists():
            folder.mkdir(0o700, parents=True, exist_ok=True)
            (folder / ".gitignore").write_text("*\n")
        lock = (folder / "dev.lock").open("ab")
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        raise BrokerError(f"another `shardbus dev` is using {folder}; stop it, or choose another "
                          "folder with --data") from None
    except OSError as error:
        raise BrokerError(f"cannot write to {folder}: {error.strerror}; choose another folder "
                          "with --data") from None
    return lock


def choose_port(flag: str, given: int | None, default: int) -> int:
    port = default if given is None else given
    try:
        socket.create_server((_HOST, port)).close()
    except OSError as error:
        problem = f"cannot listen on port {port}: {os.strerror(error.errno or 0)}"
        if given is not None:
            raise BrokerError(f"{problem}; choose another with {flag}") from None
        warn(f"{problem}; taking a free one for {flag}")
        return 0
    return port


class Site:
    def __init__(self, options: argparse.Namespace) -> None:
        file = options.file
        self.data: Path = (options.data or file.parent / ".shardbus" / file.stem).absolute()
        self.log = self.data / "broker.log"
        self._lock = _lock(self.data)
        self._notices = Notices(self.log)
        # The built-in types would take names such as "counter" from the application.
        self._flags = ["--name", "dev", "--builtin-types", "false",
                       "--store", f"sqlite:{self.data / 'data.db'}",
                       "--peer-listen", f"tcp://{_HOST}:0", "--gossip-listen", f"tcp://{_HOST}:0",
                       *(f"--gateway-origin={origin}" for origin in options.origin)]
        if options.static:
            self._flags.append(f"--gateway-files={options.static}")
        self._start(*(choose_port(flag_of(name), getattr(options, name), default)
                      for name, default in DEFAULT_PORTS.items()))

    def _start(self, port: int, gateway: int, console: int) -> None:
        flags = ["--gateway-listen", f"{_HOST}:{gateway}", "--http-listen", f"{_HOST}:{console}"]
        self.broker = Broker(self._flags + flags, listen=f"tcp://{_HOST}:{port}", log_file=self.log)

    def restart(self) -> None:
        """Makes the broker forget the options of all types. Its addresses stay the same."""
        old = self.broker
        old.stop()
        self._start(*(int(str(url).rpartition(":")[2])
                      for url in (old.address, old.gateway, old.http)))

    def check(self) -> None:
        self._notices.show(self.broker.address)
        if (code := self.broker.process.poll()) is not None:
            raise BrokerError(f"the broker ended with exit code {code}; see {self.log}", code)

    def close(self) -> None:
        self.broker.stop()
        self._lock.close()
