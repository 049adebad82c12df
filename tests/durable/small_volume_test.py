"""SQLite on a volume of 16 MB. Each case runs as a script, in a mount namespace of its own."""

import contextlib
import os
import pathlib
import sqlite3
import subprocess
import sys
import threading

import pytest
import shardbus
from daemons import PATIENCE, Daemon
from waiting import wait_until

VOLUME = 16 << 20
MOUNT = ("unshare", "-rm", "sh", "-c", f'mount -t tmpfs -o size={VOLUME} none "$0" && exec "$@"')


class Node(contextlib.ExitStack):
    def __init__(self, folder):
        super().__init__()
        self.folder, self.count, self.largest_log = folder, 0, 0

    def start(self):
        self.daemon = self.enter_context(Daemon(
            "--store", f"sqlite:{self.folder}/db", "--builtin-persistence", "events",
            "--store-timeout", "1s"))
        client = self.enter_context(shardbus.connect(self.daemon.ready().address, timeout=PATIENCE))
        self.counter = client.entity("counter", "c")
        assert self.counter.ask("get", None, PATIENCE) == self.count
        return self

    def add(self):
        try:
            total = self.counter.ask("add", {"amount": 1}, PATIENCE, operation=str(self.count))
        except (shardbus.StoreUnavailable, shardbus.UnknownOutcome):
            return False
        self.count += 1
        assert total == self.count
        self.largest_log = max(self.largest_log, (self.folder / "db-wal").stat().st_size)
        return True

    def write_a_volume(self):
        """Each commit logs at least six pages."""
        assert all(self.add() for _ in range(VOLUME // (6 * 4096))), f"failed after {self.count}"

    def reader(self):
        file = sqlite3.connect(self.folder / "db")
        file.executescript("BEGIN; SELECT * FROM meta")
        return file

    def fill_beside_a_reader(self):
        reader = self.reader()
        while self.add():
            pass
        assert self.largest_log > VOLUME // 2
        return reader


def alone(node):
    node.write_a_volume()
    assert node.largest_log < VOLUME // 4


def overlapping_readers(node):
    done = threading.Event()

    def read():
        reader = node.reader()
        while not done.wait(0.005):
            with contextlib.closing(reader):
                reader = node.reader()
        reader.close()

    thread = threading.Thread(target=read, daemon=True)
    thread.start()
    node.write_a_volume()
    done.set()
    thread.join()
    assert node.largest_log < VOLUME // 2


def long_reader(node):
    node.fill_beside_a_reader().close()
    wait_until(node.add, "writes resume")
    node.largest_log = 0
    alone(node)


def crash_while_full(node):
    with contextlib.closing(node.fill_beside_a_reader()) as reader:
        node.close()
        reader.rollback()  # Closing the last connection would empty the log.
        node.start().write_a_volume()


def another_file(node):
    with contextlib.suppress(OSError):
        (node.folder / "other").write_bytes(bytes(VOLUME))
    while node.add():
        pass
    (node.folder / "other").unlink()
    wait_until(node.add, "writes resume")
    alone(node)


@pytest.mark.full
@pytest.mark.parametrize("case", [
    alone, overlapping_readers, long_reader, crash_while_full, another_file])
def test_writes_go_on(case, tmp_path):
    if subprocess.run([*MOUNT, tmp_path, "true"], check=False).returncode != 0:
        pytest.skip("this user may not mount a tmpfs in a namespace")
    subprocess.run([*MOUNT, tmp_path, sys.executable, "-B", __file__, case.__name__, tmp_path],
                   env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}, check=True)


if __name__ == "__main__":
    with Node(pathlib.Path(sys.argv[2])) as running:
        globals()[sys.argv[1]](running.start())
        print("the largest log had", running.largest_log, "bytes")
        running.close()
        running.start()  # checks the file and the count
