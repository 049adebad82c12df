#!/usr/bin/env python3
"""A private PostgreSQL server on a free loopback port, with default durability settings.

usage: postgres.py COMMAND [ARGUMENT ...]

Runs the command with the server's URL in SHARDBUS_TEST_POSTGRES. SHARDBUS_TEST_POSTGRES_BIN names
a folder with the programs of another PostgreSQL than the system's. If SHARDBUS_BUILD_DIR is set,
initdb runs once and later servers start from a copy of its result, which is kept there.
"""

import base64
import contextlib
import csv
import fcntl
import hashlib
import hmac
import io
import itertools
import os
import pwd
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

from ports import free_port

START_SECONDS = 120
NO_INPUT = Path(os.devnull)
INITDB_OPTIONS = "-U postgres --auth-host=scram-sha-256 -E UTF8 --no-locale --no-sync"


def program(name: str) -> str:
    """Finds a program of the server. Debian keeps them outside PATH."""
    if chosen := os.environ.get("SHARDBUS_TEST_POSTGRES_BIN"):
        return str(Path(chosen, name))
    installed = Path("/usr/lib/postgresql").glob("*/bin/initdb")
    newest = max(installed, key=lambda path: float(path.parts[-3]), default=None)
    initdb = newest or shutil.which("initdb")
    if not initdb:
        raise RuntimeError("initdb was not found; install PostgreSQL (Debian package: postgresql)")
    return str(Path(initdb).resolve().with_name(name))


def server_can_enter(folder: Path) -> bool:
    """Under root the server runs as `nobody`, to whom a home folder is usually closed."""
    return os.geteuid() != 0 or all(path.stat().st_mode & 1 for path in (folder, *folder.parents))


def _environment() -> dict[str, str]:
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    return kept | {"LC_ALL": "C", "PGCLIENTENCODING": "UTF8"}


def _verifier(password: str) -> str:
    """A SCRAM secret with one iteration. The usual 4,096 slow down every connection."""
    salt = secrets.token_bytes(16)
    salted = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 1)
    stored = hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest()
    parts = (salt, stored, hmac.digest(salted, b"Server Key", "sha256"))
    return "SCRAM-SHA-256$1:{}${}:{}".format(*(base64.b64encode(part).decode() for part in parts))


def _template() -> Path | None:
    """Where the result of this initdb is kept for this user."""
    build = os.environ.get("SHARDBUS_BUILD_DIR")
    if not build or os.environ.get("SHARDBUS_TEST_POSTGRES_BIN"):  # which may be a temporary folder
        return None
    initdb = Path(program("initdb"))
    key = f"{initdb} {initdb.stat().st_mtime_ns} {INITDB_OPTIONS} {os.geteuid()}"
    return Path(build, f"initdb-{hashlib.sha256(key.encode()).hexdigest()[:16]}")


def _state_and_parent(pid: int) -> tuple[str, int]:
    try:
        fields = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()
        return fields[0].decode(), int(fields[1])
    except (OSError, IndexError):
        return "X", 0


def _signal(pids: Iterable[int], number: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def _wait_for_state(pids: list[int], states: str) -> None:
    while any(_state_and_parent(pid)[0] not in states for pid in pids):
        time.sleep(0.005)


def _freeze(server: int) -> list[int]:
    """Suspends and lists the server and its children, which share no process group."""
    _signal([server], signal.SIGSTOP)
    _wait_for_state([server], "TtZX")
    pids = (int(name) for name in os.listdir("/proc") if name.isdigit())
    children = [pid for pid in pids if _state_and_parent(pid)[1] == server]
    _signal(children, signal.SIGSTOP)
    return [*children, server]


def _kill(server: int, folder: Path) -> None:
    pids = _freeze(server)
    _signal(pids, signal.SIGKILL)
    _wait_for_state(pids, "ZX")
    # A killed server leaves its System V segment behind.
    with contextlib.suppress(OSError, IndexError):
        lock = folder / "data/postmaster.pid"
        segment = lock.read_text().splitlines()[6].split()[1]
        lock.unlink()
        subprocess.run(["ipcrm", "-m", segment], check=False, capture_output=True)


def _clean_up_after_owner(folder: Path) -> None:
    """Each input line is the running program's pid, or 0. The input ends when the owner does."""
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    server = int(["0", *sys.stdin][-1])
    if server:
        _kill(server, folder)
    shutil.rmtree(folder, ignore_errors=True)


class Postgres:
    """Use it in a `with` statement. `settings` are server settings, read at each start."""

    def __init__(self, settings: dict[str, str] | None = None, port: int = 0) -> None:
        self.settings = dict(settings or {})
        self.password = secrets.token_hex(12)
        self.port = port
        self._server: subprocess.Popen[bytes] | None = None
        self._paused: list[int] = []
        self._numbers = itertools.count(1)
        self.account: dict[str, Any] = {}

    def __enter__(self) -> Postgres:
        parent = Path(tempfile.gettempdir())
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            user = pwd.getpwnam("nobody")
            self.account = {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
            if not server_can_enter(parent):
                parent = Path("/tmp")
        self.folder = Path(tempfile.mkdtemp(prefix="shardbus-postgres-", dir=parent))
        self._cleaner = subprocess.Popen(
            [sys.executable, __file__, "--clean-up", self.folder],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            text=True,
            start_new_session=True,
        )
        try:
            if self.account:
                os.chown(self.folder, self.account["user"], self.account["group"])
            self._create()
            self.port = self.port or free_port()
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        self._cleaner.communicate()

    @property
    def url(self) -> str:
        return self._url_of("postgres")

    def new_database(self) -> str:
        """Creates an empty database and returns its URL."""
        name = f"test{next(self._numbers)}"
        self.sql(f"CREATE DATABASE {name}")
        return self._url_of(name)

    def sql(self, text: str, url: str | None = None) -> list[list[str]]:
        command = [program("psql"), "-Xqtw", "--csv", "-vON_ERROR_STOP=1", url or self.url]
        done = subprocess.run(
            command, input=text, capture_output=True, text=True, env=_environment(), check=False
        )
        if done.returncode != 0:
            raise RuntimeError(done.stderr.strip())
        return [row or [""] for row in csv.reader(io.StringIO(done.stdout))]

    def drop_schema(self, url: str) -> None:
        """Removes all of shardbus from a database, even while nodes use it.

        The drop locks one table after another, so it can deadlock with a node's commit. The server
        then aborts either of them.
        """
        self.sql(
            """DO $$ BEGIN LOOP BEGIN
                 DROP SCHEMA IF EXISTS shardbus CASCADE;
                 RETURN;
               EXCEPTION WHEN deadlock_detected THEN
               END; END LOOP; END $$""",
            url,
        )

    @contextlib.contextmanager
    def transaction(self, text: str, url: str | None = None) -> Iterator[None]:
        """Runs the statements, and holds their locks and snapshot until the block ends."""
        command = [program("psql"), "-XqtwA", "-vON_ERROR_STOP=1", url or self.url]
        with subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=_environment()
        ) as session:
            print(f"BEGIN; {text}; SELECT 'is open';", file=session.stdin, flush=True)
            if "is open\n" not in session.stdout:
                raise RuntimeError(f"the transaction failed: {text}")
            yield

    def log(self) -> str:
        return (self.folder / "log").read_text(errors="replace")

    def start(self) -> None:
        """Starts the server, unless it is running, and waits until it accepts connections."""
        if self._server:
            return
        settings = {
            "listen_addresses": "127.0.0.1",
            "port": str(self.port),
            "unix_socket_directories": "",
            "dynamic_shared_memory_type": "mmap",  # leaves nothing outside the folder
        } | self.settings
        server = self._run("postgres", *(f"--{name}={value}" for name, value in settings.items()))
        deadline = time.monotonic() + START_SECONDS
        while server.poll() is None and time.monotonic() < deadline:
            with contextlib.suppress(OSError, IndexError):
                lines = (self.folder / "data/postmaster.pid").read_text().splitlines()
                if lines[0] == str(server.pid) and lines[7].strip() in ("ready", "standby"):
                    return
            time.sleep(0.01)
        self.kill()
        raise RuntimeError(f"PostgreSQL did not start:\n{self.log()}")

    def stop(self) -> None:
        """Shuts down cleanly, ending all connections."""
        if self._server:
            self.resume()
            self._server.send_signal(signal.SIGINT)
            self._reap()

    def kill(self) -> None:
        """Sends SIGKILL to every process of the server."""
        if self._server and self._server.poll() is None:
            _kill(self._server.pid, self.folder)
        self._reap()

    def pause(self) -> None:
        if self._server:
            self._paused = _freeze(self._server.pid)

    def resume(self) -> None:
        _signal(self._paused, signal.SIGCONT)
        self._paused = []

    def _url_of(self, database: str) -> str:
        return f"postgresql://postgres:{self.password}@127.0.0.1:{self.port}/{database}"

    def _create(self) -> None:
        if template := _template():
            self._copy(template)
        else:
            self._complete("initdb", *INITDB_OPTIONS.split())
        script = self.folder / "password.sql"
        script.write_text(f"ALTER ROLE postgres PASSWORD '{_verifier(self.password)}'\n")
        self._complete("postgres", "--single", "-F", "--exit_on_error=on", "postgres", stdin=script)

    def _copy(self, template: Path) -> None:
        data = self.folder / "data"
        with template.with_suffix(".lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not template.exists():
                self._complete("initdb", *INITDB_OPTIONS.split())
                partial = template.with_suffix(".partial")
                shutil.rmtree(partial, ignore_errors=True)
                shutil.move(data, partial)
                partial.rename(template)
        subprocess.run(["cp", "-a", template, data], check=True)
        if self.account:
            subprocess.run(["chown", "-R", f"--reference={self.folder}", data], check=True)

    def _complete(self, name: str, *arguments: str, stdin: Path = NO_INPUT) -> None:
        process = self._run(name, *arguments, stdin=stdin)
        self._reap()
        if process.returncode != 0:
            raise RuntimeError(f"{name} failed:\n{self.log()}")

    def _run(self, name: str, *arguments: str, stdin: Path = NO_INPUT) -> subprocess.Popen[bytes]:
        with (self.folder / "log").open("ab") as log, stdin.open("rb") as source:
            self._server = subprocess.Popen(
                [program(name), *arguments],
                stdin=source,
                stdout=log,
                stderr=log,
                cwd=self.folder,
                env=_environment() | {"PGDATA": str(self.folder / "data")},
                start_new_session=True,
                **self.account,
            )
        print(self._server.pid, file=self._cleaner.stdin, flush=True)
        return self._server

    def _reap(self) -> None:
        if self._server:
            self._server.wait()
            print(0, file=self._cleaner.stdin, flush=True)
        self._server = None
        self._paused = []


def main(arguments: list[str]) -> int:
    if not arguments or arguments[0] in ("-h", "--help"):
        print(__doc__)
        return 0 if arguments else 2
    if arguments[0] == "--clean-up":
        _clean_up_after_owner(Path(arguments[1]))
        return 0
    with Postgres() as server:
        code = subprocess.call(arguments, env=os.environ | {"SHARDBUS_TEST_POSTGRES": server.url})
    return code if code >= 0 else 128 - code


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
