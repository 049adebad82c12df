"""Leases, fencing and deduplication between real nodes. MV numbers are rows of tests/PEERS.md."""

import signal

import pytest
import shardbus
from daemons import PATIENCE, Daemon, ctl_json
from nemesis import wait_for_removal
from nodes import DATABASE, LEASE, LONG_LEASE, SHORT_LEASE
from waiting import wait_until

LONG_TIMEOUT = ("--store-timeout", "1m")
ONE = {"amount": 1}


@pytest.mark.parametrize("persistence", ["state", pytest.param("events", marks=pytest.mark.full)])
def test_mv24_mv38_entities_relocate_on_leave_and_on_kill(start, database, persistence):
    cluster = start(3, *LONG_LEASE, persistence=persistence)
    survivor = cluster[3]
    for victim, end in ((cluster[1], cluster[1].kill), (cluster[2], cluster[2].stop)):
        values = {name: [name, victim.name] for name in victim.owned("kv", 20)}
        for name, value in values.items():
            survivor.ask("kv", name, "set", value)
        before = database.lease("kv", name)
        assert not end()
        assert survivor.read("kv", values) == values
        after = database.lease("kv", name)
        assert before.owner == victim.name != after.owner and after.epoch > before.epoch
        cluster.wait_settled()


@pytest.mark.full
def test_mv25_without_a_majority_the_next_owner_waits_for_the_lease(start, database):
    cluster = start(2, *LONG_LEASE, "--death-proof", "false")
    survivor, victim = cluster.members
    [name] = victim.owned("kv")
    victim.ask("kv", name, "set", "kept")
    before = database.lease("kv", name)
    victim.kill()
    ctl_json("down", victim.name, "--force", node=survivor.address)
    wait_for_removal(cluster, victim)
    reply = survivor.client.entity("kv", name).ask_future("get", timeout=PATIENCE)
    wait_until(lambda: survivor.counter("lease_retries") > 0, "the lease is denied")
    assert not reply.done()
    database.expire_leases(victim.name)
    assert reply.result() == "kept"
    assert database.lease("kv", name).epoch == before.epoch + 1


def test_mv26_a_node_acquires_renews_and_releases(start, database):
    node = start(1, "--lease-time", f"{3 * LEASE}s")[1]
    node.ask("kv", "key", "set", 1)
    first = database.lease("kv", "key")
    assert (first.owner, first.epoch, first.valid) == (node.name, 1, True)
    wait_until(lambda: database.lease("kv", "key").expiry != first.expiry, "a renewal")
    assert database.lease("kv", "key").epoch == 1
    assert node.stop() == 0
    assert not database.lease("kv", "key").valid


def freeze_with_a_write_in_flight(cluster, node, name):
    node.ask("kv", name, "set", "first")
    cluster.links.cut_at(b"in-flight", (node.name, DATABASE))
    write = node.client.entity("kv", name).ask_future("set", "in-flight", PATIENCE)
    wait_until(cluster.links.is_cut, "the commit is on its way")
    node.pause(helpers=False)
    return write


def resume_and_expect_refusal(cluster, node, write, errors):
    cluster.links.heal()
    node.send(signal.SIGCONT)
    with pytest.raises(errors):
        write.result()
    cluster.wait_settled()


def test_mv27_h128a_a_paused_owners_write_fails_after_a_takeover(start, database):
    cluster = start(3, *LONG_LEASE, *LONG_TIMEOUT, proxied=True)
    old, new = cluster[3], cluster[1]
    [name] = old.owned("kv")
    write = freeze_with_a_write_in_flight(cluster, old, name)
    wait_for_removal(cluster, old)
    # Only a read: the revision still fits the stale write, so the epoch alone has to refuse it.
    assert new.read("kv", [name]) == {name: "first"}
    # It may down itself before the database answers.
    resume_and_expect_refusal(cluster, old, write, (shardbus.StaleOwner, shardbus.UnknownOutcome))
    assert old.read("kv", [name]) == {name: "first"}
    new.ask("kv", name, "set", "second")
    first, second = database.events("kv")
    assert second.value == {"set": "second"} and second.epoch > first.epoch


@pytest.mark.full
def test_h128b_a_paused_owner_returns_under_a_higher_epoch(start, database):
    cluster = start(1, *SHORT_LEASE, *LONG_TIMEOUT, proxied=True)
    node = cluster[1]
    write = freeze_with_a_write_in_flight(cluster, node, "key")
    wait_until(lambda: not database.lease("kv", "key").valid, "the lease expires")
    resume_and_expect_refusal(cluster, node, write, shardbus.StaleOwner)
    assert node.read("kv", ["key"]) == {"key": "first"}
    node.ask("kv", "key", "set", "second")
    first, second = database.events("kv")
    assert second.value == {"set": "second"} and second.epoch > first.epoch


def test_a_node_that_rejoins_gets_its_sqlite_leases_back(tmp_path):
    durable = ("--store", f"sqlite:{tmp_path}/db", "--builtin-persistence", "state",
               "--builtin-reads", "leased")
    with Daemon("--name", "a", "--builtin-types", "false").ready() as seed, \
            Daemon("--name", "b", "--seeds", seed.address, *durable).ready() as host, \
            shardbus.connect(seed.address, timeout=PATIENCE) as bus:
        counter = bus.entity("counter", "c")
        assert counter.ask("add", ONE, PATIENCE) == 1
        ctl_json("down", "b", "--force", node=host.address)
        host.wait_for_log("joining again")
        wait_until(lambda: counter.ask_future("get", timeout=1).exception() is None, "it answers")
        assert counter.ask("add", ONE, PATIENCE) == 2


@pytest.fixture
def rivals(start):
    """Two nodes that share a database and a cluster name, and do not know each other."""
    return start(1, *LONG_LEASE)[1], start(1, *LONG_LEASE, prefix="rival")[1]


@pytest.mark.full
def test_mv34_mv35_another_system_recovers_the_state_and_its_operations(rivals, database):
    holder, rival = rivals
    assert holder.ask("counter", "c", "add", ONE, operation="once") == 1
    repeat = rival.client.entity("counter", "c").ask_future("add", ONE, PATIENCE, "once")
    assert holder.ask("counter", "c", "add", ONE) == 2
    assert holder.stop() == 0
    assert repeat.result() == 1
    with pytest.raises(shardbus.OperationConflict):
        rival.ask("counter", "c", "add", {"amount": 5}, operation="once")
    assert rival.ask("counter", "c", "get") == 2 == len(database.events("counter"))


@pytest.mark.full
def test_mv36_tells_keep_their_order_while_a_rival_holds_the_lease(rivals, database):
    holder, rival = rivals
    values = [f"value-{number:02}" for number in range(33)]
    holder.ask("kv", "key", "set", values[0])
    for value in values[1:]:
        rival.client.entity("kv", "key").tell("set", value)
    wait_until(lambda: rival.counter("lease_retries") > 0, "the lease is denied")
    assert len(database.events("kv")) == 1
    assert holder.stop() == 0
    assert rival.ask("kv", "key", "get") == values[-1]
    assert [event.value["set"] for event in database.events("kv")] == values


@pytest.mark.full
def test_mv37_asks_that_wait_for_a_lease_end_at_their_deadline_and_never_run(rivals):
    holder, rival = rivals
    holder.ask("counter", "c", "add", ONE)
    counter = rival.client.entity("counter", "c")
    for ask in [counter.ask_future("add", ONE, LEASE) for _ in range(20)]:
        with pytest.raises(shardbus.StoreUnavailable):
            ask.result()
    assert holder.stop() == 0
    assert rival.ask("counter", "c", "get") == 1


@pytest.mark.parametrize("lost", ["connection", pytest.param("node", marks=pytest.mark.full)])
def test_mv41_a_commit_whose_acknowledgement_is_lost_counts_once(start, database, lost):
    cluster = start(1, *LONG_LEASE, *LONG_TIMEOUT, proxied=True)
    node = cluster[1]
    node.ask("counter", "c", "add", ONE)
    cluster.links.cut_at(b"\x81\xa3add", (DATABASE, node.name))  # the next event
    reply = node.client.entity("counter", "c").ask_future("add", ONE, PATIENCE, "once")
    wait_until(lambda: len(database.events("counter")) == 2, "the commit is stored")
    assert not reply.done()
    if lost == "node":
        node.kill()
        database.expire_leases(node.name)
    cluster.links.break_connections(node.store_port)
    cluster.links.heal()
    if lost == "connection":
        assert reply.result() == 2
    assert node.start().ask("counter", "c", "add", ONE, operation="once") == 2
    assert node.ask("counter", "c", "get") == 2 == len(database.events("counter"))
