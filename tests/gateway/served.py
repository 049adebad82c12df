"""A node with a gateway, and HTTP clients for it."""

import contextlib
import hashlib
import http.client
import json
import re
import signal
import socket
import sys
import urllib.parse

from daemons import PATIENCE, SLOWER, SOURCE, Daemon, Process, environment
from http_cluster import HTTP, fetch

EVENTS = {"Accept": "text/event-stream"}
ONE = '{"amount": 1}'


def digest(token):
    return "sha256:" + hashlib.sha256(token.encode()).hexdigest()


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def head(method, path, *lines):
    return "\r\n".join([f"{method} {path} HTTP/1.1", "Host: localhost", *lines, "", ""]).encode()


def finished(response):
    """Adds `text` and `json` to a response."""
    response.text = response.read().decode()
    if "json" in response.headers.get("Content-Type", "") and response.text:
        response.json = json.loads(response.text)
    return response


def response_on(connection):
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response


def refusal(response):
    assert response.headers["Content-Type"] == "application/problem+json"
    assert response.json["status"] == response.status
    return response.status, response.json["code"]


def events(lines):
    """Yields the values of a stream, and ("error", CODE) for a problem."""
    failed = False
    for line in lines:
        failed = failed or line == b"event: error\n"
        if line.startswith(b"data: "):
            value = json.loads(line[6:])
            yield ("error", value["code"]) if failed else value


class Served(Daemon):
    def __init__(self, *arguments, store="memory", timeout="30s", port=0, **options):
        durable = ("--store", store, "--builtin-persistence=state") if store else ()
        super().__init__(f"--gateway-listen=127.0.0.1:{port}", *HTTP, *durable,
                         "--gateway-call-timeout", timeout, *arguments, **options)
        self.tls = None

    def __enter__(self):
        self.url = self.ready().fields["gateway"]
        self.port = urllib.parse.urlsplit(self.url).port
        return self

    def connect(self):
        plain = socket.create_connection(("127.0.0.1", self.port), timeout=PATIENCE * SLOWER)
        return self.tls.wrap_socket(plain, server_hostname="localhost") if self.tls else plain

    @contextlib.contextmanager
    def open(self, method, path, body=None, headers=None):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.sock = self.connect()
            connection.request(method, path, body.encode() if isinstance(body, str) else body,
                               headers or {})
            with connection.getresponse() as response:
                yield response

    def request(self, method, path, body=None, headers=None):
        with self.open(method, path, body, headers) as response:
            return finished(response)

    def get(self, path, headers=None):
        return self.request("GET", "/v1/" + path, None, headers)

    def post(self, path, body=None, headers=None):
        return self.request("POST", "/v1/" + path, body, headers)

    @contextlib.contextmanager
    def watch(self, path, headers=None):
        with self.open("GET", "/v1/" + path, None, EVENTS | (headers or {})) as response:
            assert (response.status, response.headers.get_content_type()) == (200, EVENTS["Accept"])
            yield events(response)

    def metric(self, name):
        page = fetch(self.fields["http"] + "/metrics").decode()
        (value,) = re.findall(rf"^shardbus_gateway_{name}\S*}} (\S+)$", page, re.MULTILINE)
        return float(value)

    def reload(self):
        """Gives the options that failed."""
        start = len(self.lines())
        self.send(signal.SIGHUP)
        return self.wait_for_line("daemon.reloaded", start=start).split("failed=")[1]

    @contextlib.contextmanager
    def worker(self, script="wallets.py", *arguments):
        env = environment(PYTHONPATH=str(SOURCE / "bindings/python"))
        with Process(sys.executable, SOURCE / "tests/gateway" / script, self.address,
                     *arguments, env=env) as process:
            process.line()
            yield process
