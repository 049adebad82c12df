"""The console behind an HTTP token."""

import pytest
from daemons import Daemon
from http_cluster import HTTP

TOKEN = "first-token-0123456789"


@pytest.mark.full
def test_the_console_works_with_the_token_as_its_password(browser, tmp_path):
    (tmp_path / "http.token").write_text(TOKEN)
    with Daemon("--name=a", *HTTP, "--http-token-file", tmp_path / "http.token") as node:
        browser.open(node.ready().fields["http"].replace("//", f"//anyone:{TOKEN}@"))
        browser.wait_for_row("#members", Node="a")
        assert browser.messages() == []
