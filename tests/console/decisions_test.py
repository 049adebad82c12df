"""The autopilot's decisions in the Moves panel."""

import time

import pytest
import shardbus
from http_cluster import three_nodes, traffic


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
