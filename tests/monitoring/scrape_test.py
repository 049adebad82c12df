"""A real Prometheus scrapes three real nodes, with the shipped configuration, rules and queries."""

import contextlib
import copy
import json
import re
import subprocess
import urllib.error
import urllib.parse

import pytest
import shardbus
import yaml
from daemons import ctl_json, free_port
from failing_ledger import Account, Ledger
from http_cluster import fetch, three_nodes, traffic
from postgres import Postgres
from raw_peer import ask_once, wait_until
from shipped import ALERTS, DASHBOARD, FOLDER, PANELS, RULES, promtool

pytestmark = pytest.mark.full
PATIENCE = 60
VARIABLES = {"$cluster": "shop", "$node": ".*", "$type": ".*", "$__rate_interval": "1m"}


@shardbus.host("till", shards=4)
class Till:
    def __init__(self, ctx):
        self.ctx = ctx

    def pay(self):
        raise ValueError("declined")


class Prometheus:
    def __init__(self, address):
        self.address = address

    def api(self, path, **parameters):
        query = urllib.parse.urlencode(parameters)
        return json.loads(fetch(f"http://{self.address}/api/v1/{path}?{query}"))["data"]

    def query(self, text):
        for name, value in VARIABLES.items():
            text = text.replace(name, value)
        return self.api("query", query=text)["result"]

    def scrapes_all(self):
        with contextlib.suppress(urllib.error.URLError, ConnectionError):
            return len(self.query("count_over_time(shardbus_info[1m]) >= 2")) == 3

    def firing(self):
        return [alert for alert in self.api("alerts")["alerts"] if alert["state"] == "firing"]


def write_configuration(folder, nodes):
    """The shipped files with these targets, and seconds in place of minutes."""
    alerts = copy.deepcopy(ALERTS)
    for group in alerts["groups"]:
        for rule in group["rules"]:
            if rule["alert"] == "ShardbusHotShard":
                rule["for"] = "1s"
    (folder / "alerts.yml").write_text(yaml.safe_dump(alerts))
    settings = yaml.safe_load((FOLDER / "prometheus.yml").read_text())
    settings["global"] = {"scrape_interval": "1s", "evaluation_interval": "1s"}
    settings["scrape_configs"][0]["static_configs"][0]["targets"] = [
        node.fields["http"].removeprefix("http://") for node in nodes.values()]
    (folder / "prometheus.yml").write_text(yaml.safe_dump(settings))


@pytest.fixture(scope="module")
def nodes():
    with (Postgres() as database,
          three_nodes("--cluster", "shop", "--workers", "1", "--store", database.url) as nodes):
        rates = {b"front-page": 3000, **{b"cart-%d" % number: 2 for number in range(100)}}
        with (traffic(nodes["a"].address, rates),
              shardbus.Worker(nodes["b"].address, [Till, Account, Ledger]) as bus):
            with pytest.raises(shardbus.HandlerFailed):
                bus.entity("till", "t").ask("pay")
            yield nodes


@pytest.fixture(scope="module")
def prometheus(nodes, tmp_path_factory):
    folder = tmp_path_factory.mktemp("prometheus")
    write_configuration(folder, nodes)
    server = Prometheus(f"127.0.0.1:{free_port()}")
    command = ["prometheus", f"--config.file={folder}/prometheus.yml", "--log.level=warn",
               f"--storage.tsdb.path={folder}/data", f"--web.listen-address={server.address}"]
    with subprocess.Popen(command) as process:
        try:
            wait_until(server.scrapes_all, "two scrapes of each node", PATIENCE)
            yield server
        finally:
            process.kill()


def test_the_hot_shard_alert_fires_and_names_the_shard(nodes, prometheus):
    where = ctl_json("where", "counter", "front-page", node=nodes["a"].address)
    (alert,) = wait_until(prometheus.firing, "an alert", PATIENCE)
    expected = {"alertname": "ShardbusHotShard", "cluster": "shop", "type": "counter",
                "shard": str(where["shard"]), "node": where["owner"]}
    assert expected.items() <= alert["labels"].items()
    assert alert["annotations"]["summary"].startswith(
        f"Shard counter:{where['shard']} on {where['owner']} takes ")
    hot = wait_until(lambda: prometheus.query(RULES["ShardbusHotNode"]["expr"]), "a hot node")
    assert [series["metric"]["node"] for series in hot] == [where["owner"]]


def test_every_rule_evaluates(prometheus):
    def health():
        rules = [rule for group in prometheus.api("rules")["groups"] for rule in group["rules"]]
        return all(rule["health"] != "unknown" for rule in rules) and rules

    assert {rule["name"]: rule["health"] for rule in wait_until(health, "an evaluation")} == (
        dict.fromkeys(RULES, "ok"))


def test_queries_use_only_exported_metrics(prometheus):
    queries = [rule["expr"] for rule in RULES.values()] + sum(PANELS.values(), [])
    queries += [variable["query"] for variable in DASHBOARD["templating"]["list"]]
    used = set(re.findall(r"shardbus_\w+", " ".join(queries)))
    wait_until(lambda: prometheus.query("shardbus_subscription_paused"), "a subscription's report")
    assert used - set(prometheus.api("label/__name__/values")) == set()


@pytest.mark.parametrize("title", PANELS)
def test_every_panel_has_data(title, nodes, prometheus):
    ask_once(nodes["a"].address, "echo", "e", "get")  # latencies are kept for only a minute
    for query in PANELS[title]:
        wait_until(lambda query=query: prometheus.query(query), query)


def test_promtool_accepts_the_page_of_a_busy_node(nodes):
    for node in nodes.values():
        promtool("check", "metrics", page=fetch(node.fields["http"] + "/metrics"))
