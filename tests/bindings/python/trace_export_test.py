"""One trace from an OpenTelemetry caller through Python workers, in the spans that nodes export."""

import http.server
import sys
import threading

import pypi
import pytest
import shardbus
from daemons import PATIENCE
from durable_cluster import Cluster
from raw_peer import wait_until

sys.path.insert(0, pypi.opentelemetry())
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2  # noqa: E402
from opentelemetry.sdk.trace import TracerProvider  # noqa: E402

TRACER = TracerProvider().get_tracer("test")


class Collector(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        request = trace_service_pb2.ExportTraceServiceRequest.FromString(body)
        self.server.spans += [span for node in request.resource_spans
                              for scope in node.scope_spans for span in scope.spans]
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


@shardbus.host("order", shards=8, persistence="state")
class Order:
    def __init__(self, ctx):
        self.ctx = ctx

    async def place(self):
        self.ctx.entity("stock", "tea").tell("audit")  # through the outbox
        with TRACER.start_as_current_span("own work") as span:
            await self.ctx.entity("stock", "tea").ask_async("reserve", timeout=PATIENCE)
            return [span.parent.span_id, span.get_span_context().span_id]

    def save(self):
        return None

    def load(self, state):
        pass


@shardbus.host("stock", shards=8)
class Stock:
    def __init__(self, ctx):
        self.ctx = ctx

    def reserve(self):
        self.ctx.entity("counter", "reserved").ask("add", {"amount": 1}, PATIENCE)

    def audit(self):
        pass


@pytest.fixture
def collector():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Collector) as server:
        server.spans = []
        threading.Thread(target=server.serve_forever, args=[0.02], daemon=True).start()
        yield server
        server.shutdown()


def test_each_span_has_the_right_parent(collector, tmp_path):
    options = ["--otlp-endpoint", f"http://127.0.0.1:{collector.server_port}",
               "--store", f"sqlite:{tmp_path}/db"]
    with Cluster(options, [Order, Stock]) as cluster:
        cluster.start().ask("stock", "tea", "reserve")  # is in no trace
        with TRACER.start_as_current_span("request") as request:
            above_own_work, own_work = cluster.ask("order", "7", "place")
        wait_until(lambda: len(collector.spans) >= 5, "the spans are exported")
    caller = request.get_span_context()
    assert [int.from_bytes(span.trace_id, "big") for span in collector.spans] == [
        caller.trace_id] * 5
    names = {int.from_bytes(span.span_id, "big"): span.name for span in collector.spans}
    names.update({caller.span_id: "request", own_work: "own work"})
    assert names[above_own_work] == "order/place"
    assert {span.name: names[int.from_bytes(span.parent_span_id, "big")]
            for span in collector.spans} == {
        "order/place": "request", "stock/audit": "order/place", "stock/reserve": "own work",
        "counter/add": "stock/reserve", "order/$commit": "order/place"}
