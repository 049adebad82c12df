"""The console of a cluster in which a message waits for a release that was rolled back."""

import pytest
from browser import Browser
from cluster import Cluster
from http_cluster import HTTP
from wallet_releases import FIRST, NOTE_SHOWN, SECOND, roll_back, start, wait_for_bonus


@pytest.mark.full
def test_releases_are_shown_with_their_differences_and_waits(browser: Browser) -> None:
    with Cluster(*HTTP, "--store", "memory") as cluster:
        node = cluster.add("a")
        roll_back(node)
        wait_for_bonus(node)
        browser.open(node.daemon.fields["http"])
        browser.wait_for_row("#releases", Type="wallet", Release="1", Hosts="1", State="running")
        browser.wait_for_row("#releases", Release="2", Hosts="0", State="absent",
                             Waiting="1 entity waits for the method bonus")
        browser.wait_for_text("#notices", "no host has the method bonus; run release 2 again")
        browser.wait_for_text("#releases", f"`{NOTE_SHOWN}`")
        listed = node.ctl("releases", "wallet").stdout.splitlines()
        row = browser.wait_for_row("#releases", Type="wallet", Release="2")
        assert row["Differences"].split("\n") == [
            line.strip() for line in listed if line.startswith("  ")]
        node.ctl_json("releases", "retire", "wallet", "2", "--yes")
        browser.wait_for_row("#releases", Release="2", State="retired", Waiting="–")
        assert browser.messages() == []


@pytest.mark.full
def test_hosts_are_summed_over_members_that_number_differently(browser: Browser) -> None:
    with Cluster(*HTTP) as cluster:
        first, second = cluster.form("a", "b")
        for node, release in ((second, SECOND), (first, FIRST), (second, FIRST)):
            start(node, release, durable=False)
        browser.open(second.daemon.fields["http"])
        browser.wait_for_row("#releases", Type="wallet", Release="1", Hosts="2", State="running")
        browser.wait_for_row("#releases", Release="2", Hosts="1", State="running")
        browser.wait_for_text("#releases", "adds the method bonus")
        assert browser.messages() == []
