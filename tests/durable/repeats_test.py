"""A stored operation id matches an equal message, and one of release 0.2.0 its own bytes."""

import contextlib
import sqlite3

import pytest
import shardbus
from daemons import PATIENCE, Daemon

MESSAGE = {"amount": 2, "by": {"name": "ann", "till": 7}}
REORDERED = {"by": {"till": 7, "name": "ann"}, "amount": 2}
FINGERPRINT_OF_0_2 = 561389352585958  # what that release stored for an ask `add` with MESSAGE


@contextlib.contextmanager
def started(folder):
    """Yields a function that asks a durable counter, always under the same operation id."""
    flags = ("--store", f"sqlite:{folder}/db", "--builtin-persistence", "state")
    with Daemon(*flags).ready() as node, shardbus.connect(node.address, timeout=PATIENCE) as bus:
        yield lambda payload: bus.entity("counter", "c").ask("add", payload, PATIENCE, "once")


def test_the_order_of_keys_does_not_matter_also_after_a_restart(tmp_path):
    with started(tmp_path) as add:
        assert [add(MESSAGE), add(REORDERED)] == [2, 2]
    with started(tmp_path) as add:
        assert add(REORDERED) == 2
        with pytest.raises(shardbus.OperationConflict):
            add({**MESSAGE, "by": {"name": "ann", "till": 8}})


def test_an_id_of_the_last_release_matches_its_repeat(tmp_path):
    with started(tmp_path) as add:
        assert add({"amount": 2}) == 2
    with contextlib.closing(sqlite3.connect(tmp_path / "db")) as database, database:
        database.execute("UPDATE operations SET fingerprint = ?", [FINGERPRINT_OF_0_2])
    with started(tmp_path) as add:
        assert add(MESSAGE) == 2
        with pytest.raises(shardbus.OperationConflict):
            add({"amount": 2})
