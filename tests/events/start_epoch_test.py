"""The floor of epochs, which tells the writes before a subscription's start from later ones."""

import contextlib

import msgpack
import pytest
import shardbus
from archives import archive, kept, operate, remove
from cluster import PATIENT, Cluster
from daemons import ctl_json
from postgres import Postgres
from rooms import TIMEOUT, Brief, post
from waiting import wait_until


def late(after="now"):
    return archive("late", "brief", after=after, to="all", on_notice="note")


class Databases:
    def __init__(self, postgres, node, first):
        self.postgres, self.node, self.urls = postgres, node, {"first": first}

    def sql(self, name, text):
        return self.postgres.sql(text, self.urls[name])

    def order(self, *words):
        wait_until(lambda: self.node.ctl("store", *words, "--store", self.urls["first"])
                   .returncode == 0, f"store {words} succeeds", TIMEOUT)

    def add(self, name, url=None):
        self.urls[name] = url or self.postgres.new_database()
        self.order("add", name, self.urls[name].replace(f":{self.postgres.password}", ""))
        self.node.daemon.wait_for_line(f"database={name}")

    def floor(self, name):
        ((found,),) = self.sql(name, "SELECT epoch_floor FROM shardbus.history")
        return int(found)

    def stored(self):
        ((state,),) = self.sql("first", "SELECT encode(state, 'hex') FROM shardbus.entities "
                                        "JOIN shardbus.types USING (type) "
                                        "WHERE name = '$subscriptions'")
        (fields,), *_ = msgpack.unpackb(bytes.fromhex(state), strict_map_key=False)
        return {"after": [0, "oldest", "now"][fields[3]], "start": fields[16]}

    def serve(self, *texts):
        """Each call leases the source's shards again."""
        self.node.restart(kill=False)
        with shardbus.Worker(self.node.address, [Brief]):
            for name in "abcdefgh":
                post(self.node.client.entity("brief", name), *texts)

    def subscribe(self, after):
        self.serve(1, 2)
        with shardbus.Worker(self.node.address, [Brief, late(after)]):
            operate(self.node, "wait", "late", "brief")
            operate(self.node, "pause", "late", "brief")
        self.node.restart(kill=False)

    @contextlib.contextmanager
    def stuck_floor(self):
        self.sql("first", "ALTER TABLE shardbus.history ADD CONSTRAINT stuck CHECK (false) "
                          "NOT VALID")
        yield
        self.sql("first", "ALTER TABLE shardbus.history DROP CONSTRAINT stuck")


@pytest.fixture(name="databases")
def fixture_databases(postgres, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    first = postgres.new_database()
    with Cluster(*PATIENT, "--store", first) as cluster:
        yield Databases(postgres, *cluster.start("a"), first)


def test_all_databases_of_the_source_get_its_highest_epoch_and_moves_carry_that(databases):
    databases.serve(1)
    databases.add("second")
    databases.order("move", "brief", "--to", "second")
    databases.serve(2)
    ((highest,),) = databases.sql("second", "SELECT max(epoch) FROM shardbus.leases")
    shardbus.Worker(databases.node.address, [late()]).start(TIMEOUT).stop()
    databases.add("third")
    databases.order("move", "brief", "--drop-source")
    databases.order("move", "brief", "--to", "third")
    assert [databases.floor(name) for name in databases.urls] == 3 * [int(highest)]


@pytest.mark.parametrize("fault", ["stop", "pause"])
def test_databases_without_the_source_may_be_down(databases, monkeypatch, tmp_path, fault):
    with Postgres() as other:
        passwords = tmp_path / "passwords"
        passwords.write_text(f"*:{other.port}:*:*:{other.password}\n"
                             f"*:*:*:*:{databases.postgres.password}\n")
        passwords.chmod(0o600)
        monkeypatch.delenv("PGPASSWORD")
        monkeypatch.setenv("PGPASSFILE", str(passwords))
        databases.serve(1)
        for name in ("second", "third"):
            databases.add(name, other.new_database().replace(f":{other.password}", ""))
        getattr(other, fault)()
        shardbus.Worker(databases.node.address, [late()]).start(TIMEOUT).stop()
        assert databases.floor("first") > 0


def test_a_move_carries_the_floor_of_a_new_timeline(databases):
    databases.serve(1)
    databases.add("second")
    assert databases.node.stop() == 0
    ctl_json("store", "accept", "--yes", "--store", databases.urls["first"])
    ctl_json("store", "move", "brief", "--to", "second", "--store", databases.urls["first"])
    ((accepted,),) = databases.sql("first", "SELECT accepted_s FROM shardbus.history")
    assert databases.floor("second") >= 1000 * int(accepted) > 0


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_a_worker_that_leaves_after_0_starts_only_once_a_start_is_stored(databases, after):
    databases.subscribe(0)
    with databases.stuck_floor(), pytest.raises(shardbus.NotReady, match="has not begun"):
        shardbus.Worker(databases.node.address, [late(after)]).start().stop()
    assert databases.stored() == {"after": 0, "start": None}
    with shardbus.Worker(databases.node.address, [late(after)]):
        assert databases.stored()["start"] == databases.floor("first") > 0


def test_a_removal_just_after_a_change_of_after_hides_no_loss(databases):
    node = databases.node
    databases.subscribe("oldest")
    start = databases.stored()["start"]
    with databases.stuck_floor():
        with shardbus.Worker(node.address, [late()]):
            wait_until(lambda: databases.stored()["after"] == "now", "it is changed", TIMEOUT)
        assert databases.stored()["start"] == start
        remove(node)
        databases.serve(3, 4)
    with shardbus.Worker(node.address, [Brief, late()]):
        operate(node, "wait", "late", "brief")
        assert kept(node, "late", "all") == 8 * ["(expired 4)"]
