"""Workers join a cluster that has nearly as many types as the limit allows."""

import itertools
import time

import pytest
from waiting import wait_until


@pytest.mark.parametrize("types", [25, 60, 250])
def test_a_join_fails_no_ask(fleet, types):
    def ask_all():
        entity = str(next(numbers))
        asks = [nodes[0].client.entity(f"t{one}", entity).ask_future("add")
                for one in range(0, types, types // 10)]
        assert {ask.result() for ask in asks} == {1}

    def shares():
        return [node.admin("status")["shards_owned"] for node in nodes]

    def is_even():
        ask_all()
        return min(shares()) >= 256 // 3 * types

    numbers = itertools.count()
    with fleet() as cluster:
        nodes = cluster.start("a", "b", "c")
        began = time.monotonic()
        cluster.add_worker(nodes[0], types)
        wait_until(lambda: sum(shares()) >= 256 * types, "all shards have an owner", 120)
        nodes[0].client.entity(f"t{types - 1}", "first").ask("add", None, 120)
        placed = time.monotonic()
        for node in nodes[1:]:
            cluster.add_worker(node, types)
        wait_until(is_even, "the shards are spread evenly", 120)
        peak = max(node.daemon.memory("VmHWM") for node in nodes)
        print(f"{types} types: placed in {placed - began:.1f} s, "
              f"spread in {time.monotonic() - placed:.1f} s, {peak / 1e6:.0f} MB")
        assert peak < 300e6
