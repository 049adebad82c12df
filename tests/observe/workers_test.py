"""What shardbusctl, the metrics and the console's queries say about workers."""

import json
import re
from pathlib import Path

import pytest
import shardbus
from cluster import Cluster
from daemons import ctl
from failing_shop import SECRET, SECRET_SHOWN, OlderCart, make_dead_letters, shop
from keyed import Keys
from observed import api, fetch, scrape
from waiting import wait_until


@shardbus.host("lamp", shards=4)
class Lamp:
    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def switch(self) -> None:
        pass


def test_every_command_is_in_a_group() -> None:
    titles = re.findall(r"^(\S.*):$", ctl("--help").stdout, re.M)
    assert [one for one in titles if not one.startswith("Commands ")] == ["Options", "Exit codes"]


def test_a_worker_and_its_failures_are_listed() -> None:
    with shop() as (node, _):
        (worker,) = node.ctl_json("workers")["workers"]
        assert {"node": "a", "language": "python", "shards": 4, "errors": 1,
                "types": [{"type": "cart", "version": 2, "shards": 4}]}.items() <= worker.items()
        assert re.search(r"\na .*<b>web</b> +python .* 1  cart v2\n", node.ctl("workers").stdout)
        assert node.ctl("status").stdout.startswith(
            "PROBLEM: Handlers failed in the last minute: cart.pay")
        text = node.ctl("workers", "--failures").stdout
        assert text.startswith("cart.pay on a: 1 failed\n") and SECRET_SHOWN in text
        (latest,) = node.ctl_json("workers", "--failures")["failures"][0]["latest"]
        assert latest["id"] == "ann" and SECRET in latest["text"]
        total = scrape(node.daemon)
        assert total("workers") == total("type_workers", type="cart", version="2") == 1
        assert total("method_failures_total", type="cart", method="pay") == 1
        assert total("type_unhosted", type="cart") == total("outbox_oldest_seconds") == 0
        node.ask("cart", "ann", "ship")
        wait_until(lambda: scrape(node.daemon)("outbox_oldest_seconds") > 0, "an outbox's age")


def test_a_type_without_a_worker_is_named_everywhere() -> None:
    with shop() as (node, worker):
        worker.stop()
        wait_until(lambda: "No worker hosts cart" in node.ctl_json("status")["problems"], "status")
        assert "PROBLEM: No worker hosts cart\n" in node.ctl("workers").stdout
        assert scrape(node.daemon)("type_unhosted", type="cart") == 1
        asked = node.ctl("ask", "cart", "ann", "put", "1")
        assert asked.returncode == 1 and "no worker hosts cart" in asked.stderr
        assert "shardbusctl workers" in asked.stderr and "shardbusctl shards" not in asked.stderr
        assert "shardbusctl shards" in node.ctl("where", "crat", "ann").stderr


def test_an_entity_that_waits_for_its_version_is_reported() -> None:
    with shop() as (node, worker):
        node.cluster.worker(node, [OlderCart])
        worker.stop()
        node.ctl("tell", "cart", "ann", "put", "1")
        wait_until(lambda: "PROBLEM: 1 cart entity waits: " in node.ctl("status").stdout, "status")
        assert scrape(node.daemon)("type_waiting_entities", type="cart") == 1


def test_a_console_without_a_token_gets_no_application_data() -> None:
    with shop() as (node, _):
        make_dead_letters(node, 21)
        first = api(node.daemon, "dead_letters")
        last = api(node.daemon, f"dead_letters?after={first['next']}")
        assert (len(first["letters"]), len(last["letters"]), last["next"]) == (20, 1, None)
        failures = api(node.daemon, "failures")
        assert failures[0]["latest"][-1]["id"] == "till"
        assert "card-" not in json.dumps([first, failures, api(node.daemon, "workers")])
        assert fetch(node.daemon, "/api/state?type=cart&id=ann")[0] == 403
        assert fetch(node.daemon, "/api/dead_letters?after=-1")[0] == 400


def test_a_monitor_sees_the_verdict_and_workers_but_no_messages(tmp_path: Path) -> None:
    keys = Keys(tmp_path)
    key = keys.admit("dashboard", monitor=True)
    with keys.daemon("--name=a", "--store=memory") as node:
        caller = {"node": node.ready().address, "key": key}
        assert keys.ctl("status", **caller).stdout.startswith("OK: a is ready")
        assert keys.ctl("workers", **caller).stdout == "none\n"
        denied = keys.ctl("workers", "--failures", **caller)
        assert denied.returncode == 1 and "not_authorised" in denied.stderr


@pytest.mark.full
def test_all_members_are_asked_and_a_silent_one_is_named() -> None:
    with Cluster() as cluster:
        first, second = cluster.form("a", "b")
        for node in (first, second):
            cluster.worker(node, [Lamp])
        assert [one["node"] for one in first.ctl_json("workers")["workers"]] == ["a", "b"]
        second.pause()
        report = first.ctl_json("--timeout", "2s", "workers")
        second.resume()
        assert [one["node"] for one in report["workers"]] == ["a"]
        assert [one["node"] for one in report["missing"]] == ["b"]
