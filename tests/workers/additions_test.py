"""A release that only adds things is deployed and rolled back, and nothing is lost."""

import itertools
import pathlib
import sys
import time

import pytest
import shardbus
from deployment import DURABLE, SHAPES, SHARDS, TIMEOUT, cases, ids
from fleet import stop
from waiting import wait_until

PURSES = ids(40, "purse")
STYLES = ("define", "host")


class Site:
    """Starts each worker of purses.py at the next node."""

    def __init__(self, nodes, style, persistence="state"):
        self.nodes, self.turns = nodes, itertools.count()
        self.declaration = (style, persistence if nodes.durable else "none")

    def launch(self, release):
        node = self.nodes.alive[next(self.turns) % len(self.nodes.alive)]
        return self.nodes.spawn(sys.executable, pathlib.Path(__file__).with_name("purses.py"),
                                node.address, str(SHARDS), release, *self.declaration, ready=False,
                                name="worker", cwd=self.nodes.folder)

    def join(self, release):
        worker = self.launch(release)
        worker.wait_for_log("serving purse")
        self.nodes.wait(types=["purse"])
        self.purse("first").ask("get", None, TIMEOUT)
        return worker

    def alone(self, worker):
        self.nodes.wait_even("purse", [worker], SHARDS)

    def replace(self, worker, release):
        successor = self.join(release)
        stop(worker)
        self.alone(successor)
        return successor

    def purse(self, name, client=None):
        return (client or self.nodes.alive[-1].client).entity("purse", name)

    def each(self, method, payload=None):
        asks = [self.purse(one).ask_future(method, payload, TIMEOUT) for one in PURSES]
        return [ask.result() for ask in asks]

    def read(self, key):
        return {reply[key] for reply in self.each("get")}

    def needs(self):
        return {(row["needs"], row["release"]) for row in self.nodes.waiting()}


def rolled_back(site):
    """Returns the worker of the first release, after the next one has added 1 to each purse."""
    canary = site.replace(site.join("first"), "next")
    site.each("add", 1)
    return site.replace(canary, "first")


@cases(("one-durable", "host", "state"), shape=DURABLE, style=STYLES,
       persistence=("state", "events"))
def test_an_added_field_survives_a_rollback_and_a_restart(deploy, style, persistence):
    site = Site(deploy(), style, persistence)
    old = rolled_back(site)
    assert set(site.each("add", 1)) == {2}
    stop(old)
    for node in site.nodes:
        node.restart()
    old = site.join("first")
    assert set(site.each("add", 1)) == {3}
    site.replace(old, "next")
    assert site.read("total") == {3}
    assert site.read("payments") == {3 if persistence == "events" else 1}
    if persistence == "state":
        assert len(list(site.nodes.client.query("purse", {"payments": 1}))) == len(PURSES)


@cases("one-durable", shape=DURABLE)
def test_views_get_an_added_field_after_each_rollout(deploy):
    site = Site(deploy(), "define", "events")
    worker, purses = site.join("first"), [site.purse(one) for one in ids(250, "viewed")]

    def notices():
        return site.nodes.ctl("releases", "purse").stdout

    def viewed(payments):
        return len(list(site.nodes.client.query("purse", {"payments": payments})))

    for counted in range(3):  # the first payment precedes the field
        for ask in [purse.ask_future("add", 1, TIMEOUT) for purse in purses]:
            ask.result()
        canary = site.join("next")
        wait_until(lambda: "miss fields in the views of release 1" in notices())
        assert "release 1 stores no snapshots" in notices() and viewed(counted) == 0
        stop(worker)
        if counted == 2:
            for node in site.nodes:
                node.restart()
            site.alone(canary)
        wait_until(lambda: "NOTE" not in notices(), "the backfill has ended")
        assert viewed(counted) == len(purses)
        worker = site.replace(canary, "first")


@cases("one-durable", shape=("one-durable",))
def test_a_backfill_passes_an_entity_that_fails_and_returns_to_it(deploy):
    site = Site(deploy(), "define", "events")
    old, fault = site.join("first"), site.nodes.folder / f"unviewable-{PURSES[0]}"
    site.each("add", 1)
    fault.touch()
    site.replace(old, "next")
    wait_until(lambda: "view.backfill_failed" in site.nodes.log())
    assert len(list(site.nodes.client.query("purse", {"payments": 0}))) == len(PURSES) - 1
    assert "being written again" in site.nodes.ctl("releases", "purse").stdout
    fault.unlink()
    wait_until(lambda: "NOTE" not in site.nodes.ctl("releases", "purse").stdout)
    assert len(list(site.nodes.client.query("purse", {"payments": 0}))) == len(PURSES)


@cases("one-durable", shape=("one-durable",))
def test_a_type_with_a_hook_is_left_for_the_operator_to_reindex(deploy):
    site = Site(deploy(), "define", "events")
    (site.nodes.folder / "hooked").touch()
    site.replace(site.join("first"), "next")
    assert "run `shardbusctl reindex`" in site.nodes.ctl("releases", "purse").stdout


@pytest.mark.full
@pytest.mark.parametrize("shape", DURABLE)
def test_stored_messages_wait_for_their_release_beyond_the_retention(deploy):
    retention = 30
    site = Site(deploy(f"--operation-retention={retention}s"), "define")
    canary = site.replace(site.join("first"), "next")
    site.purse("noted").ask("add", {"amount": 0, "note": "set"}, TIMEOUT)
    site.replace(canary, "first")
    for name in ("plain", "noted") * 3:
        site.purse(name).enqueue("add", {"amount": 10, "reason": "stored"})
        site.purse("payer").ask("send", {"to": name, "payload": {"amount": 1, "reason": "told"}},
                                TIMEOUT)
    for _ in range(2):
        for node in site.nodes:
            node.restart()
        time.sleep(retention / 2)  # the limit that is under test
    site.join("next")
    site.nodes.wait_outboxes_empty()
    assert not site.nodes.dead_letters()
    assert [site.purse(one).ask("add", 0, TIMEOUT) for one in ("plain", "noted")] == [33, 33]


@cases(("three-memory", "define"), shape=sorted(set(SHAPES) - set(DURABLE)), style=STYLES)
def test_an_added_field_of_a_state_in_memory_survives_a_rollback(deploy, style):
    site = Site(deploy(), style)
    old = rolled_back(site)
    assert set(site.each("add", 1)) == {2}
    old = site.replace(old, "first")
    assert set(site.each("add", 1)) == {3}
    site.replace(old, "next")
    assert (site.read("total"), site.read("payments")) == ({3}, {1})


@cases("three-memory", shape=("three-memory",))
def test_a_field_in_memory_outlives_the_nodes_that_knew_its_release(deploy):
    site = Site(deploy(), "define")
    workers = [rolled_back(site)]
    for node in list(site.nodes):
        workers += [site.join("first") for _ in site.nodes.alive]
        node.restart(kill=False)
    assert set(site.each("add", 1)) == {2}
    site.join("next")
    for worker in workers:
        stop(worker)
    assert (site.read("total"), site.read("payments")) == ({2}, {1})


@cases("one-durable", shape=DURABLE)
def test_the_last_old_worker_stores_no_snapshot_while_it_stops(deploy):
    site = Site(deploy(), "define", "events")
    old = rolled_back(site)
    slow = site.purse(PURSES[0]).ask_future("add_later", 1, TIMEOUT)
    wait_until((site.nodes.folder / "started").exists)
    site.join("next")
    old.terminate()
    wait_until(lambda: site.nodes.workers()[old.process.pid]["state"] == "leaving")
    (site.nodes.folder / "go").touch()
    assert slow.result() == 2 and old.wait() == 0
    assert site.purse(PURSES[0]).ask("payments", None, TIMEOUT) == 2


@cases(("one-durable", "host"), shape=DURABLE, style=STYLES)
def test_stored_messages_with_an_added_parameter_wait_for_their_release(deploy, style):
    site = Site(deploy(), style)
    old = rolled_back(site)
    for name in PURSES:
        site.purse(name).enqueue("add", {"amount": 10, "reason": "stored"})
        site.purse(name).ask("remind", {"payload": {"amount": 100, "reason": "due"}}, TIMEOUT)
    wait_until(lambda: site.needs() == {("the field `reason` of the method add", 2)})
    assert set(site.each("add", {"amount": 1, "reason": ""})) == {2}
    site.join("next")
    site.nodes.wait_outboxes_empty()
    assert site.read("total") == {112} and not site.nodes.dead_letters()
    wait_until(lambda: not site.needs(), "nothing waits any more")
    stop(old)


@cases("three-memory", shape=SHAPES)
def test_a_call_with_an_added_parameter_goes_to_the_canary(deploy):
    site = Site(deploy(), "define")
    site.nodes.wait_even("purse", [site.join("first"), site.join("next")], SHARDS)
    wait_until(lambda: all(len(node.admin("releases")["types"][0]["releases"]) == 2
                           for node in site.nodes.alive[:2]))
    assert set(site.each("add", {"amount": 1, "reason": "new"})) == {1}


@pytest.mark.parametrize("shape", [
    "one-durable", "one-memory", pytest.param("three-durable", marks=pytest.mark.full)])
def test_only_an_entity_that_has_set_a_field_of_an_item_waits(deploy):
    site = Site(deploy(), "define")
    canary = site.replace(site.join("first"), "next")
    site.each("add", 1)
    site.purse("noted").ask("add", {"amount": 1, "note": "set"}, TIMEOUT)
    site.replace(canary, "first")
    assert set(site.each("add", 1)) == {2}
    waiting = site.purse("noted").ask_future("get", None, TIMEOUT)
    wait_until(lambda: site.needs() == {("the field `lines[].note` of the stored state", 2)})
    site.nodes.admin("retire_release", {"type": "purse", "release": "2"})
    assert waiting.result()["lines"] == [{"amount": 1}]


@cases("one-durable", shape=DURABLE)
def test_a_method_has_the_flags_of_the_host_that_runs_it(deploy):
    site = Site(deploy(), "host")
    old, canary = site.join("first"), site.join("next")
    site.nodes.wait_even("purse", [old, canary], SHARDS)
    assert "purse v1 (release 2)" in site.nodes.ctl("workers").stdout
    name = next(one for one, reply in zip(PURSES, site.each("get"))
                if reply["pid"] == old.process.pid)
    visits = [site.purse(name).ask_future("visit", None, TIMEOUT) for _ in range(40)]
    assert [visit.result() for visit in visits] == list(range(1, 41))


@cases(("one-durable", "host"), shape=DURABLE, style=STYLES)
def test_what_waits_for_a_release_holds_up_no_other_sender(deploy, style):
    site = Site(deploy(), style)
    old = rolled_back(site)
    with shardbus.connect(site.nodes.alive[0].address) as other:
        purse = site.purse(PURSES[0], other)
        watch = purse.watch("payments")
        with pytest.raises(shardbus.Timeout):
            watch.next(0.01)
        wait_until(lambda: ("the method payments", 2) in site.needs())
        assert purse.ask("get", None, TIMEOUT)["total"] == 1
        purse.tell("double")
        ordered = purse.ask_future("add", 100, TIMEOUT) if style == "host" else None
        wait_until(lambda: ("the method double", 2) in site.needs())
        assert [site.purse(PURSES[0]).ask("add", 1, TIMEOUT) for _ in range(3)] == [2, 3, 4]
        site.replace(old, "next")
        assert (ordered.result() if ordered else purse.ask("add", 100, TIMEOUT)) == 108
        assert watch.next(TIMEOUT) >= 1


@cases("one-durable", shape=("one-durable",))
def test_a_watch_that_waits_for_a_release_is_no_loss_at_a_stop(deploy):
    site = Site(deploy(), "define")
    rolled_back(site)
    with site.purse(PURSES[0]).watch("payments") as watch:
        with pytest.raises(shardbus.Timeout):
            watch.next(0.01)
        wait_until(site.needs)
        assert site.nodes.first.stop() == 0


@cases("one-durable", shape=DURABLE)
def test_an_ask_for_an_absent_release_yields_to_a_call_that_can_run(deploy):
    site = Site(deploy(), "define")
    rolled_back(site)
    new = site.purse(PURSES[0]).ask_future("double", None, 3600)
    assert site.purse(PURSES[0]).ask("add", 1, TIMEOUT) == 2
    assert new.exception().cause == "no_release"


@cases("one-durable", shape=DURABLE)
def test_a_plain_tell_for_an_absent_release_fails_no_other_call_of_its_sender(deploy):
    site = Site(deploy(), "define")
    rolled_back(site)
    purse = site.purse(PURSES[0])
    purse.tell("double")
    with purse.watch("get") as watch:
        assert watch.next(TIMEOUT)["total"] == 1
    assert not site.nodes.dead_letters()
    assert purse.ask("add", 1, 8) == 2
    wait_until(lambda: len(site.nodes.dead_letters()) == 1, "the tell can be redelivered")


@cases(("one-durable", "define"), shape=DURABLE, style=STYLES)
def test_a_renamed_field_is_noticed_when_its_host_attaches(deploy, style):
    site = Site(deploy(), style)
    worker = site.join("first")
    site.each("add", 1)
    stop(worker)
    for node in site.nodes:
        node.restart()
    renamed = site.launch("renamed")
    if style == "define":
        assert renamed.wait() != 0 and "removes the state field `total`" in renamed.log()
    else:
        wait_until(lambda: "release.conflict" in site.nodes.log())
    assert "recovery_failed" not in site.nodes.log()


@pytest.mark.parametrize("shape", ["three-durable"])
def test_a_release_keeps_its_place_if_its_worker_leaves_before_it_is_stored(deploy, postgres):
    site = Site(deploy(), "define")
    site.turns = itertools.repeat(0)
    url = site.nodes.flags[site.nodes.flags.index("--store") + 1]
    postgres.sql("WITH histories AS (INSERT INTO shardbus.types (cluster, name, layout) "
                 "VALUES ('shardbus', '$releases', '1') RETURNING type) "
                 "INSERT INTO shardbus.leases (type, shard, epoch, expires_ms, owner) "
                 "SELECT type, 0, 1, 9e15, 1 FROM histories", url)
    for release in ("first", "next"):
        worker = site.launch(release)
        worker.wait_for_log("serving purse")
        stop(worker)
    postgres.sql("UPDATE shardbus.leases SET expires_ms = 0 WHERE owner = 1", url)
    site.replace(site.join("next"), "first")
    assert set(site.each("add", 1)) == {1}


@pytest.mark.parametrize("shape", ["one-durable"])
@pytest.mark.parametrize("before, release, text", [
    ("state", "retyped", "`total` as duration instead of int"),
    ("events", "first", "keep `apply`")])
def test_a_host_that_would_misread_the_stored_data_is_refused(deploy, before, release, text):
    site = Site(deploy(), "define", before)
    stop(site.join("first"))
    site.nodes.first.restart()
    refused = Site(site.nodes, "define").launch(release)
    assert refused.wait() != 0 and text in refused.log()


@cases(("one-durable", "define"), shape=DURABLE, style=STYLES)
def test_reminders_for_an_absent_release_hold_up_no_others(deploy, style):
    site = Site(deploy(), style)
    old = rolled_back(site)
    site.each("schedule", {"payloads": [{"amount": 10, "reason": "new"}, {"amount": 1}] * 2})
    wait_until(lambda: site.read("total") == {3}, "the other reminders have fired")
    site.replace(old, "next")
    site.nodes.wait_outboxes_empty()
    assert site.read("total") == {23} and not site.nodes.dead_letters()


@cases(("one-durable", "define"), shape=("one-durable",), style=STYLES)
def test_a_stored_tell_for_a_removed_method_ends_as_a_dead_letter(deploy, style):
    site = Site(deploy(), style)
    stop(site.join("first"))
    site.purse("a").enqueue("visit")
    site.nodes.first.restart()
    site.join("reduced")
    wait_until(site.needs)
    if style == "define":
        site.nodes.admin("retire_release", {"type": "purse", "release": "1"})
    wait_until(site.nodes.dead_letters, "it is given up", 45 if style == "define" else 120)
