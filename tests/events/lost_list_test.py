"""Sources keep their events while the stored list lacks their subscription, or is unreadable."""

import pytest
import shardbus
from archives import archive, kept, operate
from rooms import TIMEOUT, post, revisions, serving
from waiting import wait_until

OF_THE_LIST = "type = (SELECT type FROM shardbus.types WHERE name = '$subscriptions')"
TEXTS = list(map(str, range(10)))
DAMAGE = f"UPDATE shardbus.entities SET state = '\\xc1'::bytea || state WHERE {OF_THE_LIST}"
REPAIR = f"UPDATE shardbus.entities SET state = substr(state, 2) WHERE {OF_THE_LIST}"


def add_and_remove(node, subscriber):
    with shardbus.Worker(node.address, [subscriber]):
        operate(node, "wait", "late", "brief")
    remove = ("subscriptions", "remove", "late", "brief", "--yes")
    wait_until(lambda: node.ctl(*remove).returncode == 0, "it is removed", TIMEOUT)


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
