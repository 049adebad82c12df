"""Tokens, origins, TLS, static files and the options."""

import os
import ssl
import urllib.request

import pytest
from certificates import make_certificate
from daemons import PATIENCE, ctl, run_daemon
from served import EVENTS, ONE, Served, bearer, digest, refusal
from waiting import wait_until

SHOP, PAGE, SLOW = (f"{name}-token-%41;0123456789" for name in ("shop", "page", "slow"))
CLIENTS = f"""
[clients.till]
tokens = ["{digest(SHOP)}"]
call = {{ "*" = ["*"] }}
query = ["counter"]
[clients.page]
tokens = ["{digest(PAGE).upper()}", "{digest("")}"]
call = {{ counter = ["get"] }}
[clients.slow]
tokens = ["{digest(SLOW)}"]
call = {{ counter = ["*"] }}
rate = 1
"""
FRIEND = "https://shop.example"


@pytest.fixture
def guarded(tmp_path):
    (tmp_path / "access.toml").write_text("version = 1" + CLIENTS)
    with Served("--gateway-access-file", tmp_path / "access.toml") as node:
        yield node


@pytest.fixture(scope="module")
def local(tmp_path_factory):
    root = tmp_path_factory.mktemp("site")
    (root / "www/sub").mkdir(parents=True)
    for name in ("www/index.html", "www/sub/a b.js", "www/.env", "www-private"):
        (root / name).write_text(name)
    (root / "www/link").symlink_to(root / "www-private")
    os.mkfifo(root / "www/pipe")
    with Served("--gateway-origin", "HTTPS://Shop.example:443/", "--gateway-files",
                root / "www") as node:
        yield node


def test_tokens_have_the_rights_of_their_client(guarded):
    for headers in ({}, bearer(""), bearer(SHOP + "x"), bearer(digest(SHOP)), EVENTS):
        response = guarded.get("counter/a/get", headers)
        assert refusal(response) == (401, "not_authorised")
        assert response.headers["WWW-Authenticate"].startswith("Bearer")
    assert guarded.post("counter/a/add", ONE + " " * 900_000).status == 401
    assert guarded.post("counter/a/add", ONE, bearer(PAGE)).status == 403
    assert guarded.get("counter/a/get", bearer(PAGE)).json == 0
    assert [guarded.get("counter?limit=0", headers).status
            for headers in ({}, bearer(PAGE), bearer(SHOP))] == [401, 403, 400]
    assert guarded.post("kv/a/forged%0A%1b", None, bearer(PAGE)).status == 403
    line = guarded.wait_for_line("forged\\n\\u001b")
    assert "security.denied" in line and "client=page" in line
    assert "-token-" not in "".join(guarded.lines())
    assert guarded.metric(r'responses_total\S*status="403"') == 3


def test_idempotency_keys_and_rates_belong_to_a_client(guarded):
    assert [guarded.post("counter/a/add", ONE, bearer(token) | {"Idempotency-Key": "k"}).json
            for token in (SHOP, SLOW, SHOP)] == [1, 2, 1]
    wait_until(lambda: guarded.get("counter/a/get", bearer(SLOW)).status == 429)
    assert guarded.get("counter/a/get", bearer(SHOP)).status == 200


def test_the_cookie_opens_only_streams(guarded):
    assert guarded.post("$session").status == 401
    value, *flags = guarded.post("$session", None, bearer(SHOP)).headers["Set-Cookie"].split("; ")
    assert flags == ["HttpOnly", "SameSite=Strict"]
    cookie = {"Cookie": f"other=1; {value}"}
    with guarded.watch("counter/a/get", cookie) as values:
        assert next(values) == 0
    assert guarded.post("counter/a/add", ONE, cookie | EVENTS).status == 401
    assert guarded.get("counter/a/get", cookie | EVENTS | {"Origin": FRIEND}).status == 403
    assert "Max-Age=0" in guarded.request("DELETE", "/v1/$session").headers["Set-Cookie"]


def test_revocation_ends_streams(guarded, tmp_path):
    with (guarded.watch("counter/a/get", bearer(PAGE)) as narrowed,
          guarded.watch("counter/a/get", bearer(SLOW)) as removed,
          guarded.watch("counter/a/get", bearer(SHOP)) as kept):
        assert next(narrowed) == next(removed) == next(kept) == 0
        (tmp_path / "access.toml").write_text("broken")
        assert guarded.reload() == "gateway_access_file"
        assert guarded.get("counter/a/get", bearer(PAGE)).status == 200
        (tmp_path / "access.toml").write_text(
            "version = 1" + CLIENTS.partition("[clients.slow]")[0].replace('"get"', '"add"'))
        assert guarded.reload() == "none"
        guarded.post("counter/a/add", ONE, bearer(SHOP))
        assert list(narrowed) == list(removed) == [("error", "not_authorised")]
        assert next(kept) == 1
        assert guarded.get("counter/a/get", bearer(SLOW)).status == 401


def test_a_node_with_a_key_uses_its_access_file(tmp_path):
    assert ctl("keygen", "--cluster", tmp_path).returncode == 0
    key = ("--node-key", tmp_path / "node.key_secret", "--http-token-file", tmp_path / "http.token")
    assert "needs access_file" in run_daemon("--check-config", "--gateway-listen=127.0.0.1:0",
                                             *key).stderr
    with open(tmp_path / "access.toml", "a") as file:
        file.write(CLIENTS)
    with Served(*key, "--access-file", tmp_path / "access.toml") as node:
        assert [node.get("counter/a/get", one).status for one in ({}, bearer(PAGE))] == [401, 200]


@pytest.mark.parametrize("headers", [
    {"Origin": "https://other.example", "Content-Type": "text/plain"}, {"Origin": "null"},
    {"Origin": FRIEND + ".other.example"}, {"Origin": "http://127.0.0.1:1"},
    {"Sec-Fetch-Site": "cross-site"}, {"Host": "127.0.0.1.other.example"},
    {"Host": "other.example", "Origin": "http://other.example"}], ids=range(7))
def test_other_pages_cannot_call(local, headers):
    response = local.post("counter/safe/add", ONE, headers)
    assert refusal(response) == (403, "not_authorised")
    assert "Access-Control-Allow-Origin" not in response.headers
    assert local.get("counter/safe/get").json == 0


def test_listed_and_own_pages_can_call(local):
    for origin in (FRIEND, local.url):
        asked = local.request("OPTIONS", "/v1/echo/a/get", None,
                              {"Origin": origin, "Access-Control-Request-Headers": "prefer"})
        assert (asked.status, asked.headers["Access-Control-Allow-Headers"]) == (204, "prefer")
        for body, status in (("1", 200), ("{", 400)):
            got = local.post("echo/a/get", body, {"Origin": origin})
            assert (got.status, got.headers["Access-Control-Allow-Origin"]) == (status, origin)
    for host in ("LOCALHOST:1", "[::1]:1", "shop.example"):
        assert local.post("echo/a/get", None, {"Host": host}).status == 200


def test_files_are_served_from_their_folder_only(local):
    assert local.request("GET", "/?v=1").text == "www/index.html"
    assert "javascript" in local.request("GET", "/sub/a%20b.js").headers["Content-Type"]
    assert local.request("POST", "/").status == 405
    for path in ("/../www-private", "/%2e%2e%2fwww-private", "/link", "/.env", "/pipe", "/sub/",
                 "/index.html%00.png"):
        assert local.request("GET", path).status == 404, path


def test_both_ports_have_tls_and_reload_it(tmp_path):
    def check():
        assert node.post("echo/a/get", f'"{"x" * 100_000}"').json == "x" * 100_000
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=node.tls))
        assert opener.open(node.fields["http"] + "/healthz", timeout=PATIENCE).read() == b"ok\n"

    certificate, key = make_certificate(tmp_path)
    with Served("--gateway-tls-certificate", certificate, "--gateway-tls-key", key,
                "--http-tls-certificate", certificate, "--http-tls-key", key) as node:
        assert node.url.startswith("https://") and node.fields["http"].startswith("https://")
        node.tls = ssl.create_default_context(cafile=certificate)
        assert node.post("echo/a/get", iter([b" " * 600_000] * 2)).status == 413
        with node.watch("counter/a/get") as values:
            key.write_bytes(make_certificate(tmp_path, "other")[1].read_bytes())
            assert node.reload() == "http_tls_certificate,gateway_tls_certificate"
            check()
            node.tls = ssl.create_default_context(cafile=make_certificate(tmp_path)[0])
            assert node.reload() == "none"
            check()
            node.post("counter/a/add", ONE)
            assert (next(values), next(values)) == (0, 1)


@pytest.mark.parametrize("flags, words", [
    ("--gateway-listen=0.0.0.0:0", "set gateway_access_file"),
    ("--gateway-listen=127.0.0.1:7400", "has the port of listen"),
    ("--gateway-origin=*", "gateway_origin: '*' must be"),
    ("--gateway-files=absent", "gateway_files: absent is not a folder"),
    ("--gateway-files=. --store=sqlite:data.db", "would publish data.db"),
    ("--gateway-tls-key=plain.toml", "gateway_tls_certificate: TLS needs both"),
    ("--http-tls-key=plain.toml --http-tls-certificate=plain.toml", "Give a PEM certificate"),
    ("--gateway-max-buffered-bytes=5", "at least max_body_bytes"),
    ("--gateway-access-file=plain.toml", "plain.toml:3: list a token's digest")])
def test_mistakes_are_named(tmp_path, flags, words):
    (tmp_path / "plain.toml").write_text(f'version = 1\n[clients.a]\ntokens = ["{SHOP}"]')
    (tmp_path / "node.toml").write_text('gateway_listen = "127.0.0.1:0"')
    done = run_daemon("--check-config", "--config=node.toml", *flags.split(), cwd=tmp_path)
    assert done.returncode == 2 and words in done.stderr and SHOP not in done.stderr
