"""What is trimmed from a source that has no origin for its receiver yet."""

import contextlib
import pathlib
import threading

import pytest
import shardbus
from archives import archive, await_row, kept, operate, remove
from cluster import PATIENT, Cluster
from daemons import ctl_json
from rooms import TIMEOUT, Brief, Posts, post, revisions, serving
from waiting import wait_until

FIXTURE = pathlib.Path(__file__).with_name("fixtures") / "start-1.sbb"
held, released = threading.Event(), threading.Event()


@shardbus.define("brief", shards=4, snapshot_every=2, keep_events=0)
class Holding(Posts):
    def hold(self):
        held.set()
        assert released.wait(TIMEOUT)


@contextlib.contextmanager
def unfinished_sweeps(node):
    """No sweep ends while one source is busy."""
    busy = node.client.entity("brief", "busy")
    post(busy, 1)
    held.clear()
    released.clear()
    holding = busy.ask_future("hold", None, TIMEOUT)
    assert held.wait(TIMEOUT)
    try:
        yield
    finally:
        released.set()
    holding.result()


def assert_only_later_losses_are_reported(node, late, earlier=()):
    with shardbus.Worker(node.address, [late]):
        for name in ("earlier", "born"):
            post(node.client.entity("brief", name), "next")
        operate(node, "wait", "late", "brief")
        assert kept(node, "late", "born") == ["(expired 2)", "next"]
        assert kept(node, "late", "earlier") == [*earlier, "next"]


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_a_removal_during_the_first_sweep_hides_no_loss(tmp_path, after):
    late = archive("late", "brief", after=after, on_notice="note")
    with Cluster(*PATIENT, "--store", f"sqlite:{tmp_path}/db") as cluster:
        (node,) = cluster.start("a")
        cluster.worker(node, [Holding], threads=4)
        post(node.client.entity("brief", "earlier"), 1, 2)
        with unfinished_sweeps(node):
            with shardbus.Worker(node.address, [late]):
                await_row(node, "late", state="starting")
            remove(node)
        post(node.client.entity("brief", "born"), 1, 2)
        assert_only_later_losses_are_reported(node, late)


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_a_removal_before_the_source_has_a_host_hides_no_loss(postgres, after):
    late, url = archive("late", "brief", after=after, on_notice="note"), postgres.new_database()
    with serving(url) as node:
        post(node.client.entity("brief", "earlier"), 1, 2)
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [late]):
            await_row(node, "late", state="no_source")
        remove(node)
        cluster.worker(node, [Brief])
        post(node.client.entity("brief", "born"), 1, 2)
        post(node.client.entity("brief", "earlier"), 3)
        assert_only_later_losses_are_reported(node, late, earlier=["3"])


def back_up_a_start(folder):
    """The fixture with a start and a former receiver's origin was written by this."""
    url = f"sqlite:{folder}/db"
    with serving(url) as node:
        post(node.client.entity("brief", "earlier"), 1, 2)
        with shardbus.Worker(node.address, [archive("late", "brief", after="now", to="first")]):
            post(node.client.entity("brief", "earlier"), 3, 4)
            await_row(node, "late", state="running", sources=0)
        remove(node)
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [archive("late", "brief", after="now")]):
            await_row(node, "late", state="no_source")
        remove(node)
        ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    return folder / "new.sbb"


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_a_restored_backup_knows_its_start_and_its_former_receivers(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    ctl_json("store", "restore", str(back_up_a_start(tmp_path) if fresh else FIXTURE),
             "--store", url)
    with serving(url) as node:
        post(node.client.entity("brief", "born"), 1, 2)
        assert_only_later_losses_are_reported(
            node, archive("late", "brief", after="now", on_notice="note"), earlier=["4"])


def test_a_backlog_of_former_receivers_invents_no_loss(tmp_path):
    url = f"sqlite:{tmp_path}/db"
    first, second = (archive("late", "brief", after=after, to=after, on_notice="note")
                     for after in ("now", "oldest"))
    with serving(url) as node:
        post(node.client.entity("brief", "a"), 1, 2, 3, 4)
        with shardbus.Worker(node.address, [first]):
            await_row(node, "late", state="running", sources=0)
            operate(node, "pause", "late", "brief")
        post(node.client.entity("brief", "a"), "x")
    with serving(url) as node, shardbus.Worker(node.address, [second]):
        await_row(node, "late", after="oldest")
    with serving(url) as node, shardbus.Worker(node.address, [second]):
        post(node.client.entity("brief", "a"), "y")
        operate(node, "resume", "late", "brief")
        operate(node, "wait", "late", "brief")
        assert kept(node, "late", "oldest") == ["x", "y"]


def test_another_shard_count_invents_no_loss(tmp_path):
    url, late = f"sqlite:{tmp_path}/db", archive("late", "brief", after="now", on_notice="note")
    wider = shardbus.define("brief", shards=8, snapshot_every=2, keep_events=0)(
        type("Wider", (Posts,), {}))
    with serving(url) as node:
        for name in "abcdefghij":
            post(node.client.entity("brief", name), 1, 2)
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [late]):
            operate(node, "pause", "late", "brief")
        for _ in range(2):
            node.restart(kill=False)
            with shardbus.Worker(node.address, [wider]):
                for name in "klmnopqrst":
                    post(node.client.entity("brief", name), 1)
        cluster.worker(node, [wider, late])
        operate(node, "resume", "late", "brief")
        operate(node, "wait", "late", "brief")
        assert [kept(node, "late", name) for name in "abcdefghij"] == [[]] * 10


def test_oldest_gets_the_events_that_were_kept_for_another_subscriber(tmp_path):
    with serving(f"sqlite:{tmp_path}/db") as node:
        room = node.client.entity("brief", "a")
        with shardbus.Worker(node.address, [archive("other", "brief")]):
            operate(node, "pause", "other", "brief")
            post(room, 1, 2, 3, 4)
            # Only a subscription that exists can be paused, which keeps its next sweep waiting.
            with shardbus.Worker(node.address, [archive("late", "brief", after="now", to="x")]):
                await_row(node, "late", state="running", sources=0)
                operate(node, "pause", "late", "brief")
            with shardbus.Worker(node.address, [archive("late", "brief", after="oldest")]):
                await_row(node, "late", after="oldest")
                operate(node, "resume", "other", "brief")
                await_row(node, "other", state="running", sources=0)
                operate(node, "resume", "late", "brief")
                operate(node, "wait", "late", "brief")
                assert kept(node, "late", "a") == ["1", "2", "3", "4"]
                wait_until(lambda: revisions(room, after="oldest") == [4], "it is trimmed")
