"""The console with the largest shard count and many types."""

import pytest
import shardbus
from daemons import Daemon
from http_cluster import HTTP, traffic
from raw_peer import ask_once, wait_until
from selenium.webdriver import Keys


def entity_class(name, shards):
    @shardbus.host(name, shards=shards)
    class Entity:
        def __init__(self, context):
            pass

        def get(self):
            return 1

    return Entity


@pytest.mark.full
def test_65536_shards_and_200_types(browser):
    classes = [entity_class("wide", 65536), *(entity_class(f"type-{n}", 4) for n in range(199))]
    with Daemon("--name", "a", "--builtin-types", "false", *HTTP) as node:
        with shardbus.Worker(node.ready().address, classes):
            wait_until(lambda: ask_once(node.address, "wide", "hot", "get"), "an owner", 120)
            with traffic(node.address, {b"hot": 200}, "wide", "get"):
                browser.open(node.fields["http"])
                shard = browser.wait_for_row("#keys", Id="hot")["Shard"]
                browser.wait_for_text("#map-detail", f"{shard} on a · ")
                browser.wait_for_text("#map-owners", "a · 65,536")
                browser.wait_for_text("#tile-shards", "200 types")
                browser.find("#map-mode [value=load]").click()
                browser.find("#map-grid").send_keys(Keys.END)
                assert browser.text("#map-detail") == "wide:65535 on a · idle"
                assert browser.find("#map-grid").size["height"] < 600
                assert browser.messages() == []
