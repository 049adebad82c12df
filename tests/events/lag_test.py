"""The list of subscriptions counts what a slow receiver has got so far."""

import json
import threading
import time

import pytest
import shardbus
from archives import await_row, operate
from cluster import PATIENT, Cluster
from daemons import SLOWER
from ports import free_address
from rooms import TIMEOUT, Room, post
from waiting import wait_until

EVENTS = 3000


def begin_delivery(cluster, node, before_event, events=EVENTS):
    @shardbus.define("archive", shards=1)
    class Archive:
        state: int = 0

        @shardbus.subscribes("room")
        def record(self, item):
            before_event(item.revision)
            assert item.revision == self.state + 1
            self.state += 1

    cluster.worker(node, [Room, Archive])
    operate(node, "wait", "archive", "room")
    post(node.client.entity("room", "a"), *range(events))


def undelivered(node):
    return await_row(node, "archive")["events"]


def applied(node):
    done = node.ctl("--json", "state", "archive", "a")
    return json.loads(done.stdout)["revision"] if done.returncode == 0 else 0


# A handler of five seconds makes the later deliveries of a round time out.
@pytest.mark.parametrize("seconds", [0.02, pytest.param(5, marks=pytest.mark.full)])
def test_a_source_catches_up_with_a_receiver_that_is_ahead_of_its_mark(tmp_path, seconds):
    restarted, hurries = threading.Event(), threading.Event()

    def before_event(revision):
        assert revision <= 5 or restarted.wait(TIMEOUT)
        hurries.wait(seconds if revision > 5 else 0)

    with Cluster(*PATIENT, "--store", f"sqlite:{tmp_path}/db") as cluster:
        node = cluster.add("a", listen=free_address())
        begin_delivery(cluster, node, before_event)
        wait_until(lambda: applied(node) == 5)
        node.restart()
        restarted.set()
        wait_until(lambda: undelivered(node) < EVENTS - 5, patience=max(30, 12 * seconds) * SLOWER)
        assert undelivered(node) > 0
        hurries.set()
        operate(node, "wait", "archive", "room")
        assert applied(node) == EVENTS


def test_a_pause_stores_how_far_the_receiver_has_come():
    with Cluster(*PATIENT, "--store", "memory") as cluster:
        node = cluster.add("a")
        begin_delivery(cluster, node, lambda _: time.sleep(0.02))
        wait_until(lambda: applied(node) > 32)
        operate(node, "pause", "archive", "room")
        wait_until(lambda: undelivered(node) + applied(node) == EVENTS)


def test_a_round_that_ends_during_a_pause_is_stored():
    began, paused = threading.Event(), threading.Event()

    def before_event(_revision):
        began.set()
        assert paused.wait(TIMEOUT)

    with Cluster(*PATIENT, "--store", "memory") as cluster:
        node = cluster.add("a")
        begin_delivery(cluster, node, before_event, events=20)
        assert began.wait(TIMEOUT)
        # A command could take longer than the round waits for its answers.
        node.admin("change_subscription",
                   {"action": "pause", "receiver": "archive", "source": "room"})
        paused.set()
        wait_until(lambda: applied(node) == 20)
        post(node.client.entity("room", "a"), "late")
        wait_until(lambda: undelivered(node) == 1)
