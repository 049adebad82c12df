"""A cluster writes to one copy of its database, and follows it to another server."""

import urllib.error

import pytest
from bank import Bank
from daemons import SOURCE, Daemon, ctl
from failover_test import check_refuses, total
from http_cluster import HTTP, fetch
from load import Load
from nodes import LONG_LEASE
from ports import free_port
from replicated import Replicated, check_alarms
from several import sql
from waiting import wait_until

full = pytest.mark.full
NAMES = [f"c{number}" for number in range(20)]
HIDE_WAL = "REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn, pg_walfile_name FROM PUBLIC"


@pytest.fixture
def database():
    with Replicated(2) as replicated:
        yield replicated


def as_ordinary_owner(database):
    name = database.url.rpartition("/")[2]
    sql(database, f"CREATE ROLE app LOGIN PASSWORD '{database.server.password}'; "
                  f"GRANT CREATE ON DATABASE {name} TO app")
    as_superuser = database.url_with
    database.url_with = lambda port=None: as_superuser().replace("//postgres:", "//app:")


def promoted_clone(database):
    database.add_standby()
    database.standby.catch_up()
    database.standby.promote()
    return database.standby


@pytest.mark.parametrize("make_copy", [
    Replicated.dump, *(pytest.param(one, marks=full) for one in (
        Replicated.logical_replica, Replicated.snapshot, promoted_clone))])
def test_a_node_on_a_copy_gets_no_shards_and_disturbs_nobody(start, database, make_copy):
    database.ports = right = [database.server.port]
    cluster = start(2)
    member, newcomer = cluster.members
    assert newcomer.stop() == 0
    assert {member.add(name) for name in NAMES} == {1}
    database.ports = [make_copy(database).port]
    http = f"127.0.0.1:{free_port()}"
    newcomer.flags = (*newcomer.flags, "--http-listen", http)
    newcomer.start(wait=False).daemon.wait_for_log("is a copy of the database")
    database.drop_connections()
    assert {newcomer.add(name) for name in NAMES} == {2}
    assert set(member.owners()) == {member.name} and not member.logged("store.refused")
    assert "is a copy" in newcomer.admin("status")["held_back"]
    assert "is a copy" in newcomer.ctl("state", "counter", NAMES[0]).stderr
    with pytest.raises(urllib.error.HTTPError, match="503") as unready:
        fetch(f"http://{http}/readyz")
    unready.value.close()
    database.ports = right
    assert member.stop() == 0
    member.start()
    assert {member.add(name) for name in NAMES} == {3}
    assert newcomer.stop() == 0
    newcomer.start()
    wait_until(lambda: newcomer.name in member.owners(), "it gets shards with the right URL")
    assert len(database.events("counter")) == 3 * len(NAMES)


@full
def test_a_newcomer_on_the_new_primary_makes_the_members_look_for_it(start, database):
    database.add_standby()
    member, newcomer = start(2).members
    assert newcomer.stop() == 0
    database.standby.catch_up()
    database.promote()
    newcomer.start()
    assert {member.add(name) for name in NAMES} == {1}
    assert len(database.events("counter")) == len(NAMES)


@full
def test_a_logical_replica_is_the_last_choice_even_if_it_is_listed_first(start, database):
    node = start(1)[1]
    assert node.stop() == 0
    database.ports = [database.logical_replica().port, database.server.port]
    node.start().add("c", 3)
    assert len(database.events("counter")) == 3


@full
def test_a_rolling_restart_changes_to_a_new_url_once_the_old_server_is_gone(start, database):
    cluster = start(2, "--leave-timeout", "3s", "--lease-time", "2s")
    assert {cluster[1].add(name) for name in NAMES} == {1}
    # Otherwise the dump would lack later renewals, and be refused for that.
    database.server.stop()
    database.server.settings["default_transaction_read_only"] = "on"
    database.server.start()
    del database.server.settings["default_transaction_read_only"]
    database.ports = [database.dump().port]
    database.server.stop()
    for node in cluster:
        node.daemon.wait_for_log("store.disconnected")
    for node in cluster:
        node.stop()
        node.start()
    assert {cluster[1].add(name) for name in NAMES} == {2}


def after_a_failover(start, database):
    database.add_standby()
    node = start(1, *HTTP)[1]
    node.add("c", 2)
    database.switch_over()
    node.add("c", 3)
    return node


@full
def test_a_retired_server_on_a_later_timeline_is_passed_over(start, database):
    node = after_a_failover(start, database)
    assert node.stop() == 0
    retired, new = database.server, database.dump(listed=True)
    retired.stop()
    assert node.start().add("c", 5) == 10
    database.boot_outdated(retired)
    assert node.restart(kill=False).add("c") == 11
    new.stop()
    check_refuses(node)
    database.check_outdated_are_unchanged()
    new.start()
    assert total(node) in (11, 12)  # the add that timed out may still be retried


@full
def test_copies_that_have_diverged_are_both_refused(start, database):
    node, both = start(1)[1], database.ports
    assert node.stop() == 0
    servers = [database.server, database.dump(listed=True)]
    for adds, server in enumerate(servers, 1):
        database.ports = [server.port]
        node.start().add("c", adds)
        assert node.stop() == 0
    database.ports = both
    with Daemon("--store", database.url_with()) as daemon:
        daemon.wait_for_log("have diverged")
        assert daemon.log().count(" s ago") >= 2
    assert ctl("store", "accept", "--store", database.url_of(servers[1])).returncode == 0
    assert total(node.start()) == 2


@full
@pytest.mark.parametrize("change", ["pg_upgrade", "blue_green"])
def test_the_bank_follows_its_database_to_another_system(start, database, change):
    database.add_standby()
    cluster = start(3, *HTTP, account_shards=16)
    bank = Bank(30)
    with Load(cluster, bank.transfer, 12, rest=0.05) as load:
        load.advance(60)
        database.switch_over()
        load.advance(60)
        if change == "pg_upgrade":
            database.upgrade()
        else:
            green = database.logical_replica(listed=True)
            database.drop_connections()
            load.advance(60)
            assert [node.logged("store.failed_over") for node in cluster] == [1, 1, 1]
            database.switch_to_green(green)
        load.advance(120)
    bank.audit(cluster)
    for node in cluster:
        check_alarms(node, 0)


@full
@pytest.mark.parametrize("shared", [False, True])
def test_blue_cannot_overwrite_green_after_the_switch(start, database, shared):
    def on_green(query):
        return green.sql(query, database.url_of(green))

    def revision():
        return on_green("SELECT revision FROM shardbus.entities WHERE id = 'c'")

    node, blue = start(1, persistence="state")[1], database.server
    node.add("c")
    if shared:
        sql(database, "INSERT INTO shardbus.types (cluster, name) VALUES ('other', 'cart')")
        sql(database, "INSERT INTO shardbus.writers SELECT 2, 1, time_ms, cluster, '' "
                      "FROM shardbus.writers LIMIT 1")
    green = database.logical_replica(listed=True)
    blue.stop()
    assert node.add("c", 2) == 3
    assert revision() == [["3"]]
    blue.start()
    if shared:
        sql(database, "DELETE FROM shardbus.writers WHERE writer = 2")
        sql(database, "INSERT INTO shardbus.writers VALUES (1, 1, shardbus.now_ms(), 'other', '')")
        wait_until(lambda: on_green("SELECT 1 FROM shardbus.writers WHERE cluster = 'other'"),
                   "a cluster that has not changed over still gets its commits")
    # Like a commit that blue had neither confirmed nor replicated when it stopped.
    sql(database, "BEGIN; UPDATE shardbus.entities SET revision = 2; "
                  "UPDATE shardbus.writers SET time_ms = time_ms + 1; COMMIT")
    wait_until(lambda: "drop the subscription" in green.log() or revision() != [["3"]],
               "green has received that commit")
    assert node.restart().add("c") == 4


@full
def test_a_replica_of_green_follows_it(start, database):
    node = start(1)[1]
    node.add("c")
    database.switch_to_green(database.logical_replica(listed=True))
    assert node.add("c") == 2
    third = database.logical_replica(listed=True)
    database.switch_to_green(third)
    assert node.add("c") == 3


@full
def test_a_lone_node_stays_on_blue_while_its_connections_work(start, database):
    as_ordinary_owner(database)
    node = start(1)[1]
    node.add("c")
    database.logical_replica(listed=True)
    wait_until(lambda: len(sql(database, "SELECT 1 FROM pg_stat_activity "
                                         "WHERE application_name = 'shardbus'")) == 1,
               "the node has one connection")
    sql(database, "ALTER ROLE app CONNECTION LIMIT 1")
    with database.server.transaction("LOCK shardbus.entities", database.url):
        ask = node.client.entity("counter", "c").ask_future("add", {"amount": 1}, 60)
        wait_until(lambda: database.server.log().count("too many connections") > 2
                   or node.logged("store.failed_over"), "further connections are refused")
    assert not node.logged("store.failed_over")
    assert ask.result() == 2


@full
def test_replication_goes_on_if_the_subscriber_is_migrated_first(database):
    sql(database, (SOURCE / "tests/store/fixtures/postgresql-v4.sql").read_text())
    green = database.logical_replica(listed=True)
    for url in (database.url_of(green), database.url):
        assert ctl("store", "migrate", "--store", url).returncode == 0
    green.sql("ALTER SUBSCRIPTION green REFRESH PUBLICATION", database.url_of(green))
    sql(database, "UPDATE shardbus.history SET epoch_floor = 77")
    wait_until(lambda: "duplicate key" in green.log() or green.sql(
        "SELECT epoch_floor FROM shardbus.history", database.url_of(green)) == [["77"]],
        "green has received the migration")
    assert "duplicate key" not in green.log()


def test_a_node_goes_on_when_the_wal_functions_are_revoked(start, database):
    as_ordinary_owner(database)
    node = start(1, *LONG_LEASE)[1]
    node.add("c")
    sql(database, HIDE_WAL)
    database.drop_connections()
    assert node.add("c") == 2
    assert not node.logged("store.refused") and not node.logged("store.failed_over")


@full
def test_a_new_node_passes_over_a_former_primary_without_the_wal_functions(start, database):
    as_ordinary_owner(database)
    sql(database, HIDE_WAL)
    database.add_standby()
    member, newcomer = start(2).members
    assert newcomer.stop() == 0
    former = database.switch_over()
    assert {member.add(name) for name in NAMES} == {1}
    database.boot_outdated(former)
    newcomer.start()
    wait_until(lambda: newcomer.name in member.owners(), "the newcomer has shards")
    assert {newcomer.add(name) for name in NAMES} == {2}
    database.check_outdated_are_unchanged()
