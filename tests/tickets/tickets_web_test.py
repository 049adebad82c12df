"""The shop's page in headless Chromium, and its webhook, both through the gateway."""

import contextlib
import hashlib
import http.client
import json
import re
from decimal import Decimal

import pytest
from browser import Browser
from daemons import PATIENCE, SOURCE
from ports import free_address, free_port
from provider import Provider
from shop import STARTS, Shop
from tickets import settings
from tickets.order import Status
from waiting import wait_until

EXAMPLE = SOURCE / "examples/tickets"
TOKENS = {"PAGE": "page-token-0123456789", "WEBHOOK": "webhook-token-0123456789"}
ODD = "<b>Ödipus</b> & co/2?"
PRICES = {f"{row}{number}": Decimal(price) for row, price in (("A", "49.50"), ("B", "30.00"))
          for number in range(1, 9)}


def access_flags(folder):
    rules = re.search(r"```toml\n(.*?)```", (EXAMPLE / "README.md").read_text(), re.S)[1]
    for name, token in TOKENS.items():
        rules = rules.replace(f"{name}_DIGEST", hashlib.sha256(token.encode()).hexdigest())
    (folder / "access.toml").write_text(rules)
    return "--gateway-access-file", folder / "access.toml"


@pytest.fixture(name="shop")
def fixture_shop(tmp_path, monkeypatch, tokens):
    monkeypatch.setattr(settings, "GATEWAY", f"127.0.0.1:{free_port()}")
    monkeypatch.setattr(settings, "WEBHOOK_TOKEN", TOKENS["WEBHOOK"] if tokens else "")
    with Provider(seed=0) as provider, Shop(f"sqlite:{tmp_path}/db", provider, tmp_path) as shop:
        provider.failure_rate = 0
        shop.transfers = []  # the test decides when they reach the webhook
        provider.report = shop.transfers.append
        shop.add("a", "--gateway-listen", settings.GATEWAY, "--gateway-files", EXAMPLE / "web",
                 *(access_flags(tmp_path) if tokens else ()), listen=free_address())
        shop.host = shop.join()
        shop.office.open_show("hamlet", STARTS, PRICES, 3600)
        yield shop


def restart(shop):
    shop.host.close()
    shop["a"].restart()
    shop.host = shop.join()


def wait_for_seat(page, seat, status):
    page.wait(lambda: page.run("return !!document.querySelector(arguments[0])",
                               f"#seats [value={seat}].{status}"), f"{seat} is {status}")


def buy(page, card, *seats):
    for seat in seats:
        wait_for_seat(page, seat, "free")
        page.find(f"#seats [value={seat}]").click()
    page.find("#hold").click()
    page.wait_for_text("#cart", ", ".join(seats))
    page.find(f"#card [value={card}]").click()
    page.find("#pay").click()


@pytest.mark.full
@pytest.mark.parametrize("tokens", [True, False])
def test_the_page_sells_seats_and_follows_other_buyers(shop, tokens, tmp_path):
    shop.office.open_show(ODD, STARTS.replace(day=2), {"Z1": Decimal("120.00")}, 3600)
    with Browser() as page:
        page.open(f"http://{settings.GATEWAY}/")
        for token in ("wrong-token-0123456789", TOKENS["PAGE"]) if tokens else ():
            page.wait_for_text("#problem", "valid access token")
            page.find("#token").send_keys(token + "\n")
        buy(page, "transfer", "A1", "A2")
        page.wait_for_text("#order", "awaiting transfer")
        wait_for_seat(page, "A1", "held")
        assert [line for line in page.messages() if not (tokens and "401" in line)] == []

        shop["a"].kill()
        page.wait_for_text("#connection", "reconnecting")
        restart(shop)
        Provider.report(shop.provider, shop.transfers[0])
        page.wait_for_text("#order", "confirmed")
        wait_for_seat(page, "A2", "sold")
        page.wait_for_row("#report", Show="hamlet", Sold="2 of 16", Revenue="99.00")

        page.find("#seats [value=B3]").click()
        shop.office.choose("rival", "hamlet", ["B3"])
        wait_for_seat(page, "B3", "held")
        assert not page.find("#hold").is_enabled()
        page.driver.save_screenshot(str(tmp_path / "page.png"))

        page.find("#show :last-child").click()
        buy(page, "visa", "Z1")
        page.wait_for_row("#report", Show=ODD, Revenue="120.00")
        assert [row["Show"] for row in page.table("#report")] == [ODD, "hamlet"]
        page.find("#sold-out").click()
        page.wait(lambda: [row["Show"] for row in page.table("#report")] == [ODD], "the filter")
        assert page.text("#problem") == ""
        for _, url in page.requests():
            assert url.startswith((f"http://{settings.GATEWAY}/", "data:")) and "token" not in url


def webhook(key, caller="WEBHOOK", **body):
    """Returns the status, and the name of a rejection."""
    headers = {"Content-Type": "application/json", "Idempotency-Key": key,
               "Authorization": f"Bearer {TOKENS[caller]}"}
    with contextlib.closing(http.client.HTTPConnection(settings.GATEWAY, timeout=PATIENCE)) as to:
        to.request("POST", "/v1/order/ann/paid", json.dumps(body), headers)
        response = to.getresponse()
        return response.status, (json.load(response) or {}).get("name")


@pytest.mark.parametrize("tokens", [True])
def test_the_webhook_takes_effect_once(shop):
    shop.office.choose("ann", "hamlet", ["B1"])
    shop.office.checkout("ann", "transfer")
    wait_until(lambda: list(shop.office.orders(Status.AWAITING_TRANSFER)))
    assert webhook("page", "PAGE", charge=1, amount=3000) == (403, None)
    assert webhook("text", charge="1", amount=3000) == (400, None)
    assert webhook("short", charge=1, amount=1) == (422, "wrong_payment")
    assert webhook("first", charge=1, amount=3000) == (200, None)
    restart(shop)
    for key in ("first", "another"):
        assert webhook(key, amount=3000, charge=1) == (200, None)
    assert webhook("second", charge=2, amount=3000) == (422, "not_payable")
    shop.wait_outboxes_empty()
    assert shop.office.wait_for_order("ann").status is Status.CONFIRMED
    assert [(sales.sold, sales.revenue) for _, sales in shop.office.shows()] == [(1, 30)]
