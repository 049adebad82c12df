"""Whether a subscription that has not reached its sources still trusts the floor of epochs.

tests/compat/subscriptions_rollback_test.py repeats this with the real tool of 0.3.0."""

import contextlib
import pathlib

import msgpack
import pytest
import shardbus
from archives import archive, await_kept, await_row, kept, operate
from cluster import PATIENT, Cluster
from daemons import ctl_json
from postgres import Postgres
from rooms import Brief, Posts, post

FIXTURE = pathlib.Path(__file__).with_name("fixtures") / "custody-1.sbb"
SOURCES = 40
TRUSTED, DOUBTED = [], SOURCES * ["(expired 2)"]
Late = archive("late", "brief", after="now", to="all", on_notice="note")
Later = archive("later", "brief", after="now", to="all", on_notice="note")


@shardbus.define("brief", shards=40, snapshot_every=2, keep_events=0)
class Wide(Posts):
    pass


def in_full(*values):
    return [pytest.param(value, marks=pytest.mark.full) for value in values]


@contextlib.contextmanager
def running(url, *hosted):
    with Cluster(*PATIENT, "--store", url) as cluster:
        (node,) = cluster.start("a")
        with shardbus.Worker(node.address, list(hosted)):
            yield node
        assert node.stop() == 0


def write_trimmed_sources(url, count=SOURCES, source=Brief):
    with running(url, source) as node:
        for name in range(count):
            post(node.client.entity("brief", str(name)), 1, 2)


def subscribe(url):
    with running(url, Late) as node:
        await_row(node, "late", state="no_source")


def notices(url):
    with running(url, Brief, Late) as node:
        operate(node, "wait", "late", "brief")
        found = kept(node, "late", "all")
        assert node.log().count("subscription.start_unknown") == (1 if found else 0)
        return found


def notices_of_both(url, source=Brief):
    with running(url, source, Late, Later) as node:
        for name in ("late", "later"):
            operate(node, "wait", name, "brief")
        return kept(node, "late", "all"), kept(node, "later", "all")


def back_up_a_custody(folder):
    """The fixture was written by this."""
    url = f"sqlite:{folder}/db"
    write_trimmed_sources(url)
    subscribe(url)
    ctl_json("store", "backup", f"{folder}/new.sbb", "--store", url)
    return f"{folder}/new.sbb"


class Databases:
    def __init__(self, postgres, source=Brief, count=SOURCES):
        self.postgres = postgres
        self.first, self.second = postgres.new_database(), postgres.new_database()
        write_trimmed_sources(self.first, count, source)
        self.order("add", "second", self.without_password(self.second))

    def without_password(self, url):
        return url.replace(f":{self.postgres.password}", "")

    def order(self, *words):
        ctl_json("store", *words, "--store", self.first)

    def change_directory_as_older_tool(self, **changes):
        ((content,),) = self.postgres.sql("SELECT encode(content, 'hex') FROM shardbus.directory",
                                          self.first)
        directory = msgpack.unpackb(bytes.fromhex(content), strict_map_key=False) | changes
        del directory["older_tool_version"]
        self.postgres.sql("UPDATE shardbus.directory SET version = version + 1, content = "
                          f"decode('{msgpack.packb(directory).hex()}', 'hex')", self.first)

    def cut_over_as_older_tool(self):
        """What a move away from `second` and back leaves there."""
        self.postgres.sql("UPDATE shardbus.carried SET last_epoch = last_epoch + 2 WHERE type > 0",
                          self.second)

    def move_as_older_tool(self, *options):
        self.order("move", "brief", "--to", "second", *options)
        self.cut_over_as_older_tool()

    def allow_second(self, allowed):
        name = self.second.rpartition("/")[2]
        self.postgres.sql(f"ALTER DATABASE {name} ALLOW_CONNECTIONS {allowed}")

    def clone(self, url):
        self.postgres.sql(f"CREATE DATABASE {(name := url.rpartition('/')[2])}_2 TEMPLATE {name}")
        return url + "_2"

    def take(self, step, folder):
        if step == "detach":
            self.first, second = self.clone(self.first), self.clone(self.second)
            self.order("detach", "--lease-time", "1s", "--database",
                       f"second={self.without_password(second)}")
        elif step == "restore":
            self.order("backup", f"{folder}/all.sbb")
            self.first = self.postgres.new_database()
            self.order("restore", f"{folder}/all.sbb")
        elif step in {"restore first", "restore second"}:
            name = step.split()[1]
            self.order("backup", f"{folder}/all.sbb")
            self.postgres.drop_schema(getattr(self, name))
            self.order("restore", f"{folder}/all.sbb", "--database", name)
        elif step == "remove second":
            self.order("move", "brief", "--rollback")
            self.order("move", "brief", "--drop-source")
            self.order("remove", "second")
        elif step == "move some":
            self.order("move", "brief", "--drop-source")
            self.order("move", "brief", "--to", "first", "--shards", "1-2")


@pytest.fixture(name="databases")
def fixture_databases(postgres, monkeypatch):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    return Databases(postgres)


@pytest.mark.parametrize("fresh", [True, False], ids=["to PostgreSQL", "format 1"])
def test_a_restore_keeps_it(tmp_path, postgres, fresh):
    url = postgres.new_database() if fresh else f"sqlite:{tmp_path}/restored"
    ctl_json("store", "restore", back_up_a_custody(tmp_path) if fresh else str(FIXTURE),
             "--store", url)
    assert notices(url) == TRUSTED


def test_a_restore_that_only_copies_the_receipt_ends_it(postgres):
    url = postgres.new_database()
    ctl_json("store", "restore", str(FIXTURE), "--store", url)
    postgres.sql("UPDATE shardbus.meta SET identity = repeat('0', 32)", url)
    assert notices(url) == DOUBTED


def test_each_of_many_sources_reports_it(postgres):
    url = postgres.new_database()
    write_trimmed_sources(url, 10 * SOURCES)
    subscribe(url)
    postgres.sql("UPDATE shardbus.meta SET identity = repeat('0', 32)", url)
    assert notices(url) == 10 * DOUBTED


@pytest.mark.parametrize("step", ["nothing", "restore", "restore first", "detach"])
@pytest.mark.parametrize("older_tool", ["before", "after"])
def test_only_an_older_tool_after_the_start_ends_it(databases, tmp_path, step, older_tool):
    if older_tool == "before":
        databases.change_directory_as_older_tool()
    subscribe(databases.first)
    if older_tool == "after":
        databases.change_directory_as_older_tool()
    databases.order("move", "brief", "--to", "second")
    databases.take(step, tmp_path)
    assert notices(databases.first) == (TRUSTED if older_tool == "before" else DOUBTED)


@pytest.mark.parametrize("step", ["nothing", "restore", "restore first", "restore second",
                                  "remove second", "detach"])
@pytest.mark.parametrize("forgotten", [False, True])
def test_a_failover_ends_it_only_if_it_hides_an_older_move(databases, tmp_path, step, forgotten):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    if forgotten:
        databases.cut_over_as_older_tool()
    databases.order("accept", "--yes")
    databases.take(step, tmp_path)
    assert notices(databases.first) == (DOUBTED if forgotten else TRUSTED)


@pytest.mark.parametrize("step", ["nothing", "restore", "restore second", "move some",
                                  *in_full("detach", "restore first", "remove second")])
def test_an_older_move_before_the_start_does_not_end_it(databases, tmp_path, step):
    databases.move_as_older_tool()
    subscribe(databases.first)
    databases.order("accept", "--yes")
    databases.take(step, tmp_path)
    assert notices(databases.first) == TRUSTED


@pytest.mark.parametrize("step", ["restore", "restore second", "move some",
                                  *in_full("nothing", "remove second")])
def test_an_older_move_between_two_starts_ends_it_only_for_the_first(databases, tmp_path, step):
    """The step `restore` wrote the fixture lapses-1.sbb."""
    databases.move_as_older_tool()
    subscribe(databases.first)
    databases.cut_over_as_older_tool()
    with running(databases.first, Later):
        pass
    databases.take(step, tmp_path)
    assert notices_of_both(databases.first) == (DOUBTED, TRUSTED)


def test_an_archive_keeps_its_lapses_through_further_copies(tmp_path, postgres):
    between, last = f"sqlite:{tmp_path}/restored", postgres.new_database()
    ctl_json("store", "restore", str(FIXTURE.with_stem("lapses-1")), "--store", between)
    ctl_json("store", "backup", f"{tmp_path}/again.sbb", "--store", between)
    ctl_json("store", "restore", f"{tmp_path}/again.sbb", "--store", last)
    assert notices_of_both(between) == notices_of_both(last) == (DOUBTED, TRUSTED)


@pytest.mark.parametrize("step", ["restore", "restore second"])
def test_a_start_after_a_restore_is_trusted_whatever_the_archive_doubts(databases, tmp_path,
                                                                        tmp_path_factory, step):
    databases.move_as_older_tool()
    subscribe(databases.first)
    databases.cut_over_as_older_tool()
    databases.take(step, tmp_path)
    with running(databases.first, Later):
        pass
    databases.take("restore", tmp_path_factory.mktemp("again"))
    assert notices_of_both(databases.first) == (DOUBTED, TRUSTED)


def test_a_database_from_an_archive_without_a_receipt_ends_it_only_for_earlier_starts(databases,
                                                                                      tmp_path):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    databases.postgres.drop_schema(databases.second)
    databases.order("restore", str(FIXTURE.with_stem("older-moves-1")), "--database", "second")
    with running(databases.first, Later):
        pass
    databases.take("restore", tmp_path)
    assert notices_of_both(databases.first) == (DOUBTED, TRUSTED)


def test_a_restore_keeps_the_floor_above_a_start_that_the_source_never_reached(databases, tmp_path):
    """Another cluster in the same database may have raised the floor that far."""
    sql = databases.postgres.sql
    databases.move_as_older_tool()
    sql(f"UPDATE shardbus.history SET epoch_floor = {2 ** 50}", databases.first)
    subscribe(databases.first)
    ((lapse,),) = sql("SELECT first_epoch FROM shardbus.carried WHERE shard = -2", databases.second)
    databases.take("restore", tmp_path)
    ((floor,),) = sql("SELECT epoch_floor FROM shardbus.history", databases.first)
    assert 2 ** 50 < int(lapse) < int(floor)


def test_subscriptions_that_start_together_are_all_trusted(databases):
    many = [archive(f"late{number}", "brief", after="now", to="all", on_notice="note")
            for number in range(8)]
    databases.move_as_older_tool()
    with running(databases.first, *many):
        pass
    with running(databases.first, Brief, *many) as node:
        for number in range(8):
            operate(node, "wait", f"late{number}", "brief")
            assert kept(node, f"late{number}", "all") == TRUSTED


def test_an_older_move_of_another_type_does_not_end_it_in_an_archive(databases, tmp_path):
    with running(databases.first, archive("other", "brief")) as node:
        await_row(node, "other", state="no_source")
        kept(node, "other", "any")
    databases.order("move", "other", "--to", "second")
    subscribe(databases.first)
    databases.cut_over_as_older_tool()
    databases.take("restore", tmp_path)
    assert notices(databases.first) == TRUSTED


def test_shards_that_an_older_tool_moved_without_leases_may_get_their_first(databases):
    databases.order("move", "brief", "--to", "second")
    databases.postgres.sql("DELETE FROM shardbus.carried WHERE shard > 0; "
                           "DELETE FROM shardbus.leases WHERE shard > 0", databases.second)
    subscribe(databases.first)
    assert notices(databases.first) == TRUSTED


def test_traces_that_shards_have_left_behind_do_not_count_when_others_arrive(databases):
    sql = databases.postgres.sql
    databases.order("move", "brief", "--to", "second")
    databases.order("move", "brief", "--rollback")
    databases.order("move", "brief", "--drop-source")
    sql("UPDATE shardbus.away SET ticket = 1", databases.second)  # as an older tool leaves it
    subscribe(databases.first)
    databases.order("move", "brief", "--to", "second", "--shards", "0-1")
    assert notices(databases.first) == TRUSTED


def test_a_start_is_as_high_as_the_lapse_of_an_unfinished_move(databases):
    databases.move_as_older_tool()
    sql = databases.postgres.sql
    sql("ALTER TABLE shardbus.away ADD CONSTRAINT stays CHECK (root < 0)", databases.second)
    with pytest.raises(AssertionError, match="stays"):
        databases.order("move", "brief", "--rollback")
    sql("ALTER TABLE shardbus.away DROP CONSTRAINT stays", databases.second)
    subscribe(databases.first)
    databases.order("move", "brief", "--resume")
    assert notices(databases.first) == TRUSTED


@pytest.mark.full
def test_many_sources_and_shards_in_two_databases_tell_both_starts_apart(postgres, monkeypatch,
                                                                        tmp_path):
    monkeypatch.setenv("PGPASSWORD", postgres.password)
    databases = Databases(postgres, Wide, 10 * SOURCES)
    databases.move_as_older_tool("--shards", "0-19")
    subscribe(databases.first)
    databases.cut_over_as_older_tool()
    with running(databases.first, Later):
        pass
    databases.order("move", "brief", "--drop-source")
    databases.order("move", "brief", "--to", "second", "--shards", "10-29")
    databases.take("restore", tmp_path)
    assert notices_of_both(databases.first, Wide) == (10 * DOUBTED, TRUSTED)


def test_a_restore_from_before_the_subscription_clears_the_traces(databases, tmp_path):
    databases.move_as_older_tool()
    databases.order("backup", f"{tmp_path}/earlier.sbb")
    subscribe(databases.first)
    databases.postgres.drop_schema(databases.second)
    databases.order("restore", f"{tmp_path}/earlier.sbb", "--database", "second")
    assert notices(databases.first) == TRUSTED


def test_a_list_with_digests_of_older_moves_opens(tmp_path):
    url = f"sqlite:{tmp_path}/restored"
    ctl_json("store", "restore", str(FIXTURE.with_stem("older-moves-1")), "--store", url)
    assert notices(url) == DOUBTED


@pytest.mark.parametrize("forgotten", [False, True])
def test_a_restart_of_the_server_changes_nothing(monkeypatch, forgotten):
    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        databases = Databases(server)
        databases.order("move", "brief", "--to", "second")
        subscribe(databases.first)
        if forgotten:
            databases.cut_over_as_older_tool()
        server.stop()
        server.start()
        assert notices(databases.first) == (DOUBTED if forgotten else TRUSTED)


def test_a_database_without_the_source_may_be_down_around_a_failover(databases):
    databases.allow_second(False)
    with running(databases.first, Late):
        pass  # The node welcomes that worker only once the start is stored.
    databases.allow_second(True)
    databases.order("accept", "--yes")
    databases.allow_second(False)
    with running(databases.first, Brief) as node:
        for name in range(SOURCES):
            post(node.client.entity("brief", str(name)), 3)
    databases.allow_second(True)
    with running(databases.first, Brief, Late) as node:
        operate(node, "wait", "late", "brief")
        assert kept(node, "late", "all") == SOURCES * ["3"]


def test_a_running_node_notices_an_older_move_that_the_directory_never_shows(databases):
    databases.order("move", "brief", "--to", "second")
    with running(databases.first, Late) as node:
        await_row(node, "late", state="no_source")
        databases.cut_over_as_older_tool()
        with shardbus.Worker(node.address, [Brief]):
            await_kept(node, "late", "all", DOUBTED)


def test_a_source_waits_while_its_traces_cannot_be_read(databases):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    databases.cut_over_as_older_tool()
    sql = databases.postgres.sql
    sql("ALTER TABLE shardbus.carried RENAME last_epoch TO hidden", databases.second)
    with running(databases.first, Brief, Late) as node:
        with pytest.raises(shardbus.StoreUnavailable):
            post(node.client.entity("brief", "0"), 3)
        sql("ALTER TABLE shardbus.carried RENAME hidden TO last_epoch", databases.second)
        await_kept(node, "late", "all", DOUBTED)


def test_a_start_that_a_node_learns_under_its_lease_is_checked_too(databases):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    databases.cut_over_as_older_tool()
    damage = ("UPDATE shardbus.entities SET checksum = checksum # 1 WHERE type = "
              "(SELECT type FROM shardbus.types WHERE name = '$subscriptions')")
    databases.postgres.sql(damage, databases.first)
    with running(databases.first, Brief) as node:
        for name in range(SOURCES):
            post(node.client.entity("brief", str(name)))
        databases.postgres.sql(damage, databases.first)
        with shardbus.Worker(node.address, [Late]):
            await_kept(node, "late", "all", DOUBTED)


def test_a_cut_over_that_was_given_up_neither_leaves_a_trace_nor_hides_one(databases):
    """The source refuses to give the shards away, after the target has committed their leases."""
    sql = databases.postgres.sql
    sql("ALTER TABLE shardbus.away ADD CONSTRAINT stays CHECK (root < 0)", databases.first)
    with pytest.raises(AssertionError, match="stays"):
        databases.order("move", "brief", "--to", "second")
    sql("ALTER TABLE shardbus.away DROP CONSTRAINT stays", databases.first)
    total = "SELECT sum(last_epoch) = 0 FROM shardbus.carried"
    assert sql(total, databases.second) == [["f"]], "an older tool's equal rows would count"
    databases.order("move", "brief", "--resume")
    assert sql(total, databases.second) == [["t"]]


def test_only_the_moved_shards_get_missing_leases(databases):
    """A restore takes a lease in an added database as proof that the shard is there."""
    databases.postgres.sql("DELETE FROM shardbus.leases WHERE shard > 0", databases.first)
    databases.order("move", "brief", "--to", "second", "--shards", "0-1")
    assert databases.postgres.sql("SELECT shard FROM shardbus.leases ORDER BY shard",
                                  databases.second) == [["0"], ["1"]]


def test_shards_that_came_without_leases_are_a_trace(databases):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    databases.postgres.sql("DELETE FROM shardbus.carried", databases.second)
    assert notices(databases.first) == DOUBTED


def test_a_move_keeps_the_doubt_about_shards_that_may_get_their_first_lease_during_it(databases):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    for url in (databases.first, databases.second):
        databases.postgres.sql("DELETE FROM shardbus.carried; DELETE FROM shardbus.leases WHERE "
                               "type = (SELECT type FROM shardbus.types WHERE name = 'brief')", url)
    databases.order("move", "brief", "--rollback")
    assert notices(databases.first) == DOUBTED


def test_a_refused_lease_of_a_node_with_more_shards_is_no_trace(databases):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    databases.postgres.sql("INSERT INTO shardbus.leases (type, shard) SELECT type, 7 "
                           "FROM shardbus.types WHERE name = 'brief'", databases.second)
    assert notices(databases.first) == TRUSTED


def test_a_target_that_has_lost_the_leases_of_a_cut_over_has_no_trace(databases):
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    sql = databases.postgres.sql
    ((ticket,),) = sql("SELECT max(ticket) FROM shardbus.away", databases.first)
    sql("DELETE FROM shardbus.carried; INSERT INTO shardbus.away SELECT type, root, 0, "
        f"{ticket}, true, true, 0 FROM shardbus.types, generate_series(0, 3) root "
        "WHERE name = 'brief'", databases.second)
    assert notices(databases.first) == TRUSTED


def test_a_trace_that_shards_have_left_behind_counts_while_their_leases_may_run(databases):
    """A node that has not followed them yet asks that database."""
    databases.order("move", "brief", "--to", "second")
    subscribe(databases.first)
    databases.take("move some", None)
    databases.postgres.sql(f"UPDATE shardbus.away SET ticket = 1, quiet_ms = {2 ** 60}",
                           databases.second)
    assert set(notices(databases.first)) == set(DOUBTED)


@pytest.mark.parametrize("lost", ["first", "second"])
def test_moves_after_the_restore_of_one_database_leave_no_trace(databases, tmp_path, lost):
    databases.order("move", "brief", "--to", "second", "--shards", "0-1")
    subscribe(databases.first)
    databases.take(f"restore {lost}", tmp_path)
    databases.order("move", "brief", "--drop-source")
    databases.order("move", "brief", "--to", "second")
    databases.order("move", "brief", "--rollback")
    assert notices(databases.first) == TRUSTED


@pytest.mark.parametrize("rolls_back", [False, True])
def test_a_restore_of_first_finds_all_sources_after_a_partial_move(databases, tmp_path, rolls_back):
    databases.order("move", "brief", "--to", "second", "--shards", "0-1")
    subscribe(databases.first)
    if rolls_back:
        databases.order("move", "brief", "--rollback")
    databases.take("restore first", tmp_path)
    assert notices(databases.first) == TRUSTED
    with running(databases.first, Brief) as node:
        for name in range(SOURCES):
            assert post(node.client.entity("brief", str(name))) == 2


def test_a_detached_clone_keeps_it(postgres):
    url = postgres.new_database()
    write_trimmed_sources(url)
    subscribe(url)
    ctl_json("store", "detach", "--lease-time", "1s", "--store", url)
    assert notices(url) == TRUSTED


def test_a_running_node_does_without_a_directory_that_is_too_new(databases):
    with running(databases.first, Brief) as node:
        databases.postgres.sql("UPDATE shardbus.directory SET version = version + 1, content = "
                               f"decode('{msgpack.packb({'format': 99}).hex()}', 'hex')",
                               databases.first)
        with shardbus.Worker(node.address, [Late]):
            post(node.client.entity("brief", "0"), 3)
            await_kept(node, "late", "all", [3])


def test_the_target_of_an_unfinished_move_gets_the_floor(databases):
    move = {"phase": 0, "to": 1, "from": {0: 0}}
    databases.change_directory_as_older_tool(types={"brief": 4 * [0]}, moves={"brief": move})
    subscribe(databases.first)
    floors = [databases.postgres.sql("SELECT epoch_floor FROM shardbus.history", url)
              for url in (databases.first, databases.second)]
    assert floors == 2 * [[["1"]]]
