"""Real shardbusd processes for tests, on free ports, and calls of shardbusctl.

Nothing here sleeps: it blocks on a line that a process prints, or on its end.
"""

import collections
import contextlib
import json
import os
import pathlib
import re
import selectors
import signal
import subprocess
import threading
import time

from ports import free_port  # noqa: F401  (tests import it from here, too)

SOURCE = pathlib.Path(os.environ.get("SHARDBUS_SOURCE_DIR", pathlib.Path(__file__).parents[2]))
BIN = pathlib.Path(os.environ.get("SHARDBUS_BIN_DIR", SOURCE / "build/release/bin"))
# Programs of a sanitizer's build take several times as long for all they do.
SLOWER = 5 if BIN.parent.name in ("asan", "tsan") else 1
PATIENCE = 30
# What the thread sanitizer keeps of each byte that was ever touched, beside the byte.
SHADOW = 4 if os.environ.get("SHARDBUS_SANITIZER") == "thread" else 1
# The latest processes, whose logs conftest.py shows when a test fails.
STARTED = collections.deque(maxlen=32)


def environment(**more):
    """Our own environment without SHARDBUS_*, which are for the tests and not for the programs."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("SHARDBUS_")}
    return {**kept, **more}


def read_line(stream, what, patience=PATIENCE):
    """Gives the next line of a pipe; fails if it ends or if none comes in time."""
    deadline = time.monotonic() + patience
    os.set_blocking(stream.fileno(), False)
    try:
        line = stream.readline()  # it may be in the stream's buffer, which a selector does not see
    finally:
        os.set_blocking(stream.fileno(), True)
    if not line:
        with selectors.DefaultSelector() as selector:
            selector.register(stream, selectors.EVENT_READ)
            if not selector.select(max(0, deadline - time.monotonic())):
                raise TimeoutError(f"{what} printed no line in {patience} s")
    if not line.endswith("\n"):
        line += stream.readline()
    assert line, f"{what} ended instead of printing a line"
    return line.rstrip("\n")


class Process:
    """A program whose stderr is its log. Use as a context manager, which kills it at the end.

    With `folder`, the log is also appended to the file `name`.log there.
    """

    def __init__(self, *command, name=None, env=None, folder=None, **popen):
        self.name = name or pathlib.Path(command[0]).name
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                        text=True, errors="replace", env=env or environment(),
                                        **popen)
        self.closed = False
        self._log = []
        self._changed = threading.Condition()
        self._ended = False
        self._file = folder and open(pathlib.Path(folder) / f"{self.name}.log", "a", buffering=1,
                                     encoding="utf-8")
        self._reader = threading.Thread(target=self._read_log, daemon=True)
        self._reader.start()
        STARTED.append(self)

    def _read_log(self):
        for line in self.process.stderr:
            if self._file:
                self._file.write(line)
            with self._changed:
                self._log.append(line.rstrip("\n"))
                self._changed.notify_all()
        with self._changed:
            self._ended = True
            self._changed.notify_all()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        if self.closed:
            return
        self.closed = True
        self.process.kill()
        self.process.wait()
        self._reader.join()
        if self._file:
            self._file.write(f"--- ended with {self.process.returncode}\n")
        for stream in (self.process.stdin, self.process.stdout, self.process.stderr, self._file):
            if stream:
                with contextlib.suppress(BrokenPipeError):
                    stream.close()

    def line(self, patience=PATIENCE * SLOWER):
        """Gives the next line of stdout."""
        try:
            return read_line(self.process.stdout, self.name, patience)
        except AssertionError as ended:
            raise AssertionError(f"{ended}: {self.log()}") from None

    def write(self, line):
        print(line, file=self.process.stdin, flush=True)

    def memory(self, field="VmRSS"):
        """Gives a size from /proc/PID/status in bytes, without the shadow of a sanitizer."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(rf"{field}:\s+(\d+)", status)[1]) * 1024 // SHADOW

    def wait_for_log(self, text):
        """Waits for a log line with this text in it."""
        with self._changed:
            found = self._changed.wait_for(
                lambda: self._ended or any(text in line for line in self._log),
                PATIENCE * SLOWER)
            assert found and any(text in line for line in self._log), "\n".join(self._log)

    def wait_for_line(self, *texts, start=0):
        """Waits for a log line, from index `start` on, with one of the texts, and gives it."""
        def find():
            return next((line for line in self._log[start:] if any(t in line for t in texts)), None)

        with self._changed:
            self._changed.wait_for(lambda: self._ended or find(), PATIENCE * SLOWER)
            assert find(), f"no line with {texts} in:\n" + "\n".join(self._log)
            return find()

    def log(self):
        """Gives all of stderr, once the process has ended."""
        self._reader.join(PATIENCE)
        return "\n".join(self._log)

    def lines(self):
        """Gives the log so far."""
        with self._changed:
            return list(self._log)

    def send(self, number):
        """Of SIGSTOP: until the last of its threads stands still, or it has ended."""
        self.process.send_signal(number)
        if number == signal.SIGSTOP and self.process.returncode is None:
            os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def terminate(self):
        self.process.terminate()

    def wait(self, patience=PATIENCE * SLOWER):
        """Gives the exit code."""
        return self.process.wait(patience)


class Daemon(Process):
    """One shardbusd."""

    def __init__(self, *arguments, listen="tcp://127.0.0.1:0", program=None, **options):
        super().__init__(program or BIN / "shardbusd", "--listen", listen, *arguments, **options)
        self.fields = {}

    def ready(self):
        """Waits for the ready line; its fields are then in `fields`."""
        line = self.line()
        assert line.startswith("ready "), line
        self.fields = dict(word.split("=", 1) for word in line.split()[1:])
        return self

    @property
    def address(self):
        return self.fields["listen"]


def run_daemon(*arguments, env=None, **run):
    """Runs a shardbusd that is to end by itself."""
    return subprocess.run([BIN / "shardbusd", *arguments], capture_output=True, text=True,
                          timeout=PATIENCE, check=False, env=env or environment(), **run)


def ctl(*arguments, node=None, env=None, timeout=PATIENCE * SLOWER * 2, **run):
    """Runs shardbusctl."""
    where = ["--node", node] if node else []
    return subprocess.run([BIN / "shardbusctl", *where, *arguments], capture_output=True,
                          text=True, timeout=timeout, check=False,
                          env=env or environment(), **run)


def ctl_json(*arguments, node=None, env=None):
    """Runs shardbusctl --json, which has to succeed, and gives what it printed."""
    done = ctl("--json", *arguments, node=node, env=env)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)
