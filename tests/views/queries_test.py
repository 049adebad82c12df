"""What a query returns and refuses."""

from datetime import UTC, datetime
from decimal import Decimal
from uuid import UUID

import pytest
import shardbus
from daemons import PATIENCE, environment
from documents import document_type, ids, put, rows, serve
from raw_peer import NoReply

NOON = datetime(2027, 3, 1, 12, tzinfo=UTC)
ASCENDING = [False, True, -1e300, -2**63, -1.25, "-1.2", 0, 1e-7, 0.1, "9.50", 10, 2**53, 2**53 + 1,
             2**64 - 1, "1.5E+30", "2027-03-01T12:30:00+01:00[Europe/Paris]", NOON, "",
             str(UUID(int=5)), "007", "Z", 'a"\\\n', "é", "\uffff", "😀", b"\0\xff", [1]]


def test_every_store_sorts_and_compares_alike(cluster, url):
    node, _ = serve(cluster, url)
    names = [f"e{number * 11 % 29}" for number in range(len(ASCENDING))]
    views = {name: {"a": {"b": value}} for name, value in zip(names, ASCENDING, strict=True)}
    put(node, {**views, "missing": {"a": 1}, "null": {"a": {"b": None}}, "hidden": None})
    views[names[16]] = {"a": {"b": "2027-03-01T12:00:00.000000000Z"}}
    assert repr(rows(node, order_by="a.b", limit=4)[:-2]) == repr(list(views.items()))
    assert ids(node, order_by="a.b", descending=True) == [*names[::-1], "null", "missing"]
    everything = sorted([*names, "missing", "null"])
    assert [name for name, _ in rows(node, limit=4)] == everything
    assert ids(node, descending=True) == everything[::-1]
    for name, value in zip(names[:-1], ASCENDING, strict=False):
        assert ids(node, ("a.b", "=", value)) == [name]
    for where, expected in [
        ([("=", Decimal("9.5"))], [names[9]]), ([("=", 10.0)], [names[10]]),
        ([("=", UUID(int=5))], [names[18]]), ([("=", 7)], []), ([("=", 1)], []),
        ([(">", 0), ("<=", 2**53)], names[7:12]), ([("<", NOON)], [names[15]]),
        ([(">=", "2027-03-01"), ("<", "2027-03-02")], names[15:17]),
        ([("=", None)], ["missing", "null"]), ([("!=", None), ("!=", False)], names[1:]),
    ]:
        assert ids(node, *(("a.b", *one) for one in where), order_by="a.b") == expected, where
    for noon in ("T12:00Z", "T12:00", "T12:00:00", "T14:00:00 02:00", "T11:00-01:00"):
        assert ids(node, ("a.b", "=", "2027-03-01" + noon)) == [names[16]], noon
    quoted = "it's; -- \"$1\""
    put(node, {"q": {quoted: quoted}})
    assert ids(node, (quoted, "=", quoted), order_by=quoted) == ["q"]


@pytest.mark.full
def test_a_large_sorted_result_can_be_continued_elsewhere(cluster, server, tmp_path):
    url = server.new_database()
    a, _ = serve(cluster, url)
    b = cluster.add("b", "--store", url, env={**environment(), "TMPDIR": str(tmp_path / "sorts")})
    views = {f"e{n * 37 % 80}": {"n": n, "text": "x" * 60_000} for n in range(80)}
    put(a, views)
    with pytest.raises(NoReply, match="TMPDIR"):
        rows(b, order_by="n")
    (tmp_path / "sorts").mkdir()
    assert rows(a, b, order_by="n") == list(views.items())
    assert not list((tmp_path / "sorts").iterdir())


def test_mistakes_get_a_clear_error_from_any_node(cluster, server):
    url = server.new_database()
    a, _ = serve(cluster, url)
    cluster.worker(a, [document_type(False, "plain")])
    nodes = [a, cluster.add("b", "--store", url), cluster.add("storeless")]
    for node in nodes:
        cluster.wait(types=["doc", "plain"], via=node)
        assert rows(node) == []
        for name in ("plain", "counter"):
            with pytest.raises(shardbus.InvalidArgument, match="has no view"):
                list(node.client.query(name, timeout=PATIENCE))
    with pytest.raises(shardbus.NoSuchType):
        list(a.client.query("dog", timeout=PATIENCE))
    put(a, {"x": {}, "y": {}})
    assert rows(*nodes[::-1], limit=1) == [("x", {}), ("y", {})]
    by_id = a.admin("query", {"type": "doc", "limit": 1})["next"]
    for query, text in [
        ({"type": 5}, "type"), ({"limit": 0}, "limit"), ({"limit": 1001}, "limit"),
        ({"were": []}, "were"), ({"where": {"a": 1}}, "list"), ({"where": [["a"]]}, "condition"),
        ({"where": [["a", "~", 1]]}, "operator"), ({"where": [["a", "<", None]]}, "never"),
        ({"where": [["a", "=", [1]]]}, "compared"), ({"order_by": ""}, "name"),
        ({"where": [["a", "=", float("nan")]]}, "finite"), ({"after": b"x"}, "after"),
        ({"after": by_id, "order_by": "a"}, "after"), ({"order_by": "-a"}, "descending"),
    ]:
        with pytest.raises(NoReply, match=text):
            rows(a, **query)


def test_shardbusctl_queries_and_lists_ids(cluster):
    node, _ = serve(cluster, "memory")
    put(node, {"a b": {"n": 1, "t": "\x1b"}, "c": {"n": 2, "t": "x=y"}, b"\xff": {"n": 3}})
    assert node.ctl("query", "doc", "--where", "n < 2").stdout.endswith('\t{"n":1,"t":"\\u001b"}\n')
    assert node.ctl_json("query", "--where", "t=x=y", "doc", "--where", "n>=2") == {
        "rows": [{"id": "c", "view": {"n": 2, "t": "x=y"}}]}
    top = node.ctl_json("query", "doc", "--order-by", "n", "--descending", "--limit", "2")
    assert [row["id"] for row in top["rows"]] == [{"$bin": "ff"}, "c"]
    for wrong in ("n", "n<>1", "n=>1", "n>1 and t=x"):
        assert node.ctl("query", "doc", "--where", wrong).returncode == 2, wrong
    listing = ("entities", "doc", "--stored", "--limit", "1")
    assert node.ctl_json(*listing, "--after", "a b") == {"entities": [{"id": "c"}], "next": "c"}
    assert len(node.ctl_json(*listing, "--all")["entities"]) == 3
