"""A skewed load on real nodes settles, with the default settings."""

import time

import pytest
from naps import Naps

pytestmark = pytest.mark.full


def test_twice_the_mean_settles_within_thirty_seconds_and_then_nothing_moves():
    with Naps() as cluster:
        cluster.start_workers(smoothing=5)
        ids = zip(cluster.one_id_per_shard(), cluster.owners("nap"))
        cluster.naps = {entity: 60 if owner == "b" else 15 for entity, owner in ids}
        began = time.monotonic()
        cluster.send(rate=150)
        time.sleep(90)
        now = time.monotonic()
        moves = [now - began - change["ago_ms"] / 1000 for change in cluster.admin("history", {})]
        moves = [at for at in moves if at > 0]
        before = cluster.highest_over_mean(began, began + moves[0])
        after = cluster.highest_over_mean(began + 30, now)
        print(f"\nbusiest node {before:.2f}x the mean, then {after:.2f}x; {len(moves)} moves "
              f"from {moves[0]:.1f} s to {moves[-1]:.1f} s")
        print("as the coordinator sees it:", cluster.ctl_json("plan")["loads"])
        assert before > 1.8 and after <= 1.25 and moves[-1] < 30
