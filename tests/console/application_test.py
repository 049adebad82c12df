"""The console of an application whose handlers fail, and whose workers stop."""

from pathlib import Path

import pytest
from browser import Browser
from failing_shop import ADMIN_TOKEN, SECRET_SHOWN, OlderCart, make_dead_letters, shop, token_flags


@pytest.mark.full
def test_failures_and_then_the_missing_worker_are_named(browser: Browser) -> None:
    with shop() as (node, worker):
        browser.open(node.daemon.fields["http"])
        row = browser.wait_for_row("#workers", Node="a", Types="cart v2", Shards="4", Errors="1")
        assert row["Worker"].startswith("<b>web</b>") and row["Language"].startswith("python")
        browser.wait_for_row("#failures", Type="cart", Method="pay", Failures="1", Latest="ann")
        browser.wait_for_text("#notices", "Handlers failed in the last minute: cart.pay.")
        browser.look_up("cart", "ann")
        browser.wait_for_text("#lookup-result", "Needs the admin token")
        worker.stop()
        browser.wait_for_text("#notices", "No worker hosts cart.")
        assert "card-" not in browser.text("body")
        assert browser.messages() == []


@pytest.mark.full
def test_slots_and_the_load_of_each_method_are_shown(browser: Browser) -> None:
    with shop() as (node, _):
        browser.open(node.daemon.fields["http"])
        browser.wait_for_row("#workers", Slots="0/1, 0/4")
        browser.wait_for_text("#methods", "No recent calls.")
        node.ask("cart", "bob", "ship")
        row = browser.wait_for_row("#methods", Type="cart", Method="ship")
        assert float(row["Calls/s"]) > 0 and row["Refused/s"] == "0"
        assert browser.messages() == []


@pytest.mark.full
def test_a_cluster_that_lacks_the_right_worker_is_not_idle(browser: Browser) -> None:
    with shop() as (node, worker):
        worker.stop()
        browser.open(node.daemon.fields["http"])
        browser.wait_for_text("#tile-rate", "No worker hosts cart")
        assert "The cluster is idle" not in browser.text("body")
        browser.look_up("cart", "ann")
        browser.wait_for_text("#lookup-message", "No worker hosts cart.")
        node.cluster.worker(node, [OlderCart])
        node.cluster.wait(types=["cart"])
        node.ctl("tell", "cart", "ann", "put", "1")
        browser.wait_for_text("#notices", "1 entity waits for a worker: cart")
        browser.wait(lambda: "No worker hosts" not in browser.text("body"), "a host")


@pytest.mark.full
def test_dead_letters_appear_in_pages_and_are_not_polled(browser: Browser) -> None:
    with shop() as (node, _):
        browser.open(node.daemon.fields["http"])
        browser.wait_for_text("#letters", "There are no dead letters.")
        make_dead_letters(node, 21)
        browser.wait_for_text("#notices", "The store holds over 20 dead letters.")
        browser.find("#letters-next").click()
        browser.wait_for_row("#letters", Number="21", From="cart/ann", To="cart/till",
                             Method="pay", Error="handler_failed")
        browser.requests()
        node.ask("cart", "bob", "ship")
        browser.wait_for_text("#tile-outbox", "Not yet acknowledged")
        browser.wait_for_refresh()
        assert [url for _, url in browser.requests() if "dead_letters" in url] == []
        node.ctl_json("dead-letters", "--remove-through", "21")
        browser.find("#letters-first").click()
        browser.wait(lambda: "dead letter" not in browser.text("#notices"), "no dead letters")


@pytest.mark.full
def test_the_admin_token_shows_application_data_as_text(browser: Browser, tmp_path: Path) -> None:
    with shop(*token_flags(tmp_path)) as (node, _):
        make_dead_letters(node, 1)
        browser.open(node.daemon.fields["http"].replace("//", f"//anyone:{ADMIN_TOKEN}@"))
        browser.wait_for_text("#failures", f"declined {SECRET_SHOWN}")
        browser.wait_for_text("#letters", f'Payload: "{SECRET_SHOWN}"')
        browser.find("#letters .id button").click()
        browser.wait_for_text("#lookup-result", f'{{"card": "{SECRET_SHOWN}"}}')
        browser.look_up("cart", "nobody")
        browser.wait(lambda: browser.facts().get("Stored") == "Nothing", "an empty entity")
        assert "State" not in browser.facts() and browser.messages() == []
