"""A planned move carries every state whole, or is refused."""

import re

import pytest
from blobs import MB, Blobs
from waiting import wait_until


@pytest.fixture(scope="module", params=["inline", pytest.param("pool", marks=pytest.mark.full),
                                        "worker"])
def running(request):
    with Blobs(request.param, limit=12 * MB) as cluster:
        cluster.add("a")
        cluster.add("b")
        yield cluster


@pytest.fixture
def cluster(running):
    """Node a owns every shard, and no entity is active."""
    for node in "ab":
        for entity in running.admin("entities", {"type": "blob"}, node)["ids"]:
            running.client.entity("blob", entity).passivate()
    running.ctl_json("uncordon", "a")
    assert running.drain("b").returncode == 0
    running.ctl_json("uncordon", "b")
    return running


def test_large_states_arrive_whole(cluster):  # C1, C2
    sizes = {"{s}0": 0, "{s}1": 1 * MB, "{s}10": 10 * MB, "other": 3 * MB}
    for entity, size in sizes.items():
        cluster.blob(entity, "fill", size=size, numbers=65_537)
    if cluster.backend == "worker":
        cluster.blob("other", "use_tuple_keys")
    done = cluster.drain("a")
    assert done.returncode == 0, done.stderr
    assert set(cluster.owners("blob")) == {"b"}
    for entity, size in sizes.items():
        assert cluster.blob(entity, "check") == [size, 65_537]
    if cluster.backend == "worker":
        assert cluster.blob("other", "grid") == "{(1, 2): 'x', (3, (4, 'five')): {(): [6]}}"
    assert cluster.counted("states_lost") == 0


@pytest.mark.parametrize("fault, reason", [
    ({"save_fails": True}, "could not be saved.*the disk is on fire.*passivate"),
    ({"load_fails": "b"}, "could not be loaded.*an unknown format.*passivate"),
    ({"load_fails": "*"}, "could not be loaded.*an unknown format.*passivate")])
def test_a_state_that_would_be_lost_keeps_its_shard(cluster, fault, reason):
    cluster.blob("{s}bad", "fill", size=2 * MB, **fault)
    assert_refused(cluster, 2 * MB, reason)


@pytest.mark.parametrize("running", ["inline"], indirect=True)
def test_a_state_over_the_limit_keeps_its_shard(cluster):
    cluster.blob("{s}bad", "fill", size=13 * MB)
    assert_refused(cluster, 13 * MB, r"max_state_bytes \(12000000\); raise")


def assert_refused(cluster, size, reason):
    cluster.blob("{s}good", "fill", size=5)
    shard = cluster.where("blob", "{s}bad")["shard"]
    for done in (cluster.drain("a"), cluster.ctl("move", f"blob:{shard}", "b")):
        assert done.returncode == 5
        assert re.search(f"blob:{shard} stays on a.*'{{s}}bad'.*{reason}", done.stderr), done.stderr
    assert cluster.owners("blob") == ["a" if index == shard else "b" for index in range(4)]
    assert cluster.blob("{s}bad", "check") == [size, 0]
    assert cluster.blob("{s}good", "check") == [5, 0]
    wait_until(lambda: re.search(f"move.refused.*{reason}", cluster["a"].log()))
    cluster.blob("{s}bad", "fill", size=7)
    assert cluster.drain("a").returncode == 0
    assert [cluster.blob(entity, "check") for entity in ("{s}bad", "{s}good")] == [[7, 0], [5, 0]]
    assert cluster.counted("states_lost") == 0


@pytest.mark.parametrize("backend", ["inline", pytest.param("worker", marks=pytest.mark.full)])
def test_a_shutdown_loses_only_the_state_that_cannot_be_saved(backend):
    with Blobs(backend, leave_ms=4000) as cluster:
        leaver = cluster.add("a")
        cluster.add("b")
        assert cluster.drain("b").returncode == 0
        cluster.ctl_json("uncordon", "b")
        cluster.blob("{s}bad", "fill", size=5, save_fails=True)
        cluster.blob("{s}good", "fill", size=2 * MB)
        assert leaver.stop() == 6
        assert re.search("leaving the cluster.*'{s}bad' of type blob lost its state", leaver.log())
        assert "{s}good" not in leaver.log()
        assert cluster.blob("{s}good", "check") == [2 * MB, 0]
