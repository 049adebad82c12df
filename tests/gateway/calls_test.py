"""Asks, tells and watches over HTTP, and their errors."""

import contextlib
import json
import signal
import subprocess

import pytest
import shardbus
from daemons import PATIENCE, SLOWER, SOURCE
from http_cluster import fetch
from served import EVENTS, ONE, Served, events, finished, head, refusal, response_on
from waiting import wait_until

CURL = ("curl", "-sS", "--noproxy", "*", "--max-time", str(PATIENCE * SLOWER))


@pytest.fixture(scope="module")
def node():
    with Served() as served, served.worker():
        yield served


def test_curl_adds_once_across_a_kill_and_watches(tmp_path):
    def add(key, body):
        return subprocess.check_output([*CURL, f"{node.url}/v1/wallet/ann/add", "-d", body,
                                        "-H", f"Idempotency-Key: {key}"])

    store = f"sqlite:{tmp_path}/data.db"
    with Served(store=store) as node, node.worker():
        assert add("pay-1", '{"amount": 5, "note": "x"}') == b"5"
        node.send(signal.SIGKILL)
    with Served(store=store) as node, node.worker():
        assert add("pay-2", ONE) == b"6"
        assert add('"pay-1"', '{"note":"x","amount":5}') == b"5"
        assert json.loads(add("pay-1", ONE))["status"] == 409
        with subprocess.Popen([*CURL, "-N", "-H", "Accept: text/event-stream",
                               f"{node.url}/v1/wallet/ann/balance"],
                              stdout=subprocess.PIPE) as watcher:
            values = events(watcher.stdout)
            assert next(values) == 6
            add("pay-3", ONE)
            assert next(values) == 7
            watcher.kill()


def test_get_runs_only_read_only_methods(node):
    assert node.post("wallet/get/add", ONE).json == 1
    for headers in ({}, EVENTS):
        refused = node.get('wallet/get/add?payload={"amount":1}', headers)
        assert (refused.status, refused.headers["Allow"]) == (405, "POST")
    assert node.get('wallet/get/balance?payload={"times":3}').json == 3
    assert node.request("HEAD", "/v1/wallet/get/balance", None, EVENTS).status == 200
    assert node.request("GET", "/v1/wallet/get/balance", '{"times": 3}').status == 400


def test_a_tell_is_accepted(node):
    for _ in range(2):
        response = node.post("wallet/tell/add", ONE,
                             {"Prefer": "wait=1, Respond-Async", "Idempotency-Key": "once"})
        assert (response.status, response.text) == (202, "")
    assert node.post("wallet/tell/add", ONE).json == 2


def test_a_rejection_has_its_name_and_details(node):
    response = node.post("wallet/poor/add", '{"amount": -1}')
    assert refusal(response) == (422, "rejected")
    assert response.json.items() >= {"name": "overdrawn", "details": {"balance": 0},
                                     "may_have_happened": False}.items()


@pytest.mark.parametrize("path, status, code", [
    ("probe/a/fail", 500, "handler_failed"), ("counter/a/shout", 404, "no_such_method"),
    ("wallet/a/add", 400, "decode_failed"), ("echo/a/b/get", 404, "invalid_argument"),
    ("echo/100%/get", 400, "invalid_argument"), ("echo/a/get?amount=1", 400, "invalid_argument"),
    ("%ff/a/get", 400, "invalid_argument"), (f"echo/{'x' * 257}/get", 400, "invalid_argument"),
    ("$node//status", 403, "not_authorised"), ("%24watch/a/next", 403, "not_authorised"),
    ("kv/a/%24passivate", 403, "not_authorised"), ("kv", 405, "invalid_argument")], ids=range(12))
def test_errors_are_problems(node, path, status, code):
    assert refusal(node.post(path)) == (status, code)


def test_an_empty_idempotency_key_is_refused(node):
    assert node.post("echo/a/get", None, {"Idempotency-Key": ""}).status == 400


def test_ids_are_any_bytes_and_the_trace_continues(node):
    parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
    assert node.post("probe/a%2Fb%00%ff+%2525/identify", None, {"traceparent": parent}).json == [
        {"$bin": b"a/b\0\xff+%25".hex()}, parent]
    assert node.post("probe/a/identify", None, {"traceparent": "\xff"}).status == 200


@pytest.mark.parametrize("value", [
    [None, True, 2**64 - 1, -2**63, 2**53 + 1, 1.0, -0.0, 0.1, 5e-324, 1.2345678901234567e19],
    'é😀\n\r\0"\\', list(range(70_000)), {str(key): {"a": [key] * 20} for key in range(20)},
    {"$type": "Card"}], ids=range(5))
def test_values_arrive_and_return_unchanged(node, value):
    assert node.post("kv/value/set", json.dumps(value)).status == 200
    assert repr(node.get("kv/value/get").json) == repr(value)
    with shardbus.connect(node.address) as bus:
        assert repr(bus.entity("kv", "value").ask("get", timeout=PATIENCE)) == repr(value)


def test_values_that_json_lacks(node):
    assert node.post("probe/a/values").json == [
        "2027-03-01T19:30:00.25Z", "12.50", "00000000-0000-0000-0000-000000000001",
        {"$bin": "00ff"}, {"$map": [[7, "a"]]}]
    forms = [{"$bin": "00"}, {"$str": "ff"}, {"$float": "-inf"}, {"$ext": [5, "01"]},
             {"$map": [[key, [1.0]] for key in range(20)]}, {"$map": [["$bin", "x"]]}]
    assert node.post("echo/a/get", json.dumps(forms)).json == forms
    assert node.post("echo/a/get", '{"$ext": [-1, "00000000"]}').json == "1970-01-01T00:00:00Z"
    assert node.post("echo/a/get", "\ufeff[0.10000000000000001, 12.500, 1E2]\r\n").json == [
        0.1, 12.5, 100]


@pytest.mark.parametrize("body, words", [
    (str(2**64), "64-bit"), ("9007199254740993.0", "rounded"), ("1e-999", "rounded"),
    ("0.12345678901234567891", "rounded"), ("1e999", "overflow"), ('{"a":1,"a":2}', "twice"),
    ("[" * 500_000, "nested"), ("amount=5", "not JSON"), ("1\0 2", "zero byte"),
    (b'"\xff"', "UTF-8"), ('"' + "x" * 100_000, "not JSON"), ('{"$bin":"f"}', "hexadecimal"),
    ('{"$map":[[1]]}', "[key, value]"), ('{"$ext":[200,""]}', "-128")], ids=range(14))
def test_a_body_that_would_change_is_refused(node, body, words):
    response = node.post("echo/a/get", body)
    assert refusal(response) == (400, "invalid_argument")
    assert words in response.json["detail"] and len(response.text) < 1000


def test_a_connection_serves_pipelined_and_chunked_requests(node):
    add = head("POST", "/v1/counter/pipe/add", "Transfer-Encoding: chunked")
    with node.connect() as connection:
        connection.sendall((add + b'4\r\n{"am\r\n8\r\nount":7}\r\n0\r\n\r\n') * 3 + head("GET", "/")
                           + head("GET", "/v1/counter/pipe/get", "Connection: close"))
        answers = connection.makefile("rb").read()
    assert answers.count(b"HTTP/1.1 200") == 4 and answers.endswith(b"\r\n\r\n21")


def test_closed_streams_are_freed(node):
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(node.watch("counter/many/get")) for _ in range(50)]
        node.post("counter/many/add", ONE)
        assert {(next(one), next(one)) for one in streams} == {(0, 1)}
        assert node.metric("streams") == 50
    wait_until(lambda: node.metric("streams") == node.metric("connections") == 0)


def test_its_metrics_are_documented(node):
    page = (SOURCE / "lib/docs/observe/monitoring.md").read_text()
    names = [line.split()[2].removeprefix("shardbus_")
             for line in fetch(node.fields["http"] + "/metrics").decode().splitlines()
             if line.startswith("# TYPE shardbus_gateway")]
    assert len(names) == 5 and all(f"`{name}`" in page for name in names)


@pytest.mark.full
def test_a_worker_outage_is_not_a_wrong_name():
    def settled(path):
        """On a busy machine, the short timeout may pass before the node says why."""
        return wait_until(lambda: (got := node.post(path)).json["code"] == "no_such_type" and got)

    with Served(timeout="500ms") as node:
        with node.worker():
            wait_until(lambda: node.post("probe/a/identify").status == 200)
            late = wait_until(lambda: (got := node.post("probe/a/hang")).status == 504 and got)
            assert late.json["may_have_happened"]
        for path in ("wallet/a/balance", "probe/b/identify"):
            response = settled(path)
            assert (response.status, response.headers["Retry-After"]) == (503, "1")
        assert settled("walet/a/balance").status == 404


@pytest.mark.full
def test_a_stream_that_cannot_begin_gets_a_status():
    with Served() as node:
        with node.worker():
            node.post("wallet/a/add", ONE)
        assert refusal(node.get("wallet/a/balance", EVENTS)) == (503, "no_such_type")
        assert refusal(node.get("walet/a/balance", EVENTS)) == (404, "no_such_type")


def test_a_stream_does_not_delay_a_graceful_stop():
    with Served("--leave-timeout=1h") as node, node.watch("counter/a/get") as values:
        assert next(values) == 0
        node.terminate()
        assert node.wait(PATIENCE * SLOWER / 2) == 0  # sooner than the watch's own poll ends


def test_a_stop_ends_waiting_calls_and_streams():
    with (Served("--leave-timeout=1s") as node, node.worker() as worker,
          node.watch("counter/a/get") as values, node.connect() as waiting,
          node.connect() as sending):
        sending.sendall(head("POST", "/v1/echo/a/get", "Content-Length: 5"))
        waiting.sendall(head("POST", "/v1/probe/a/hang"))
        assert (worker.line(), next(values)) == ("hanging", 0)
        node.terminate()
        assert finished(response_on(waiting)).json["may_have_happened"]
        assert list(values) == []
        assert node.wait() == 6
