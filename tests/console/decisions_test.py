"""The autopilot's decisions in the Moves panel."""

import time

import pytest
import shardbus
from daemons import PATIENCE, Daemon, ctl_json
from http_cluster import three_nodes, traffic
from postgres import Postgres


@shardbus.host("<i>nap", shards=1)
class Nap:
    def __init__(self, context: object) -> None:
        pass

    def nap(self) -> None:
        time.sleep(0.05)


@pytest.mark.full
def test_advice_is_shown_with_its_figures(browser) -> None:
    with (three_nodes("--autopilot", "advise", "--builtin-types", "false") as nodes,
          shardbus.Worker(nodes["a"].address, [Nap]), shardbus.Worker(nodes["b"].address, [Nap])):
        browser.open(nodes["c"].fields["http"])
        browser.wait_for_text("#moves-autopilot", "Nothing to divide or merge.")
        with traffic(nodes["a"].address, {b"%d" % i: 2 for i in range(8)}, "<i>nap", "nap"):
            browser.wait_for_row("#moves-autopilot", Shard="<i>nap:0", Decision="split",
                                 **{"Node level": "2.00×"})
        browser.wait_for_text("#moves", "autopilot: advise")


@pytest.mark.full
def test_a_move_between_databases_is_shown(browser, monkeypatch) -> None:
    with Postgres() as server:
        monkeypatch.setenv("PGPASSWORD", server.password)
        first, second = (server.new_database().replace(f":{server.password}@", "@") for _ in "ab")
        with (Daemon("--store", first, "--builtin-persistence=state", "--autopilot=advise",
                     "--autopilot-merge-after=1s", "--http-listen=127.0.0.1:0") as node,
              shardbus.connect(node.ready().address) as bus):
            for ask in [bus.entity("counter", str(n)).ask_future("add", {"amount": 1}, PATIENCE)
                        for n in range(1200)]:
                ask.result()
            ctl_json("store", "add", "second", second, "--store", first)
            browser.open(node.fields["http"])
            browser.wait_for_row("#moves-databases", Type="counter", To="second", Mean="600")
