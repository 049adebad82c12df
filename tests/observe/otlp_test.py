"""Spans of shardbusd, decoded with the official OTLP definitions."""

import contextlib
import gzip
import http.server
import signal
import socket
import ssl
import sys
import threading
import time

import pypi
import pytest
import shardbus
from certificates import make_certificate
from daemons import Daemon, environment, free_port, run_daemon
from observed import cluster, scrape, worker
from postgres import Postgres
from waiting import wait_until

sys.path.insert(0, pypi.opentelemetry())
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2  # noqa: E402
from opentelemetry.proto.trace.v1 import trace_pb2  # noqa: E402

TRACE, CALLER = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"


def attributes(message):
    return {one.key: getattr(one.value, one.value.WhichOneof("value"))
            for one in message.attributes}


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        assert self.path == self.server.path
        assert self.headers["Content-Type"] == "application/x-protobuf"
        self.server.requests.append((time.monotonic(), self.headers))
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.headers["Content-Encoding"] == "gzip":
            body = gzip.decompress(body)
        for group in trace_service_pb2.ExportTraceServiceRequest.FromString(body).resource_spans:
            self.server.resources.append(attributes(group.resource))
            self.server.spans.extend(group.scope_spans[0].spans)
        status, answer = self.server.answers.pop(0) if self.server.answers else (200, b"")
        self.send_response(status)
        self.send_header("Retry-After", "2")
        self.end_headers()
        self.wfile.write(answer)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def collector(port=0, answers=(), path="/v1/traces", tls=None):
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Receiver) as server:
        server.spans, server.resources, server.requests = [], [], []
        server.answers, server.path = list(answers), path
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        server.url = f"http://localhost:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def test_a_trace_crosses_three_nodes():
    with (collector() as server, cluster(3, "--otlp-endpoint", server.url) as nodes,
          worker(nodes[0], "a"), worker(nodes[1], "b"), worker(nodes[2], "c"),
          shardbus.connect(nodes[2].address) as bus):
        began = time.time_ns()
        with shardbus.trace_context(f"00-{TRACE}-{CALLER}-01", "k=v"):
            assert bus.entity("a", b"x\xff").ask("go", {"path": ["b", "c"]}) == "n2"
        wait_until(lambda: len(server.spans) == 3)
        parent = CALLER
        for index, span in enumerate(sorted(server.spans, key=lambda span: span.name)):
            name, given = "abc"[index], attributes(span)
            assert span.name == f"{name}/go"
            assert (span.trace_id.hex(), span.trace_state) == (TRACE, "k=v")
            assert span.parent_span_id.hex() == parent
            assert span.kind == trace_pb2.Span.SPAN_KIND_SERVER
            assert began <= span.start_time_unix_nano < span.end_time_unix_nano <= time.time_ns()
            assert (given["shardbus.type"], given["shardbus.node"]) == (name, f"n{index}")
            assert given["shardbus.shard"] == bus.entity(name, b"x\xff").shard_id()
            assert given["shardbus.id"] == "x\\xff"
            parent = span.span_id.hex()
        assert {one["service.instance.id"] for one in server.resources} == {"n0", "n1", "n2"}


@pytest.mark.full
def test_a_commit_has_a_span_that_shows_its_failure():
    with (collector() as server, Postgres() as database,
          cluster(1, "--otlp-endpoint", server.url, "--store", database.url,
                  "--builtin-persistence", "state") as (node,),
          shardbus.connect(node.address) as bus, shardbus.trace_context(f"00-{TRACE}-{CALLER}-01")):
        bus.entity("counter", "c").ask("add", {"amount": 1})
        database.pause()
        with pytest.raises(shardbus.ShardbusError):
            bus.entity("counter", "c").ask("add", {"amount": 1})
        wait_until(lambda: len(server.spans) == 4)
        database.resume()
    assert [span.name for span in server.spans] == ["counter/add", "counter/$commit"] * 2
    assert [bool(span.status.message) for span in server.spans] == [False, False, False, True]
    assert server.spans[1].kind == trace_pb2.Span.SPAN_KIND_CLIENT


@pytest.mark.full
def test_a_node_starts_traces_and_flushes_them_when_it_stops():
    with (collector() as server,
          cluster(1, "--otlp-endpoint", server.url, "--trace-one-in", "1") as (node,)):
        with worker(node, "a"), shardbus.connect(node.address) as bus:
            with pytest.raises(shardbus.HandlerFailed):
                bus.entity("a", "x").ask("fail")
            bus.entity("a", "x").ask("go", {"path": []})
            bus.entity("kv", "x").ask("get")
        node.send(signal.SIGTERM)
        assert node.wait() == 0
        spans = {span.name: span for span in server.spans}
        assert spans["kv/get"].parent_span_id == b""
        assert spans["a/fail"].status.code == trace_pb2.Status.STATUS_CODE_ERROR
        assert "out of stock" in spans["a/fail"].status.message


def test_spans_wait_for_a_collector_that_is_down():
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    with (cluster(1, "--otlp-endpoint", url, "--trace-one-in", "1") as (node,),
          shardbus.connect(node.address) as bus):
        bus.entity("kv", "x").ask("get")
        node.wait_for_log("otlp.failed")
        with collector(port):
            node.wait_for_log("otlp.recovered")
        wait_until(lambda: scrape(node)("spans_exported_total") == 1)
        assert scrape(node)("spans_dropped_total") == 0


def test_a_busy_collector_is_asked_again_and_a_refusal_is_final():
    partial = trace_service_pb2.ExportTraceServiceResponse(
        partial_success={"rejected_spans": 1, "error_message": "too old"}).SerializeToString()
    with (collector(answers=[(503, b""), (200, b"{}"), (200, partial), (400, b"")]) as server,
          cluster(1, "--otlp-endpoint", server.url, "--trace-one-in", "1") as (node,),
          shardbus.connect(node.address) as bus):
        for requests in (2, 3, 4):
            bus.entity("kv", "x").ask("get")
            wait_until(lambda wanted=requests: len(server.spans) == wanted)
        wait_until(lambda: scrape(node)("spans_dropped_total") == 2)
        assert scrape(node)("spans_exported_total") == 1
        assert server.spans[0] == server.spans[1]
        assert server.requests[1][0] - server.requests[0][0] >= 2
        assert "too old" in node.wait_for_line("otlp.rejected")


RESOURCE = "service.name=other, team=box%20office%2C%20east"


@pytest.mark.parametrize("variable, given, path", [("ENDPOINT", "/base/", "/base/v1/traces"),
                                                   ("TRACES_ENDPOINT", "", "/")])
def test_the_standard_variables_are_honoured(tmp_path, variable, given, path):
    certificate, key = make_certificate(tmp_path)
    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificate)
    tls.load_cert_chain(certificate, key)
    tls.verify_mode = ssl.CERT_REQUIRED
    with collector(path=path, tls=tls) as server:
        settings = {variable: server.url.replace("http", "https") + given, "COMPRESSION": "gzip",
                    "HEADERS": "api-key=general", "TRACES_HEADERS": "a=b, api-key = x%20y%3D",
                    "CERTIFICATE": certificate, "CLIENT_CERTIFICATE": certificate,
                    "CLIENT_KEY": key}
        env = environment(OTEL_SERVICE_NAME="shop", OTEL_RESOURCE_ATTRIBUTES=RESOURCE, **{
            f"OTEL_EXPORTER_OTLP_{name}": str(value) for name, value in settings.items()})
        with (Daemon("--trace-one-in", "1", env=env) as node,
              shardbus.connect(node.ready().address) as bus):
            bus.entity("kv", "x").ask("get")
            wait_until(lambda: server.spans)
        headers = server.requests[0][1]
        assert (headers["api-key"], headers["Content-Encoding"]) == ("x y=", "gzip")
        assert server.resources[0]["service.name"] == "shop"
        assert server.resources[0]["team"] == "box office, east"


def test_an_unusable_variable_is_only_a_warning():
    done = run_daemon("--check-config", env=environment(
        OTEL_EXPORTER_OTLP_ENDPOINT="localhost:4317", OTEL_EXPORTER_OTLP_HEADERS="secret"))
    assert (done.returncode, done.stderr.count("is ignored")) == (0, 2)
    assert "secret" not in done.stderr


@pytest.mark.full
def test_a_silent_collector_costs_only_spans():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with cluster(1, "--otlp-endpoint", url, "--trace-one-in", "1") as (node,):
            with shardbus.connect(node.address) as bus:
                counter = bus.entity("counter", "c")
                for _ in range(20_000):
                    counter.tell_wait("add", {"amount": 1})
                assert counter.ask("get", timeout=30) == 20_000
            assert scrape(node)("spans_dropped_total") >= 20_000 - 2 * 8192
            node.send(signal.SIGTERM)
            assert node.wait() == 0
