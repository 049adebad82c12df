"""Planned and unplanned restarts lose nothing that was acknowledged or accepted."""

import collections
import random
import signal

import pytest
import shardbus
from bank import Bank
from daemons import PATIENCE, Daemon
from load import Load
from nodes import SHORT_LEASE
from waiting import wait_until

ROLLING = ("--lease-time", "10m")  # no lease expires during a test


def restart_one_by_one(cluster, load):
    for member in cluster.members:
        load.advance(200)
        assert member.stop() == 0
        member.start()
        cluster.wait_settled()
    load.advance(200)


def stop_all(cluster, how):
    for member in cluster.members:
        member.send(how, helpers=False)
    for member in cluster.members:
        assert member.daemon.wait() == (0 if how == signal.SIGTERM else -how)
        member.kill()


@pytest.mark.full
@pytest.mark.parametrize("persistence, threads", [("events", "0"), ("state", "2")])
def test_a_retrying_client_counts_exactly_through_a_rolling_restart(start, database, persistence,
                                                                    threads):
    cluster = start(3, *ROLLING, "--workers", threads, persistence=persistence)
    database.record_write_order()
    replies = collections.defaultdict(list)

    async def add(client):
        name = f"counter-{random.randrange(100)}"
        replies[name].append(await client.entity("counter", name).ask(
            "add", {"amount": 1}, PATIENCE, retry=shardbus.RetryPolicy()))
        return True

    with Load(cluster, add, senders=24, failover=True) as load:
        restart_one_by_one(cluster, load)
    for name, total in cluster[1].read("counter", replies).items():
        assert sorted(replies[name]) == list(range(1, total + 1))
    if persistence == "events":
        database.check_epochs("counter")


@pytest.mark.full
def test_bank_through_a_rolling_restart(start):
    cluster = start(3, *ROLLING, account_shards=16)
    bank = Bank(100)
    with Load(cluster, bank.transfer, senders=48) as load:
        restart_one_by_one(cluster, load)
    bank.audit(cluster)


@pytest.mark.full
@pytest.mark.parametrize("how, shards, accounts", [
    (signal.SIGKILL, 7, 100), *((*case, 1000) for case in [
        (signal.SIGKILL, 7), (signal.SIGKILL, 16), (signal.SIGTERM, 16), (signal.SIGTERM, 64)])])
def test_bank_through_a_full_restart_with_any_shard_count(start, how, shards, accounts):
    cluster = start(3, *SHORT_LEASE, account_shards=16)
    bank = Bank(accounts)
    with Load(cluster, bank.transfer, senders=48 * accounts // 1000) as load:
        load.advance(3 * accounts // 10)
        stop_all(cluster, how)
        cluster.account_shards = shards
        cluster.start_all()
        load.advance(accounts // 10)
    assert len(cluster[1].owners("account")) == shards
    bank.audit(cluster)


@pytest.mark.full
def test_reminders_fire_once_after_a_full_restart_with_another_shard_count(start, database):
    cluster = start(2, *SHORT_LEASE, account_shards=16)
    bank = Bank(20)
    for number, (payer, payee) in enumerate(zip(bank.names, bank.names[1:])):
        cluster[1].ask("account", payer, "schedule",
                       {"seconds": 4, "transfer": {"number": number, "to": payee, "amount": 5}})
        bank.accepted.append((number, payer, payee, 5))
    stop_all(cluster, signal.SIGKILL)
    assert database.count("reminders") > 0
    cluster.account_shards = 5
    cluster.start_all()
    wait_until(lambda: database.count("reminders") == 0, "the reminders fire", PATIENCE)
    bank.audit(cluster)


@pytest.mark.parametrize("store", ["sqlite", pytest.param("postgresql", marks=pytest.mark.full)])
def test_accepted_tells_survive_sigterm_of_a_single_node(database, tmp_path, store):
    url = f"sqlite:{tmp_path}/store.db" if store == "sqlite" else database.url
    flags = ("--store", url, "--builtin-persistence", "state", "--lease-time", "10m")
    names = [b"\0\xff'%d" % number for number in range(1000)]
    with Daemon(*flags) as node, shardbus.connect(node.ready().address) as bus:
        for name in names * 3:
            bus.entity("counter", name).tell("add", {"amount": 1})
        # Proves that the node has read the tells, and waits for no commit.
        bus.entity("echo", "last").ask("echo", timeout=PATIENCE)
        node.send(signal.SIGTERM)
        assert node.wait() == 0
    with Daemon(*flags) as node, shardbus.connect(node.ready().address) as bus:
        asks = [bus.entity("counter", name).ask_future("get", timeout=PATIENCE) for name in names]
        assert collections.Counter(ask.result() for ask in asks) == {3: len(names)}


@pytest.mark.full
def test_remembered_entities_return_by_type_on_the_next_node_of_their_role(start):
    cluster = start(1, "--builtin-remember", "true", "--remember-mode", "strict",
                    "--builtin-role", "data", "--roles", "data")
    first = cluster[1]
    flags = cluster.flags_of(first)[2:]  # all but its name
    without_role = [*flags[:flags.index("--roles")], "--store", cluster.database.url]
    first.ask("counter", "a", "add", {"amount": 3})
    first.ask("kv", "b", "set", "kept")
    with Daemon(*without_role) as router, shardbus.connect(router.ready().address) as bus:
        def active():
            return [(kind, one.id, one.node) for kind in ("counter", "kv")
                    for one in bus.control().entities(kind).entities]

        assert first.stop() == 0
        assert not active()
        with Daemon(*flags, "--seeds", router.address, "--name", "next") as second:
            second.ready()
            wait_until(lambda: len(active()) >= 2, "both entities return", PATIENCE)
            assert active() == [("counter", b"a", "next"), ("kv", b"b", "next")]
            assert bus.entity("kv", "b").ask("get") == "kept"
