"""The bank through switchovers that a real Patroni carries out."""

import pytest
from bank import Bank
from http_cluster import HTTP
from load import Load
from patroni_pair import PatroniPair
from replicated import check_alarms, timeline
from several import sql
from waiting import wait_until

pytestmark = pytest.mark.full
SENDERS, STEPS = 12, 120


@pytest.fixture
def database(tmp_path):
    with PatroniPair(tmp_path) as pair:
        yield pair


def wait_for_timeline(cluster, number):
    wait_until(lambda: all(timeline(node) == number for node in cluster),
               f"all nodes are on timeline {number}")


def test_a_switchover_and_back_loses_nothing(start, database):
    cluster = start(3, *HTTP, account_shards=16)
    bank = Bank(30)
    with Load(cluster, bank.transfer, SENDERS, rest=0.05) as load:
        load.advance(STEPS)
        for number in (2, 3):
            database.switch_over()
            wait_for_timeline(cluster, number)
            load.advance(STEPS)
    bank.audit(cluster)
    for node in cluster:
        check_alarms(node, 0)
        assert node.logged("store.failed_over") == 2
        assert not node.logged("store.refused")  # which would suggest `store accept`
    assert sql(database, "SELECT accepted_s FROM shardbus.history") == [["0"]]
