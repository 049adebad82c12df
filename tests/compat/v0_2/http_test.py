"""The HTTP routes and the metrics of shardbusd 0.2.0."""

import json
import re
import types

import pytest
import shardbus
from v0_1.harness import (
    ANY_PORT,
    SHARDBUSD,
    background,
    check_shape,
    refusing_address,
    start_broker,
    wait_until,
)

from .support import HERE, HTTP, PATIENT, check_fields, get


def series_of(page):
    """Returns "NAME TYPE LABEL,LABEL" for each series of a Prometheus page."""
    kinds = dict(re.findall(r"(?m)^# TYPE (\S+) (\S+)$", page))
    return {f"{name} {kinds.get(name) or kinds[name.rsplit('_', 1)[0]]} "
            + ",".join(sorted(re.findall(r'(\w+)="(?:[^"\\]|\\.)*"', labels)))
            for name, labels in re.findall(r"(?m)^(\w+)\{(.*)\} \S+$", page)}


def test_metrics(node):
    """A label must not be added either: that changes what a query matches and sums."""
    missing = set((HERE / "metrics.txt").read_text().splitlines())
    with start_broker("a", *PATIENT, *HTTP) as first, start_broker(
            "b", *PATIENT, "--seeds", first.address), shardbus.connect(
            node.address, **node.keys()) as client:
        first.ctl("wait", "--members", 2)
        first.ctl("ask", "counter", "c", "missing", code=1)

        def scrape():
            counter = client.entity("counter", "measured")
            counter.ask("add", {"amount": 1})
            with pytest.raises(shardbus.NoSuchMethod):
                counter.ask("missing")
            page = get(node.broker, "/metrics", node.bearer)[2] + get(first, "/metrics")[2]
            missing.difference_update(series_of(page))
            missing.difference_update(re.findall(r'resource="\w+"', page))
            return not missing

        try:
            wait_until(scrape, "the metrics")
        finally:
            assert not missing


def test_routes_and_token(node):
    for path, media in (("/", "text/html"), ("/metrics", "text/plain"),
                        ("/api/status", "application/json")):
        assert get(node.broker, path)[0] == 401
        for authorization in (node.bearer, node.basic):
            assert get(node.broker, path, authorization)[:2] == (200, media)
    for path in ("/healthz", "/readyz"):
        status, _, body = get(node.broker, path)
        assert (status, body.strip()) == (200, "ok")
        assert get(node.broker, path, method="HEAD")[0] == 200
    assert get(node.broker, "/no-such-route", node.bearer)[0] == 404
    assert get(node.broker, "/metrics", node.bearer, "POST")[0] == 405


def test_a_broker_outside_a_cluster_is_alive_but_not_ready(tmp_path):
    command = (SHARDBUSD, "--listen", ANY_PORT, "--sessions", 256, *HTTP, "--seeds")
    broker = types.SimpleNamespace(log=tmp_path / "log")
    with refusing_address() as seed, broker.log.open("w") as log, background(
            *command, seed, stderr=log):
        assert [get(broker, path)[0] for path in ("/healthz", "/readyz")] == [200, 503]


# ctl_test.py covers moves, history and traffic, which need two brokers or load.
@pytest.mark.parametrize("query", [
    "status?node=a", "members", "owners?type=kv", "where?type=counter&id=web", "stats",
    "entity?type=counter&id_hex=776562", "store_status"])
def test_api(node, query):
    node.ctl("ask", "counter", "web", "get")
    body = get(node.broker, f"/api/{query}", node.bearer)[2]
    check_fields("/api/" + query.split("?")[0], json.loads(body))


@pytest.mark.parametrize("query, status, error", [
    ("traffic?keys=many", 400, "invalid_argument"), ("status?node=missing", 404, "no_such_node")])
def test_api_errors(node, query, status, error):
    response = get(node.broker, f"/api/{query}", node.bearer)
    assert response[0] == status
    check_shape(json.loads(response[2]), {"error": error, "text": str})
