"""What a subscriber is told of a time in which its source stored states instead of events."""

import pathlib

import pytest
import shardbus
from archives import archive, await_kept, await_row, kept, operate
from cluster import PATIENT, Cluster
from daemons import ctl_json
from rooms import TIMEOUT, Posts, post

FIXTURE = pathlib.Path(__file__).with_name("fixtures") / "states-1.sbb"


def switched(persistence):
    @shardbus.define("brief", shards=4, persistence=persistence, snapshot_every=2)
    class Switched(Posts):
        def count(self):
            self.state += 1

    return Switched


def test_a_time_without_events_is_a_loss_and_not_an_erase(store):
    late = archive("late", "brief", on_notice="note")
    with Cluster(*PATIENT, "--store", store) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [switched("events"), late]):
            for name in ("busy", "idle", "erased", "later", "ended"):
                post(node.client.entity("brief", name), 1, 2)
            operate(node, "wait", "late", "brief")
            await_row(node, "late", sources=0)
        node.restart(kill=False)
        with shardbus.Worker(node.address, [switched("state")]):
            for name in ("busy", "busy", "idle", "later", "ended"):
                node.client.entity("brief", name).ask("count", None, TIMEOUT)
            node.client.entity("brief", "erased").ask("close", None, TIMEOUT)
            operate(node, "pause", "late", "brief")
            operate(node, "resume", "late", "brief")
        node.restart(kill=False)
        with shardbus.Worker(node.address, [switched("events")]):
            post(node.client.entity("brief", "later"), 4)
            for name in ("later", "ended"):
                node.client.entity("brief", name).ask("close", None, TIMEOUT)
        with shardbus.Worker(node.address, [switched("events"), late]):
            post(node.client.entity("brief", "busy"), 5)
            await_kept(node, "late", "later", [1, 2, "(expired 3)", 4, "(erased 5)"])
            await_kept(node, "late", "busy", [1, 2, "(expired 4)", 5])
            await_kept(node, "late", "idle", [1, 2, "(expired 3)"])
            await_kept(node, "late", "erased", [1, 2, "(erased 3)"])
            operate(node, "wait", "late", "brief")
            assert kept(node, "late", "ended") == ["1", "2", "(expired 3)", "(erased 4)"]


def subscribers():
    return [archive("late", "brief", on_notice="note"), archive("strict", "brief")]


def play(node, persistence, **steps):
    """A step is the revision of an event, or the name of a method."""
    node.restart(kill=False)
    with shardbus.Worker(node.address, [switched(persistence)]):
        for name, methods in steps.items():
            source = node.client.entity("brief", name)
            for one in methods:
                if isinstance(one, int):
                    post(source, one)
                else:
                    source.ask(one, None, TIMEOUT)


def back_up_marks_with_states(folder):
    """The subscribers are away, so each mark lasts through the states. It wrote the fixture."""
    url = f"sqlite:{folder}/db"
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        play(node, "events", before=[1, "close"])
        with shardbus.Worker(node.address, [switched("events"), *subscribers()]):
            for name in ("late", "strict"):
                operate(node, "wait", name, "brief")
                await_row(node, name, sources=0)
        play(node, "events", before=[3], later=[1], during=[1], reused=[1], around=[1, "close"],
             twice=[1])
        play(node, "state", before=["count"], later=["count", "count"], during=["count", "close"],
             reused=["count", "close", "count"], around=["count"], twice=["count"])
        play(node, "events", later=[4, "close"], reused=[5], around=[4, "close"],
             twice=[3, "close", 5, "close"])
        ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    return folder / "new.sbb"


@pytest.mark.parametrize(("fresh", "database"), [(True, "postgresql"), (False, "sqlite")],
                         ids=["to PostgreSQL", "format 1"])
def test_an_erase_does_not_hide_that_time(tmp_path, new_store, fresh, database):
    expected = {
        "before": [3, "(expired 4)"],
        "later": [1, "(expired 3)", 4, "(erased 5)"],
        "during": [1, "(expired 2)", "(erased 3)"],
        "reused": [1, "(expired 2)", "(erased 3)", "(expired 4)", 5],
        "around": [1, "(erased 2)", "(expired 3)", 4, "(erased 5)"],
        "twice": [1, "(expired 2)", 3, "(erased 4)", 5, "(erased 6)"],
    }
    url = new_store(database)
    backup = back_up_marks_with_states(tmp_path) if fresh else FIXTURE
    ctl_json("store", "restore", str(backup), "--store", url)
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [switched("events"), *subscribers()]):
            operate(node, "wait", "late", "brief")
            found = {name: kept(node, "late", name) for name in expected}
            assert found == {name: list(map(str, items)) for name, items in expected.items()}
            await_row(node, "strict", parked=6, sources=6)
            assert kept(node, "strict", "later") == ["1"]
