"""Stored tells over HTTP."""

import json

import pytest
from served import ONE, Served, bearer, digest, finished, head, refusal, response_on
from waiting import wait_until

STORED = {"Prefer": "stored"}


def applied(response):
    assert (response.status, response.text) == (202, "")
    return response.headers["Preference-Applied"]


def test_a_stored_tell_survives_a_kill_and_is_applied_once(tmp_path):
    def start():
        return Served("--lease-time=2s", store=f"sqlite:{tmp_path}/db")

    keyed = STORED | {"Idempotency-Key": "hook-1"}
    with start() as node:
        assert applied(node.post("wallet/a/add", '{"amount": 10}', STORED)) == "stored"
        assert applied(node.post("wallet/a/add", ONE, keyed)) == "stored"
    with start() as node, node.worker():
        assert applied(node.post("wallet/a/add", ONE, keyed)) == "stored"
        assert node.post("wallet/a/add", '{"amount": 2}', keyed).status == 409
        node.post("wallet/a/add", '{"amount": 100}', STORED)
        wait_until(lambda: node.get("wallet/a/balance").json >= 100)
        assert node.get("wallet/a/balance").json == 111


def test_stored_wins_over_other_preferences():
    with Served() as node, node.connect() as connection:
        for lines in (["Prefer: wait=1, Stored"], ["Prefer: respond-async", "prefer: stored"]):
            connection.sendall(head("POST", "/v1/counter/a/get", *lines))
            assert applied(finished(response_on(connection))) == "stored"


def test_a_page_needs_the_right_to_the_target_method(tmp_path):
    token, origin = "hook-token-0123456789", "https://shop.example"
    access = tmp_path / "access.toml"
    access.write_text(f'version = 1\n[clients.hook]\ntokens = ["{digest(token)}"]\n'
                      'call = { counter = ["add"] }')
    headers = STORED | bearer(token) | {"Origin": origin}
    with Served("--gateway-access-file", access, "--gateway-origin", origin) as node:
        preflight = node.request("OPTIONS", "/v1/counter/a/add", None,
                                 {"Origin": origin, "Access-Control-Request-Headers": "prefer"})
        assert preflight.headers["Access-Control-Allow-Headers"] == "prefer"
        response = node.post("counter/a/add", ONE, headers)
        assert applied(response) == "stored"
        assert "Preference-Applied" in response.headers["Access-Control-Expose-Headers"]
        for path in ("counter/a/get", "wallet/a/add", "$enqueue/a/add"):
            assert refusal(node.post(path, ONE, headers)) == (403, "not_authorised")


def test_a_node_without_a_store_refuses():
    with Served(store=None) as node:
        assert refusal(node.post("counter/a/add", ONE, STORED)) == (500, "config_mismatch")
        assert node.get("counter/a/get").json == 0


@pytest.mark.full
def test_a_full_queue_is_a_clear_refusal():
    body = json.dumps("x" * 1_000_000)
    with Served() as node:
        responses = (node.post("absent/a/take", body, STORED) for _ in range(100))
        full = next(one for one in responses if one.status != 202)
        assert refusal(full) == (503, "mailbox_full") and not full.json["may_have_happened"]
        assert "Retry-After" in full.headers and "Preference-Applied" not in full.headers
