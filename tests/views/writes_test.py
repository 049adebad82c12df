"""A stored view follows its entity."""

import json

import pytest
import shardbus
from daemons import PATIENCE, ctl_json
from documents import document_type, ids, put, rows, serve
from waiting import wait_until


def test_an_unfit_view_rolls_its_turn_back(cluster):
    node, _ = serve(cluster, "memory")
    put(node, {"x": {"n": 1}})
    for view, text in [({"a": {"b": float("nan")}}, r"\.a\.b is NaN"), ({"a": "\0"}, "0000"),
                       ([1], "map"), ({"a": "\n" * 20_000}, "64 KiB"), ({1.5: 1}, "key")]:
        with pytest.raises((shardbus.HandlerFailed, shardbus.TooLarge), match=text):
            put(node, {"x": view})
        assert rows(node) == [("x", {"n": 1})]
    assert put(node, {"x": {7: 2.0}}) == [2]
    assert repr(rows(node)) == "[('x', {'7': 2.0})]"


def test_a_release_without_the_view_removes_it_and_reindex_restores_it(cluster, url):
    node, worker = serve(cluster, url)
    put(node, {name: {"n": 1} for name in ("changed", "erased", "kept")})
    worker.stop()
    assert ids(node) == ["changed", "erased", "kept"]
    with shardbus.Worker(node.address, [document_type(view=False)]):
        cluster.wait(types=["doc"])
        put(node, {"changed": {"n": 2}, "new": {"n": 3}, "bad": {"n": float("inf")}})
        node.ask("doc", "erased", "erase")
        assert "has no view" in node.ctl("reindex", "doc").stderr
    cluster.worker(node, [document_type()])
    cluster.wait(types=["doc"])
    assert ids(node) == ["kept"]
    node.ask("doc", "kept", "$activate")
    done = node.ctl("--json", "reindex", "doc", "--rate", "100")
    assert json.loads(done.stdout) == {"type": "doc", "reindexed": 3, "failed": 1}
    assert done.returncode == 1 and "bad: " in done.stderr
    assert rows(node) == [("changed", {"n": 2}), ("kept", {"n": 1}), ("new", {"n": 3})]
    assert [node.ask("doc", name, "$view") for name in ("erased", "unknown")] == [False, False]
    assert node.admin("stored_ids", {"type": "doc"})["ids"] == [b"bad", b"changed", b"kept", b"new"]
    wait_until(lambda: node.admin("entities", {"type": "doc"})["ids"] == [b"kept"],
               "the entities that the reindex activated are passivated", PATIENCE)


@pytest.mark.full
def test_a_view_is_written_only_if_it_differs_from_the_committed_one(cluster, server):
    url = server.new_database()
    node, _ = serve(cluster, url)
    put(node, {"x": {"n": 1}})
    written = server.sql("SELECT xmin FROM shardbus.view_rows", url)
    put(node, {"x": {"n": 1}})
    node.ask("doc", "x", "$passivate")
    put(node, {"x": {"n": 1}})
    assert server.sql("SELECT xmin FROM shardbus.view_rows", url) == written
    server.sql("UPDATE shardbus.leases SET epoch = epoch + 1", url)
    with pytest.raises(shardbus.UnknownOutcome, match="lease"):
        put(node, {"x": {"n": 2}})
    assert rows(node) == [("x", {"n": 1})]
    node.client.entity("doc", "x").ask("$activate", None, PATIENCE, retry=shardbus.RetryPolicy())
    put(node, {"x": {"n": 2}})
    assert rows(node) == [("x", {"n": 2})]


def test_views_survive_a_kill_and_a_restore_into_another_store(cluster, server, tmp_path):
    file, url = f"sqlite:{tmp_path}/data.db", server.new_database()
    node, worker = serve(cluster, file)
    put(node, {"x": {"city": "Tromsø"}})
    worker.stop()
    node.kill()
    assert ctl_json("store", "backup", tmp_path / "archive", "--store", file)["format"] == 2
    ctl_json("--timeout", "60s", "store", "restore", tmp_path / "archive", "--store", url)
    assert rows(cluster.add("b", "--store", url)) == [("x", {"city": "Tromsø"})]
