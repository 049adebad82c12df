"""Subscriptions through a rollback to 0.3.0, whose brokers write events without marking them."""

import contextlib
import dataclasses
import os
import re
import subprocess

import msgpack
import pytest
import released
import shardbus
from daemons import BIN
from mixed_cluster import Mixed
from postgres import program as postgres_program
from waiting import wait_until


@shardbus.define("revisions", shards=2)
class Revisions:
    state: list[int]

    @shardbus.subscribes("counter")
    def record(self, item):
        self.state.append(item.revision)

    @shardbus.read_only
    def get(self):
        return self.state


def subscriber(after, **options):
    @shardbus.define("recent", shards=2)
    class Recent(Revisions):
        @shardbus.subscribes("counter", after=after, **options)
        def record(self, item):
            self.state.append(item.revision)

    return Recent


def add(node, ids):
    for entity in ids:
        node.ask("counter", entity, "add", {"amount": 1})


def received(node, ids):
    with shardbus.Worker(node.address, [Revisions]):
        node.ctl_json("subscriptions", "wait", "revisions", "counter")
        found = [node.client.entity("revisions", entity).ask("get") for entity in ids]
        wait_until(lambda: node.admin("subscriptions")[0]["sources"] == 0, "no mark is left")
    return found


@pytest.mark.parametrize("rolling", [False, True])
def test_the_next_upgrade_delivers_what_was_written_in_between(new_database, rolling):
    def replace(node, name):
        assert rolling or node.stop() == 0
        successor = cluster.add(name)
        cluster.wait_settled()
        assert not rolling or node.stop() == 0
        cluster.wait_settled()
        return successor

    with Mixed("--store", new_database(), "--builtin-persistence", "events") as cluster:
        node = cluster.add("new")
        add(node, "ab")
        assert received(node, "ab") == [[1], [1]]
        node = replace(node, "old")
        add(node, "bc")
        assert received(replace(node, "newer"), "abc") == [[1], [1, 2], [1]]


def test_a_new_subscription_from_now_waits_for_the_end_of_an_upgrade(new_database):
    with Mixed("--store", new_database(), "--builtin-persistence", "events") as cluster:
        old, new = cluster.add("old"), cluster.add("new")
        cluster.wait_settled()
        with pytest.raises(shardbus.NotReady, match="finish the upgrade first"):
            cluster.worker(new, [subscriber("now")])
        cluster.worker(new, [Revisions])
        add(old, "a")
        assert old.stop() == 0
        cluster.wait_settled()
        cluster.worker(new, [subscriber("now")])
        add(new, "a")
        for name, revisions in (("revisions", [1, 2]), ("recent", [2])):
            new.ctl_json("subscriptions", "wait", name, "counter")
            assert new.client.entity(name, "a").ask("get") == revisions


def test_events_that_were_trimmed_in_between_are_no_silent_gap(new_database):
    with Mixed("--store", new_database(), "--builtin-persistence", "events",
               "--builtin-snapshot-every", "2", "--builtin-keep-events", "1") as cluster:
        node = cluster.add("new")
        add(node, "a")
        assert received(node, "a") == [[1]]
        for successor in ("old", "newer"):
            add(node, "aaaa")
            assert node.stop() == 0
            node = cluster.add(successor)
        add(node, "aaaa")
        cluster.worker(node, [Revisions])
        wait_until(lambda: (row := node.admin("subscriptions")[0])["parked"] == row["sources"])
        assert node.client.entity("revisions", "a").ask("get") == [1]
        assert "history_expired" in node.ctl("subscriptions").stdout


def trimming(store):
    return Mixed("--store", store, "--builtin-persistence", "events",
                 "--builtin-snapshot-every", "2", "--builtin-keep-events", "0")


def expired(node):
    """The first missing revision of each source that has lost events."""

    def parked():
        (row,) = node.ctl_json("subscriptions")["subscriptions"]
        is_over = row["state"] == "running" and row["parked"] == row["sources"]
        return is_over and [{one["id"]: one["revision"] for one in row["failures"]
                             if one["notice"] == "expired"}]

    wait_until(lambda: node.admin("confirm_subscription",
                                  {"receiver": "recent", "source": "counter"}))
    return wait_until(parked, "all sources are checked")[0]


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_events_that_were_trimmed_before_a_first_delivery_are_no_silent_gap(new_database, after):
    """`waiting` has a mark when 0.3.0 takes over, `idle` has none, and `born` does not exist."""
    with trimming(new_database()) as cluster:
        node = cluster.add("new")
        add(node, 4 * ["idle", "waiting", "untouched"])
        with shardbus.Worker(node.address, [subscriber(after)]):
            assert expired(node) == {}
        wait_until(lambda: node.admin("subscriptions")[0]["state"] == "no_receiver")
        add(node, ["waiting"])
        assert node.stop() == 0
        node = cluster.add("old")
        add(node, 4 * ["idle", "waiting", "born"])
        assert node.stop() == 0
        node = cluster.add("newer")
        add(node, ["untouched"])
        cluster.worker(node, [subscriber(after)])
        assert expired(node) == {"idle": 5, "waiting": 5, "born": 1}
        assert node.client.entity("recent", "untouched").ask("get") == [5]
        node.ctl_json("subscriptions", "skip", "--notice", "expired", "recent", "counter", "idle",
                      "5")
        add(node, ["idle"])
        wait_until(lambda: node.client.entity("recent", "idle").ask("get") == [9])


@pytest.mark.parametrize("after", ["now", "oldest"])
@pytest.mark.parametrize("rolling", [False, True])
def test_a_rollback_before_the_first_sweep_is_no_silent_gap(new_database, after, rolling):
    """The source has no host when the subscription begins, so nothing has looked at its ids."""
    with trimming(new_database()) as cluster:
        node = cluster.add("first")
        add(node, 4 * ["written", "untouched"])
        assert node.stop() == 0
        node = cluster.add("new", "--builtin-types=false")
        with shardbus.Worker(node.address, [subscriber(after)]):
            wait_until(lambda: node.admin("subscriptions")[0]["state"] == "no_source")
        assert rolling or node.stop() == 0
        old = cluster.add("old")
        wait_until(lambda: old.ctl("ask", "counter", "other", "get").returncode == 0)
        add(old, 4 * ["written", "born"])
        assert not rolling or node.stop() == 0
        assert old.stop() == 0
        node = cluster.add("newer")
        add(node, ["untouched", "written"])
        cluster.worker(node, [subscriber(after)])
        assert expired(node) == {"written": 1, "born": 1}
        assert node.client.entity("recent", "untouched").ask("get") == [5]


@dataclasses.dataclass
class Added:
    amount: int


def counter_with(shards):
    @shardbus.define("counter", shards=shards, snapshot_every=2, keep_events=0)
    class Counter:
        state: int

        def __init__(self, ctx):
            self.ctx, self.state = ctx, 0

        def apply(self, event: Added):
            self.state += event.amount

        def add(self, amount: int):
            self.ctx.emit(Added(amount))

    return Counter


@contextlib.contextmanager
def running(cluster, name, hosted):
    node = cluster.add(name)
    with shardbus.Worker(node.address, hosted):
        yield node
    assert node.stop() == 0


def write_with_uneven_epochs(url, sources):
    """The first of four shards has a higher epoch than the others, and has written all sources."""
    with Mixed("--store", url, "--builtin-types=false") as cluster:
        for _ in range(4):
            with running(cluster, "new", [counter_with(1)]) as node:
                add(node, sources)
        with running(cluster, "new", [counter_with(4)]) as node:
            add(node, "abcdefgh")


def begin_without_source(url):
    with (Mixed("--store", url, "--builtin-types=false") as cluster,
          running(cluster, "new", [subscriber("now")]) as node):
        wait_until(lambda: node.admin("subscriptions")[0]["state"] == "no_source")


def begin_with_uneven_epochs(url, sources):
    write_with_uneven_epochs(url, sources)
    begin_without_source(url)


def write_with_old_node(url, shards, sources):
    with (Mixed("--store", url, "--builtin-types=false") as cluster,
          running(cluster, "old", [counter_with(shards)]) as node):
        add(node, 2 * sources)


def expired_after_upgrade(url):
    with (Mixed("--store", url, "--builtin-types=false") as cluster,
          running(cluster, "new", [counter_with(4), subscriber("now")]) as node):
        return expired(node)


@pytest.mark.parametrize("store", ["sqlite", "postgresql"])
@pytest.mark.parametrize("shards", [4, 8], ids=["same shards", "new shards"])
def test_a_rollback_before_the_first_sweep_is_noticed_whatever_the_epochs(new_database, tmp_path,
                                                                          store, shards):
    untouched, written, born = ([f"{kind} {n}" for n in range(8)] for kind in "uwb")
    url = new_database() if store == "postgresql" else f"sqlite:{tmp_path}/db"
    begin_with_uneven_epochs(url, untouched + written)
    write_with_old_node(url, shards, written + born)
    assert expired_after_upgrade(url) == dict.fromkeys(written + born, 1)


def order(tool, url, *words):
    release = "0.3.0" if tool == "old" else tool
    program = BIN / "shardbusctl" if tool == "new" else released.shardbusctl(release)
    subprocess.run([program, "store", *words, "--store", url], check=True)


@pytest.mark.parametrize("store", ["sqlite", "postgresql"])
@pytest.mark.parametrize("tools", ["new new", "new old", "old old"])
def test_a_restore_by_the_older_tool_hides_no_loss(new_database, tmp_path, store, tools):
    """Only the new tool keeps the floor of epochs, which tells the untouched sources apart."""

    def copy(backer, restorer, url, name):
        target = new_database() if store == "postgresql" else f"sqlite:{tmp_path}/{name}"
        order(backer, url, "backup", tmp_path / f"{name}.sbb")
        order(restorer, target, "restore", tmp_path / f"{name}.sbb")
        return target

    untouched, written = ([f"{kind} {n}" for n in range(8)] for kind in "uw")
    url = new_database() if store == "postgresql" else f"sqlite:{tmp_path}/db"
    begin_with_uneven_epochs(url, untouched + written)
    url = copy(*tools.split(), url, "second")
    write_with_old_node(url, 8, written)
    url = copy("new", "new", url, "third")
    reported = written + untouched if "old" in tools else written
    assert expired_after_upgrade(url) == dict.fromkeys(reported, 1)


@pytest.mark.parametrize("tool", ["new", "old"])
def test_a_move_by_the_older_tool_hides_no_loss(new_database, tool):
    untouched, written = ([f"{kind} {n}" for n in range(8)] for kind in "uw")
    url = new_database()
    begin_with_uneven_epochs(url, untouched + written)
    order(tool, url, "add", "second", new_database())
    order(tool, url, "move", "counter", "--to", "second")
    write_with_old_node(url, 4, written)
    order("new", url, "move", "counter", "--rollback")
    reported = written + untouched if tool == "old" else written
    assert expired_after_upgrade(url) == dict.fromkeys(reported, 1)


def sql(url, text):
    subprocess.run([postgres_program("psql"), "-Xq", "-vON_ERROR_STOP=1", "-c", text, url],
                   check=True)


UNTOUCHED, WRITTEN = ([f"{kind} {n}" for n in range(8)] for kind in "uw")


def begin_in_second_database(new_database):
    url = new_database()
    write_with_uneven_epochs(url, UNTOUCHED + WRITTEN)
    order("new", url, "add", "second", new_database())
    order("new", url, "move", "counter", "--to", "second")
    order("new", url, "move", "counter", "--drop-source")
    begin_without_source(url)
    return url


@contextlib.contextmanager
def forgotten_by_first_database(url):
    sql(url, "CREATE TABLE replicated AS TABLE shardbus.directory")
    yield
    sql(url, "DELETE FROM shardbus.directory; INSERT INTO shardbus.directory TABLE replicated")
    order("new", url, "accept", "--yes")


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
def test_a_failover_that_forgets_such_a_move_hides_no_loss(new_database, release):
    url = begin_in_second_database(new_database)
    order("new", url, "add", "third", new_database())
    with forgotten_by_first_database(url):
        order(release, url, "move", "counter", "--to", "third")
    write_with_old_node(url, 4, WRITTEN)
    assert expired_after_upgrade(url) == dict.fromkeys(WRITTEN + UNTOUCHED, 1)


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
@pytest.mark.parametrize("then", ["nothing", "restore", "removal"])
def test_a_failover_that_forgets_a_whole_database_hides_no_loss(new_database, tmp_path, release,
                                                                then):
    url = begin_in_second_database(new_database)
    with forgotten_by_first_database(url):
        order(release, url, "add", "third", new_database())
        order(release, url, "move", "counter", "--to", "third")
        write_with_old_node(url, 4, WRITTEN)
        order(release, url, "move", "counter", "--rollback")
    if then == "restore":
        order("new", url, "backup", tmp_path / "all.sbb")
        order("new", url := new_database(), "restore", tmp_path / "all.sbb")
    elif then == "removal":
        order("new", url, "move", "counter", "--to", "first")
        order("new", url, "move", "counter", "--drop-source")
        order("new", url, "remove", "second")
    assert expired_after_upgrade(url) == dict.fromkeys(WRITTEN + UNTOUCHED, 1)


@pytest.mark.parametrize("tool", ["new", "old"])
def test_a_forgotten_move_of_shards_that_were_never_leased_hides_no_loss(new_database, tool):
    url = new_database()
    with Mixed("--store", url, "--builtin-types=false") as cluster:
        for _ in range(4):
            with running(cluster, "new", [counter_with(4)]) as node:
                add(node, "a")
    leased = shardbus.shard_of(b"a", 4)
    for table in ("leases", "epochs"):  # as if the node had stopped before it took the others
        sql(url, f"DELETE FROM shardbus.{table} WHERE shard <> {leased} AND type IN "
                 "(SELECT type FROM shardbus.types WHERE name = 'counter')")
    for name in ("second", "third"):
        order("new", url, "add", name, new_database())
    order(tool, url, "move", "counter", "--to", "second")
    order(tool, url, "move", "counter", "--drop-source")
    begin_without_source(url)
    with forgotten_by_first_database(url):
        others = ",".join(str(one) for one in range(4) if one != leased)
        order("old", url, "move", "counter", "--to", "third", "--shards", others)
    write_with_old_node(url, 4, WRITTEN)
    # Whether `a` is doubted too depends on which database the node has asked by then.
    assert expired_after_upgrade(url).keys() - {"a"} == set(WRITTEN)


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
@pytest.mark.parametrize("then", ["move", "restore"])
def test_a_move_by_an_older_tool_before_the_start_costs_no_false_notice(new_database, tmp_path,
                                                                        release, then):
    url = new_database()
    write_with_uneven_epochs(url, UNTOUCHED + WRITTEN)
    order(release, url, "add", "second", new_database())
    order(release, url, "move", "counter", "--to", "second")
    begin_without_source(url)
    if then == "move":
        order("new", url, "move", "counter", "--rollback")
    else:
        order("new", url, "backup", tmp_path / "all.sbb")
        order("new", url := new_database(), "restore", tmp_path / "all.sbb")
    write_with_old_node(url, 4, WRITTEN)
    assert expired_after_upgrade(url) == dict.fromkeys(WRITTEN, 1)


def test_a_later_move_hides_no_loss_of_a_forgotten_move(new_database):
    url = begin_in_second_database(new_database)
    order("new", url, "add", "third", new_database())
    with forgotten_by_first_database(url):
        order("old", url, "move", "counter", "--to", "third")
    write_with_old_node(url, 4, WRITTEN)
    for target in ("third", "first"):
        order("new", url, "move", "counter", "--to", target)
        order("new", url, "move", "counter", "--drop-source")
    assert expired_after_upgrade(url) == dict.fromkeys(WRITTEN + UNTOUCHED, 1)


def test_a_node_that_cannot_reach_the_first_database_hides_no_loss(new_database):
    url = begin_in_second_database(new_database)
    sql(url, f"CREATE ROLE remote SUPERUSER LOGIN PASSWORD '{os.environ['PGPASSWORD']}'")
    with Mixed("--builtin-types=false") as cluster:
        new = cluster.add("new", "--store", re.sub("//[^@]*@", "//remote@", url))
        new.ctl_json("subscriptions", "pause", "recent", "counter")
        sql(url, "ALTER ROLE remote NOLOGIN; SELECT pg_terminate_backend(pid) "
                 "FROM pg_stat_activity WHERE usename = 'remote'")
        order("old", url, "add", "third", new_database())
        order("old", url, "move", "counter", "--to", "third")
        old = cluster.add("old", "--store", url)
        cluster.wait_settled()
        with shardbus.Worker(old.address, [counter_with(4)]):
            add(old, 2 * WRITTEN)
        order("old", url, "move", "counter", "--rollback")
        assert old.stop() == 0
        cluster.worker(new, [counter_with(4)])
        add(new, WRITTEN)
        sql(url, "ALTER ROLE remote LOGIN")
        wait_until(lambda: new.ctl("subscriptions").returncode == 0, "all databases answer")
        new.ctl_json("subscriptions", "resume", "recent", "counter")
        cluster.worker(new, [subscriber("now")])
        assert expired(new) == dict.fromkeys(WRITTEN + UNTOUCHED, 1)


def test_new_receivers_that_come_during_an_upgrade_are_owed_no_trimmed_events(new_database):
    with trimming(new_database()) as cluster:
        node = cluster.add("new")
        add(node, "aaaa")
        with shardbus.Worker(node.address, [subscriber("now")]):
            node.ctl_json("subscriptions", "wait", "recent", "counter")
        wait_until(lambda: node.admin("subscriptions")[0]["state"] == "no_receiver")
        old = cluster.add("old")
        cluster.wait_settled()
        cluster.worker(node, [subscriber("now", to="all")])
        node.ctl_json("subscriptions", "recheck", "recent", "counter")
        assert old.stop() == 0
        cluster.wait_settled()
        node.ctl_json("subscriptions", "wait", "recent", "counter")


@pytest.mark.parametrize("after", ["now", "oldest"])
def test_a_change_from_after_0_waits_for_the_end_of_an_upgrade(new_database, after):
    with trimming(new_database()) as cluster:
        node = cluster.add("new")
        add(node, "aaaa")
        with shardbus.Worker(node.address, [subscriber(0)]):
            assert expired(node) == {"a": 1}
        old = cluster.add("old")
        cluster.wait_settled()
        with pytest.raises(shardbus.NotReady, match="finish the upgrade first"):
            cluster.worker(node, [subscriber(after)])
        assert old.stop() == 0
        cluster.wait_settled()
        cluster.worker(node, [subscriber(after)])
        wait_until(lambda: expired(node) == {}, "the trimmed history is accepted")


@pytest.mark.parametrize(("before", "after"), [("now", "oldest"), ("oldest", "now")])
def test_a_change_of_after_beside_an_older_member_is_no_silent_gap(new_database, before, after):
    with trimming(new_database()) as cluster:
        node = cluster.add("new")
        add(node, 4 * ["written", "untouched"])
        with shardbus.Worker(node.address, [subscriber(before)]):
            assert expired(node) == {}
        old = cluster.add("old")
        cluster.wait_settled()
        with shardbus.Worker(node.address, [subscriber(after)]):
            wait_until(lambda: node.ctl_json("subscriptions")["subscriptions"][0]["after"] == after)
        assert node.stop() == 0
        cluster.wait_settled()
        add(old, 4 * ["written", "born"])
        assert old.stop() == 0
        node = cluster.add("newer")
        cluster.worker(node, [subscriber(after)])
        assert expired(node) == {"written": 5, "born": 1}


def test_the_cursor_of_a_follower_without_an_event_outlasts_a_rollback(new_database):
    def page(after):
        query = ["counter", "$history", msgpack.packb({"after": after}), None]
        return msgpack.unpackb(node.client.entity("$watch", "a").ask("next", query)[1])

    with trimming(new_database()) as cluster:
        node = cluster.add("new")
        add(node, "aa")
        cursor, events = page("now")
        assert events == [] and cursor.startswith("2-0-")
        assert node.stop() == 0
        node = cluster.add("old")
        add(node, "a")
        assert node.stop() == 0
        node = cluster.add("newer")
        assert [revision for revision, *_ in page(cursor)[1]] == [3]
