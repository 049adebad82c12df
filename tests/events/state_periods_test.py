"""What a subscriber is told of a time in which its source stored states instead of events."""

import pathlib
import random

import pytest
import shardbus
from archives import archive, await_kept, await_row, kept, operate, remove
from cluster import PATIENT, Cluster
from daemons import ctl_json
from rooms import TIMEOUT, Posts, post
from waiting import wait_until

FIXTURES = pathlib.Path(__file__).with_name("fixtures")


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
    """The subscribers are away, so each mark lasts through the states. It wrote the fixtures."""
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


@pytest.mark.parametrize(
    ("fixture", "database"),
    [(None, "postgresql"), ("states-1.sbb", "sqlite"), ("state-runs-1.sbb", "sqlite")],
    ids=["to PostgreSQL", "format 1 with one run", "format 1 with several runs"])
def test_an_erase_does_not_hide_that_time(tmp_path, new_store, fixture, database):
    expected = {
        "before": [3, "(expired 4)"],
        "later": [1, "(expired 3)", 4, "(erased 5)"],
        "during": [1, "(expired 2)", "(erased 3)"],
        "reused": [1, "(expired 2)", "(erased 3)", "(expired 4)", 5],
        "around": [1, "(erased 2)", "(expired 3)", 4, "(erased 5)"],
        "twice": [1, "(expired 2)", 3, "(erased 4)", 5, "(erased 6)"],
    }
    url = new_store(database)
    backup = FIXTURES / fixture if fixture else back_up_marks_with_states(tmp_path)
    ctl_json("store", "restore", str(backup), "--store", url)
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [switched("events"), *subscribers()]):
            operate(node, "wait", "late", "brief")
            found = {name: kept(node, "late", name) for name in expected}
            assert found == {name: list(map(str, items)) for name, items in expected.items()}
            await_row(node, "strict", parked=6, sources=6)
            assert kept(node, "strict", "later") == ["1"]


def draw_steps(chance, history, persistence):
    """Appends up to three steps to one source's history, and returns them."""
    known = len(history)
    for _ in range(chance.randint(0 if history else 1, 3)):
        if history and chance.random() < 0.35:
            history.append("close")
        else:
            history.append(len(history) + 1 if persistence == "events" else "count")
    return history[known:]


def told_of(history):
    """Every event, and a notice for each erase and each run of states."""
    told = []
    for revision, step in enumerate(history, 1):
        if step == "close":
            told.append(f"(erased {revision})")
        elif step != "count":
            told.append(str(step))
        elif history[revision:revision + 1] != ["count"]:
            told.append(f"(expired {revision})")
    return told


def without_repeated_erases(told):
    """Of several erases in a row, only the last needs a notice."""
    return [one for one, following in zip(told, [*told[1:], ""], strict=True)
            if not (one.startswith("(erased") and following.startswith("(erased"))]


@pytest.mark.parametrize("sources", [60, pytest.param(2000, marks=pytest.mark.full)])
@pytest.mark.parametrize("database", ["sqlite", "postgresql"])
def test_a_receiver_that_is_behind_gets_states_and_erases_in_order(new_store, database, sources):
    chance = random.Random(sources)
    types = [switched("events"), archive("late", "brief", on_notice="note")]
    histories = {str(number): [] for number in range(sources)}
    with Cluster(*PATIENT, "--store", new_store(database)) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, types):
            operate(node, "wait", "late", "brief")
        for persistence in ("events", "state", "events", "state", "events"):
            play(node, persistence, **{name: draw_steps(chance, history, persistence)
                                       for name, history in histories.items()})
        with shardbus.Worker(node.address, types):
            operate(node, "wait", "late", "brief", "--timeout", "2m")
            for name, history in histories.items():
                found = without_repeated_erases(kept(node, "late", name))
                assert found == without_repeated_erases(told_of(history)), history


def test_a_removal_frees_the_spared_events_of_a_type_that_now_stores_states(new_store):
    with Cluster(*PATIENT, "--store", new_store("sqlite")) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [switched("events"), archive("late", "brief")]):
            operate(node, "wait", "late", "brief")
        play(node, "events", ann=[1, "close"])
        node.restart(kill=False)

        def stored_events():
            rows = node.ctl_json("store", "status")["types"]
            return next(row["events"] for row in rows if row["type"] == "brief")

        with shardbus.Worker(node.address, [switched("state")]):
            for name in "abcdefghijkl":  # so that every shard is served
                node.client.entity("brief", name).ask("count", None, TIMEOUT)
            assert stored_events() == 1
            remove(node)
            wait_until(lambda: stored_events() == 0, "the erased event is deleted", TIMEOUT)
