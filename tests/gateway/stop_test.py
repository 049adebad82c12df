"""A gateway that is stopped finishes its requests."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import socket
import ssl
import threading
import urllib.error

import pytest
from certificates import make_certificate
from daemons import PATIENCE, SLOWER, SOURCE, Process, ctl_json
from http_cluster import fetch
from ports import free_port
from served import ONE, Served, events, finished, head, response_on
from waiting import wait_until

PATIENT = ("--leave-timeout=1h", "--gateway-linger=1h", "--gateway-request-timeout=1h")
HASTY = (*PATIENT[::2], "--gateway-linger=1ms")
ADD = head("POST", "/v1/counter/a/add", f"Content-Length: {len(ONE)}") + ONE.encode()
LARGE = json.dumps("x" * 900_000)


def is_refused(port):
    try:
        socket.create_connection(("127.0.0.1", port), PATIENCE).close()
    except ConnectionRefusedError:
        return True
    return False


def begin_stop(node):
    node.terminate()
    wait_until(lambda: is_refused(node.port), "new connections are refused")


def last_reply(connection):
    response = finished(response_on(connection))
    assert (response.status, response.headers["Connection"]) == (200, "close"), response.text
    return response.json


@contextlib.contextmanager
def unread_response(node):
    with socket.socket() as slow:
        slow.settimeout(PATIENCE * SLOWER)
        slow.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        slow.connect(("127.0.0.1", node.port))
        slow.sendall(head("POST", "/v1/echo/a/echo", f"Content-Length: {len(LARGE)}"))
        slow.sendall(LARGE.encode())
        yield response_on(slow)


@pytest.mark.parametrize("secure", [False, True])
def test_an_open_connection_gets_a_last_request(secure, tmp_path):
    chain, key = make_certificate(tmp_path) if secure else ("", "")
    tls = ("--gateway-tls-certificate", chain, "--gateway-tls-key", key) if secure else ()
    with Served(*PATIENT, *tls) as node:
        node.tls = ssl.create_default_context(cafile=chain) if secure else None
        with node.connect() as used, node.connect() as unused:
            used.sendall(ADD)
            finished(response_on(used))
            begin_stop(node)
            with pytest.raises(urllib.error.HTTPError, match="503") as unready:
                fetch(node.fields["http"] + "/readyz")
            unready.value.close()
            for total, connection in enumerate((used, unused), 2):
                connection.sendall(ADD)
                assert last_reply(connection) == total
            assert node.wait() == 0


@pytest.mark.parametrize("sent", [3, 40, len(ADD) - 1], ids=["line", "headers", "body"])
def test_a_request_that_is_arriving_outlasts_idle_connections(sent):
    with Served(*HASTY) as node, node.connect() as idle, node.connect() as sending:
        sending.sendall(ADD[:sent])
        node.terminate()
        assert idle.recv(1) == b""
        sending.sendall(ADD[sent:])
        assert (last_reply(sending), node.wait()) == (1, 0)


def test_the_accept_queue_is_served():
    with Served(*HASTY) as node, contextlib.ExitStack() as stack:
        node.send(signal.SIGSTOP)
        queued = [stack.enter_context(node.connect()) for _ in range(100)]
        for connection in queued:
            connection.sendall(ADD)
        node.terminate()
        node.send(signal.SIGCONT)
        responses = [finished(response_on(connection)) for connection in queued]
        assert {response.text for response in responses} == {str(n + 1) for n in range(100)}
        assert node.wait() == 0


def test_streams_end_without_an_error():
    with Served(*PATIENT) as node, node.connect() as late:
        with node.open("GET", "/v1/counter/a/get", None, {"Accept": "text/event-stream"}) as early:
            begin_stop(node)
            assert early.read() == b"data: 0\n\n"
        late.sendall(head("GET", "/v1/counter/a/get", "Accept: text/event-stream"))
        assert list(events(response_on(late))) == [0]
        assert node.wait() == 0


def test_a_slow_reader_gets_its_response_after_the_node_has_stopped():
    with Served(*HASTY) as node, unread_response(node) as response:
        node.terminate()
        wait_until(lambda: is_refused(int(node.address.rsplit(":", 1)[1])))
        assert node.process.poll() is None
        assert (finished(response).text, node.wait()) == (LARGE, 0)


def test_the_deadline_counts_the_requests_that_it_cuts():
    with (Served("--leave-timeout=2s") as node, node.connect(), node.connect() as sending,
          node.watch("counter/a/get"), unread_response(node) as response, response):
        sending.sendall(ADD[:-1])
        node.terminate()
        assert node.wait() == 6
        assert "the gateway cut 2 of its requests" in node.log()


def test_the_handoff_does_not_wait_for_a_long_ask(tmp_path):
    body = json.dumps({"path": str(tmp_path / "go")}).encode()
    with (Served("--name=stays", store=None) as other, other.worker("gates.py") as worker,
          Served(*PATIENT, "--name=goes", "--seeds", other.address, store=None) as node,
          node.connect() as waiting):
        def states():
            members = ctl_json("members", node=other.address)
            return {member["name"]: member["state"] for member in members}

        waiting.sendall(head("POST", "/v1/gate/a/wait", f"Content-Length: {len(body)}") + body)
        assert worker.line() == "waiting"
        node.terminate()
        wait_until(lambda: states().get("goes", "exiting") == "exiting", "its shards have moved")
        (tmp_path / "go").touch()
        assert (last_reply(waiting), node.wait()) == ("open", 0)


@contextlib.contextmanager
def nginx(folder, ports):
    """Runs the configuration of the manual, and gives its port."""
    page = (SOURCE / "lib/docs/frontend/proxies.md").read_text()
    (text,) = re.findall(r"```nginx\n(.*?)```", page, re.S)
    for number, port in enumerate(ports, 1):
        text = text.replace(f"10.0.0.{number}:8080", f"127.0.0.1:{port}")
    assert "10.0.0." not in text and "listen 80;" in text
    port = free_port()
    text = text.replace("listen 80;", f"listen 127.0.0.1:{port};")
    for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"):
        text += f"{kind}_temp_path {kind};"
    (folder / "nginx.conf").write_text("daemon off; master_process off; pid pid; error_log stderr;"
                                       f"events {{}} http {{ access_log off; {text} }}")
    program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
    assert program, "install nginx"
    with Process(program, "-e", "stderr", "-p", folder, "-c", "nginx.conf"):
        wait_until(lambda: not is_refused(port), "nginx listens")
        yield port


@pytest.mark.parametrize("restarts", [1, pytest.param(10, marks=pytest.mark.full)])
def test_no_user_behind_nginx_notices_a_restart(restarts, tmp_path):
    over, served, ports = threading.Event(), [], [free_port(), free_port()]

    def user(name):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
            total = 0
            while not over.is_set():
                total += 1
                connection.request("POST", f"/v1/counter/{name}/add", ONE)
                assert finished(connection.getresponse()).text == str(total)
                served.append(name)

    def start(index, *flags):
        return stack.enter_context(Served("--leave-timeout=60s", *flags, port=ports[index],
                                          store=None))

    def progress():
        goal = len(served) + 100
        wait_until(lambda: len(served) > goal or any(one.done() for one in users))

    with contextlib.ExitStack() as stack:
        nodes = [start(0)]
        nodes.append(start(1, "--seeds", nodes[0].address))
        port = stack.enter_context(nginx(tmp_path, ports))
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(8))
        stack.callback(over.set)
        users = [pool.submit(user, name) for name in range(8)]
        for index in (number % 2 for number in range(restarts)):
            progress()
            nodes[index].terminate()
            assert nodes[index].wait() == 0, nodes[index].log()
            nodes[index] = start(index, "--seeds", nodes[1 - index].address)
        progress()
        over.set()
        for one in users:
            one.result()
