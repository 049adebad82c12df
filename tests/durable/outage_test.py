"""While its store fails, a node gives typed errors and serves other types. It recovers unaided."""

import contextlib
import resource
import signal
import socket
import sqlite3

import pytest
import shardbus
from daemons import PATIENCE, Daemon
from nodes import SHORT_TIMEOUT
from waiting import wait_until

ONE = {"amount": 1}
STORE_ERRORS = (shardbus.StoreUnavailable, shardbus.UnknownOutcome)


@contextlib.contextmanager
def between(begin, end):
    begin()
    try:
        yield
    finally:
        end()


def killed(database):
    return between(database.server.kill, database.server.start)


def frozen(database):
    return between(database.server.pause, database.server.resume)


def read_only(database):
    return between(lambda: database.set_read_only(True), lambda: database.set_read_only(False))


def check_outage(node, outage):
    """Each error must also be truthful about whether its write may exist."""
    with shardbus.connect(node.address) as bus:
        active, inactive = bus.entity("counter", "active"), bus.entity("counter", "inactive")
        assert active.ask("add", ONE) == inactive.ask("add", ONE) == 1
        assert inactive.passivate()
        with outage:
            asks = {one: one.ask_future("add", ONE, PATIENCE) for one in (active, inactive)}
            assert bus.entity("echo", "e").ask("echo", "during") == "during"
            errors = {one: ask.exception() for one, ask in asks.items()}
            assert all(isinstance(error, STORE_ERRORS) for error in errors.values()), errors
            node.wait_for_log("store.failed")
            assert bus.entity("echo", "e").ask("echo", "still") == "still"
        for counter, error in errors.items():
            total = counter.ask("add", ONE, PATIENCE, retry=shardbus.RetryPolicy(backoff_max=0.1))
            assert 2 <= total <= 2 + error.may_have_happened
        node.wait_for_log("store.recovered")
    return "\n".join([*node.lines(), *map(str, errors.values())])


@pytest.mark.parametrize("outage", [
    killed, *(pytest.param(one, marks=pytest.mark.full) for one in (frozen, read_only))])
def test_mv42_database_outage(start, database, outage):
    node = start(1, *SHORT_TIMEOUT, "--log-level", "debug")[1].daemon
    assert database.server.password not in check_outage(node, outage(database))


def test_full_disk(tmp_path):
    """A limit on file size stands for the disk, as it needs no privileges."""
    flags = ("--store", f"sqlite:{tmp_path}/store.db", "--builtin-persistence", "events")
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    # It inherits Python's ignored SIGXFSZ, so that its writes fail as on a full disk.
    with Daemon(*flags, *SHORT_TIMEOUT, restore_signals=False) as node:
        def limit(size):
            resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (size, hard))

        def fill():
            # After a checkpoint, a longer log would be written again from its start.
            with contextlib.closing(
                    sqlite3.connect(tmp_path / "store.db", timeout=PATIENCE)) as other:
                other.execute("PRAGMA wal_checkpoint(TRUNCATE)")
            limit(1000)  # tears the next page

        check_outage(node.ready(), between(fill, lambda: limit(soft)))
    with Daemon(*flags) as node, shardbus.connect(node.ready().address) as bus:
        assert bus.entity("counter", "active").ask("get") == 2


@pytest.mark.parametrize("outage, size", [
    (frozen, 1), *(pytest.param(*case, marks=pytest.mark.full)
                   for case in [(killed, 1), (frozen, 3), (killed, 3)])])
def test_sigterm_does_not_wait_for_the_database(start, database, outage, size):
    node = start(size, "--store-timeout", "10m", "--leave-timeout", "500ms")[1]
    [name] = node.owned("counter")
    node.ask("counter", name, "add", ONE)
    with outage(database):
        write = node.client.entity("counter", name).ask_future("add", ONE, PATIENCE)
        wait_until(lambda: node.counter("uncommitted") > 0 or write.done(), "the write is held")
        node.send(signal.SIGTERM)
        assert node.daemon.wait() in (0, 6)  # 6: leave_timeout
        assert isinstance(write.exception(), (*STORE_ERRORS, shardbus.Stopped))
    assert len(database.events("counter")) in (1, 1 + write.exception().may_have_happened)


def test_sigterm_ends_a_start_that_waits_for_the_database():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(PATIENCE)
        url = f"postgresql://127.0.0.1:{silent.getsockname()[1]}/shop"
        with Daemon("--store", url, "--store-timeout", "10m") as node, silent.accept()[0]:
            node.send(signal.SIGTERM)
            assert node.wait() in (0, -signal.SIGTERM)
