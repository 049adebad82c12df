"""The second HTTP token, which shows application data."""

import json
import signal
from pathlib import Path
from typing import Any

from daemons import run_daemon
from failing_shop import ADMIN_TOKEN, TOKEN, make_dead_letters, shop, token_flags
from observed import fetch

STATE = "state?type=cart&id=ann"


def query(node: Any, path: str, token: str) -> Any:
    return fetch(node.daemon, "/api/" + path, headers={"Authorization": f"Bearer {token}"})


def test_only_the_current_admin_token_shows_data(tmp_path: Path) -> None:
    with shop(*token_flags(tmp_path)) as (node, _):
        make_dead_letters(node, 1)
        for path, expected in ((STATE, 403), ("failures", 200), ("dead_letters", 200)):
            assert "card-" in query(node, path, ADMIN_TOKEN)[1]
            status, body = query(node, path, TOKEN)
            assert status == expected and "card-" not in body
            assert query(node, path, "")[0] == 401
        assert "audit.action" in node.daemon.wait_for_line("store_state")
        (tmp_path / "admin").write_text(ADMIN_TOKEN + "-new")
        node.send(signal.SIGHUP)
        node.daemon.wait_for_log("daemon.reloaded")
        assert [query(node, STATE, ADMIN_TOKEN + end)[0] for end in ("", "-new")] == [401, 200]


def test_a_state_is_shown_as_bounded_text(tmp_path: Path) -> None:
    with shop(*token_flags(tmp_path)) as (node, _):
        for state, shown in (
                ([2**64 - 1, -1, 0.1, None, True], "[18446744073709551615, -1, 0.1, null, true]"),
                ({1: b"\0\xff", '"[': [[], {}]}, r'{1: bin(00ff), "\"[": [[], {}]}'),
                ("é" * 400_000, '"' + "é" * 1999 + "…")):
            node.ask("cart", "ann", "put", {"content": state})
            assert json.loads(query(node, STATE, ADMIN_TOKEN)[1])["state"] == shown


def test_the_option_is_checked(tmp_path: Path) -> None:
    flags = token_flags(tmp_path)
    assert "needs http_token_file" in run_daemon("--check-config", *flags[2:]).stderr
    (tmp_path / "admin").write_text("tiny")
    assert "16 to 1024" in run_daemon("--check-config", *flags).stderr
