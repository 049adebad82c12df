"""After a change of `to` or `buckets`, the new receivers are told of what no receiver has had."""

import contextlib

import pytest
import shardbus
from archives import archive, await_kept, await_row, broken, kept, operate, remove
from cluster import PATIENT, Cluster
from rooms import TIMEOUT, Brief, post, revisions, serving
from waiting import wait_until


@pytest.fixture(name="node")
def fixture_node(tmp_path):
    with serving(f"sqlite:{tmp_path}/db") as node:
        post(node.client.entity("brief", "earlier"), 1, 2)
        yield node


def write(node, name, *texts):
    post(node.client.entity("brief", name), *texts)


@contextlib.contextmanager
def receiver(node, to, after="now", settles=True):
    late = archive("late", "brief", after=after, to=to, on_notice="note")
    with shardbus.Worker(node.address, [late]):
        write(node, f"for {to}", "here")
        wait_until(lambda: "here" in kept(node, "late", to), f"{to} is the receiver", TIMEOUT)
        yield
        if settles:
            operate(node, "wait", "late", "brief")
            await_row(node, "late", state="running", sources=0)
    await_row(node, "late", state="no_receiver")


def received(node, to, after="now"):
    with receiver(node, to, after):
        operate(node, "wait", "late", "brief")
        return sorted(text for text in kept(node, "late", to) if text != "here")


@pytest.mark.parametrize("after", ["now", "oldest"])
@pytest.mark.parametrize("source", ["earlier", "born"])
def test_what_was_trimmed_during_a_removal_is_reported(node, after, source):
    with receiver(node, "first", after):
        write(node, "quiet", 1, 2)
    remove(node)
    write(node, source, "lost", "lost")
    expired = f"(expired {4 if source == 'earlier' else 2})"
    assert received(node, "second", after) == [expired, "2"]


@contextlib.contextmanager
def failing_on(text):
    broken.add(text)
    try:
        yield
    finally:
        broken.clear()


@pytest.mark.parametrize(("before", "after"), [("now", "now"), (0, "oldest")])
def test_a_loss_that_the_former_receiver_has_not_accepted_is_reported(node, before, after):
    with receiver(node, "first", before):
        pass
    remove(node)
    write(node, "earlier", "lost", "lost")
    with failing_on("expired"), receiver(node, "first", after, settles=False):
        await_row(node, "late", state="running", parked=1)
    assert received(node, "second", after) == ["(expired 4)"]


def test_what_a_parked_receiver_has_had_before_a_crash_is_no_loss(tmp_path):
    with Cluster(*PATIENT, "--store", f"sqlite:{tmp_path}/db", fixed=True) as cluster:
        (node,) = cluster.start("a")
        first = archive("late", "brief", after="now", to="first")
        with shardbus.Worker(node.address, [Brief, first]):
            write(node, "born", "a", "b", "c", "d")
            await_kept(node, "late", "first", "abcd")
            node.kill()
        node.start()
        cluster.worker(node, [Brief])
        write(node, "born", "e")
        with failing_on("e"), shardbus.Worker(node.address, [first]):
            await_row(node, "late", parked=1)
        assert revisions(node.client.entity("brief", "born"), after="oldest") == [4, 5]
        assert received(node, "second") == ["d", "e"]


def test_what_a_receiver_has_had_after_0_is_no_loss(node):
    with receiver(node, "first"):
        write(node, "born", "a", "b")
    with receiver(node, "second", 0):
        write(node, "born", "c", "d", "e", "f")
    assert received(node, "third", "oldest") == ["f"]


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_an_older_origin_does_not_hide_what_was_delivered_after_0(node, after):
    for texts in ("abcd", "efgh"):
        with receiver(node, "first", after):
            pass
        with receiver(node, "second", 0):
            write(node, "born", *texts)
    assert received(node, "third", after) == ["h"]


def test_a_start_that_is_stored_under_after_0_invents_no_loss(tmp_path):
    """The older release needs the start, but the newer one decides `after`."""
    older, newer = (archive("late", "brief", after=after, to="first", on_notice="note")
                    for after in ("now", 0))
    with Cluster(*PATIENT, "--store", f"sqlite:{tmp_path}/db") as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [Brief]):
            with receiver(node, "first"):
                pass
            remove(node)
            with shardbus.Worker(node.address, [newer]):
                operate(node, "wait", "late", "brief")
                operate(node, "pause", "late", "brief")
                write(node, "born", "a", "b")
                with shardbus.Worker(node.address, [older]):
                    assert node.ctl_json("subscriptions")["subscriptions"][0]["after"] == "0"
        node.restart(kill=False)
        cluster.worker(node, [Brief])
        write(node, "born", "c", "d")
        with shardbus.Worker(node.address, [newer]):
            operate(node, "resume", "late", "brief")
            operate(node, "wait", "late", "brief")
            await_row(node, "late", state="running", sources=0)
        assert received(node, "third") == ["d"]


@pytest.mark.parametrize("between", [0, "oldest"])
@pytest.mark.parametrize("to", ["first", "second"])
def test_a_return_to_a_former_after_invents_no_loss(tmp_path, between, to):
    """The restart puts all later writes, also those of origins, under epochs above the start."""
    with Cluster(*PATIENT, "--store", f"sqlite:{tmp_path}/db") as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, [Brief]):
            write(node, "earlier", 1, 2)
            with receiver(node, "first"):
                pass
        node.restart(kill=False)
        cluster.worker(node, [Brief])
        with receiver(node, "first", between):
            write(node, "born", "a", "b", "c", "d")
            operate(node, "wait", "late", "brief")
            had = sorted(text for text in kept(node, "late", "first") if text != "here")
        assert received(node, to) == (had if to == "first" else ["d"])


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_what_a_former_receiver_has_had_is_no_loss(node, after):
    with receiver(node, "first", after):
        write(node, "born", "a", "b", "c")
    write(node, "born", "d")
    wait_until(lambda: revisions(node.client.entity("brief", "born"), after="oldest") == [3, 4],
               "it is trimmed", TIMEOUT)
    assert received(node, "second", after) == ["c", "d"]


def test_a_receiver_that_returns_is_told_of_the_gaps_in_the_sources_that_it_had(node):
    with receiver(node, "first"):
        write(node, "known", "k1", "k2")
    with receiver(node, "second"):
        write(node, "known", "k3", "k4", "k5", "k6")
        write(node, "earlier", "e3", "e4")
        write(node, "born", "b1", "b2")
    assert received(node, "first") == ["(expired 5)", "b2", "e4", "k1", "k2", "k6"]
