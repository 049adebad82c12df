"""The HTTP endpoint of shardbusd: metrics, health checks and limits."""

import contextlib
import gzip
import json
import select
import signal
import socket
import urllib.parse

import pytest
import shardbus
from cluster import Cluster
from daemons import PATIENCE, SOURCE, Daemon, ctl, ctl_json, free_port, run_daemon
from http_cluster import HTTP
from observed import api, cluster, fetch, scrape, worker
from waiting import wait_until


@pytest.fixture(scope="module")
def node():
    durable = ["--store", "memory", "--builtin-persistence", "state"]
    with cluster(1, "--workers", "2", *durable) as nodes:
        yield nodes[0]


def connect(node):
    url = urllib.parse.urlsplit(node.fields["http"])
    return socket.create_connection((url.hostname, url.port), timeout=PATIENCE)


def exchange(node, request):
    with connect(node) as connection:
        connection.sendall(request)
        return connection.makefile("rb").read()


def test_it_is_off_unless_set():
    with Daemon() as plain:
        assert "http" not in plain.ready().fields


def test_metrics_count_what_happened(node):
    with shardbus.connect(node.address) as bus:
        for index in range(12):
            bus.entity("counter", f"c{index % 3}").ask("add", {"amount": 1})
        bus.entity("counter", "c0").passivate()
        with pytest.raises(shardbus.NoSuchMethod):
            bus.entity("kv", "k").ask("shout")
    metric = scrape(node)
    assert metric("type_messages_total", type="counter") == 13
    assert metric("type_activations_total", type="counter") == 3
    assert metric("type_passivations_total", type="counter") == 1
    assert metric("type_active", type="counter") == 2
    assert metric("handler_seconds_count", type="counter") == 12
    assert metric("wait_seconds_count", type="counter") == 12
    assert metric("refusals_total", kind="ask", reason="no_such_method") == 1
    assert metric("commit_seconds_count") == metric("commits_total") >= 12
    assert metric("commit_batch_size_count") == metric("commit_seconds_count")
    assert metric("commit_batch_size_sum") >= 12
    assert metric("lease_acquisitions_total") >= metric("leases") >= 3
    assert metric("idle_passivations_total") == 0
    assert metric("store_available") == metric("ready") == 1
    assert metric("pool_threads", pool="handlers") == 2
    assert metric("pool_busy_seconds_total", pool="handlers") > 0
    assert metric("resource_limit", resource="sessions") == 16384
    assert {one.labels["node"] for one in metric.samples} == {"n0"}


def test_every_metric_is_documented(node):
    page = (SOURCE / "lib/docs/observe/monitoring.md").read_text()
    ctl_json("ask", "echo", "x", "get", node=node.address)
    names = [line.split()[2].removeprefix("shardbus_")
             for line in fetch(node, "/metrics")[1].splitlines() if line.startswith("# TYPE")]
    assert len(names) > 80
    assert [name for name in names
            if f"`{name}`" not in page and f"`{name.removesuffix('_total')}`" not in page] == []


def test_shard_series_are_bounded_and_the_busiest_stands_beside_the_mean():
    with cluster(2) as nodes, shardbus.connect(nodes[0].address) as bus:
        for index in range(3000):
            bus.entity("echo", "hot" if index % 2 else f"k{index}").tell_wait("get")
        bus.flush()
        wait_until(lambda: sum(scrape(one)("type_messages_total") for one in nodes) == 3000)
        bus.entity("echo", "hot").ask("get")
        where = api(nodes[0], "where?type=echo&id=hot")
        metric = scrape(nodes[int(where["owner"][1])])
        assert sum(one.name == "shardbus_shard_message_rate" for one in metric.samples) <= 16
        assert metric("shard_messages_total", shard=str(where["shard"])) > 1500
        assert metric("busiest_shard_message_rate") > 50 * metric("mean_shard_message_rate") > 0
        assert (metric("cluster_busiest_node_message_rate")
                > 1.3 * metric("cluster_mean_node_message_rate") > 0)


def test_a_workers_queue_and_latencies_are_measured():
    with cluster(1) as (node,), worker(node, "slow"), shardbus.connect(node.address) as bus:
        for future in [bus.entity("slow", "a").ask_future("get_slowly") for _ in range(10)]:
            future.result()
        wait_until(lambda: scrape(node)("handler_seconds_count", type="slow") == 10)
        metric = scrape(node)
        assert metric("handler_seconds_sum", type="slow") >= 0.3
        assert metric("wait_seconds_sum", type="slow") > 0


@pytest.mark.full
def test_a_backlog_inside_a_worker_counts_as_queued():
    with cluster(1) as (node,), worker(node, "slow"), shardbus.connect(node.address) as bus:
        for _ in range(5):
            bus.entity("slow", "a").tell("hang")
        wait_until(lambda: api(node, "entity?type=slow&id=a")
                   == {"active": True, "queued": 4, "running": 1})
        assert scrape(node)("type_queued", type="slow") == 4
        assert api(node, "traffic")["shards"][0]["queued"] == 4


def test_handoffs_are_counted_on_both_sides():
    with Cluster(*HTTP) as nodes:
        first, second = (scrape(one.daemon) for one in nodes.start("n0", "n1"))
        assert first("type_handoffs_total", type="kv", direction="out") == 128
        assert second("type_handoffs_total", type="kv", direction="in") == 128
        assert second("type_shards", type="kv") == 128


def test_every_member_is_ready_until_it_loses_the_majority():
    with cluster(3) as nodes:
        for one in nodes:
            assert fetch(one, "/readyz") == (200, "ok\n")
            assert scrape(one)("ready") == scrape(one)("has_coordinator") == 1
        for one in nodes[:2]:
            one.send(signal.SIGSTOP)
        wait_until(lambda: fetch(nodes[2], "/readyz")[0] == 503)
        assert fetch(nodes[2], "/healthz")[0] == 200


def test_a_node_outside_a_cluster_is_alive_but_not_ready():
    port = free_port()
    with Daemon("--seeds", f"127.0.0.1:{free_port()}", "--http-listen",
                f"HTTP://localhost:{port}/") as lonely:
        lonely.wait_for_log("http.started")
        lonely.fields["http"] = f"http://127.0.0.1:{port}"
        assert fetch(lonely, "/healthz") == (200, "ok\n")
        status, why = fetch(lonely, "/readyz")
        assert (status, why[:19]) == (503, "the node is joining")
        assert scrape(lonely)("ready") == 0
        assert json.loads(fetch(lonely, "/api/traffic")[1])["error"] == "not_ready"


def test_a_frozen_member_does_not_fail_a_scrape():
    with cluster(3, "--stable-after", "60s") as nodes:
        nodes[2].send(signal.SIGSTOP)
        assert scrape(nodes[0])("members") == 3
        assert api(nodes[0], "traffic")["missing"] == ["n2"]
        assert "too old): n2" in ctl("--timeout", "2s", "hot", node=nodes[0].address).stdout
        with contextlib.ExitStack() as stack:
            waiting = [stack.enter_context(connect(nodes[0])) for _ in range(30)]
            for one in waiting:
                one.sendall(b"GET /api/status?node=n2 HTTP/1.1\r\n\r\n")
            assert fetch(nodes[0], "/readyz")[0] == 200
            assert len(select.select(waiting, [], [], 0)[0]) < 20  # it did not wait for them


def test_a_lookup_starts_no_entity(node):
    assert api(node, "entity?type=kv&id_hex=ff00") == {"active": False, "queued": 0, "running": 0}
    with shardbus.connect(node.address) as bus:
        bus.entity("kv", b"\xff\x00").ask("set", 1)
    assert api(node, "entity?type=kv&id_hex=ff00")["active"]
    assert api(node, "where?type=kv&id_hex=ff00")["tag"] == {"$bin": "ff00"}


@pytest.mark.parametrize("path, status", [
    ("/api/down?node=n0", 404), ("/api/order", 404), ("/api/store_state?type=kv&id=k", 404),
    ("/api/status?node=nobody", 404), ("/api/traffic?keys=101", 400), ("/api/traffic?keys=x", 400),
    ("/api/where?type=kv&id_hex=f", 400), ("/api/%ff", 404), ("/../../etc/passwd", 404)])
def test_other_queries_are_refused(node, path, status):
    assert fetch(node, path)[0] == status


@pytest.mark.parametrize("request_bytes, status", [
    (b"POST /api/status HTTP/1.1\r\nContent-Length: 99999999\r\n\r\nabc", b"405"),
    (b"GET /\xff nonsense\r\n\r\n", b"400"),
    (b"GET /healthz HTTP/1.1\r\n" + b"X-Pad: x\r\n" * 100_000, b"431"),
    (b"GET /healthz HTTP/1.1\r\nRange: bytes=" + b"0-," * 2500 + b"0-\r\n\r\n", b"200"),
    (b"HEAD /healthz HTTP/1.0\r\n\r\n", b"200")], ids=range(5))
def test_odd_requests_get_a_status(node, request_bytes, status):
    assert exchange(node, request_bytes).split()[1] == status


def test_binary_junk_is_refused(node):
    # From 1.0 on, libmicrohttpd closes without an answer.
    assert exchange(node, b"\xff\x00 nonsense\r\n\r\n")[:12] in (b"HTTP/1.1 400", b"")


def test_metrics_are_compressed_on_request(node):
    response = exchange(node, b"GET /metrics HTTP/1.1\r\nAccept-Encoding: br, gzip\r\n\r\n")
    assert b"shardbus_info" in gzip.decompress(response.partition(b"\r\n\r\n")[2])


def test_idle_connections_do_not_block_a_health_check(node):
    with contextlib.ExitStack() as stack:
        idle = [stack.enter_context(connect(node)) for _ in range(400)]
        assert fetch(node, "/healthz")[0] == 200
        assert idle[0].recv(1) == b""


def test_ipv6():
    with Daemon("--http-listen", "[::1]:0") as six:
        assert six.ready().fields["http"].startswith("http://[::1]:")
        assert fetch(six, "/readyz")[0] == 200
        six.send(signal.SIGTERM)
        assert six.wait() == 0


@pytest.mark.parametrize("arguments, text", [
    (["--http-listen", "7480"], "HOST:PORT"),
    (["--http-listen", "127.0.0.1:7401"], "has the port of peer_listen"),
    (["--otlp-endpoint", "collector:4318"], "http://HOST"),
    (["--otlp-endpoint", "http://me:secret@collector"], "http://HOST"),
    (["--trace-one-in", "10"], "needs otlp_endpoint")])
def test_mistakes_are_named(arguments, text):
    done = run_daemon("--check-config", *arguments)
    assert done.returncode == 2
    assert text in done.stderr
    assert "secret" not in done.stderr


def test_a_port_in_use_is_named(node):
    done = run_daemon("--listen", "127.0.0.1:0", "--http-listen", node.fields["http"])
    assert done.returncode == run_daemon("--listen", node.address).returncode != 0
    assert "http_listen: address_in_use" in done.stderr
