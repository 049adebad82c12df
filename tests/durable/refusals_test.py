"""A store that cannot be used gives one clear error, and its data stays as it was."""

import os
import random
import signal
import socket
import sqlite3
import subprocess
from contextlib import closing

import pytest
from daemons import PATIENCE, Daemon, ctl, ctl_json, run_daemon
from foreign_server import refusing
from network import LIBC
from nodes import worker_command, worker_environment

USAGE, UNAVAILABLE, REFUSED = 2, 7, 8
SECRET = "hunter2-hunter2"


def durable(url, persistence="state"):
    return "--store", url, "--builtin-persistence", persistence, "--log-level", "debug"


def refusal(code, *flags, **run):
    """Gives the one error of a shardbusd that must not start."""
    done = run_daemon("--listen", "tcp://127.0.0.1:0", *flags, **run)
    assert (done.returncode, done.stdout) == (code, ""), done.stderr
    assert SECRET not in done.stderr
    [error] = [line for line in done.stderr.splitlines() if line.startswith("shardbusd: error")]
    return error


def add(node):
    return ctl_json("ask", "counter", "c", "add", '{"amount": 1}', node=node.address)["reply"]


def add_and_stop(url):
    with Daemon(*durable(url)) as node:
        total = add(node.ready())
        node.send(signal.SIGTERM)
        assert node.wait() == 0
    return total


@pytest.fixture
def file(tmp_path):
    """A SQLite store in which the counter is 1."""
    assert add_and_stop(f"sqlite:{tmp_path}/store.db") == 1
    return tmp_path / "store.db"


@pytest.fixture
def closed_port():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


@pytest.mark.parametrize("url, code, text", [
    ("mysql://ann:{secret}@{host}/shop", USAGE, "postgresql://"),
    ("postgresql:/ann:{secret}@{host}/shop", USAGE, "postgresql://"),
    ("postgresql://ann:{secret}%zz@{host}/shop", USAGE, "store"),
    ("postgresql://ann:{secret}@{host}/shop?colour=red", USAGE, "store"),
    ("postgresql://ann:{secret}@{host}/shop", UNAVAILABLE, "refused"),
    ("postgresql://{host}/shop?password={secret}", UNAVAILABLE, "refused"),
    ("sqlite:", USAGE, "sqlite:"),
    ("sqlite:{folder}/missing/store.db", UNAVAILABLE, "missing/store.db")])
def test_wrong_url(url, code, text, closed_port, tmp_path):
    url = url.format(secret=SECRET, host=f"127.0.0.1:{closed_port}", folder=tmp_path)
    assert text in refusal(code, *durable(url))
    printed = run_daemon("--print-config", *durable(url))
    assert SECRET not in printed.stdout + printed.stderr


def test_wrong_password(database):
    assert "password" in refusal(REFUSED, *durable(database.url_with(password=SECRET)))


@pytest.mark.parametrize("state, code", [("28P01", REFUSED), ("28000", REFUSED), ("42501", REFUSED),
                                         ("53300", UNAVAILABLE), ("57P03", UNAVAILABLE)])
def test_a_refused_login_is_understood_in_any_language(state, code):
    with refusing(state) as port:
        assert "abgelehnt" in refusal(code, *durable(f"postgresql://ann@127.0.0.1:{port}/shop"))


def test_mv43_a_durable_type_needs_a_store():
    assert "store" in refusal(USAGE, "--builtin-persistence", "events")
    with Daemon() as node:
        worker = subprocess.run(worker_command(node.ready().address), env=worker_environment(),
                                capture_output=True, text=True, timeout=PATIENCE, check=False)
        error = worker.stderr.splitlines()[-1]
        assert worker.returncode == 1 and "account" in error and "--store" in error
        assert add(node) == 1


def obey_permissions():
    """For preexec_fn: root gives up its right to write to any file."""
    drop_capability, dac_override = 24, 1
    if os.geteuid() == 0:
        assert LIBC.prctl(drop_capability, dac_override, 0, 0, 0) == 0


@pytest.mark.parametrize("part", ["file", "folder"])
def test_read_only_disk(file, part):
    before = file.read_bytes()
    locked = file if part == "file" else file.parent
    locked.chmod(0o500)
    url = f"sqlite:{file}"
    assert str(file) in refusal(UNAVAILABLE, *durable(url), preexec_fn=obey_permissions)
    locked.chmod(0o700)
    assert file.read_bytes() == before
    with Daemon(*durable(url), preexec_fn=obey_permissions) as node:
        assert add(node.ready()) == 2


@pytest.mark.parametrize("damage", [
    pytest.param(lambda data: b"not a database\n" * 100, id="text"),
    pytest.param(lambda data: data[:len(data) // 2], id="truncated"),
    pytest.param(lambda data: data[:100] + random.Random(1).randbytes(len(data) - 100),
                 id="noise")])
def test_corrupt_file(file, damage):
    damaged = damage(file.read_bytes())
    file.write_bytes(damaged)
    error = refusal(REFUSED, *durable(f"sqlite:{file}"))
    assert "store_corrupt" in error and str(file) in error
    assert file.read_bytes() == damaged


def test_newer_sqlite_schema(file):
    with closing(sqlite3.connect(file)) as connection:
        connection.executescript("PRAGMA user_version = 9999")
    before = file.read_bytes()
    error = refusal(REFUSED, *durable(f"sqlite:{file}"))
    assert "version_mismatch" in error and "9999" in error
    assert file.read_bytes() == before


def test_newer_postgresql_schema(database):
    add_and_stop(database.url)
    database.shift_schema_version(100)
    assert "version_mismatch" in refusal(REFUSED, *durable(database.url))
    database.shift_schema_version(-100)
    assert add_and_stop(database.url) == 2


def expect_mismatch(first_flags, second_flags, text):
    with Daemon("--name", "a", *first_flags) as first:
        total = add(first.ready())
        with Daemon("--name", "b", "--seeds", first.address, *second_flags) as second:
            # In join.refused, or in placement.settings_differ if it joined before it hosted.
            second.wait_for_log(text)
            [table] = ctl_json("shards", "--type", "counter", node=first.address)
            assert {row[1] for row in table["shards"]} == {"a"}
        assert add(first) == total + 1
    return first.log() + second.log()


def test_mv28_sqlite_serves_one_node(file):
    flags = durable(f"sqlite:{file}")
    with Daemon(*flags) as first:
        first.ready()
        assert "PostgreSQL" in refusal(REFUSED, *flags, "--seeds", first.address)
        assert add(first) == 2


@pytest.mark.parametrize("copied", [pytest.param(False, marks=pytest.mark.full), True])
def test_mv28_a_second_node_with_its_own_sqlite_file(file, copied):
    other = file.with_name("other.db")
    if copied:
        other.write_bytes(file.read_bytes())
    expect_mismatch(durable(f"sqlite:{file}"), durable(f"sqlite:{other}"), "PostgreSQL")


@pytest.mark.full
def test_nodes_with_different_databases(server, database):
    logs = expect_mismatch(durable(database.url), durable(server.new_database()), "store of")
    assert server.password not in logs


@pytest.mark.parametrize("first, second", [
    ("state", "events"), pytest.param("state", "none", marks=pytest.mark.full),
    pytest.param("none", "state", marks=pytest.mark.full)])
def test_nodes_with_different_persistence(database, first, second):
    expect_mismatch(durable(database.url, first), durable(database.url, second), "persistence of")


def test_tools_print_no_password(server, database):
    with Daemon(*durable(database.url)) as node:
        add(node.ready())
        for command in (["status"], ["members"], ["shards"], ["store", "status"]):
            for form in ([], ["--json"]):
                done = ctl(*form, *command, node=node.address)
                assert done.returncode == 0, done.stderr
                assert server.password not in done.stdout + done.stderr
    assert server.password not in node.log() + str(node.fields)
