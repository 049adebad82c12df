"""A real broker exports the gauges of subscriptions that the rules and the manual name."""

import re
from typing import Any

import pytest
from daemons import SOURCE
from failing_ledger import parked_ledger
from http_cluster import fetch
from prometheus_client.parser import text_string_to_metric_families
from shipped import FOLDER, promtool
from waiting import wait_until

PREFIX = "shardbus_subscription_"


def page_of(node: Any) -> bytes:
    return fetch(node.daemon.fields["http"] + "/metrics")


def wait_for_gauges(node: Any, **expected: float) -> dict[str, float]:
    def matching() -> dict[str, float]:
        values = {sample.name.removeprefix(PREFIX): sample.value
                  for family in text_string_to_metric_families(page_of(node).decode())
                  for sample in family.samples
                  if {"receiver": "ledger", "source": "account"}.items() <= sample.labels.items()}
        return values if expected.items() <= values.items() else {}

    return wait_until(matching, f"the gauges are {expected}")


def test_the_gauges_show_a_backlog_and_are_all_used_and_documented() -> None:
    with parked_ledger(["ann", "bob"]) as (node, _):
        node.ctl_json("subscriptions", "pause", "ledger", "account")
        gauges = wait_for_gauges(node, backlog_events=4, parked_sources=2, paused=1)
        assert 0 < gauges["lag_seconds"] <= node.admin("subscriptions")[0]["lag_ms"] / 1000 + 1
        promtool("check", "metrics", page=page_of(node))
    for file in (FOLDER / "alerts.yml", FOLDER / "dashboard.json",
                 SOURCE / "lib/docs/observe/monitoring.md"):
        assert set(re.findall(r"subscription_(\w+)", file.read_text())) == set(gauges), file


@pytest.mark.full
def test_the_gauges_return_to_zero_after_a_skip() -> None:
    with parked_ledger(["ann"]) as (node, _):
        wait_for_gauges(node, parked_sources=1)
        assert "subscription.parked" in node.log()
        node.ctl_json("subscriptions", "skip", "ledger", "account", "ann", "2")
        wait_for_gauges(node, backlog_events=0, lag_seconds=0, parked_sources=0, paused=0)
