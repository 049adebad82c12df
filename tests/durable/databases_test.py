"""Shards move between two PostgreSQL servers, and each server's outage stays with its shards."""

import json
import pathlib
import signal
import time

import msgpack
import pytest
import shardbus
from bank import Bank
from counter_load import HALF, ONE, RETRY, Writers, ask_all, ids, summary
from daemons import PATIENCE, ctl, ctl_json, run_daemon
from load import Load
from measured import measured
from nodes import SHORT_LEASE, SHORT_TIMEOUT
from several import TABLES, contents, sql, stored_states, without_password
from stored import BUILTIN_SHARDS
from waiting import wait_until


@pytest.mark.full
@pytest.mark.parametrize("entities", [2000, 100_000])
def test_entities_move_under_writes_although_the_move_is_killed(start, several, entities):
    cluster = start(2, persistence="state")
    writers = Writers([f"counter-{number}" for number in range(entities)])
    ask_all(cluster[1], writers.names, "add", ONE)
    several.add()
    with Load(cluster, writers.add, senders=16) as load:
        load.advance(200)
        several.kill_move("counter", "--to", "second", "--rest", "20ms", at="copying")
        assert "unfinished" in several.refusal("move", "counter", "--drop-source")
        several.kill_move("counter", "--resume", "--rest", "20ms", at="verifying")
        began = time.monotonic()
        [moved] = several.store("move", "counter", "--resume")["transfers"]
        took = time.monotonic() - began
        left_behind = contents(several.first)
        load.advance(500)
    print(f"{entities} entities, {load.succeeded} asks and tells each; longest ask "
          f"{writers.longest * 1000:.0f} ms; the last run took {took:.1f} s: {moved}")
    assert moved["entities"] == summary(cluster[1])["entities"] == entities
    assert stored_states(several.second) == writers.totals
    assert contents(several.first) == left_behind
    assert [member.counter("leases_lost") for member in cluster.members] == [0, 0]
    measured("longest ask", writers.longest)


@pytest.mark.full
@pytest.mark.parametrize("victim", ["node", "first", "second"])
def test_counts_survive_a_kill_during_a_move(start, several, victim):
    cluster = start(3, "--builtin-remember", "true", persistence="state")
    writers = Writers([f"counter-{number}" for number in range(100_000)], RETRY)
    ask_all(cluster[1], writers.names, "add", ONE)
    several.add()
    with Load(cluster, writers.add, senders=16, failover=True) as load:
        with several.begin_move("counter", "--to", "second", until="verifying") as move:
            if victim == "node":
                cluster[3].kill()
            else:
                getattr(several, victim).server.kill()
                getattr(several, victim).server.start()
            said = move.communicate()[1]
            assert move.returncode == (0 if victim == "node" else 4), said
        several.store("move", "counter", "--resume")
        load.advance(500)
    print(f"killed {victim}: longest ask {writers.longest * 1000:.0f} ms")
    assert stored_states(several.second) == writers.totals
    wait_until(lambda: several.second.count("remembered") == 100_000, "all ids are remembered")


@pytest.mark.full
def test_a_move_may_die_at_any_moment_of_its_cut_over(start, several):
    cluster = start(2, "--builtin-reads", "leased", "--lease-time", "3s", persistence="state")
    writers = Writers([f"counter-{number}" for number in range(500)])
    ask_all(cluster[1], writers.names, "add", ONE)
    several.add()
    with Load(cluster, writers.add, senders=16) as load:
        for turn in range(8):
            with several.begin_move("counter", "--to", ("second", "first")[turn % 2], "--rest",
                                    "150ms", until="cutting over") as move:
                time.sleep(turn * 0.008)
                move.send_signal(signal.SIGSTOP if turn % 3 == 0 else signal.SIGKILL)
                load.advance(200)
                move.kill()
            several.store("move", "counter", "--resume")
            several.store("move", "counter", "--drop-source")
    print(f"longest ask {writers.longest * 1000:.0f} ms")
    assert stored_states(several.first) == writers.totals


SEED = """
DELETE FROM shardbus.entities;  -- the record of releases, which stays in the first database
INSERT INTO shardbus.types (cluster, name, layout) SELECT cluster, 'odd', '4 shards'
  FROM shardbus.types LIMIT 1;
CREATE TEMP TABLE s AS SELECT type, n, decode(repeat('00', n % 3) || '5c222c2829ff', 'hex')
  || int4send(n) AS id FROM shardbus.types, generate_series(1, 60) n WHERE name = 'odd';
INSERT INTO shardbus.entities SELECT type, id, 3, 1, 1, 0, NULL,
  CASE n WHEN 1 THEN NULL WHEN 2 THEN '' WHEN 3 THEN repeat('x', 5000000)::bytea ELSE id END FROM s;
INSERT INTO shardbus.events SELECT type, id, r, 1, 5, 0, 7, id FROM s, generate_series(2, 3) r;
INSERT INTO shardbus.operations SELECT type, id, id, 9e12, 1, 0, '' FROM s;
INSERT INTO shardbus.outbox SELECT type, id, n, 65537, 1, '4 shards', 'a', id, 'm', '', id FROM s;
INSERT INTO shardbus.reminders SELECT type, id, '', 2, 9e12, 0, '4 shards', 'm', id FROM s;
INSERT INTO shardbus.remembered SELECT type, n % 4, id FROM s;
INSERT INTO shardbus.partitions SELECT type, '4 shards', n - 1, n, id FROM s WHERE n <= 4;
INSERT INTO shardbus.leases (type, shard, epoch) SELECT type, 65536 + n, 9 FROM s WHERE n = 1;
INSERT INTO shardbus.types (cluster, name, layout) SELECT cluster, 'custom', '4 shards by tenant'
  FROM shardbus.types LIMIT 1;
"""


@pytest.mark.full
def test_every_row_moves_and_bad_commands_change_nothing(start, several):
    cluster = start(1, *SHORT_LEASE)
    assert cluster[1].ask("counter", "a", "get") == 0
    cluster.close()
    sql(several.first, SEED)
    before = contents(several.first)
    assert all(count > 0 for _, count in before.values())

    assert "password file" in several.refusal("add", "second", several.second.url)
    assert "not PostgreSQL" in several.refusal("add", "second", "sqlite:other.db")
    assert "no database 'second'" in several.refusal("move", "odd", "--to", "second")
    several.add()
    assert "already in" in several.refusal("add", "third", without_password(several.second))
    assert "partitioner" in several.refusal("move", "custom", "--to", "second")
    assert "no durable type" in several.refusal("move", "echo", "--to", "second")
    assert "0 to 3" in several.refusal("move", "odd", "--to", "second", "--shards", "4")
    assert "0-15,32" in several.refusal("move", "odd", "--to", "second", "--shards", "1,")
    assert "no move" in several.refusal("move", "odd", "--rollback")
    assert "use the first one" in run_daemon("--store", several.second.url).stderr
    [plan] = several.store("move", "odd", "--to", "second", "--dry-run")["transfers"]
    assert (plan["entities"], plan["rows"]) == (60, sum(count for _, count in before.values()))
    assert several.store("databases")["version"] == 1 and several.second.count("types") == 0

    several.store("move", "odd", "--to", "second", "--batch", "7")
    assert contents(several.second) == contents(several.first) == before
    assert sql(several.second, "SELECT shard, epoch FROM shardbus.leases ORDER BY shard") == [
        *([str(never_leased), "1"] for never_leased in range(4)), ["65537", "10"]]
    assert "--drop-source" in several.refusal("move", "odd", "--to", "first")
    several.store("move", "odd", "--drop-source")
    assert contents(several.second) == before
    assert [table for table in TABLES if several.first.count(table)] == ["partitions"]
    assert sql(several.first, "SELECT root FROM shardbus.partitions") == [["65535"]]
    [[stored]] = sql(several.first, "SELECT encode(content, 'escape') FROM shardbus.directory")
    assert several.first.server.password not in stored


def test_a_rollback_keeps_later_writes_and_all_commands_see_both_databases(start, several):
    node = start(1, *SHORT_LEASE, "--builtin-remember", "true")[1]
    low, high = ids(20, low=True), ids(30, low=False)
    ask_all(node, low + high, "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    assert several.placement("counter") == {"first": "128-255", "second": "0-127"}
    assert set(ask_all(node, low + high, "add", ONE).values()) == {2}
    assert node.client.entity("counter", low[0]).passivate()
    wait_until(lambda: several.second.count("remembered") == 19, "the id is forgotten")
    counts = summary(node)
    assert (counts["entities"], counts["events"], counts["remembered"]) == (50, 100, 49)
    for source in (("--node", node.address), ("--store", several.first.url)):
        assert len(ctl_json("events", "counter", low[1], *source)["events"]) == 2
        assert ctl_json("state", "counter", low[1], *source)["revision"] == 2

    for database in (several.first, several.second):
        sql(database, "INSERT INTO shardbus.dead_letters SELECT type, 'a', 1, 1, '', 1, 1, 'echo', "
                      "'b', 'm', '', '' FROM shardbus.types WHERE name = 'counter'")

    def letters(*arguments):
        return ctl_json("dead-letters", *arguments, node=node.address)

    assert [one["number"] for one in letters("--all")["dead_letters"]] == [1, 10**12 + 1]
    assert letters("--redeliver", str(10**12 + 1)) == {"redelivered": 10**12 + 1}
    assert letters("--remove-through", str(10**12 + 1)) == {"removed": 1}
    assert [one["number"] for one in letters("--all")["dead_letters"]] == [1]

    several.store("move", "counter", "--rollback")
    assert several.placement("counter") == {"first": "0-255"}
    assert (several.first.count("events"), several.first.count("remembered")) == (100, 49)
    assert set(ask_all(node, low + high, "add", ONE).values()) == {3}
    assert node.counter("leases_lost") == 0

    # A sender that has moved back and forth has its letters in both databases.
    for value, database in enumerate([several.second, several.first] * 2, 1):
        sql(database, f"INSERT INTO shardbus.dead_letters SELECT type, 'a', {value}, 5, '', 1, 1, "
                      f"'kv', 'b', 'set', '', '\\x0{value}' FROM shardbus.types "
                      "WHERE name = 'counter'")
    assert letters("--redeliver-all", "--type=kv")["removed"] == 4
    events = ctl_json("events", "kv", "b", node=node.address)["events"]
    assert [one["event"]["set"] for one in events] == [1, 2, 3, 4]
    assert [one["number"] for one in letters("--all")["dead_letters"]] == [1]


@pytest.mark.full
def test_a_stale_directory_neither_reads_nor_writes_the_old_database(start, several):
    cluster = start(1, *SHORT_LEASE, "--builtin-remember", "true")
    [name, newcomer] = ids(2, low=True)
    cluster[1].ask("counter", name, "add", ONE)
    several.add()
    [[old]] = sql(several.first, "SELECT content FROM shardbus.directory")
    several.store("move", "counter", *HALF)
    assert cluster[1].ask("counter", name, "add", ONE) == 2
    assert cluster[1].stop() == 0
    left_behind = contents(several.first)
    # This is also what a move leaves if it dies before it has opened the target.
    sql(several.first, f"UPDATE shardbus.directory SET content = '{old}'")
    [[ticket]] = sql(several.first, "SELECT max(ticket) FROM shardbus.away")
    sql(several.second, f"INSERT INTO shardbus.away SELECT type, root, 0, {ticket}, true, true, 0 "
                        "FROM shardbus.types, generate_series(0, 127) root")

    assert ctl_json("state", "counter", name, "--store", several.first.url)["revision"] == 2
    node = cluster[1].start()
    assert node.ask("counter", name, "add", ONE) == 3
    assert node.ask("counter", newcomer, "add", ONE) == 1
    wait_until(lambda: several.second.count("remembered") == 2, "the new id is remembered")
    assert contents(several.first) == left_behind


@pytest.mark.parametrize("victim, fault", [
    ("first", "pause"), pytest.param("second", "kill", marks=pytest.mark.full),
    pytest.param("first", "kill", marks=pytest.mark.full),
    pytest.param("second", "pause", marks=pytest.mark.full)])
def test_an_outage_affects_only_the_shards_of_its_database(start, several, victim, fault):
    # A call to a paused server outlasts the test, so nothing that waited for one would finish.
    node = start(1, *(("--store-timeout", "10m") if fault == "pause" else SHORT_TIMEOUT))[1]
    lost, kept = ids(2, low=victim == "second"), ids(50, low=victim != "second")
    ask_all(node, [lost[0], kept[0]], "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    ask_all(node, [lost[0], kept[0]], "add", ONE)
    # A lease depends on the source until its node has noticed the move.
    ask_all(node, [f"{{{name}}}neighbour" for name in kept], "get")
    server = getattr(several, victim).server
    getattr(server, fault)()
    try:
        waiting = [node.client.entity("counter", name).ask_future("add", ONE, PATIENCE)
                   for name in lost]
        for turn in range(1, 21):
            assert set(ask_all(node, kept[1:], "add", ONE).values()) == {turn}
        if fault == "kill":
            assert all(isinstance(ask.exception(), (shardbus.StoreUnavailable,
                                                    shardbus.UnknownOutcome)) for ask in waiting)
            assert not json.loads(ctl("--json", "store", "status", node=node.address).stdout)[
                "available"]
        if (victim, fault) == ("second", "kill"):
            assert node.stop() == 0
            node.start()
        assert node.ask("counter", kept[0], "add", ONE) == 3
    finally:
        server.resume()
        server.start()
    assert ask_all(node, lost, "get")[lost[0]] in (2, 3)


@pytest.mark.full
def test_outbox_and_reminders_move_and_the_shard_count_stays_fixed(start, several):
    cluster = start(2, *SHORT_LEASE, account_shards=16)
    bank = Bank(40)
    several.add()
    with Load(cluster, bank.transfer, senders=8) as load:
        load.advance(100)
        cluster[1].ask("account", "payer", "schedule",
                       {"seconds": 5, "transfer": {"number": 0, "to": "payee", "amount": 7}})
        several.store("move", "account", "--to", "second")
        load.advance(200)
    wait_until(lambda: cluster[1].ask("account", "payee", "get") == 1007, "the reminder fires")
    sql(several.second, "DELETE FROM shardbus.events WHERE id IN ('payer', 'payee')")
    cluster.database = several.second
    bank.audit(cluster)
    cluster.close()

    resized = start(1, *SHORT_LEASE, account_shards=8)
    with pytest.raises(shardbus.StoreUnavailable, match="to the first database"):
        resized[1].client.entity("account", bank.names[0]).ask("get", None, 3)
    several.store("move", "account", "--rollback")
    several.store("move", "account", "--drop-source")
    assert sum(resized[1].read("account", bank.names).values()) == 1000 * len(bank.names)


@pytest.mark.full
def test_a_move_waits_for_nodes_and_notices_a_foreign_write(start, several, tmp_path, monkeypatch):
    with monkeypatch.context() as other:
        other.setenv("PGPASSFILE", str(tmp_path / "later"))
        node = start(1, persistence="state")[1]
    ask_all(node, ids(50, low=True), "add", ONE)
    several.add()
    assert "node 'n1' has not connected" in several.try_store("move", "counter", *HALF).stderr
    (tmp_path / "later").symlink_to(tmp_path / "pgpass")
    with several.begin_move("counter", "--resume", "--batch", "2", "--rest", "100ms",
                            until="verifying") as move:
        assert "another `store move`" in several.refusal("move", "counter", "--resume")
        said = move.communicate()[1]
        assert move.returncode == 0, said
    with several.begin_move("counter", "--rollback", "--batch", "2", "--rest", "100ms",
                            until="verifying") as move:
        sql(several.first, "UPDATE shardbus.entities SET state = ''")
        assert "verification failed" in move.communicate()[1]
    assert several.placement("counter") == {"first": "128-255", "second": "0-127"}
    several.store("move", "counter", "--resume")
    assert set(stored_states(several.first).values()) == {1}


@pytest.mark.full
def test_moved_shards_outlive_a_source_that_dies_after_the_cut_over(start, several):
    node = start(1, "--lease-time", "4s")[1]
    names = ids(20, low=True)
    ask_all(node, names, "add", ONE)
    several.add()
    several.store("move", "counter", "--to", "second")
    several.store("move", "counter", "--drop-source")
    several.store("move", "counter", "--to", "first")
    several.second.server.kill()
    try:
        asks = [node.client.entity("counter", name).ask_future("add", ONE, PATIENCE, retry=RETRY)
                for name in names]
        assert {ask.result() for ask in asks} == {2}
    finally:
        several.second.server.start()


@pytest.mark.full
def test_a_lost_target_does_not_prevent_the_rollback(start, several, tmp_path):
    node = start(1, *SHORT_LEASE)[1]
    names = ids(50, low=True)
    ask_all(node, names, "add", ONE)
    several.add()
    several.store("backup", str(tmp_path / "backup"))
    assert "use the first one" in ctl("store", "restore", str(tmp_path / "backup"), "--store",
                                      several.second.url).stderr
    several.kill_move("counter", "--to", "second", "--rest", "10s", at="copying")
    several.second.server.kill()
    try:
        several.store("move", "counter", "--rollback")
        assert set(ask_all(node, names, "add", ONE).values()) == {2}
    finally:
        several.second.server.start()
    several.store("move", "counter", "--drop-source")


@pytest.mark.full
def test_no_shard_splits_while_a_database_may_have_a_newer_map(start, several):
    node = start(1, *SHORT_LEASE, *SHORT_TIMEOUT)[1]
    names = ids(20, low=True) + ids(20, low=False)
    ask_all(node, names, "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    ctl_json("split", "counter:3", node=node.address)
    assert node.stop() == 0
    several.second.server.stop()
    try:
        node.start()
        assert node.ask("counter", names[-1], "get") == 1
        assert "may have a newer map" in ctl("split", "counter:200", node=node.address).stderr
    finally:
        several.second.server.start()
    assert set(ask_all(node, names, "get").values()) == {1}
    wait_until(lambda: ctl("split", "counter:200", node=node.address).returncode == 0, "it splits")
    [counter] = ctl_json("partitions", "--type", "counter", node=node.address)["types"]
    assert [cut["parent"] for cut in counter["shards"]] == [3, 200]


@pytest.mark.full
@pytest.mark.parametrize("split_first", [False, True])
def test_a_cluster_that_starts_without_a_database_has_the_map(start, several, split_first):
    node = start(1)[1]
    names = ids(20, low=True)
    ask_all(node, names, "add", ONE)
    several.add()

    def split():
        for name in names[:3]:
            ctl_json("isolate", "counter", name, node=node.address)

    def move():
        several.store("move", "counter", "--to", "second")
        several.store("move", "counter", "--drop-source")

    for step in (split, move) if split_first else (move, split):
        step()
    assert node.stop() == 0
    several.second.server.stop()
    try:
        node.start()
        for name in names:
            node.client.entity("counter", name).tell("add", ONE)
        node.client.flush(PATIENCE)
        [counter] = ctl_json("partitions", "--type", "counter", node=node.address)["types"]
        assert [cut["key"] for cut in counter["shards"]] == names[:3]
    finally:
        several.second.server.start()
    assert set(ask_all(node, names, "get").values()) == {2}


@pytest.mark.full
def test_a_stored_split_is_completed_while_another_database_is_down(start, several):
    node = start(1, *SHORT_LEASE, *SHORT_TIMEOUT)[1]
    [name] = ids(1, low=False)
    root = shardbus.shard_of(name.encode(), BUILTIN_SHARDS)
    ask_all(node, [name], "add", ONE)
    several.add()
    several.store("move", "counter", *HALF)
    stored = msgpack.packb([1, ["counter", 256, [1, [[256, root, root, 1, b""]]], []]])
    several.second.server.stop()
    try:
        # What an owner leaves that dies right after storing a map.
        sql(several.first, f"INSERT INTO shardbus.partitions SELECT type, layout, {root}, 1, "
                           f"decode('{stored.hex()}', 'hex') FROM shardbus.types "
                           "WHERE name = 'counter'; "
                           f"UPDATE shardbus.leases SET owner = 0, expires_ms = 0, "
                           f"epoch = epoch + 1 WHERE shard = {root}")
        wait_until(lambda: ctl_json("partitions", "--type", "counter", node=node.address)[
            "types"][0]["shards"], "the split is completed")
        assert ask_all(node, [name], "get") == {name: 1}
    finally:
        several.second.server.start()


@pytest.mark.parametrize("version, numbers", [(1, [0, 1]), (2, [0, 2]), (3, [0, 1])])
def test_a_directory_of_each_format_is_read(start, several, version, numbers):
    start(1).close()
    content = (pathlib.Path(__file__).parent / f"fixtures/directory-v{version}.hex").read_text()
    sql(several.first, f"UPDATE shardbus.meta SET identity = '{'0' * 32}';"
                       f"INSERT INTO shardbus.directory VALUES ('shardbus', 7, "
                       f"decode('{content}', 'hex'))")
    assert [one["number"] for one in several.store("databases")["databases"]] == numbers
    assert several.placement("odd") == {"first": "2-3", "second": "0-1"}
    assert several.store("databases")["moves"] == [
        {"type": "odd", "to": "second", "shards": "0-1", "phase": "moved"}]
    if version == 3:
        listed = several.store("databases")
        assert listed["confined"] == [{"type": "odd", "tags": {"region": "eu"}}]
        assert [(one["tags"], one["connections"]) for one in listed["databases"]] == [
            ({"region": "eu"}, None), ({"region": "eu"}, 8)]
    sql(several.first, r"UPDATE shardbus.directory SET content = '\x81a6666f726d617404'")
    assert "format 4" in several.refusal("databases")
