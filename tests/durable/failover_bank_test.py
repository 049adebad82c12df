"""The bank through failovers of its database. Every former primary boots again."""

import pytest
from bank import Bank
from http_cluster import HTTP
from load import Load
from replicated import Replicated, check_alarms
from waiting import wait_until

pytestmark = pytest.mark.full
FAILOVERS, SENDERS, STEPS = 5, 12, 60


@pytest.fixture
def database():
    with Replicated(FAILOVERS) as replicated:
        yield replicated


def alarms(cluster):
    return sum(node.logged("store.rolled_back") for node in cluster)


def fail_over(cluster, load):
    def noticed(node):
        return node.logged("store.rolled_back") + node.logged("store.failed_over")

    before = {node: noticed(node) for node in cluster}
    former = cluster.database.fail_over()
    # Until a node has heard of the promotion, it cannot tell a former primary from a restart.
    wait_until(lambda: all(noticed(node) > before[node] for node in cluster), "all nodes notice")
    cluster.database.boot_outdated(former)
    cluster.database.drop_connections()
    load.advance(STEPS)


def advance(bank, load):
    """Gives the numbers of transfers that both began and were acknowledged during this call."""
    first = bank.mark()
    load.advance(STEPS)
    return {number for number, *_ in bank.accepted if number > first}


def test_asynchronous_failovers_lose_only_whole_transfers(start, database):
    cluster = start(3, *HTTP, account_shards=16)
    bank, replicated, unreplicated = Bank(30), set(), set()
    with Load(cluster, bank.transfer, SENDERS, rest=0.05) as load:
        for _ in range(FAILOVERS):
            database.add_standby()
            replicated |= advance(bank, load)
            database.stop_replication()
            unreplicated |= advance(bank, load)
            before = alarms(cluster)
            fail_over(cluster, load)
            assert alarms(cluster) > before
    lost = bank.forget_lost(database)
    print(f"{len(lost)} acknowledged transfers lost, {alarms(cluster)} alarms")
    assert unreplicated <= lost and not replicated & lost
    bank.audit(cluster)
    database.check_outdated_are_unchanged()
    for node in cluster:
        check_alarms(node, node.logged("store.rolled_back"))


def test_synchronous_failovers_lose_nothing(start, database):
    cluster = start(3, *HTTP, account_shards=16)
    bank = Bank(30)
    with Load(cluster, bank.transfer, SENDERS, rest=0.05) as load:
        for number in range(FAILOVERS):
            database.add_standby(synchronous=True)
            load.advance(STEPS)
            if number % 2:  # the primary dies with commits that only it has
                database.standby.cut_off()
                wait_until(lambda: database.server.sql(
                    "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"), "commits wait")
            fail_over(cluster, load)
    bank.audit(cluster)
    database.check_outdated_are_unchanged()
    for node in cluster:
        check_alarms(node, 0)
