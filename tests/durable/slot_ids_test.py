"""The ids of retry policies are logged by commit, and still make each write apply once."""

import collections

import pytest
import shardbus
from counter_load import Writers
from daemons import ctl_json
from load import Load
from several import sql
from slot_calls import KEEP_LOG, SlotCalls
from waiting import wait_until

CALLERS = ["hot"] * 1000 + [f"c{number}" for number in range(200)]
HOT_SHARD = f"counter:{shardbus.shard_of(b'hot', 256)}"


def passivate(node, *_):
    for name in set(CALLERS):
        node.ask("counter", name, "$passivate")


def kill(node, *_):
    node.restart()


def split(node, *_):
    node.ctl_json("split", HOT_SHARD)


def move_to_another_database(_, several, __):
    several.add()
    several.store("move", "counter", "--to", "second")


def restore(node, several, archive):
    several.store("backup", archive)
    node.kill()
    several.first.clear()
    several.store("restore", archive)
    node.start()


def check_totals(node, rounds):
    expected = collections.Counter(CALLERS * rounds)
    assert node.read("counter", list(expected)) == expected


@pytest.mark.parametrize("disturb", [passivate, kill, split, move_to_another_database, restore])
def test_a_repeat_gets_the_first_reply(start, several, tmp_path, disturb):
    node, calls = start(1).first, SlotCalls(CALLERS)
    sql(several.first, KEEP_LOG)
    replies = [calls.send(node.address, use) for use in (255, 256)][-1]
    assert several.first.count("operation_log") > 0
    assert calls.send(node.address, 256, repeat=True) == replies
    disturb(node, several, tmp_path / "all.sbb")
    check_totals(node, 2)
    assert calls.send(node.address, 256, repeat=True) == replies
    check_totals(node, 2)


def test_a_first_attempt_that_its_repeat_has_overtaken_does_not_run(start, database):
    node, calls = start(1, persistence="state").first, SlotCalls(CALLERS)
    sql(database, KEEP_LOG)
    replies = calls.send(node.address, 0, repeat=True)
    assert calls.send(node.address, 0) == replies
    passivate(node)
    assert calls.send(node.address, 0) == replies
    check_totals(node, 1)


def test_only_the_last_id_of_each_slot_is_kept(start, database):
    node, calls = start(1).first, SlotCalls(CALLERS)
    check_totals(node, 0)
    wait_until(lambda: database.count("operation_log") == 0, "the log is settled")
    sql(database, KEEP_LOG + "; DELETE FROM shardbus.operations")
    for use in range(5):
        calls.send(node.address, use)
    sql(database, "SELECT shardbus.settle_operations()")
    assert database.count("operation_log") == 0
    # A very small commit writes its ids directly.
    assert len(CALLERS) <= database.count("operations") < 2 * len(CALLERS)


def test_ids_that_are_written_during_a_move_arrive_too(start, several):
    node, calls = start(1).first, SlotCalls(CALLERS)
    sql(several.first, KEEP_LOG)
    calls.send(node.address, 0)
    several.add()
    several.kill_move("counter", "--to", "second", "--batch=2", "--rest=1s", at="copying")
    replies = calls.send(node.address, 1)
    assert several.first.count("operation_log") == 0
    several.store("move", "counter", "--resume")
    assert calls.send(node.address, 1, repeat=True) == replies
    check_totals(node, 2)


def test_a_constraint_on_replies_fails_its_own_call_and_no_takeover(start, database):
    node, calls = start(1).first, SlotCalls(CALLERS[-200:])
    node.add("c0", 6)
    sql(database, r"ALTER TABLE shardbus.operations ADD CHECK (reply <> '\x07')")
    refused, *others = calls.send(node.address, 0)
    assert "the database refused" in str(refused) and set(others) == {1}
    node.restart()
    assert node.add("c1") == 2


@pytest.mark.full
@pytest.mark.parametrize("persistence", ["state", "events"])
def test_a_thousand_callers_of_one_entity_write_once_through_faults(start, database, persistence):
    cluster = start(3, persistence=persistence)
    writers = Writers(["hot"], shardbus.RetryPolicy(backoff_max=0.2))
    cluster.first.add("hot")
    with Load(cluster, writers.add, 1000, failover=True) as load:
        for _ in range(3):
            load.advance(5000)
            owner = cluster[cluster.owners()[shardbus.shard_of(b"hot", 256)]]
            owner.restart()
            cluster.wait_settled()
            load.advance(5000)
            ctl_json("move", HOT_SHARD, owner.name, node=owner.address)
            database.server.kill()
            database.server.start()
    assert cluster.first.read("counter", ["hot"]) == writers.totals
