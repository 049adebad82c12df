"""What the console says when there is nothing to show, or part of the cluster is gone."""

import signal

import pytest
from daemons import Daemon, free_port
from http_cluster import HTTP, three_nodes
from postgres import Postgres
from raw_peer import ask_once, wait_until


def assert_only_requests_failed(browser):
    assert [text for text in browser.messages() if "Failed to load resource" not in text] == []


@pytest.mark.full
def test_an_idle_cluster_loses_its_coordinator_and_then_the_serving_node(browser):
    with three_nodes() as nodes:
        url = nodes["b"].fields["http"]
        browser.open(url)
        browser.wait_for_text("#tile-rate", "The cluster is idle")
        browser.wait_for_text("#keys", "No messages")
        browser.wait_for_text("#store", "No member has a store")
        assert browser.messages() == []

        nodes["a"].process.kill()
        browser.wait_for_text("#tile-members", "2 of 2")
        browser.wait_for_row("#moves-recent", Cause="lost")
        browser.wait(lambda: [(row["Node"], row["Shards"]) for row in browser.table("#members")]
                     == [("b", "384"), ("c", "384")], "the survivors own all shards")
        browser.wait_for_text("#moves-open", "No shard is moving.")

        nodes["b"].process.kill()
        browser.wait_for_text("#connection", "Unreachable")
        assert "The figures are from" in browser.text("#notices")
        browser.look_up("counter", "x")
        browser.wait_for_text("#lookup-message", "Lookup failed: connection failed")
    assert_only_requests_failed(browser)


@pytest.mark.full
def test_a_node_outside_a_cluster_says_why_and_the_page_follows_its_restart(browser):
    http, seed = f"127.0.0.1:{free_port()}", f"tcp://127.0.0.1:{free_port()}"
    with Daemon("--http-listen", http, "--seeds", seed) as node:
        node.wait_for_log("http.started")
        browser.open(f"http://{http}")
        browser.wait_for_text("#connection", "No cluster")
        browser.wait_for_text("#notices", seed)
        assert browser.messages() == []
    browser.wait_for_text("#connection", "Unreachable")
    with Daemon("--http-listen", http, "--name", "again"):
        browser.wait_for_row("#members", Node="again", State="up")
        browser.wait(lambda: browser.text("#notices") == "", "no notice")
        assert browser.text("#connection") == "Live"
    assert_only_requests_failed(browser)


@pytest.mark.full
def test_a_paused_member_is_named_and_the_rest_stays_live(browser):
    with three_nodes("--stable-after", "300s") as nodes:
        browser.open(nodes["a"].fields["http"])
        browser.wait_for_row("#members", Node="c", State="up")
        nodes["c"].send(signal.SIGSTOP)
        browser.wait_for_text("#notices", "No answer from c.")
        browser.wait_for_row("#members", Node="c", State="unreachable")
        browser.wait_for_refresh()
        assert browser.text("#connection") == "Live"
        nodes["c"].send(signal.SIGCONT)
        browser.wait(lambda: browser.text("#notices") == "", "no notice")

        nodes["a"].send(signal.SIGSTOP)
        browser.wait_for_text("#notices", "request timed out")
    assert_only_requests_failed(browser)


@pytest.mark.full
def test_a_store_outage_and_its_end(browser):
    with Postgres() as database, Daemon("--store", database.new_database(), *HTTP,
                                        "--builtin-persistence", "state") as node:
        browser.open(node.ready().fields["http"])
        browser.wait_for_row("#store", State="available")
        database.kill()
        assert browser.wait_for_row("#store", State="unavailable")["Last error"] != "–"
        database.start()
        wait_until(lambda: ask_once(node.address, "counter", "x", "add", {"amount": 1}), "a commit")
        browser.wait_for_row("#store", State="available")
        assert browser.messages() == []
