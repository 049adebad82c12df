"""The token of the HTTP port."""

import base64
import contextlib
import http.client
import signal

import pytest
from daemons import PATIENCE, Daemon, free_port

TOKEN = "first:token%41+/=0123456789"
SECOND = "second-token-0123456789"
PROTECTED = ["/", "/main.js", "/metrics", "/api/members", "/absent", "/healthz/../metrics",
             "/healthzx", f"/metrics?token={SECOND}"]


def basic(login):
    return "Basic " + base64.b64encode(login.encode()).decode()


def request(address, path, authorization=None, method="GET"):
    """Gives the status, the body and the headers."""
    connection = http.client.HTTPConnection(address, timeout=PATIENCE)
    with contextlib.closing(connection):
        headers = {} if authorization is None else {"Authorization": authorization}
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers


@contextlib.contextmanager
def serving(folder, *arguments, mode=0o600):
    path = folder / "http.token"
    path.write_text(TOKEN + "\r\n")
    path.chmod(mode)
    with Daemon("--http-listen=127.0.0.1:0", "--http-token-file", path, *arguments) as node:
        node.http = node.wait_for_line("http.started").split("http://")[1]
        yield node


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("token")) as node:
        yield node.ready().http


@pytest.mark.parametrize("path", PROTECTED)
def test_without_the_token_every_path_looks_the_same(address, path):
    status, body, headers = request(address, path)
    assert (status, body) == (401, request(address, "/other")[1])
    assert 'Basic realm="shardbus"' in headers.get_all("WWW-Authenticate")


@pytest.mark.parametrize("header", [f"Bearer {TOKEN}", f"bearer   {TOKEN} ", basic(f":{TOKEN}"),
                                    basic(f"a:{TOKEN}"), basic(f"ab:{TOKEN}")])
def test_the_token_is_accepted(address, header):
    status, body, _ = request(address, "/metrics", header)
    assert status == 200 and "shardbus_" in body


@pytest.mark.parametrize("header", [
    "", "Bearer", "Bearer ", TOKEN, f"Bearer {TOKEN[:-1]}", f"Bearer {TOKEN}x", f"Token {TOKEN}",
    f"Bearer {TOKEN * 2}", f"Bearer {TOKEN.upper()}", f"Bearer {TOKEN.replace('%41', 'A')}",
    "Basic ====", "Basic \xff\xfe", f"Basic {TOKEN}", basic("a:"), basic(f"{TOKEN}:"),
    pytest.param("Bearer " + "x" * 7000, id="long")])
def test_anything_else_is_refused(address, header):
    assert request(address, "/metrics", header)[0] == 401


def test_other_methods_need_the_token_too(address):
    assert request(address, "/metrics", method="HEAD")[0] == 401
    assert request(address, "/metrics", method="POST")[0] == 401
    assert request(address, "/metrics", f"Bearer {TOKEN}", method="POST")[0] == 405


def test_health_checks_give_their_reason_only_with_the_token(tmp_path):
    with serving(tmp_path, "--seeds", f"127.0.0.1:{free_port()}") as node:
        assert request(node.http, "/healthz")[:2] == (200, "ok\n")
        assert request(node.http, "/readyz")[:2] == (503, "unavailable\n")
        assert request(node.http, "/readyz", f"Bearer {SECOND}")[:2] == (503, "unavailable\n")
        status, body, _ = request(node.http, "/readyz", f"Bearer {TOKEN}")
        assert status == 503 and body.startswith("the node is ")


def test_sighup_replaces_the_token_and_a_bad_file_keeps_it(tmp_path):
    path = tmp_path / "http.token"
    with serving(tmp_path, mode=0o644) as node:
        def reload():
            start = len(node.lines())
            node.send(signal.SIGHUP)
            failed = node.wait_for_line("daemon.reloaded", start=start).split("failed=")[1]
            return failed, [request(node.http, "/", header)[0]
                            for header in (None, f"Bearer {TOKEN}", f"Bearer {SECOND}")]

        node.ready().wait_for_line("security.key_readable")
        path.write_text(SECOND)
        assert reload() == ("none", [401, 401, 200])
        for content in ("", "short", f"{TOKEN}\n{SECOND}\n", TOKEN * 1000):
            path.write_text(content)
            assert reload() == ("http_token_file", [401, 401, 200])
        path.unlink()
        assert reload() == ("http_token_file", [401, 401, 200])
        log = "\n".join(node.lines())
    assert log.count("security.reload_failed") == 5 and TOKEN not in log and SECOND not in log
