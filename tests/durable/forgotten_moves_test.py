"""A failover of the first database may lose the record of a move between two others."""

import contextlib

import pytest
from counter_load import HALF, ONE, ask_all, ids
from daemons import ctl_json
from nodes import SHORT_LEASE
from several import sql

NAMES = ids(20, low=True)
TO_THIRD = ("--to", "third", "--shards", "0-127")


class Three:
    """The counters are in `second`, where each has been added to once."""

    def __init__(self, start, several):
        self.several, self.server = several, several.second.server
        self.node = start(1, *SHORT_LEASE)[1]
        self.urls = {"second": several.second.url}
        several.add()
        self.add_database("third")
        self.add()
        self.move(*HALF)
        self.move("--drop-source")

    def add_database(self, name):
        self.urls[name] = self.server.new_database()
        self.several.store("add", name, self.urls[name].replace(f":{self.server.password}@", "@"))

    def move(self, *options):
        self.several.store("move", "counter", *options)

    def add(self):
        return set(ask_all(self.node, NAMES, "add", ONE).values())

    def add_after_restart(self):
        assert self.node.stop() == 0
        self.node.start()
        return self.add()

    def add_after_repair(self, folder):
        assert self.node.stop() == 0
        self.several.store("backup", str(folder / "all.sbb"))
        self.several.first.server.drop_schema(self.several.first.url)
        self.several.store("restore", str(folder / "all.sbb"), "--database", "first")
        self.node.start()
        return self.add()

    def version(self):
        return int(sql(self.several.first, "SELECT version FROM shardbus.directory")[0][0])

    def empty_third(self):
        assert self.node.stop() == 0
        self.server.sql("DELETE FROM shardbus.entities; DELETE FROM shardbus.leases; "
                        "DELETE FROM shardbus.carried", self.urls["third"])

    @contextlib.contextmanager
    def forgotten(self):
        first = self.several.first
        sql(first, "CREATE TABLE shardbus.replicated AS TABLE shardbus.directory")
        yield
        assert self.add() == {2}
        sql(first, "DELETE FROM shardbus.directory; INSERT INTO shardbus.directory "
                   "TABLE shardbus.replicated; DROP TABLE shardbus.replicated")


@pytest.fixture(name="three")
def fixture_three(start, several):
    return Three(start, several)


@pytest.mark.parametrize("dropped", [False, True])
def test_a_backup_has_the_rows_from_where_they_are(three, several, tmp_path, dropped):
    with three.forgotten():
        three.move(*TO_THIRD)
        if dropped:
            three.move("--drop-source")
    several.store("backup", str(tmp_path / "all.sbb"))
    restored = f"sqlite:{tmp_path}/restored.db"
    ctl_json("store", "restore", str(tmp_path / "all.sbb"), "--store", restored)
    assert ctl_json("state", "counter", NAMES[0], "--store", restored)["revision"] == 2


@pytest.mark.parametrize(("target", "other"), [("second", "third"), ("third", "second")])
def test_it_can_be_repeated_or_undone(three, several, target, other):
    with three.forgotten():
        three.move(*TO_THIRD)
    assert "repeat that move" in several.refusal("move", "counter", "--to", "first")
    three.move("--to", target, "--shards", "0-127")
    three.move("--drop-source")
    assert three.add_after_restart() == {3}
    assert several.placement("counter") == {"first": "128-255", target: "0-127"}
    several.store("remove", other)


@pytest.mark.full
def test_the_drop_of_other_shards_leaves_its_copy_to_be_dropped(three, several):
    with three.forgotten():
        three.move("--to", "third", "--shards", "0-63")
    three.move("--to", "first", "--shards", "64-127")
    three.move("--drop-source")
    three.move("--to", "third", "--shards", "0-63")
    three.move("--drop-source")
    several.store("remove", "second")
    assert three.add_after_restart() == {3}


def test_running_nodes_get_a_version_above_the_lost_ones(three, several):
    with three.forgotten():
        three.move(*TO_THIRD)
        lost = three.version()
    several.store("set", "third", "--connections", "3")
    assert three.version() > lost


@pytest.mark.full
def test_its_target_is_not_removed_as_if_it_were_empty(three, several):
    with three.forgotten():
        three.move(*TO_THIRD)
    for options in ((), ("--lost",)):
        assert "has 128 shards of counter" in several.refusal("remove", "third", *options)


def test_a_repeated_rollback_keeps_what_was_written_since(three, several):
    three.move(*TO_THIRD)
    with three.forgotten():
        three.move("--rollback")
    three.move("--rollback")
    three.move("--drop-source")
    assert three.add_after_restart() == {3}
    assert several.placement("counter")["second"] == "0-127"


@pytest.mark.full
def test_the_move_before_it_can_be_dropped(three, several):
    three.move(*TO_THIRD)
    with three.forgotten():
        three.move("--drop-source")
        three.move(*HALF)
    three.move("--drop-source")
    assert three.add_after_restart() == {3}
    assert several.placement("counter")["second"] == "0-127"


@pytest.mark.full
@pytest.mark.parametrize(("lost", "total"), [("second", 3), ("third", 2)])
def test_a_restored_database_gets_the_shards_that_it_had(three, several, tmp_path, lost, total):
    several.store("backup", str(tmp_path / "all.sbb"))
    with three.forgotten():
        three.move(*TO_THIRD)
    assert three.node.stop() == 0
    three.server.drop_schema(three.urls[lost])
    several.store("restore", str(tmp_path / "all.sbb"), "--database", lost)
    assert several.placement("counter")["third"] == "0-127"
    three.node.start()
    assert three.add() == {total}


@pytest.mark.parametrize("moment", ["during the move", "before it"])
def test_the_copy_is_kept_if_the_target_has_gone_back(three, several, moment):
    three.move(*TO_THIRD)
    three.empty_third()
    if moment == "during the move":
        ((ticket,),) = sql(several.second, "SELECT max(ticket) FROM shardbus.away")
        three.server.sql(f"INSERT INTO shardbus.away SELECT type, root, 1, {ticket}, true, true, 0 "
                         "FROM shardbus.types, generate_series(0, 127) root", three.urls["third"])
    for option in ("--rollback", "--rollback", "--drop-source"):
        assert "store_corrupt" in several.refusal("move", "counter", option)
    assert sql(several.second, "SELECT count(*) FROM shardbus.entities") == [[str(len(NAMES))]]


@pytest.mark.full
def test_a_move_does_not_overwrite_a_target_whose_source_has_gone_back(three, several):
    with three.forgotten():
        three.move(*TO_THIRD)
    sql(several.second, "DELETE FROM shardbus.away WHERE root >= 0")
    assert "both 'second' and 'third' serve" in several.refusal("move", "counter", *TO_THIRD)
    assert three.add() == {3}


def test_a_restore_of_first_repairs_the_loss_of_its_own_cut_over(three, several, tmp_path):
    three.move("--to", "first", "--shards", "0-127")
    three.move("--drop-source")
    with three.forgotten():
        three.move(*TO_THIRD)
    sql(several.first, "DELETE FROM shardbus.away")
    assert "both 'first' and 'third' serve" in several.refusal("move", "counter", *TO_THIRD)
    assert three.add_after_repair(tmp_path) == {3}


@pytest.mark.full
def test_a_restore_of_first_repairs_the_loss_of_a_whole_database(three, tmp_path):
    with three.forgotten():
        three.add_database("fourth")
        three.move("--to", "fourth", "--shards", "0-127")
    assert three.add_after_repair(tmp_path) == {3}


@pytest.mark.full
def test_a_backup_rescues_the_copy_of_shards_that_no_database_serves(three, several, tmp_path):
    """The target has lost its part of the move too."""
    with three.forgotten():
        three.move(*TO_THIRD)
    three.empty_third()
    assert "no database has shard" in several.refusal("move", "counter", *TO_THIRD)
    several.store("backup", str(tmp_path / "all.sbb"))
    restored = f"sqlite:{tmp_path}/restored.db"
    ctl_json("store", "restore", str(tmp_path / "all.sbb"), "--store", restored)
    assert ctl_json("state", "counter", NAMES[0], "--store", restored)["revision"] == 1
