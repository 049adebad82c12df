"""The gateway, commands, JSON fields and metrics that shardbus 0.3.0 added."""

import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import re

import pytest
import shardbus
from v0_1.harness import PATIENCE, check_shape, start_broker, wait_until
from v0_2.http_test import series_of
from v0_2.support import HTTP, PATIENT, fields_of, get, offline

from .entities import Show

HERE = pathlib.Path(__file__).resolve().parent
TOKEN = "0123456789abcdef"
ACCESS = f"""version = 1
[clients.shop]
tokens = ["sha256:{hashlib.sha256(TOKEN.encode()).hexdigest()}"]
call = {{ show = ["*"] }}
query = ["show"]
"""


def check_fields(label, fetch):
    """Waits until the result of `fetch` has the fields that fields.txt lists under the label."""
    blocks = re.split(r"(?m)^(\S.*)$", (HERE / "fields.txt").read_text())
    if label not in blocks:
        with open(os.environ["COMPAT_RECORD"], "a") as record:
            print(json.dumps([label, sorted(set(fields_of(fetch())))]), file=record)
        return
    expect_all(blocks[blocks.index(label) + 1].split(), lambda: fields_of(fetch()))


def expect_all(names, find):
    missing = set(names)
    try:
        wait_until(lambda: missing.difference_update(find()) or not missing, "the frozen names")
    finally:
        assert not missing


@pytest.fixture(scope="module")
def broker(tmp_path_factory):
    folder = tmp_path_factory.mktemp("broker")
    (folder / "access.toml").write_text(ACCESS)
    store = f"sqlite:{folder}/data.db"
    with start_broker("a", *PATIENT, *HTTP, "--store", store, "--autopilot", "advise",
                      "--gateway-listen", "127.0.0.1:0",
                      "--gateway-access-file", folder / "access.toml") as started:
        started.store = store
        worker = shardbus.Worker(started.address, [Show]).start(PATIENCE)
        started.ctl("ask", "show", "rock", "sell", '"a1"')
        started.ctl("ask", "show", "rock", "close")
        wait_until(lambda: started.ctl("dead-letters")["dead_letters"], "a dead letter")
        yield started
        assert worker.stop(PATIENCE).clean


def call(broker, path, body=None, **headers):
    """Returns the status and the JSON, or the first event, of a request to the gateway."""
    port = re.search(r"gateway\.started.*?127\.0\.0\.1:(\d+)", broker.log.read_text())[1]
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", int(port), PATIENCE)) as link:
        link.request("POST" if body else "GET", f"/v1/{path}", body,
                     {"Authorization": f"Bearer {TOKEN}", **headers})
        response = link.getresponse()
        if response.headers.get_content_type() == "text/event-stream":
            return response.status, next(line for line in response if line.startswith(b"data:"))
        return response.status, json.loads(response.read() or "null")


def test_gateway(broker):
    for _ in range(2):
        assert call(broker, "show/a%2Fb/sell", '"a1"', Idempotency_Key="k") == (200, "12.50")
    assert call(broker, "show/a%2Fb/sell", '"a2"', Idempotency_Key="k")[0] == 409
    assert call(broker, "show/a%2Fb/sell", '{"seat": "a2", "price": "1"}') == (200, "13.50")
    assert call(broker, "show/a%2Fb/sold") == (200, 2)
    assert call(broker, "show/a%2Fb/sold", Accept="text/event-stream") == (200, b"data: 2\n")
    assert call(broker, "show/a%2Fb/open", "null", Prefer="respond-async")[0] == 202
    check_shape(call(broker, "show?where=sold%3E1&order_by=sold&descending=true&limit=5")[1],
                {"rows": [{"id": "a/b", "view": {"sold": 2}}], "next": None})
    check_shape(call(broker, "show/rock/sell", '"a1"')[1], {
        "status": 422, "title": str, "code": "rejected", "detail": str, "may_have_happened": False,
        "name": "seat_taken", "details": {"seat": "a1"}})
    assert call(broker, "show/rock/sold", Authorization="Bearer unknown")[0] == 401
    for status, *request in [(400, "show/rock/sell", "{"), (403, "counter/c/get"),
                             (404, "show/rock/missing", "1"), (405, "show/rock/sell"),
                             (500, "show/rock/charge", "1")]:
        assert call(broker, *request)[0] == status


@pytest.mark.parametrize("command", [
    "workers", "workers --failures", "shards --latency", "reindex show",
    "query show --where sold=1 --order-by sold --limit 1", "entities show --stored",
    "ask show rock get --iso-times"])
def test_fields(broker, command):
    def fetch():
        call(broker, "show/rock/charge", "1")  # latencies and failures are kept only for a while
        return broker.ctl(*command.split())

    check_fields(command, fetch)


def test_watch_and_status(broker):
    check_shape(broker.ctl("watch", "show", "rock", "sold", "--count", 1), {"value": 1})
    check_shape(broker.ctl("status"), {"problems": list})


def test_a_folder_of_backups(broker, tmp_path):
    offline("store", "backup", tmp_path, "--store", broker.store, "--keep", 1)
    check_fields("store backups", lambda: offline("store", "backups", tmp_path))


def test_metrics(broker):
    def scrape():
        call(broker, "show/rock/open", "null")
        return series_of(get(broker, "/metrics")[2])

    expect_all((HERE / "metrics.txt").read_text().splitlines(), scrape)
