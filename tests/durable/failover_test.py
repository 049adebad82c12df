"""Nodes notice when their database is another server than before, or has lost commits."""

import concurrent.futures

import pytest
import shardbus
from bank import Bank
from bank_worker import OPENING_BALANCE
from cluster import PATIENT
from daemons import PATIENCE, Daemon, ctl
from http_cluster import HTTP
from load import is_transient
from nodes import LEASE, LONG_LEASE, SHORT_TIMEOUT
from replicated import Replicated, check_alarms, timeline
from several import Several, sql
from waiting import wait_until

full = pytest.mark.full
ROUTES = ["direct", "pgbouncer"]


@pytest.fixture
def database(request):
    with Replicated() as replicated:
        if getattr(request, "param", None) == "pgbouncer":
            replicated.add_pooler()
        yield replicated


def total(node, name="c"):
    """Uses no retry policy, whose operation id would be stored and make the read a write."""
    def answered():
        ask = node.client.entity("counter", name).ask_future("get", timeout=PATIENCE)
        return None if ask.exception() and is_transient(ask.exception()) else ask

    return wait_until(answered, "the counter answers").result()


def check_refuses(node):
    """The first asks may find their connections broken, and fail in another way."""
    wait_until(lambda: isinstance(node.refusal("c", "get"), shardbus.StoreUnavailable),
               "the error is store_unavailable")
    node.refusal("c", "add")
    node.daemon.wait_for_log("store.refused")


@pytest.mark.parametrize("database, persistence", [
    ("direct", "state"), pytest.param("direct", "events", marks=full),
    pytest.param("pgbouncer", "state", marks=full)], indirect=["database"])
def test_lost_commits_discard_the_memory_and_raise_the_alarm(start, database, persistence):
    database.add_standby()
    node = start(1, *LONG_LEASE, *HTTP, persistence=persistence)[1]
    node.add("c", 5)
    database.stop_replication()
    assert node.add("c", 5) == 10
    before = node.ctl_json("store", "status")
    database.fail_over()
    assert total(node) == 5
    assert node.add("c") == 6
    check_alarms(node, 1)
    assert before["rolled_back"] == 0 and timeline(node) > before["timeline"]
    assert not node.logged("store.failed_over") and "another writer" not in node.log()


@full
@pytest.mark.parametrize("database", ["pgbouncer"], indirect=True)
def test_a_pooler_changes_its_target_under_open_connections(start, database):
    database.add_standby()
    node = start(1, *LONG_LEASE, *HTTP)[1]
    node.add("c", 5)
    database.stop_replication()
    node.add("other")
    node.pause()  # or it may notice the change first, and close its connections itself
    connections = database.pooler.clients()
    former = database.promote()
    assert connections and connections <= database.pooler.clients()
    node.resume()
    # Its revision and its epoch fit both servers, so only the history tells them apart.
    assert node.add("c") == 6
    check_alarms(node, 1)
    assert total(node, "other") == 0
    database.boot_outdated(former)
    database.pooler.point_at(former)
    check_refuses(node)
    database.check_outdated_are_unchanged()
    database.pooler.point_at(database.server)
    assert total(node) in (6, 7)  # the add that timed out may still be retried


@full
@pytest.mark.parametrize("held", ["in_the_worker", "between_nodes"])
def test_a_lost_debit_is_never_credited(start, database, held):
    database.add_standby()
    cluster = start(2, *LONG_LEASE, *PATIENT, "--ping-interval", "30s", proxied=True,
                    account_shards=4)
    sender, receiver = cluster.members
    wait_until(lambda: set(cluster.owners("account")) == set(cluster.nodes), "both have shards")
    cluster.wait_settled()
    bank = Bank(0)
    bank.names = payer, payee = sender.owned("account") + receiver.owned("account")

    def transfer(number):
        assert sender.ask("account", payer, "transfer",
                          {"number": number, "to": payee, "amount": number},
                          retry=shardbus.RetryPolicy(backoff_max=0.1))
        bank.accepted.append((number, payer, payee, number))

    transfer(1)
    bank.audit(cluster)
    database.stop_replication()
    if held == "in_the_worker":
        receiver.pause(daemon=False)
    else:
        cluster.links.cut((sender.name, receiver.name))
    transfer(2)
    database.fail_over()
    if held == "in_the_worker":
        receiver.resume(daemon=False)
    # Between nodes, the tell reaches a receiver that has already recovered from the new server.
    assert receiver.read("account", [payee]) == {payee: OPENING_BALANCE + 1}
    cluster.links.heal()
    transfer(4)  # takes the lost tell's place in the outbox, and arrives after it
    assert bank.forget_lost(database) == {2}
    bank.audit(cluster)


@full
def test_a_former_primary_is_refused(start, database):
    database.add_standby()
    node = start(1, *LONG_LEASE, *HTTP)[1]
    node.add("c", 5)
    former = database.switch_over()
    assert node.add("c", 5) == 10
    database.boot_outdated(former)
    database.drop_connections()
    assert node.add("c") == 11
    database.server.stop()
    check_refuses(node)
    database.server.start()
    assert total(node) in (11, 12)  # the add that timed out may still be retried
    database.check_outdated_are_unchanged()
    assert node.logged("store.failed_over") == 1
    check_alarms(node, 0)


@full
def test_a_restarted_node_passes_over_the_former_primary(start, database):
    database.add_standby()
    node = start(1)[1]
    node.add("c", 5)
    former = database.switch_over()
    node.add("c", 5)
    assert node.stop() == 0
    database.boot_outdated(former)
    assert database.ports[0] == former.port
    assert node.start().add("c") == 11
    database.check_outdated_are_unchanged()


@full
def test_a_restarted_node_learns_the_timeline_from_the_others(start, database):
    database.add_standby()
    cluster = start(2)
    witness, node = cluster.members
    names = node.owned("counter", 16) + witness.owned("counter", 16)
    assert node.stop() == 0
    former = database.switch_over()
    for name in names:
        witness.add(name)
    database.boot_outdated(former)
    database.ports = [former.port]
    node.start(wait=False)

    def refused():
        seen = node.logged("store.refused")
        assert witness.read("counter", names) == dict.fromkeys(names, 1)
        return seen

    wait_until(refused, "the only server that it knows is refused")
    assert {witness.add(name) for name in names} == {2}
    database.check_outdated_are_unchanged()


@full
def test_a_lost_epoch_is_not_granted_again(start, database):
    database.add_standby()
    holder = start(1, *LONG_LEASE)[1]
    holder.add("c")
    assert holder.stop() == 0
    database.stop_replication()
    assert total(holder.start()) == 1
    lost_epoch = database.highest_epoch()
    holder.pause()
    database.fail_over()
    rival = start(1, *LONG_LEASE, prefix="rival")[1]
    assert total(rival) == 1  # only a read, so the revision still fits the holder's next write
    holder.resume()
    for method in ("add", "get", "add"):
        holder.refusal("c", method)
    assert rival.add("c") == 2
    assert database.events("counter")[-1].epoch > lost_epoch


@full
@pytest.mark.parametrize("database", ROUTES, indirect=True)
def test_a_restored_snapshot_is_refused_until_it_is_accepted(start, database):
    node = start(1, *LONG_LEASE)[1]
    node.add("c", 5)
    snapshot = database.snapshot()
    assert node.restart(kill=False).add("c", 5) == 10
    lost_epoch = database.highest_epoch()
    # The snapshot has a lease of the node's earlier process. This stands for its end.
    snapshot.sql("UPDATE shardbus.leases SET expires_ms = 1", database.url_of(snapshot))
    database.restore(snapshot)
    check_refuses(node)
    database.check_outdated_are_unchanged()
    if "," in database.url_with():
        assert "several hosts" in ctl("store", "accept", "--store", database.url_with()).stderr
    done = ctl("store", "accept", "--store", database.url_of(snapshot))
    assert done.returncode == 0, done.stderr
    assert total(node) == 5
    assert node.add("c") == 6
    assert database.events("counter")[-1].epoch > lost_epoch


@full
@pytest.mark.parametrize("default", ["local", "off"])
def test_a_commit_waits_for_the_synchronous_standby_whatever_the_default(start, database, default):
    sql(database, f"ALTER ROLE postgres SET synchronous_commit = {default}")
    database.add_standby(synchronous=True)
    node = start(1, *LONG_LEASE, *HTTP)[1]
    node.add("c")
    database.stop_replication()
    # When the node cancels this commit, the server reports success with a warning.
    with pytest.raises(shardbus.UnknownOutcome):
        node.ask("counter", "c", "add", {"amount": 1})
    node.refusal("c", "get")
    database.fail_over()
    assert total(node) == 1
    check_alarms(node, 0)


@full
@pytest.mark.parametrize("reads", ["checked", "leased"])
def test_a_primary_without_its_synchronous_standby_stops_answering_reads(start, database, reads):
    flags = ("--lease-time", f"{3 * LEASE}s", "--builtin-reads", reads, *SHORT_TIMEOUT)
    database.add_standby(synchronous=True)
    former = database.server
    database.ports = [former.port]
    stranded = start(1, *flags)[1]
    stranded.add("c")

    def release_waiters():
        """Their renewals become visible on the former primary, though no standby has them."""
        former.sql("SELECT pg_cancel_backend(pid) FROM pg_stat_activity "
                   "WHERE wait_event = 'SyncRep'")

    def finish(ask):
        wait_until(lambda: release_waiters() or ask.done(), "the ask ends")
        return ask

    database.promote()
    release_waiters()
    database.ports = [database.server.port]
    rival = start(1, *flags, prefix="rival")[1]
    assert finish(rival.client.entity("counter", "c").ask_future(
        "add", {"amount": 1}, PATIENCE, retry=shardbus.RetryPolicy())).result() == 2
    for _ in range(5):
        read = finish(stranded.client.entity("counter", "c").ask_future("get", timeout=LEASE))
        assert read.exception(), f"the former primary's node read {read.result()}"


@full
def test_a_restarted_node_learns_that_the_snapshot_is_refused(start, database):
    cluster = start(2, "--lease-time", "2s")
    cluster[1].add("c", 5)
    snapshot = database.snapshot()
    cluster[1].add(cluster[1].owned("counter")[0])
    database.restore(snapshot)
    cluster[1].daemon.wait_for_log("store.refused")
    check_refuses(cluster[2].restart(kill=True))


@full
def test_a_repeated_write_of_remembered_ids_waits_for_the_standby(start, database):
    start(1)[1].kill()
    call = "CALL shardbus.remember(1000, ARRAY[(1, 1, 'x', 1)::shardbus.remember_change])"
    sql(database, call)
    database.add_standby(synchronous=True)
    database.stop_replication()
    cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        repeat = pool.submit(sql, database, call)
        assert wait_until(lambda: sql(database, cancel) or repeat.done(), "the repeat") == [["t"]]


@full
def test_a_new_url_of_an_added_database_keeps_its_history(start, database, tmp_path, monkeypatch):
    with Replicated() as second:
        passwords = tmp_path / "pgpass"
        passwords.touch(0o600)
        passwords.write_text(f"*:*:*:*:{second.server.password}\n")
        monkeypatch.setenv("PGPASSFILE", str(passwords))
        second.add_standby()
        node = start(1, *HTTP)[1]
        node.add("c", 5)
        several = Several(database, second)
        several.add()
        several.store("move", "counter", "--to", "second")
        second.stop_replication()
        assert node.add("c", 5) == 10
        second.fail_over()
        several.add()
        assert node.add("c") == 6
        check_alarms(node, 1)


@pytest.mark.parametrize("database", ["pgbouncer"], indirect=True)
def test_a_login_that_the_pooler_refuses_is_no_outage(database):
    with Daemon("--store", database.url_with().replace("@", "wrong@")) as daemon:
        assert daemon.wait() == 8, daemon.log()
