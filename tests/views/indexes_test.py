"""A declared index changes how long a query takes, and never its rows."""

import concurrent.futures
import contextlib
import os
import random
import sqlite3
from decimal import Decimal

import pytest
import shardbus
from daemons import PATIENCE, ctl_json
from documents import ids
from indexed import (
    INDEXES,
    Model,
    Order,
    agreed_rows,
    draw_query,
    explain,
    order_type,
    paged,
    wait_for,
    write,
)
from waiting import wait_until

on_both_stores = pytest.mark.parametrize("url", ["sqlite", "postgresql"], indirect=True)


@pytest.fixture(params=["fixed", pytest.param("new", marks=pytest.mark.full)])
def draw(request):
    seed = 62 if request.param == "fixed" else random.SystemRandom().randrange(2**32)
    seed = int(os.environ.get("INDEX_SEED", seed))
    print(f"INDEX_SEED={seed}")
    return random.Random(seed)


def host(cluster, url, indexes=INDEXES, name="a", declare=order_type):
    node = cluster.add(name, "--store", url)
    worker = cluster.worker(node, [declare("doc", indexes), declare("plain", [])])
    cluster.wait(types=["doc", "plain"])
    return node, worker


def entries(server, url, condition="true"):
    sql = f"SELECT count(*) FROM shardbus.index_rows WHERE {condition}"
    if not url.startswith("sqlite:"):
        return int(server.sql(sql, url)[0][0])
    with contextlib.closing(sqlite3.connect(url.removeprefix("sqlite:"))) as file:
        return file.execute(sql.replace("shardbus.", "")).fetchone()[0]


@on_both_stores
def test_rows_agree_through_a_canary_a_rollback_and_a_retirement(cluster, server, url, draw):
    node, _ = host(cluster, url, [])
    model = Model(node, draw)
    model.change(200)
    assert model.check(3) == 0
    canary = cluster.worker(node, [order_type()])
    wait_until(lambda: model.change(20) or model.check(2), "an index is used", PATIENCE)
    wait_for(node, *INDEXES)
    for _ in range(2):
        assert sum(model.change(30) or model.check(10) for _ in range(8)) >= 40
        canary.stop()
    assert entries(server, url) == len(INDEXES) * len(model.orders)
    assert "adds the index (owner, created)" in str(node.ctl_json("releases", "doc"))
    node.ctl_json("releases", "retire", "doc", "2", "--yes")
    wait_until(lambda: model.change(5) or entries(server, url) == 0, "they are removed", PATIENCE)
    assert model.check(3) == 0


def test_rows_agree_during_and_after_moves(cluster, server, monkeypatch, draw):
    monkeypatch.setenv("PGPASSWORD", server.password)
    first, second = server.new_database(), server.new_database()
    node, _ = host(cluster, first)
    model = Model(node, draw)
    model.change(200)
    wait_for(node, *INDEXES)

    def store(*words):
        return ctl_json("--timeout", "60s", "store", *words, "--store", first)

    store("add", "second", second.replace(f":{server.password}@", "@"))
    for words in (("--to", "second", "--shards", "0-3"), ("--rollback",)):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            move = pool.submit(store, "move", "doc", *words)
            while concurrent.futures.wait([move], 0.02).not_done:
                model.change(10)
                model.check(2)
            move.result()
        wait_for(node, *INDEXES)
        assert sum(model.change(30) or model.check(10) for _ in range(3)) >= 12
    copied = server.sql("SELECT encode(id, 'escape') FROM shardbus.index_rows", second)
    key = min(model.orders.keys() & {key for key, in copied})
    node.ctl_json("purge", "doc", key)
    assert [entries(server, url, f"id = '{key}'") for url in (first, second)] == [0, 0]


@on_both_stores
def test_a_restored_backup_has_its_indexes(cluster, url, tmp_path):
    source = f"sqlite:{tmp_path}/source.db"
    node, worker = host(cluster, source)
    model = Model(node, random.Random(1))
    model.change(100)
    wait_for(node, *INDEXES)
    ctl_json("store", "backup", str(tmp_path / "all.sbb"), "--store", source)
    worker.stop()
    assert node.stop() == 0
    ctl_json("store", "restore", str(tmp_path / "all.sbb"), "--store", url)
    model.node, _ = host(cluster, url, name="b")
    model.check(5)
    wait_for(model.node, *INDEXES)
    assert model.check(20) >= 10


def untyped(name, indexes):
    @shardbus.define(name, shards=7, view=True, indexes=indexes)
    class Documents:
        def __init__(self, ctx):
            self.fields = {}

        def put(self, order):
            self.fields = order

        def view(self):
            return self.fields

        def save(self):
            return self.fields

        def load(self, fields):
            self.fields = fields

    return Documents


@on_both_stores
def test_values_of_any_kind_and_size_are_indexed(cluster, url, draw):
    long = draw.randbytes(256).hex()
    scalars = [None, True, 0, -1.5, 1000, "1000", "1e+3", "007", "", "2027-03-01", "z", b"", b"\0",
               "2027-03-01T12:00", long[:-1], long, long + "a" * 9000, long + "b", bytes(4000)]
    indexes = [("a",), ("b", "c.d"), ("a", "b", "c.d", 'e"')]
    values = dict.fromkeys(indexes[2], lambda draw: draw.choice(scalars))
    node, _ = host(cluster, url, indexes, declare=untyped)
    wait_for(node, *indexes)
    used = 0
    for _ in range(5):
        views = [(long[:256], {field: draw.randbytes(900) for field in values})]
        for _ in range(120):
            a, b, d, e = (draw.choice([*scalars, [1], {"x": "}"}]) for _ in range(4))
            members = [("a", a), ("b", b), draw.choice([("c", {"d": d}), ("c.d", d)]), ('e"', e)]
            views.append((f"e{draw.randrange(70)}", dict(draw.sample(members, draw.randint(3, 4)))))
        for name in ("doc", "plain"):
            write(node, views, name)
        for _ in range(30):
            query = draw_query(draw, values, indexes)
            agreed_rows(node, query)
            used += explain(node, **query)["index"] is not None
    assert used >= 70


@on_both_stores
def test_pages_pass_new_rows_and_never_miss_a_moved_one(cluster, url):
    node, _ = host(cluster, url, [("total",)])
    write(node, [(f"e{n}", Order(total=Decimal(n))) for n in range(1200)])
    wait_for(node, ("total",))
    plan = node.ctl_json("query", "doc", "--order-by", "total", "--limit", "10", "--explain")
    assert plan == {"index": ["total"], "ordered": True, "entries": 11, "reason": ""}

    def around(change, page_size=5):
        found = paged(node, where=[("total", ">", -99)], order_by="total", limit=page_size)
        first, _ = next(found)
        write(node, [(key, Order(total=Decimal(total))) for key, total in change.items()])
        return [first, *(key for key, _ in found)]

    assert around({"new": -1, "e1": 5000}) == [f"e{n}" for n in range(1200)]
    with pytest.raises(shardbus.RevisionConflict, match="moved into the pages"):
        around({"e900": -2})
    before = ids(node, order_by="total")
    assert around({"e1100": -3}, page_size=1000) == before


def test_a_page_reads_no_more_than_it_needs(cluster, tmp_path):
    node, _ = host(cluster, f"sqlite:{tmp_path}/data.db", [("total",), ("owner",)])
    write(node, [(f"e{n:04}", Order(str(n % 50), total=Decimal(n))) for n in range(2000)])
    wait_for(node, ("total",), ("owner",))
    owners = [str(n) for n in range(50)]
    assert explain(node, where=[("owner", "in", owners)], limit=100)["entries"] <= 400
    write(node, [(f"e{n:04}", Order("large", note="x" * 60_000)) for n in range(100)])
    assert explain(node, where=[("owner", "=", "large")], limit=1000)["entries"] <= 16


def test_pages_pass_a_new_row_when_they_outgrow_the_index(cluster, tmp_path):
    node, _ = host(cluster, f"sqlite:{tmp_path}/data.db", [("total",)])
    write(node, [(f"e{n}", Order(total=Decimal(n), note="x" * 60_000)) for n in range(600)])
    wait_for(node, ("total",))
    found = paged(node, order_by="total", limit=100)
    next(found)
    write(node, [("new", Order(total=Decimal(-1)))])
    assert [key for key, _ in found] == [f"e{n}" for n in range(1, 600)]


def test_the_memory_store_answers_without_indexes(cluster):
    node, _ = host(cluster, "memory")
    model = Model(node, random.Random(2))
    model.change(60)
    assert model.check(10) == 0
    assert "keeps no indexes" in explain(node, order_by="total")["reason"]
    assert "(owner, created)" in explain(node, order_by="note")["reason"]


def test_a_wrong_index_refuses_its_host(cluster):
    node = cluster.add("a", "--store", "memory")
    fields = ["owner", "created", "total", "count", "note"]
    for options, text in [({"indexes": ["onwer"]}, "did you mean 'owner'"),
                          ({"indexes": [("owner", "-created")]}, "both directions"),
                          ({"indexes": [("owner", "owner")]}, "repeats"),
                          ({"indexes": [tuple(fields)]}, "1 to 4"),
                          ({"indexes": [*fields, *((one, "note") for one in fields[:4])]}, "8"),
                          ({"view": False}, "needs a view")]:
        with pytest.raises(shardbus.ShardbusError, match=text):
            cluster.worker(node, [order_type(**options)])
