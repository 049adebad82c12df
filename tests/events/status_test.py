"""What `shardbusctl status` says of subscriptions."""

import shardbus
from cluster import PATIENT, Cluster
from failing_ledger import Account, Ledger
from rooms import TIMEOUT
from waiting import wait_until


def names_the_ledger(node):
    return any("ledger to account" in one for one in node.ctl_json("status")["problems"])


def test_every_member_names_a_parked_subscription(postgres):
    with Cluster(*PATIENT, "--store", postgres.new_database()) as cluster:
        a, b = cluster.start("a", "b")
        cluster.worker(a, [Account, Ledger]).entity("account", "ann").ask("pay", [-1], TIMEOUT)
        wait_until(lambda: names_the_ledger(a), "the host's node names it", TIMEOUT)
        assert names_the_ledger(b)


def test_events_that_wait_for_a_missing_receiver_are_a_problem():
    with Cluster(*PATIENT, "--store", "memory") as cluster:
        (node,) = cluster.start("a")
        accounts = cluster.worker(node, [Account])
        shardbus.Worker(node.address, [Ledger]).start(TIMEOUT).stop()
        assert not names_the_ledger(node)
        accounts.entity("account", "ann").ask("pay", [1], TIMEOUT)
        wait_until(lambda: names_the_ledger(node), "the node names it", TIMEOUT)
