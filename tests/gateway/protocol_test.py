"""Requests at the edges of RFC 9110 and 9112."""

import contextlib
import gzip
import os
import pathlib
import socket
import ssl

import pytest
from certificates import make_certificate
from served import EVENTS, ONE, Served, finished, head, refusal, response_on
from waiting import wait_until

FRIEND = "https://shop.example"


@pytest.fixture(scope="module")
def node():
    with Served() as served:
        yield served


def raw(node, request):
    with node.connect() as connection:
        connection.sendall(request)
        return finished(response_on(connection))


@pytest.mark.parametrize("lines, status", [
    (["Content-Length: 5"], 400), (["Host: other.example"], 400), (["Idempotency-Key : k"], 400),
    (["Idempotency-Key: a", "idempotency-key: b"], 400), (["Transfer-Encoding: gzip"], 501),
    (['If-Match: "7"'], 412), (["If-None-Match: *"], 412), (["Content-Encoding: br"], 415),
    (["Content-Encoding: gzip"], 400)], ids=range(9))
def test_an_unclear_request_does_not_run(node, lines, status):
    request = head("POST", "/v1/counter/unclear/add", f"Content-Length: {len(ONE)}", *lines)
    assert refusal(raw(node, request + ONE.encode()))[0] == status
    assert node.get("counter/unclear/get").json == 0


def test_other_forms_of_a_request_are_understood(node):
    assert raw(node, head("GET", "http://localhost:1/v1/counter/a%2Fb/get")).json == 0
    assert raw(node, head("GET", "HTTP://other.example/v1/counter/a/get")).status == 403
    assert raw(node, head("OPTIONS", "*")).status == 204
    assert raw(node, head("POST", "/v1/echo/a/get", "Prefer: wait=5",
                          "Prefer: respond-async")).status == 202
    assert node.post("echo/a/get", "1", {"If-Match": "*"}).json == 1
    for accepted in ("text/event-stream;q=0", "application/json, text/event-stream; q=0.5"):
        assert node.get("counter/forms/get", {"Accept": accepted}).json == 0


def test_a_body_may_be_compressed_up_to_the_limit(node):
    packed = {"Content-Encoding": "gzip"}
    assert node.post("echo/a/get", gzip.compress(b"[1,") + gzip.compress(b"2]"),
                     packed).json == [1, 2]
    assert node.post("echo/a/get", gzip.compress(b"[1, 2]")[:-3], packed).status == 400
    assert node.post("echo/a/get", gzip.compress(b" " * 50_000_000), packed).status == 413


def test_a_body_takes_its_unpacked_size_of_the_buffers():
    body = gzip.compress(b"null" + b" " * 900_000)
    *fitting, last = (head("POST", f"/v1/probe/{name}/hang", "Content-Encoding: gzip",
                           f"Content-Length: {len(body)}") + body for name in "abc")
    with (Served(f"--gateway-max-buffered-bytes={1 << 20}") as node, node.worker() as worker,
          contextlib.ExitStack() as stack):
        for request in fitting:
            stack.enter_context(node.connect()).sendall(request)
            assert worker.line() == "hanging"
        assert refusal(raw(node, last)) == (503, "overloaded")


@pytest.mark.parametrize("name", ["Cookie", "X-Pad"])
def test_a_large_head_gets_its_reply_or_does_not_run(node, name):
    copies, answered = 1 + (name == "Cookie"), 0
    for size in range(15_000, 22_000, 40):
        response = node.post(f"counter/{name}/add", ONE, {name: "a=" + "x" * (size // copies)})
        assert response.status == 200 or (response.status == 431 and size > 16_000), size
        answered += response.status == 200
    assert node.get(f"counter/{name}/get").json == answered


def test_a_stream_declares_its_character_set(node):
    with node.open("GET", "/v1/counter/a/get", None, EVENTS) as response:
        assert response.headers.get_content_charset() == "utf-8"


def test_a_page_can_read_that_the_gateway_is_full():
    with (Served("--gateway-max-connections=1", "--gateway-origin", FRIEND) as node,
          node.watch("counter/a/get")):
        for method, status in (("OPTIONS", 204), ("POST", 503)):
            response = node.request(method, "/v1/echo/a/get", None, {"Origin": FRIEND})
            assert (response.status, response.headers["Access-Control-Allow-Origin"]) == (
                status, FRIEND)


def test_the_configuration_file_is_not_served(tmp_path):
    (tmp_path / "node.toml").write_text('cluster = "secret"\n')
    (tmp_path / "index.html").write_text("page")
    os.link(tmp_path / "node.toml", tmp_path / "copy.txt")
    with Served("--config", tmp_path / "node.toml", "--gateway-files", tmp_path) as node:
        assert [node.request("GET", path).status for path in ("/", "/node.toml", "/copy.txt")] == [
            200, 404, 404]


def gateway_sleeps(node):
    """A thread that spins is always running or ready to."""
    tasks = pathlib.Path(f"/proc/{node.process.pid}/task").iterdir()
    (task,) = [one for one in tasks if (one / "comm").read_text() == "sb-gateway\n"]
    return (task / "stat").read_text().split()[2] == "S"


def test_a_stalled_tls_handshake_costs_no_time(tmp_path):
    certificate, key = make_certificate(tmp_path)
    tls = ssl.create_default_context(cafile=certificate)
    with (Served("--gateway-tls-certificate", certificate, "--gateway-tls-key", key,
                 "--gateway-request-timeout=1h") as node, contextlib.ExitStack() as stack):
        incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        client = tls.wrap_bio(incoming, outgoing, server_hostname="localhost")
        with pytest.raises(ssl.SSLWantReadError):
            client.do_handshake()
        hello = outgoing.read()
        late, halfway, silent = (stack.enter_context(node.connect()) for _ in range(3))
        late.sendall(hello[:20])
        halfway.sendall(hello)
        assert halfway.recv(1, socket.MSG_PEEK)
        wait_until(lambda: gateway_sleeps(node), "the gateway's thread sleeps")
        late.sendall(hello[20:])
        assert late.recv(1) == b"\x16"
        node.tls = tls
        assert node.post("echo/a/get", "1").json == 1
        node.terminate()
        assert node.wait() == 0 and silent.recv(1) == b""
