"""A database leaves the directory only once no shard depends on it, even if it is lost."""

import pytest
from counter_load import HALF, ONE, Writers, ask_all, ids, summary
from daemons import ctl_json
from load import Load
from nodes import SHORT_LEASE, SHORT_TIMEOUT
from postgres import Postgres
from several import sql, stored_states, without_password
from stored import Database
from waiting import wait_until


def test_a_database_is_removed_once_nothing_depends_on_it(start, several, tmp_path):
    node = start(1, *SHORT_LEASE)[1]
    names = ids(20, low=True)
    ask_all(node, names, "add", ONE)
    assert "check --cluster" in several.refusal("add", "second", without_password(several.second),
                                                "--cluster", "shardbsu")
    several.add()
    several.store("remove", "second")
    several.add()
    several.store("move", "counter", *HALF)
    assert "holds the directory" in several.refusal("remove", "first")
    for lost in ((), ("--lost",)):
        assert "has 128 shards of counter" in several.refusal("remove", "second", *lost)
    ask_all(node, names, "add", ONE)
    several.store("backup", str(tmp_path / "backup"))
    sql(several.second, "INSERT INTO shardbus.dead_letters SELECT type, 'a', 1, 1, '', 1, 1, "
                        "'echo', 'b', 'm', '', '' FROM shardbus.types")
    assert summary(node)["entities"] == 20
    assert [one["number"] for one in ctl_json("dead-letters", "--all", node=node.address)[
        "dead_letters"]] == [2 * 10**12 + 1]
    several.store("move", "counter", "--rollback")
    assert "--drop-source" in several.refusal("remove", "second")
    several.store("move", "counter", "--drop-source")
    assert f"--remove-through {3 * 10**12 - 1}" in several.refusal("remove", "second")
    ctl_json("dead-letters", "--remove-through", str(3 * 10**12 - 1), node=node.address)

    several.store("remove", "second")
    assert [one["name"] for one in several.store("databases")["databases"]] == ["first"]
    assert "no database 'second'" in several.refusal("move", "counter", *HALF)
    others = ("SELECT count(*) FROM pg_stat_activity "
              "WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()")
    wait_until(lambda: sql(several.second, others) == [["0"]], "the node disconnects")
    assert set(ask_all(node, names, "add", ONE).values()) == {3}
    restored = tmp_path / "restored.db"
    ctl_json("store", "restore", str(tmp_path / "backup"), "--store", f"sqlite:{restored}")
    assert ctl_json("state", "counter", names[0], "--store", f"sqlite:{restored}")["revision"] == 2


@pytest.mark.full
def test_one_of_three_databases_is_removed_under_writes(start, several, tmp_path):
    cluster = start(2, persistence="state")
    writers = Writers([f"counter-{number}" for number in range(200)])
    ask_all(cluster[1], writers.names, "add", ONE)
    with Postgres() as server:
        third = Database(server)
        third.clear()
        with (tmp_path / "pgpass").open("a") as passwords:
            passwords.write(f"*:{server.port}:*:*:{server.password}\n")
        several.add()
        several.store("add", "third", without_password(third))
        with Load(cluster, writers.add, senders=4) as load:
            for target in (HALF, ("--to", "third", "--shards", "0-191")):
                several.store("move", "counter", *target)
                several.store("move", "counter", "--drop-source")
            several.store("remove", "second")
            load.advance(200)
        assert several.placement("counter") == {"first": "192-255", "third": "0-191"}
        assert stored_states(several.second) == {}
        assert stored_states(several.first) | stored_states(third) == writers.totals
        assert [member.counter("leases_lost") for member in cluster.members] == [0, 0]
        cluster.close()


@pytest.mark.full
def test_a_lost_database_without_shards_is_removed(start, several, tmp_path):
    node = start(1, *SHORT_LEASE, *SHORT_TIMEOUT)[1]
    names = ids(20, low=True)
    ask_all(node, names, "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    several.store("move", "counter", "--rollback")
    several.second.server.kill()
    try:
        assert several.try_store("backup", str(tmp_path / "backup")).returncode != 0
        assert "--lost" in several.refusal("remove", "second")
        several.store("remove", "second", "--lost")
        assert several.store("databases")["moves"] == []
        several.store("backup", str(tmp_path / "backup"))
        for restart in (False, True):
            if restart:
                assert node.stop() == 0
                node.start()
            wait_until(lambda: ctl_json("store", "status", node=node.address)["available"],
                       "the store is available")
            assert summary(node)["entities"] == 20
            assert ctl_json("dead-letters", "--all", node=node.address)["dead_letters"] == []
            assert set(ask_all(node, names, "get").values()) == {1}
    finally:
        several.second.server.start()


@pytest.mark.full
@pytest.mark.parametrize("rolled_back", [False, True])
def test_a_target_that_was_wiped_during_a_move_can_be_replaced(start, several, rolled_back):
    node = start(1, *SHORT_LEASE)[1]
    names = ids(50, low=True)
    ask_all(node, names, "add", ONE)
    several.add()
    several.kill_move("counter", "--to", "second", "--rest", "10s", at="copying")
    sql(several.second, f"UPDATE shardbus.meta SET identity = '{'1' * 32}'")
    assert "unfinished" in several.refusal("remove", "second")
    if rolled_back:
        several.store("move", "counter", "--rollback")
    several.store("remove", "second", "--lost")
    several.second.server.drop_schema(several.second.url)
    several.add()
    several.store("move", "counter", *HALF)
    assert set(ask_all(node, names, "add", ONE).values()) == {2}
    assert several.second.count("entities") == 50


@pytest.mark.full
def test_a_database_is_not_given_up_after_a_cut_over_that_the_directory_lacks(start, several):
    ask_all(start(1, *SHORT_LEASE)[1], ids(50, low=True), "add", ONE)
    several.add()
    several.kill_move("counter", *HALF, "--rest", "10s", at="copying")
    [[unfinished]] = sql(several.first, "SELECT content FROM shardbus.directory")
    several.store("move", "counter", "--resume")
    sql(several.first, f"UPDATE shardbus.directory SET content = '{unfinished}'")
    assert "has 128 shards" in several.refusal("remove", "second", "--lost")
    several.second.server.kill()
    try:
        assert "may have shards" in several.refusal("remove", "second", "--lost")
    finally:
        several.second.server.start()


@pytest.mark.full
@pytest.mark.parametrize("cut_over", [True, False])
def test_a_lost_source_is_given_up_only_after_its_cut_over(start, several, cut_over):
    node = start(1, *SHORT_LEASE)[1]
    names = ids(50, low=True)
    ask_all(node, names, "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    several.store("move", "counter", "--drop-source")
    several.kill_move("counter", "--to", "first", "--rest", "10s", at="copying")
    if cut_over:
        [[unfinished]] = sql(several.first, "SELECT content FROM shardbus.directory")
        several.store("move", "counter", "--resume")
        sql(several.first, f"UPDATE shardbus.directory SET content = '{unfinished}'")
    assert node.stop() == 0
    several.second.server.kill()
    try:
        if cut_over:
            several.store("remove", "second", "--lost")
            assert set(ask_all(node.start(), names, "add", ONE).values()) == {2}
        else:
            assert "may have shards" in several.refusal("remove", "second", "--lost")
    finally:
        several.second.server.start()


@pytest.mark.full
def test_a_lost_source_is_not_given_up_for_a_target_that_has_nothing(start, several):
    cluster = start(1, *SHORT_LEASE)
    ask_all(cluster[1], ids(50, low=True), "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    several.store("move", "counter", "--drop-source")
    cluster.close()
    several.kill_move("counter", "--to", "first", "--rest", "10s", at="copying")
    # An added database looks like this if the command dies right after recording the move.
    sql(several.first, "DELETE FROM shardbus.away WHERE root >= 0; DELETE FROM shardbus.carried")
    several.second.server.kill()
    try:
        assert "may have shards" in several.refusal("remove", "second", "--lost")
    finally:
        several.second.server.start()


@pytest.mark.full
def test_a_database_that_is_lost_during_a_rollback_to_it_is_removed(start, several, tmp_path):
    node = start(1, *SHORT_LEASE)[1]
    names = ids(50, low=True)
    ask_all(node, names, "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    several.store("move", "counter", "--drop-source")
    several.store("move", "counter", "--to", "first")
    several.kill_move("counter", "--rollback", "--rest", "10s", at="copying")
    several.second.server.kill()
    try:
        several.store("remove", "second", "--lost")
        assert several.store("databases")["moves"] == []
        assert set(ask_all(node, names, "get").values()) == {1}
        several.store("backup", str(tmp_path / "backup"))
    finally:
        several.second.server.start()
