"""Who may change a subscription over HTTP."""

from daemons import run_daemon
from failing_ledger import parked_ledger
from failing_shop import ADMIN_TOKEN, TOKEN, token_flags
from observed import fetch

ALLOW = ("--http-allow-changes", "true")


def change(node, action, token=ADMIN_TOKEN, method="POST", header="X-Requested-With"):
    path = f"/api/change_subscription?receiver=ledger&source=account&action={action}"
    return fetch(node.daemon, path, method=method,
                 headers={"Authorization": f"Bearer {token}", header: "test"})


def is_paused(node):
    return node.admin("subscriptions")[0]["state"] == "paused"


def test_the_admin_token_alone_changes_nothing(tmp_path):
    with parked_ledger(["ann"], *token_flags(tmp_path)) as (node, _):
        assert change(node, "pause")[0] == 405
        assert not is_paused(node)


def test_a_change_needs_the_admin_token_a_post_and_the_header(tmp_path):
    with parked_ledger(["ann"], *token_flags(tmp_path), *ALLOW) as (node, _):
        assert change(node, "pause", token="")[0] == 401
        assert change(node, "pause", token=TOKEN)[0] == 403
        assert change(node, "pause", header="Other")[0] == 403
        assert change(node, "pause", method="GET")[0] == 405
        assert change(node, "pause", method="OPTIONS")[0] == 405
        for bad in ("", "remove", "pause&id=ann", "retry", "skip&id=ann", "skip&id=ann&revision=-1",
                    "skip&id=ann&revision=3"):
            assert change(node, bad)[0] == 400, bad
        assert not is_paused(node)
        assert change(node, "pause") == (200, "null")
        assert is_paused(node)


def test_the_audit_log_names_a_skipped_event(tmp_path):
    with parked_ledger(["ann"], *token_flags(tmp_path), *ALLOW) as (node, _):
        assert change(node, "skip&id=ann&revision=2")[0] == 200
        record = node.daemon.wait_for_line("change_subscription")
        assert "change=skip receiver=ledger source=account revision=2 id=ann" in record
        assert change(node, "skip&id=ann&revision=2&notice=erased")[0] == 400
        node.daemon.wait_for_line("revision=2 notice=erased id=ann")


def test_the_option_needs_an_admin_token():
    done = run_daemon("--check-config", *ALLOW)
    assert done.returncode == 2 and "needs http_admin_token_file" in done.stderr


def test_a_wrong_method_is_told_the_right_one(tmp_path):
    with parked_ledger(["ann"], *token_flags(tmp_path), *ALLOW) as (node, _):
        assert change(node, "pause", method="PUT") == (405, "this path needs POST\n")
        assert not is_paused(node)
