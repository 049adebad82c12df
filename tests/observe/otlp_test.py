"""Spans of shardbusd, decoded with the official OTLP definitions."""

import contextlib
import http.server
import signal
import socket
import sys
import threading
import time

import pypi
import pytest
import shardbus
from daemons import free_port
from observed import cluster, scrape, worker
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
        assert (self.path, self.headers["Content-Type"]) == ("/v1/traces", "application/x-protobuf")
        body = self.rfile.read(int(self.headers["Content-Length"]))
        for group in trace_service_pb2.ExportTraceServiceRequest.FromString(body).resource_spans:
            self.server.resources.append(attributes(group.resource))
            self.server.spans.extend(group.scope_spans[0].spans)
        self.send_response(self.server.status)
        self.end_headers()

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def collector(port=0):
    with http.server.ThreadingHTTPServer(("127.0.0.1", port), Receiver) as server:
        server.spans, server.resources, server.status = [], [], 200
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


def test_export_resumes_after_a_refusing_or_failing_collector():
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    with (cluster(1, "--otlp-endpoint", url, "--trace-one-in", "1") as (node,),
          shardbus.connect(node.address) as bus):
        bus.entity("kv", "x").ask("get")
        node.wait_for_log("otlp.failed")
        with collector(port) as server:
            server.status = 503
            bus.entity("kv", "x").ask("get")
            wait_until(lambda: scrape(node)("spans_dropped_total") == 2)
            server.status = 200
            bus.entity("kv", "x").ask("get")
            node.wait_for_log("otlp.recovered")
        assert scrape(node)("spans_exported_total") == 1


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
