"""Sources keep their events while the stored list lacks their subscription, or is unreadable."""

import pytest
import shardbus
from archives import add_and_remove, archive, await_kept, kept, operate
from cluster import PATIENT, Cluster
from pairs import expect_refusal
from postgres import Postgres
from rooms import TIMEOUT, Brief, post, revisions, serving
from waiting import wait_until

OF_THE_LIST = "type = (SELECT type FROM shardbus.types WHERE name = '$subscriptions')"
RELEASES = ("SELECT id FROM shardbus.entities JOIN shardbus.types USING (type) "
            "WHERE name = '$releases' AND id = 'late'")
TEXTS = list(map(str, range(10)))
DAMAGE = f"UPDATE shardbus.entities SET state = '\\xc1'::bytea || state WHERE {OF_THE_LIST}"
REPAIR = f"UPDATE shardbus.entities SET state = substr(state, 2) WHERE {OF_THE_LIST}"


@pytest.mark.parametrize("after", ["oldest", "now"])
@pytest.mark.parametrize("worker_stays", [True, False])
def test_a_subscription_that_a_rollback_has_lost_is_stored_again(pair, after, worker_stays):
    late = archive("late", "brief", after=after)
    worker = pair.start(late)
    operate(pair.node, "wait", "late", "brief")
    if not worker_stays:
        worker.stop()
    with pair.first.list_is("refused"):
        pair.first.sql(f"DELETE FROM shardbus.entities WHERE {OF_THE_LIST}")
        wait_until(lambda: pair.other.admin("subscriptions") == [], "the source's node has read it")
        post(pair.brief, *TEXTS)
    wait_until(lambda: pair.node.admin("subscriptions"), "it is stored again")
    if not worker_stays:
        pair.start(late)
    assert pair.delivered("brief") == TEXTS


def test_a_subscription_whose_removal_a_rollback_has_brought_back_is_stored_again(pair):
    late = archive("late", "brief", after="now")
    add_and_remove(pair.node, late)
    pair.first.sql(f"CREATE TABLE public.kept AS SELECT * FROM shardbus.entities "
                   f"WHERE {OF_THE_LIST}")
    with shardbus.Worker(pair.node.address, [late]):
        operate(pair.node, "wait", "late", "brief")
    with pair.first.list_is("refused"):
        pair.first.sql(f"BEGIN; DELETE FROM shardbus.entities WHERE {OF_THE_LIST}; "
                       "INSERT INTO shardbus.entities SELECT * FROM public.kept; COMMIT")
        wait_until(lambda: pair.other.admin("subscriptions") == [], "the source's node has read it")
        post(pair.brief, *TEXTS)
    pair.start(late)
    assert pair.delivered("brief") == TEXTS


@pytest.mark.parametrize("after", ["oldest", "now"])
def test_what_was_trimmed_while_a_subscription_was_removed_is_reported(postgres, after):
    late = archive("late", "brief", after=after, on_notice="note")
    with serving(postgres.new_database()) as node:
        idle, born, untouched = (node.client.entity("brief", name) for name in "abc")
        for room in (idle, untouched):
            post(room, 1, 2)
        add_and_remove(node, late)
        for room in (idle, born):
            post(room, 3, 4)
        with shardbus.Worker(node.address, [late]):
            for room in (idle, born, untouched):
                post(room, "next")
            await_kept(node, "late", "a", ["(expired 4)", "next"])
            await_kept(node, "late", "b", ["(expired 2)", "next"])
            await_kept(node, "late", "c", ["next"])


@pytest.mark.parametrize("after", [0, "oldest", "now"])
def test_what_is_written_while_the_list_is_damaged_is_delivered_after_its_repair(postgres, after):
    late, url = archive("late", "brief", after=after), postgres.new_database()
    with serving(url) as node, shardbus.Worker(node.address, [late]):
        operate(node, "wait", "late", "brief")
    postgres.sql(DAMAGE, url)
    with serving(url) as node:
        post(node.client.entity("brief", "a"), *TEXTS)
        with shardbus.Worker(node.address, [late]):
            post(node.client.entity("brief", "b"), *TEXTS)
    postgres.sql(REPAIR, url)
    with serving(url) as node, shardbus.Worker(node.address, [late]):
        operate(node, "wait", "late", "brief")
        assert [kept(node, "late", entity) for entity in "ab"] == [TEXTS, TEXTS]


def test_a_damaged_list_during_the_first_sweep_invents_no_loss(postgres):
    late, url = archive("late", "brief", after="now", on_notice="note"), postgres.new_database()
    with serving(url) as node:
        post(node.client.entity("brief", "a"), 1, 2)
    with Cluster(*PATIENT, "--store", url) as cluster:  # the source has no host
        cluster.worker(*cluster.start("a"), [late])
        wait_until(lambda: cluster.first.admin("subscriptions")[0]["state"] == "no_source")
        # While the list is unreadable, only the stored release tells a node of the subscription.
        wait_until(lambda: postgres.sql(RELEASES, url), "the subscriber's release is stored")
    postgres.sql(DAMAGE, url)
    with serving(url) as node:
        post(node.client.entity("brief", "a"), 3, 4)
    postgres.sql(REPAIR, url)
    with serving(url) as node, shardbus.Worker(node.address, [late]):
        operate(node, "wait", "late", "brief")
        assert kept(node, "late", "a") == ["3", "4"]


def test_what_was_spared_for_a_removed_subscription_is_trimmed_after_the_repair(postgres):
    url = postgres.new_database()
    with serving(url) as node:
        add_and_remove(node, archive("late", "brief"))
    postgres.sql(DAMAGE, url)
    with serving(url) as node:
        post(node.client.entity("brief", "a"), *TEXTS)
        assert len(revisions(node.client.entity("brief", "a"))) == len(TEXTS)
    postgres.sql(REPAIR, url)
    with serving(url):  # reading the source would load it, and that ends its mark too
        wait_until(lambda: len(postgres.sql("SELECT revision FROM shardbus.events", url)) <= 1,
                   "they are trimmed", TIMEOUT)


@pytest.mark.parametrize("name", ["new", "late"])
def test_a_new_or_removed_subscription_is_refused_while_the_list_is_damaged(pair, name):
    add_and_remove(pair.node, archive("late", "brief"))
    pair.first.sql(DAMAGE)
    pair.expect_refusal(archive(name, "brief", after="now"), "restore it from a backup")


def test_a_start_with_a_damaged_list_needs_no_other_database(postgres, monkeypatch):
    late, url = archive("late", "brief", after="now"), postgres.new_database()
    with Postgres() as other:
        monkeypatch.setenv("PGPASSWORD", other.password)
        with serving(url) as node, shardbus.Worker(node.address, [late]):
            operate(node, "wait", "late", "brief")
            node.ctl_json("store", "add", "second", other.url.replace(f":{other.password}", ""),
                          "--store", url)
        other.stop()
        postgres.sql(DAMAGE, url)
        with serving(url) as node:
            post(node.client.entity("brief", "a"), *TEXTS)
            assert len(revisions(node.client.entity("brief", "a"), after="oldest")) == len(TEXTS)


def test_with_a_damaged_list_a_subscriber_starts_only_once_all_members_mark(postgres):
    late, url = archive("late", "brief", after="now"), postgres.new_database()
    with serving(url) as node, shardbus.Worker(node.address, [late]):
        operate(node, "wait", "late", "brief")
    postgres.sql(DAMAGE, url)
    with Cluster(*PATIENT, "--store", url) as cluster:
        node, other = cluster.start("a", "b")
        cluster.worker(other, [Brief])
        cluster.wait(types=["brief"])
        other.pause()
        try:
            expect_refusal(node, late, "the subscription of late to brief")
        finally:
            other.resume()
        cluster.worker(node, [late])
