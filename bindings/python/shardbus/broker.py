"""Finds the broker's programs, and runs a private broker for development or tests."""

from __future__ import annotations

import importlib.util
import os
import selectors
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

from .tethered import Tethered

_LOG_TAIL_BYTES = 16384


class BrokerError(RuntimeError):
    """The broker was not found or did not start. `exit_code` is that of shardbusd, if it ran."""

    def __init__(self, message: str, exit_code: int | None = None) -> None:
        super().__init__(message)
        self.exit_code = exit_code


def _folders() -> Iterator[str]:
    package = importlib.util.find_spec("shardbus_server")
    if package and package.origin:
        yield str(Path(package.origin).with_name("bin"))
    yield from os.get_exec_path()
    bindings = Path(__file__).resolve().parent.parent.parent
    if bindings.name == "bindings":
        yield str(bindings.parent / "build/release/bin")


def find_program(name: str) -> Path:
    """Returns the path of "shardbusd" or "shardbusctl", or raises BrokerError.

    If SHARDBUS_BIN_DIR is set, the program must be there. Otherwise the order is the package
    shardbus_server, PATH, and build/release/bin of the checkout that contains this module.
    """
    chosen = os.environ.get("SHARDBUS_BIN_DIR")
    for folder in [chosen] if chosen else _folders():
        if found := shutil.which(os.path.abspath(os.path.join(folder, name))):
            return Path(found)
    if chosen:
        raise BrokerError(f"SHARDBUS_BIN_DIR is {chosen!r}, which has no program {name}; correct "
                          "or unset the variable")
    raise BrokerError(f"{name} was not found; run bin/package in a checkout of shardbus and "
                      "install build/packages/shardbus_server-*.whl, or set SHARDBUS_BIN_DIR to "
                      "the folder of the program")


class Broker:
    """A shardbusd that is ready when the constructor returns, and ends with this process at latest.

    `flags` are those of shardbusd, apart from --listen. The variables SHARDBUS_* and OTEL_* are
    not passed on, so that it cannot join the user's cluster or open the user's database. Its log
    is appended to `log_file`, by default a temporary one. Times are in seconds.

    `address` is for clients and workers. `http` and `gateway` are URLs, or None without their flag.
    """

    def __init__(self, flags: Sequence[str] = (), *, listen: str = "tcp://127.0.0.1:0",
                 log_file: Path | None = None, timeout: float = 60.0) -> None:
        program = find_program("shardbusd")
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith(("SHARDBUS_", "OTEL_", "NOTIFY_SOCKET"))}
        self._log = log_file.open("a+b") if log_file else tempfile.TemporaryFile()  # noqa: SIM115
        self._log_start = self._log.tell()
        self._last_log = ""
        try:
            self._child = Tethered([str(program), "--listen", listen, *flags], env=environment,
                                   stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=self._log)
        except OSError as error:
            self._log.close()
            raise BrokerError(f"cannot run {program}: {error.strerror}; install a build for this "
                              "machine") from None
        self.process = self._child.process
        try:
            ready = self._wait_until_ready(timeout)
        except BaseException:
            self.kill()
            raise
        self.address = ready["listen"]
        self.http = ready.get("http")
        self.gateway = ready.get("gateway")

    def _wait_until_ready(self, timeout: float) -> dict[str, str]:
        assert self.process.stdout is not None
        with self.process.stdout as output, selectors.DefaultSelector() as selector:
            selector.register(output, selectors.EVENT_READ)
            if not selector.select(timeout):
                raise BrokerError(f"shardbusd was not ready after {timeout:g} s: {self.log()}")
            words = os.fsdecode(output.readline()).split()
        if words[:1] != ["ready"]:
            code = self.stop()
            reason = self.log().strip().rpartition("\n")[2]
            raise BrokerError(f"the broker did not start (exit code {code}): {reason}", code)
        return dict(word.split("=", 1) for word in words if "=" in word)

    def log(self) -> str:
        """Returns the end of the log, also after the broker has stopped."""
        if not self._log.closed:
            file = self._log.fileno()
            start = max(self._log_start, os.fstat(file).st_size - _LOG_TAIL_BYTES)
            self._last_log = os.pread(file, _LOG_TAIL_BYTES, start).decode(errors="replace")
        return self._last_log

    def stop(self, timeout: float = 15.0) -> int:
        """Stops it gracefully, or kills it after `timeout`. Returns its exit code."""
        try:
            return self._child.stop(timeout)
        finally:
            self.log()
            self._log.close()

    def kill(self) -> None:
        self.stop(0)

    def __enter__(self) -> Broker:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
