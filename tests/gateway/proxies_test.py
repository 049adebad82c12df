"""The gateway behind nginx and HAProxy, as they come and as the manual configures them."""

import contextlib
import http.client
import os
import re
import shutil
import socket

import pytest
from daemons import PATIENCE, SOURCE, Process, run_daemon
from ports import free_port
from served import ONE, Served, bearer, digest, events, finished
from waiting import wait_until

MANUAL = (SOURCE / "lib/docs/frontend/proxies.md").read_text()
TOKEN, SITE = "page-token-0123456789", "http://shop.example"
JSON = {"Content-Type": "application/json"}
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
http { access_log off; client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
       uwsgi_temp_path tmp; scgi_temp_path tmp; %s }"""
BARE = """upstream shardbus { server 10.0.0.1:8080; }
server { listen 80; location / { proxy_pass %s; } }"""


def from_manual(language):
    return re.search(f"```{language}\n(.*?)```", MANUAL, re.S)[1]


class Proxy(Process):
    """Runs a configuration, with its example addresses replaced by those of this test."""

    def __init__(self, name, text, folder, *nodes):
        program = shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin")
        assert program, f"{name} was not found; tests/run installs it"
        self.port = free_port()
        text = re.sub(r"(listen |bind :)80\b", rf"\g<1>127.0.0.1:{self.port}", text)
        text = re.sub(r"10\.0\.0\.(\d):8080",
                      lambda match: f"127.0.0.1:{nodes[(int(match[1]) - 1) % len(nodes)].port}",
                      text.replace("bind :", "bind "))
        (folder / "proxy.conf").write_text(NGINX % text if name == "nginx" else text)
        options = ("-p", folder, "-e", "stderr", "-c") if name == "nginx" else ("-db", "-f")
        super().__init__(program, *options, folder / "proxy.conf", folder=folder)
        wait_until(self._listens, f"{name} listens")

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    @contextlib.contextmanager
    def open(self, method, path, body=None, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        with contextlib.closing(connection):
            connection.request(method, path, body, {"Host": "shop.example", **headers})
            yield connection.getresponse()

    def status(self, method, path, body=None, **headers):
        with self.open(method, path, body, **headers) as response:
            return finished(response).status


def guard_flags(guard, folder):
    (folder / "access.toml").write_text(
        f'version = 1\n[clients.page]\ntokens = ["{digest(TOKEN)}"]\ncall = {{ "*" = ["*"] }}\n')
    (folder / "www").mkdir(exist_ok=True)
    (folder / "www/index.html").write_text("page")
    return ["--gateway-files", folder / "www", *{
        "token": ("--gateway-access-file", folder / "access.toml"), "none": (),
        "origin": ("--gateway-origin", SITE),
        "proxy": ("--gateway-trusted-proxy", "10.0.0.0/8,127.0.0.0/31")}[guard]]


@pytest.mark.parametrize("upstream", ["http://shardbus", "http://10.0.0.1:8080"])
@pytest.mark.parametrize("guard", ["token", "origin", "proxy", "none"])
def test_the_own_page_behind_a_bare_nginx(tmp_path, guard, upstream):
    with (Served(*guard_flags(guard, tmp_path)) as node,
          Proxy("nginx", BARE % upstream, tmp_path, node) as proxy):
        def add(**headers):
            return proxy.status("POST", "/v1/counter/a/add", ONE, **bearer(TOKEN), **headers)

        expected = 403 if guard == "none" else 200
        assert add(Origin=SITE, **JSON) == expected
        assert add(Origin=SITE, **{"Sec-Fetch-Site": "same-origin"}) == expected
        assert guard == "none" or proxy.status("GET", "/") == 200
        foreign = {"Origin": "http://other.example"}
        assert add(**foreign, **JSON, **{"Sec-Fetch-Site": "cross-site"}) == 403
        assert proxy.status("OPTIONS", "/v1/counter/a/add", **foreign) == 403
        assert proxy.status("POST", "/v1/counter/a/add", ONE, **foreign) == 403  # as a form does


@pytest.mark.parametrize("name", ["nginx", "haproxy"])
def test_the_manuals_configuration_serves_while_a_node_stops(tmp_path, name):
    flags = [*guard_flags("token", tmp_path), "--gateway-trusted-proxy", "127.0.0.1"]
    with (Served(*flags, store=None) as first,
          Served(*flags, "--seeds", first.address, store=None) as second,
          Proxy(name, from_manual(name), tmp_path, first, second) as proxy):
        def add():
            return proxy.status("POST", "/v1/counter/a/add", ONE, Origin=SITE, **bearer(TOKEN))

        wait_until(lambda: second.get("$health").status == 200)
        assert [add() for _ in range(4)] == [200] * 4
        with proxy.open("GET", "/v1/counter/a/get", Accept="text/event-stream",
                        **bearer(TOKEN)) as response:
            assert next(events(response)) == 4
        second.terminate()
        while second.process.poll() is None:
            assert add() == 200
        assert [add() for _ in range(4)] == [200] * 4


def test_the_default_check_of_haproxy_passes(tmp_path):
    with Served(*guard_flags("token", tmp_path)) as node, node.connect() as connection:
        connection.sendall(b"OPTIONS / HTTP/1.0\r\n\r\n")
        assert connection.recv(12).split()[1] == b"204"


def test_the_health_path_needs_no_token_and_says_little(tmp_path):
    with Served(*guard_flags("token", tmp_path)) as node:
        wait_until(lambda: node.get("$health", {"Host": "balancer.example"}).text == "ok\n")
    port = free_port()
    with contextlib.closing(Served("--seeds", f"tcp://127.0.0.1:{free_port()}",
                                   port=port)) as lonely:
        lonely.port = port  # it prints no ready line
        lonely.wait_for_log("gateway.started")
        response = lonely.get("$health")
        assert (response.status, response.text) == (503, "not ready\n")


@pytest.mark.parametrize("trusted, logged", [("127.0.0.1,10.0.0.0/8", "203.0.113.9"),
                                             ("::1", "127.0.0.1")])
def test_only_a_trusted_proxy_names_the_client_and_the_host(trusted, logged):
    forwarded = {"X-Forwarded-For": "198.51.100.1, 203.0.113.9, 10.1.2.3",
                 "X-Forwarded-Host": "localhost:8", "Origin": "http://localhost:8"}
    with Served("--gateway-trusted-proxy", trusted) as node:
        assert node.post("echo/a/get", None, forwarded).status == (403 if trusted == "::1" else 200)
        rebound = {"X-Forwarded-Host": "other.example", "Origin": "http://other.example"}
        assert node.post("echo/a/get", None, forwarded | rebound).status == 403
        node.wait_for_line("security.denied", f"address={logged} ")


@pytest.mark.parametrize("host", ["other.example", "intranet"])
def test_a_rebound_name_is_refused_beside_a_proxy(host):
    page = {"Host": host, "Origin": f"http://{host}"}
    with Served("--gateway-trusted-proxy", "127.0.0.1", "--gateway-origin", SITE) as node:
        for more in ({}, {"X-Forwarded-Host": "localhost"}, {"Via": "1.1 proxy"}):
            assert node.post("counter/a/add", ONE, page | more).status == 403
        assert node.get("counter/a/get", {"Host": host}).status == 403


@pytest.mark.parametrize("text", ["proxy.example", "10.0.0.0/33", "10.0.0.0/", "1"])
def test_a_wrong_proxy_is_named(text):
    done = run_daemon("--check-config", "--gateway-listen=127.0.0.1:0",
                      "--gateway-trusted-proxy", text)
    assert done.returncode != 0 and f"gateway_trusted_proxy: '{text}'" in done.stderr
