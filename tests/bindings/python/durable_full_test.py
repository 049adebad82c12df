"""Durable Python entities: large data, moves between brokers, and the broker of release 0.1.0."""

import signal
import subprocess
import sys

import pytest
import shardbus
from daemons import SOURCE, environment, read_line
from durable_broker_test import Lists, check_large
from durable_entities import Items, variant
from postgres import Postgres

sys.path.append(str(SOURCE / "tests/compat"))
import released  # noqa: E402

pytestmark = pytest.mark.full
BOTH = pytest.mark.parametrize("persistence", ["state", "events"])


@BOTH
@pytest.mark.parametrize("megabytes", [10, 50])
def test_large_states_and_journals(tmp_path, persistence, megabytes):
    with Lists(tmp_path, variant(persistence)) as lists:
        check_large(lists.start(), megabytes)


def test_a_long_outbox_fills_a_long_journal(tmp_path):
    items = list(range(20_000))
    with Lists(tmp_path, variant("events", snapshot_every=0)) as lists:
        lists.start()("send", {"to": "b", "items": items, "method": "add_each"})
        lists.wait_items(items, "b")
        assert lists.restart()("get", at="b") == items


@BOTH
def test_retried_asks_apply_once_while_brokers_die_and_leave(tmp_path, persistence):
    with Postgres() as database, Lists(tmp_path, variant(persistence)) as lists:
        lists.flags[-1] = database.url
        digest = lists.start()("grow", 5 << 20)
        lists.start(2).ctl("wait", "--members", "3")
        for node, how, numbers in zip(lists, (signal.SIGKILL, signal.SIGTERM),
                                      (range(100), range(100, 200))):
            futures = [lists.later("add", number, str(one), retry=shardbus.RetryPolicy())
                       for number in numbers for one in range(16)]
            futures[200].result()
            node.send(how)
            assert all(future.result() for future in futures)
        for one in range(16):
            assert sorted(lists("get", at=str(one))) == list(range(200))
        assert lists("digest") == digest


def test_the_released_broker_is_refused():
    command = [released.shardbusd(), "--listen", "tcp://127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment()) as old:
        try:
            address = read_line(old.stdout, "shardbusd").split("listen=")[1].split()[0]
            with pytest.raises(shardbus.ConfigMismatch, match="durable feature.*upgrade the node"):
                shardbus.Worker(address, [Items]).start()
        finally:
            old.kill()
