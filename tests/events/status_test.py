"""What `shardbusctl` reports of subscriptions, and of the events that wait for them."""

import shardbus
from archives import archive, await_kept, await_row, operate
from cluster import PATIENT, Cluster
from failing_ledger import Account, Ledger
from rooms import TIMEOUT, Brief, post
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


def test_a_pause_counts_no_source_whose_events_are_delivered():
    with Cluster(*PATIENT, "--store", "memory") as cluster:
        (node,) = cluster.start("a")
        cluster.worker(node, [Brief, archive("late", "brief")])
        operate(node, "wait", "late", "brief")
        post(node.client.entity("brief", "done"), 1)
        await_kept(node, "late", "done", [1])
        operate(node, "pause", "late", "brief")  # while its mark stays for further events
        post(node.client.entity("brief", "waits"), 1)
        assert await_row(node, "late", events=1)["sources"] == 1


def test_state_reveals_the_erased_events_that_wait_for_a_subscriber():
    with Cluster(*PATIENT, "--store", "memory") as cluster:
        (node,) = cluster.start("a")
        cluster.worker(node, [Brief, archive("late", "brief")])
        operate(node, "wait", "late", "brief")
        operate(node, "pause", "late", "brief")
        source = node.client.entity("brief", "a")
        post(source, 1)
        source.ask("close", None, TIMEOUT)
        assert "events are kept for a subscription" in node.ctl("state", "brief", "a").stdout
        assert node.ctl_json("state", "brief", "a")["has_spared_events"] is True
        operate(node, "resume", "late", "brief")
        wait_until(lambda: node.ctl("state", "brief", "a").stdout.startswith("nothing is stored"),
                   "the events are deleted", TIMEOUT)


def test_describe_marks_the_methods_that_nobody_can_call():
    with Cluster(*PATIENT, "--store", "memory") as cluster:
        (node,) = cluster.start("a")
        cluster.worker(node, [Brief, archive("late", "brief", on_notice="note")])
        lines = node.ctl("describe", "late").stdout.splitlines()
        marked = {one.split("(")[0].strip(): one.split("  [")[1] for one in lines if "  [" in one}
        assert marked == {"record": "only for events of brief]", "texts": "read_only]",
                          "note": "only for notices of brief]"}
