"""Views in SQL, and in several databases."""

import concurrent.futures
import contextlib
import itertools
import re
import sqlite3

import pytest
from daemons import PATIENCE, SOURCE, ctl_json
from documents import put, rows, serve
from waiting import wait_until


def test_the_documented_sql_works_and_uses_its_index(cluster, server):
    url = server.new_database()
    node, _ = serve(cluster, url)
    put(node, {name: {"city": "Oslo", "free": 2} for name in ("é€😀", b"\0", b"\xed\xa0\x80")})
    page = (SOURCE / "lib/docs/frontend/views.md").read_text()
    example = re.search(r"```sql\n(.*?)```", page, re.S)[1]
    assert server.sql(example.replace("'show'", "'doc'"), url) == [["Oslo", "6"]]
    assert server.sql("SELECT id, pg_typeof(view) FROM shardbus.views ORDER BY raw_id", url) == [
        ["", "jsonb"], ["é€😀", "jsonb"], ["", "jsonb"]]
    assert "by_city" in str(server.sql(
        "SET enable_seqscan = off; SET enable_nestloop = off; SET enable_mergejoin = off;"
        "EXPLAIN SELECT id FROM shardbus.views WHERE view->>'city' = 'Rome'", url))


def test_sqlite_has_the_sql_view_too(cluster, tmp_path):
    node, _ = serve(cluster, f"sqlite:{tmp_path}/data.db")
    put(node, {"x": {"n": 1}})
    with contextlib.closing(sqlite3.connect(tmp_path / "data.db")) as file:
        assert file.execute("SELECT type, id, json_extract(view, '$.n') FROM views").fetchall() == [
            ("doc", "x", 1)]


def test_each_view_appears_once_during_and_after_a_move(cluster, server, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", server.password)
    first, second = server.new_database(), server.new_database()
    node, _ = serve(cluster, first)
    names = sorted(form % n for n in range(10) for form in ("é%d", "a{%d}b", "{}%d"))
    rounds = itertools.count()

    def store(*words):
        return ctl_json("--timeout", "60s", "store", *words, "--store", first)

    def write_and_check():
        views.update({name: {"n": next(rounds)} for name in names[::2]})
        put(node, views)
        assert rows(node, limit=7) == list(views.items())

    views = {name: {"n": -1} for name in names}
    write_and_check()
    store("add", "second", second.replace(f":{server.password}@", "@"))
    for words in (("--to", "second", "--shards", "0-3"), ("--rollback",)):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            move = pool.submit(store, "move", "doc", *words)
            while concurrent.futures.wait([move], 0.05).not_done:
                write_and_check()
            move.result()
        write_and_check()
        here, there = (server.sql("SELECT id, view->>'n' FROM shardbus.views", url)
                       for url in (first, second))
        assert sorted(here + there) == [[name, str(view["n"])] for name, view in views.items()]
        assert bool(there) == ("--to" in words)
        listed = node.ctl_json("entities", "doc", "--stored", "--all", "--limit", "4")
        assert [one["id"] for one in listed["entities"]] == names


@pytest.mark.full
@pytest.mark.parametrize("awaited", [False, True])
def test_stuck_queries_delay_no_commit_and_a_stop_only_for_their_callers(cluster, server, awaited):
    url = server.new_database()
    cluster.flags += ["--store-connections", "2"]
    node, worker = serve(cluster, url)
    server.sql("CREATE OR REPLACE FUNCTION shardbus.scan_ids(p_type bigint, p_from bytea, p_limit"
               " bigint) RETURNS TABLE (o_id bytea, o_stored boolean) LANGUAGE sql AS"
               " 'SELECT p_from, true FROM pg_sleep(600)'", url)
    asks = [node.client.entity("$node", "").ask_future("stored_ids", {"type": "doc"}, 600)
            for _ in range(4)]
    wait_until(lambda: server.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"),
               "a query is stuck", PATIENCE)
    assert put(node, {"x": {}}) == [1]
    assert not any(ask.done() for ask in asks)
    worker.stop()
    if not awaited:
        node.client.close()
    assert node.stop() == (6 if awaited else 0)
    assert ("4 of the accepted asks went unanswered" in node.log()) == awaited
    assert ("left_unheard" in node.log()) == awaited
