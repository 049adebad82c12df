"""A failover of the first database may lose the cut-over of its own shards."""

import contextlib
import types

import msgpack
import pytest
from counter_load import HALF, ONE, RETRY, ask_all, ids
from daemons import PATIENCE, ctl_json
from nodes import LONG_LEASE, SHORT_LEASE, SHORT_TIMEOUT
from replicated import Replicated
from several import Several, sql
from waiting import wait_until

NAMES = ids(20, low=True)
MOVED = {"first": "128-255", "second": "0-127"}


@pytest.fixture
def database():
    with Replicated() as replicated:
        replicated.add_standby()
        yield replicated


@pytest.fixture(name="tool")
def fixture_tool(database, several):
    """Like the nodes, it has both servers of the first database in its URL."""
    first = types.SimpleNamespace(url=database.url_with(), server=database.server)
    return Several(first, several.second)


def add(node, names=NAMES):
    ask_all(node, names, "get")  # It retries while the node recovers.
    return set(ask_all(node, names, "add", ONE).values())


def move_unreplicated(node, database, tool, names=NAMES):
    """The standby gets the first add, but neither the move nor the second."""
    assert add(node, names) == {1}
    database.stop_replication()
    tool.store("move", "counter", *HALF)
    assert add(node, names) == {2}


@pytest.fixture(name="stopped")
def fixture_stopped(start, database, tool):
    """A node that was stopped before the failover."""
    node = start(1, *SHORT_LEASE)[1]
    tool.add()
    move_unreplicated(node, database, tool)
    assert node.stop() == 0
    database.fail_over()
    return node


@contextlib.contextmanager
def outage_of(server):
    server.stop()
    try:
        yield
    finally:
        server.start()


def await_both_comparisons(tool):
    """That of the background, and that of a request for leases. A lock must hold them up."""
    waiting = "SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
    wait_until(lambda: len(sql(tool.second, waiting)) > 1, "two comparisons wait")


def revision_in_backup(tool, folder):
    tool.store("backup", str(folder / "all.sbb"))
    restored = f"sqlite:{folder}/restored.db"
    ctl_json("store", "restore", str(folder / "all.sbb"), "--store", restored)
    return ctl_json("state", "counter", NAMES[0], "--store", restored)["revision"]


def test_a_backup_and_a_new_node_take_the_rows_from_the_target(stopped, database, tool, tmp_path):
    assert revision_in_backup(tool, tmp_path) == 2
    stopped.start()
    assert add(stopped) == {3}
    assert stopped.logged("store.move_recovered") == 1 and not stopped.logged("store.move_lost")
    assert tool.placement("counter") == MOVED
    tool.store("move", "counter", "--drop-source")
    assert database.count("entities") == 0
    assert add(stopped) == {4}


def test_a_running_node_recovers_the_move_and_its_database(start, database, tool):
    node = start(1, *SHORT_LEASE)[1]
    assert add(node) == {1}
    database.stop_replication()
    tool.add()
    tool.store("move", "counter", *HALF)
    assert add(node) == {2}
    database.fail_over()
    node.daemon.wait_for_log("store.move_recovered")
    assert node.logged("store.relisted") == 1
    tool.store("set", "second", "--connections", "3")
    assert add(node) == {3}
    assert node.stop() == 0
    node.start()
    assert add(node) == {4}
    assert tool.placement("counter") == MOVED


@pytest.mark.full
def test_a_new_node_recovers_it_although_the_former_primary_hangs(start, database, tool):
    node = start(1, *SHORT_LEASE, *SHORT_TIMEOUT)[1]
    tool.add()
    move_unreplicated(node, database, tool)
    assert node.stop() == 0
    database.server.pause()
    former = database.promote()
    node.start()
    assert add(node) == {3}
    former.kill()


@pytest.mark.full
def test_an_owner_that_has_missed_the_cut_over_does_not_lease_the_old_copy(start, database, tool):
    node = start(1, *LONG_LEASE)[1]
    tool.add()
    assert add(node) == {1}
    wait_until(lambda: node.logged("store.opened") == 2, "the node has opened both databases")
    database.stop_replication()
    node.pause()
    # It cannot tell the move itself that it reaches the target.
    ((owner,),) = sql(database, "SELECT DISTINCT owner FROM shardbus.leases JOIN shardbus.types "
                                "USING (type) WHERE name = 'counter' AND owner <> 0")
    sql(tool.second, f"INSERT INTO shardbus.writers VALUES ({owner}, 0, "
                     "shardbus.now_ms() + 600000, 'shardbus', '')")
    tool.store("move", "counter", *HALF)
    database.fail_over()
    asks = [node.client.entity("counter", name).ask_future("get", None, PATIENCE, retry=RETRY)
            for name in NAMES]
    # The comparison in the background must not be what comes first.
    with tool.second.server.transaction("LOCK TABLE shardbus.carried", tool.second.url):
        node.resume()
        await_both_comparisons(tool)
    assert {ask.result() for ask in asks} == {1}
    assert add(node) == {2}
    assert not node.logged("store.move_lost")
    assert tool.placement("counter") == MOVED


@pytest.mark.full
def test_a_command_does_not_move_the_old_copy(stopped, tool):
    server = tool.second.server
    tool.store("add", "third", server.new_database().replace(f":{server.password}@", "@"))
    assert "--drop-source" in tool.refusal("move", "counter", "--to", "third")
    tool.store("move", "counter", "--rollback")
    stopped.start()
    assert add(stopped) == {3}
    assert tool.placement("counter") == {"first": "0-255"}


@pytest.mark.full
def test_a_move_whose_beginning_was_replicated_is_resumed(start, database, tool):
    node = start(1, *SHORT_LEASE)[1]
    tool.add()
    assert add(node) == {1}
    tool.kill_move("counter", *HALF, "--rest", "10s", at="copying")
    database.stop_replication()
    tool.store("move", "counter", "--resume")
    assert add(node) == {2}
    assert node.stop() == 0
    database.fail_over()
    tool.store("move", "counter", "--resume")
    tool.store("move", "counter", "--drop-source")
    node.start()
    assert add(node) == {3}


@pytest.mark.full
def test_the_type_itself_may_be_lost(start, database, tool):
    tool.store("migrate")
    tool.add()
    database.stop_replication()
    node = start(1, *SHORT_LEASE)[1]
    assert add(node) == {1}
    tool.store("move", "counter", *HALF)
    assert node.stop() == 0
    database.fail_over()
    assert sql(database, "SELECT name FROM shardbus.types WHERE name = 'counter'") == []
    node.start()
    assert add(node) == {2}


@pytest.mark.full
def test_nodes_that_start_together_recover_many_entities(start, database, tool):
    names = ids(2000, low=True)
    node = start(1, *SHORT_LEASE)[1]
    tool.add()
    move_unreplicated(node, database, tool, names)
    assert node.stop() == 0
    database.fail_over()
    nodes = start(3, *SHORT_LEASE)
    assert add(nodes[2], names) == {3}
    assert not any(one.logged("store.move_lost") for one in nodes)


@pytest.mark.full
def test_a_copy_that_was_used_meanwhile_is_kept_and_reported(stopped, database, tool, tmp_path):
    with outage_of(tool.second.server):
        stopped.start()
        assert add(stopped) == {2}
    stopped.daemon.wait_for_log("store.move_lost")
    assert add(stopped) == {3}
    assert stopped.stop() == 0
    tool.store("backup", str(tmp_path / "all.sbb"))
    database.server.drop_schema(database.url)
    tool.store("restore", str(tmp_path / "all.sbb"), "--database", "first")
    assert tool.placement("counter") == MOVED


@pytest.mark.full
def test_shards_stay_in_first_if_their_former_database_lost_the_move(
        start, database, tmp_path, monkeypatch):
    with Replicated() as second:
        passwords = tmp_path / "pgpass"
        passwords.touch(0o600)
        passwords.write_text(f"*:*:*:*:{second.server.password}\n")
        monkeypatch.setenv("PGPASSFILE", str(passwords))
        second.add_standby()
        node = start(1, *SHORT_LEASE)[1]
        listed = types.SimpleNamespace(url=second.url_with(), server=second.server)
        tool = Several(database, listed)
        tool.add()
        move_unreplicated(node, database, tool)
        second.stop_replication()
        tool.store("move", "counter", "--rollback")
        assert add(node) == {3}
        assert node.stop() == 0
        second.fail_over()
        node.start()
        assert add(node) == {4}
        assert not node.logged("store.move_lost") and not node.logged("store.move_recovered")


@pytest.mark.full
def test_a_family_that_came_without_a_lease_is_recovered(stopped, database, tool):
    """That is what a tool before 0.4.0 leaves of a shard that was first used after its move."""
    sql(tool.second, "DELETE FROM shardbus.carried")
    sql(database, "DELETE FROM shardbus.leases; DELETE FROM shardbus.epochs; "
                  "DELETE FROM shardbus.events; DELETE FROM shardbus.entities")
    stopped.start()
    assert add(stopped) == {3}


@pytest.mark.full
def test_nothing_is_given_away_if_a_lease_may_have_outlasted_the_loss(stopped, database):
    """The server shows no new timeline."""
    sql(database, "UPDATE shardbus.history SET timeline = shardbus.timeline()")
    stopped.start()
    stopped.daemon.wait_for_log("store.move_lost")
    assert sql(database, "SELECT root FROM shardbus.away") == []
    assert add(stopped) == {2} and stopped.logged("store.move_lost") == 1


@pytest.mark.full
def test_an_accepted_snapshot_is_recovered_like_a_failover(start, database, several, tool):
    node = start(1, *SHORT_LEASE)[1]
    tool.add()
    assert add(node) == {1}
    snapshot = database.snapshot()
    move_unreplicated(node, database, tool, ids(40, low=True)[20:])
    assert add(node) == {2}
    assert node.stop() == 0
    database.standby.stop()
    database.restore(snapshot)
    several.store("accept")
    node.start()
    assert add(node) == {3}


@pytest.mark.full
def test_a_directory_that_is_too_new_does_not_hold_up_leases(start, database, tool):
    tool.store("migrate")
    tool.add()
    node = start(1, *SHORT_LEASE)[1]
    assert add(node) == {1}
    sql(database, "UPDATE shardbus.directory SET version = version + 1, "
                  f"content = decode('{msgpack.packb({'format': 99}).hex()}', 'hex')")
    database.switch_over()
    assert add(node) == {2}


@pytest.mark.full
def test_an_added_database_opens_while_first_is_down(start, database, tool):
    node = start(1, *SHORT_LEASE)[1]
    tool.add()
    move_unreplicated(node, database, tool)
    assert node.stop() == 0
    with outage_of(tool.second.server):
        node.start()
        database.server.kill()
    assert add(node) == {3}


@pytest.mark.full
def test_a_stop_does_not_wait_for_a_comparison(start, database, tool):
    tool.store("migrate")
    tool.add()
    node = start(1, "--store-timeout", "10m", "--leave-timeout", "1s")[1]
    assert add(node) == {1}
    with tool.second.server.transaction("LOCK TABLE shardbus.carried", tool.second.url):
        database.switch_over()
        node.client.entity("counter", NAMES[0]).ask_future("get", None, PATIENCE, retry=RETRY)
        await_both_comparisons(tool)
        assert node.stop() > 0, "it ends by itself, and reports the ask that it has left"
