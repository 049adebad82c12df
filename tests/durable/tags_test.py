"""Tags and pool sizes of databases, and types that are confined to tags."""

import pathlib

import msgpack
from counter_load import HALF, ONE, ask_all, ids
from daemons import SOURCE, ctl
from several import sql, without_password
from waiting import wait_until


def stored_format(several):
    [[content]] = sql(several.first, "SELECT encode(content, 'hex') FROM shardbus.directory")
    return msgpack.unpackb(bytes.fromhex(content), strict_map_key=False)["format"]


def test_a_confined_type_stays_within_its_tags(start, several, tmp_path):
    with start(1) as cluster:
        cluster[1].add("a")
    several.add()
    europe = ("--tag", "region=eu")
    assert "database 'first'" in several.refusal("confine", "counter", *europe)
    assert "no durable type" in several.refusal("confine", "conuter", *europe)
    for wrong, cause in [("--tag=eu", "no value"), ("--tag=a=';", "part of a tag"),
                         ("--tag=a=1,a=2", "repeats"), ("--untag=a", "no tag"),
                         ("--connections=2", "3 to 64")]:
        assert cause in several.refusal("set", "first", wrong)
    assert stored_format(several) == 1
    several.store("set", "first", *europe)
    several.store("confine", "counter", *europe)
    before = several.store("databases")
    several.store("confine", "counter", *europe)
    assert "without having region=eu" in several.refusal("move", "counter", *HALF)
    assert (several.store("databases"), stored_format(several)) == (before, 3)

    several.store("set", "second", *europe)
    several.store("add", "second", without_password(several.second) + "?connect_timeout=60")
    several.store("move", "counter", "--to", "second")
    assert "--drop-source" in several.refusal("set", "first", "--tag", "region=us")
    several.store("backup", tmp_path / "all.sbb")
    merged = ctl("store", "restore", tmp_path / "all.sbb", "--store", f"sqlite:{tmp_path}/one.db")
    assert merged.returncode == 0 and "`store confine`" in merged.stderr
    several.first.clear()
    several.store("restore", tmp_path / "all.sbb", "--database", "first")
    assert several.store("databases")["confined"] == before["confined"] != []
    several.store("confine", "counter", "--anywhere")
    for name in ("first", "second"):
        several.store("set", name, "--untag", "region")
    assert stored_format(several) == 1


def test_a_running_node_follows_the_pool_size(start, several):
    def threads():
        tasks = pathlib.Path(f"/proc/{node.daemon.process.pid}/task")
        try:
            return [path.read_text() for path in tasks.glob("*/comm")].count("sb-store\n")
        except OSError:  # a thread has just ended
            return threads()

    node, names = start(1)[1], ids(50, True)
    ask_all(node, names, "add", ONE)
    before = threads()
    several.store("set", "first", "--connections", "9")
    wait_until(lambda: threads() == before + 5, "the pool grows")
    several.store("set", "first", "--connections", "3")
    assert set(ask_all(node, names, "add", ONE).values()) == {2}


def test_a_whole_restore_keeps_tags_and_confinement(start, several, tmp_path):
    node, europe = start(1).first, ("--tag", "region=eu")
    node.add("ann")
    several.add()
    several.store("set", "first", "--tag", "region=us", "--connections", "5")
    several.store("set", "second", *europe)
    several.store("move", "counter", "--to", "second")
    several.store("move", "counter", "--drop-source")
    several.store("confine", "counter", *europe)
    before = several.store("databases")
    assert several.store("backup", tmp_path / "all.sbb")["format"] == 3
    assert node.stop() == 0
    for archive in (tmp_path / "all.sbb", SOURCE / "tests/durable/fixtures/backup-v3.sbb"):
        several.first.clear()
        several.second.clear()
        warning = several.store("restore", archive)["warning"]
        assert "lacks its tags" in warning and "store set second --tag region=eu" in warning
        after = several.store("databases")
        assert after["confined"] == before["confined"] != []
        for field in ("tags", "connections"):
            assert after["databases"][0][field] == before["databases"][0][field]
    several.add()
    assert "without having region=eu" in several.refusal("move", "counter", "--to", "second")
    several.store("set", "second", *europe)
    several.store("move", "counter", "--to", "second")
    several.store("move", "counter", "--drop-source")
    assert "without having region=eu" in several.refusal("move", "counter", "--to", "first")
    assert node.start().add("ann") == 2
