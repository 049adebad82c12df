"""Followers that begin where an entity has no stored event."""

import contextlib
import pathlib
import shutil
import sqlite3
from concurrent.futures import ThreadPoolExecutor

import msgpack
import pytest
import shardbus
from daemons import ctl_json
from rooms import TIMEOUT, post, revisions, serving

FIXTURE = pathlib.Path(__file__).with_name("fixtures") / "anchor-1.sbb"
FIXTURE_CURSOR = "2-0-1799460339599-3582862167"


def position(node, name, entity="a", start="now"):
    """Gives the cursor of an empty first page, which the Python package keeps to itself."""
    query = [name, "$history", msgpack.packb({"after": start}), None]
    _, page = node.client.entity("$watch", entity).ask("next", query, TIMEOUT)
    cursor, events = msgpack.unpackb(page)
    assert events == []
    return cursor


def trim(node, text):
    post(node.client.entity("brief", "a"), text)
    return "brief"


def erase(node, _text):
    node.client.entity("room", "a").ask("close", None, TIMEOUT)
    return "room"


@pytest.mark.parametrize("start", ["now", "oldest"])
@pytest.mark.parametrize("remove", [trim, erase])
def test_an_older_database_is_noticed_whatever_it_writes(tmp_path, remove, start):
    (tmp_path / "live").mkdir()
    with serving(f"sqlite:{tmp_path}/live/db") as node:
        for name in ("brief", "room"):
            post(node.client.entity(name, "a"), 1)
    shutil.copytree(tmp_path / "live", tmp_path / "copy")
    with serving(f"sqlite:{tmp_path}/live/db") as node:
        name = remove(node, 2)
        cursor = position(node, name, start=start)
    with serving(f"sqlite:{tmp_path}/live/db") as node:
        post(node.client.entity(name, "a"), 3)
        assert revisions(node.client.entity(name, "a"), after=cursor) == [3]
    with serving(f"sqlite:{tmp_path}/copy/db") as node:
        entity = node.client.entity(name, "a")
        for step in (lambda: None, lambda: remove(node, "two"), lambda: position(node, name),
                     lambda: post(entity, "three")):
            step()
            with pytest.raises(shardbus.HistoryChanged):
                revisions(entity, after=cursor)
        with pytest.raises(shardbus.HistoryChanged):
            entity.follow(cursor).next(TIMEOUT)


def test_an_older_database_is_noticed_if_it_stores_an_event_at_the_same_revision(tmp_path):
    (tmp_path / "live").mkdir()
    with serving(f"sqlite:{tmp_path}/live/db") as node:
        post(node.client.entity("room", "a"), 1)
    shutil.copytree(tmp_path / "live", tmp_path / "copy")
    with serving(f"sqlite:{tmp_path}/live/db") as node:
        cursor = position(node, erase(node, 2))
    with serving(f"sqlite:{tmp_path}/copy/db") as node:
        room = node.client.entity("room", "a")
        post(room, "two", "three")
        assert cursor.startswith("2-") and revisions(room, after=1) == [2, 3]
        with pytest.raises(shardbus.HistoryChanged):
            revisions(room, after=cursor)


@pytest.mark.parametrize("count", [30, pytest.param(3000, marks=pytest.mark.full)])
def test_many_cursors_outlast_a_restart(postgres, count):
    url, names = postgres.new_database(), list(map(str, range(count)))

    def begin(name):
        post(node.client.entity("brief", name), 1, 2)
        return position(node, "brief", name)

    def resume(name, cursor):
        post(node.client.entity("brief", name), 3)
        return revisions(node.client.entity("brief", name), after=cursor)

    with serving(url) as node, ThreadPoolExecutor(8) as pool:
        cursors = list(pool.map(begin, names))
    with serving(url) as node, ThreadPoolExecutor(8) as pool:
        assert list(pool.map(resume, names, cursors)) == [[3]] * count


def test_readers_share_a_cursor_until_a_later_revision_is_missing(store):
    with serving(store) as node, ThreadPoolExecutor(8) as pool:
        brief = node.client.entity("brief", "shared")
        post(brief, 1, 2)
        assert brief.ask("$passivate", None, TIMEOUT)
        (first,) = set(pool.map(lambda _: position(node, "brief", "shared"), range(32)))
        assert revisions(brief, after=first) == []
        assert not brief.ask("$passivate", None, TIMEOUT), "no reader has activated it"
        post(brief, 3, 4)
        second = position(node, "brief", "shared")
        post(brief, 5)
        assert revisions(brief, after=second) == [5]
        with pytest.raises(shardbus.HistoryExpired, match="continue after revision 4"):
            revisions(brief, after=first)


def back_up_an_anchor(folder):
    """The fixture was written by this."""
    url = f"sqlite:{folder}/db"
    with serving(url) as node:
        post(node.client.entity("brief", "a"), 1, 2)
        cursor = position(node, "brief")
        assert node.ctl_json("state", "brief", "a")["reminders"] == []
    ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    return folder / "new.sbb", cursor


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_the_cursor_outlasts_a_restore_that_loses_nothing(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    backup, cursor = back_up_an_anchor(tmp_path) if fresh else (FIXTURE, FIXTURE_CURSOR)
    ctl_json("store", "restore", str(backup), "--store", url)
    with serving(url) as node, node.client.entity("brief", "a").follow(cursor) as follower:
        post(node.client.entity("brief", "a"), 3)
        assert follower.next(TIMEOUT).revision == 3


def test_a_damaged_snapshot_fails_only_a_reader_that_needs_a_new_anchor(tmp_path):
    with serving(f"sqlite:{tmp_path}/db") as node:
        for name in "ab":
            post(node.client.entity("brief", name), 1, 2)
        cursor = position(node, "brief")
    with contextlib.closing(sqlite3.connect(tmp_path / "db")) as file, file:
        file.execute("UPDATE states SET state = x'63' WHERE state = x'02'")
    with serving(f"sqlite:{tmp_path}/db") as node:
        brief = node.client.entity("brief", "a")
        with pytest.raises(shardbus.RecoveryFailed, match="checksum"):
            node.client.entity("brief", "b").follow("now").next(TIMEOUT)
        assert position(node, "brief") == cursor
        assert revisions(brief, after=cursor) == revisions(brief, after=2) == []


def test_no_cursor_is_given_for_an_anchor_that_the_database_refuses(postgres):
    url = postgres.new_database()
    with serving(url) as node:
        brief = node.client.entity("brief", "a")
        post(brief, 1, 2)
        postgres.sql("ALTER TABLE shardbus.reminders ADD CONSTRAINT unfit CHECK (false)", url)
        with pytest.raises(shardbus.StoreUnavailable, match="anchor was not stored"):
            position(node, "brief")
        postgres.sql("ALTER TABLE shardbus.reminders DROP CONSTRAINT unfit", url)
        cursor = position(node, "brief")
        post(brief, 3)
        assert revisions(brief, after=cursor) == [3]


def test_the_cursor_outlasts_a_purge_a_split_and_a_move(postgres, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    first, second = postgres.new_database(), postgres.new_database()
    names = list(map(str, range(20)))
    with serving(first) as node:
        for name in names:
            post(node.client.entity("room", name), 1)
            node.client.entity("room", name).ask("close", None, TIMEOUT)
        cursors = [position(node, "room", name) for name in names]
        node.ctl_json("purge", "room", "0")
        node.ctl_json("split", "room:0")
        for words in (["add", "second", second.replace(f":{postgres.password}", "")],
                      ["move", "room", "--to", "second"]):
            ctl_json("store", *words, "--store", first)
        for name, cursor in zip(names, cursors, strict=True):
            with node.client.entity("room", name).follow(cursor) as follower:
                post(node.client.entity("room", name), "again")
                assert follower.next(TIMEOUT).revision == 3
