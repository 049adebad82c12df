"""The console shows a failing subscription, and its buttons and commands work."""

import subprocess
from pathlib import Path
from typing import Any

import pytest
import shardbus
from browser import Browser
from cluster import Cluster
from daemons import BIN, PATIENCE, environment
from failing_ledger import Account, parked_ledger, wait_for_parked
from failing_shop import ADMIN_TOKEN, SECRET_SHOWN, token_flags
from http_cluster import HTTP
from selenium.webdriver.common.keys import Keys

IDS: list[str | bytes] = [
    "", "ann smith", "<img src=x>", "it's", "$(echo x) *", "--help", "++", "pause", "[a,b]",
    " a  b\\x41\n", "zo\u00eb\u202e", b"\xffa"]


def open_panel(browser: Browser, node: Any) -> None:
    browser.open(node.daemon.fields["http"].replace("//", f"//anyone:{ADMIN_TOKEN}@"))
    browser.wait_for_row("#workers", Node="a")
    browser.find("nav [href='#subscriptions']").click()


def paste(node: Any, command: str, ending: str = " for ledger") -> None:
    done = subprocess.run(["/bin/bash", "-c", command], stdin=subprocess.DEVNULL, text=True,
                          env=environment(PATH=str(BIN), SHARDBUS_NODE=node.address),
                          capture_output=True, timeout=PATIENCE, check=False)
    assert done.returncode == 0 and done.stdout.endswith(ending + "\n"), done


def test_parked_sources_stay_text_and_their_commands_work(browser: Browser, tmp_path: Path) -> None:
    with parked_ledger([*IDS, "pause\0x"], *token_flags(tmp_path)) as (node, _):
        open_panel(browser, node)
        row = browser.wait_for_row("#parked", Source="account/<img src=x>", Revision="2")
        assert SECRET_SHOWN in row["Error"]
        assert browser.run("return document.querySelector('main img')") is None
        browser.wait_for_row("#subscriptions", Receiver="ledger", Source="account",
                             Method="record", Parked="13", **{"Waiting events": "26"})
        rows = {row["Source"]: row for row in browser.table("#parked")}
        assert "--hex ledger account 70617573650078" in rows[r"account/pause\x00x"]["Give up"]
        browser.find("#parked button").send_keys(Keys.TAB)
        selected = browser.run("return getSelection().toString()")
        assert selected == browser.table("#parked")[0]["Retry now"]
        paste(node, selected)
        for row in rows.values():
            paste(node, row["Give up"])
        wait_for_parked(node, 0)
        assert browser.messages() == []


def press(browser, panel, label, confirms=None):
    """Presses the first such button, and gives the question that the browser asked, if any."""
    browser.wait(lambda: browser.run(
        "return [...document.querySelectorAll(arguments[0])]"
        ".find((one) => one.textContent === arguments[1])", f"{panel} button", label),
        f"the button {label}").send_keys(Keys.ENTER)
    if confirms is None:
        return None
    dialog = browser.driver.switch_to.alert
    question = dialog.text
    (dialog.accept if confirms else dialog.dismiss)()
    return question


def test_buttons_change_a_subscription(browser, tmp_path):
    ids = [*IDS, "pause\0x", "a&action=replay"]
    flags = [*token_flags(tmp_path), "--http-allow-changes", "true"]
    with parked_ledger(ids, *flags) as (node, _):
        open_panel(browser, node)
        assert press(browser, "#parked", "Skip", confirms=False).startswith("Skip event 2 of")
        press(browser, "#subscriptions", "Replay", confirms=False)
        assert [url for method, url in browser.requests() if method == "POST"] == []
        press(browser, "#parked", "Retry")
        browser.wait_for_text("#subscriptions-outcome", "Retrying account/")
        for left in range(len(ids), 1, -1):
            browser.wait_for_row("#subscriptions", Parked=str(left))
            press(browser, "#parked", "Skip", confirms=True)
        wait_for_parked(node, 1)
        press(browser, "#subscriptions", "Pause")
        browser.wait_for_row("#subscriptions", State="paused")
        press(browser, "#parked", "Skip", confirms=True)
        browser.wait_for_text("#parked", "Skipped, once delivery goes on")
        press(browser, "#subscriptions", "Resume")
        browser.wait_for_row("#subscriptions", State="running")
        wait_for_parked(node, 0)
        press(browser, "#subscriptions", "Replay", confirms=True)
        wait_for_parked(node, len(ids))
        browser.wait_for_row("#subscriptions", State="running", Parked=str(len(ids)))
        assert browser.messages() == []
        # A live page would replace the row with an older one from the members' reports.
        browser.find("#pause").click()
        node.kill()
        press(browser, "#subscriptions", "Pause")
        browser.wait_for_text("#subscriptions-outcome", "was not confirmed: connection failed")


@shardbus.define("ledger", shards=2)
class ForgetfulLedger:
    state: int = 0

    @shardbus.subscribes("account", on_notice="forget")
    def record(self, item):
        self.state += 1

    def forget(self, notice):
        raise ValueError("not yet")


@pytest.mark.parametrize("buttons", ["true", "false"])
def test_a_failing_notice_is_skipped_by_its_name(browser, tmp_path, buttons):
    flags = [*token_flags(tmp_path), "--http-allow-changes", buttons]
    with Cluster(*HTTP, "--store", "memory", *flags) as cluster:
        node = cluster.add("a")
        worker = cluster.worker(node, [Account, ForgetfulLedger])
        cluster.wait(types=["account", "ledger"])
        worker.entity("account", "ann").ask("pay", [1], PATIENCE)
        node.ctl_json("subscriptions", "wait", "ledger", "account")
        node.ctl_json("subscriptions", "replay", "ledger", "account", "--yes")
        open_panel(browser, node)
        row = browser.wait_for_row("#parked", Source="account/ann")
        if buttons == "true":
            assert "the notice replayed" in press(browser, "#parked", "Skip", confirms=True)
        else:
            paste(node, row["Give up"])
        wait_for_parked(node, 0)


@pytest.mark.full
def test_a_pause_and_a_missing_receiver_are_shown(browser: Browser, tmp_path: Path) -> None:
    ids: list[str | bytes] = [f"a{number}" for number in range(21)]
    with parked_ledger(ids, *token_flags(tmp_path)) as (node, worker):
        open_panel(browser, node)
        browser.wait_for_text("#parked", "Parked sources (20 of 21)")
        row = browser.wait_for_row("#subscriptions", State="running")
        whole = " the subscription of ledger to account"
        paste(node, row["Pause or resume"], whole)
        browser.wait_for_text("#notices", "The subscription of ledger to account is paused.")
        row = browser.wait_for_row("#subscriptions", State="paused")
        paste(node, row["Pause or resume"], whole)
        paste(node, row["Deliver all again"] + " --yes", whole)
        worker.stop()
        browser.wait_for_row("#subscriptions", State="no_receiver")
        browser.wait_for_text("#notices", "cannot deliver (no running release declares it)")
        assert browser.messages() == []


@pytest.mark.full
def test_the_banner_needs_no_query_and_errors_need_the_admin_token(browser: Browser) -> None:
    with parked_ledger(["ann"]) as (node, _):
        browser.open(node.daemon.fields["http"])
        browser.wait_for_text("#notices", "of ledger to account has 1 parked source.")
        browser.wait_for_refresh()
        assert [url for _, url in browser.requests() if "api/subscriptions" in url] == []
        browser.find("nav [href='#subscriptions']").click()
        browser.wait_for_text("#subscriptions", "As of")
        assert "need the admin token" in browser.text("#parked")
        assert browser.table("#parked") == [] and "card-" not in browser.text("body")
        node.ctl_json("subscriptions", "skip", "ledger", "account", "ann", "2")
        browser.wait(lambda: "parked source" not in browser.text("body").lower(), "no problem")
        assert browser.messages() == []
