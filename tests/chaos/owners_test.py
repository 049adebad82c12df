"""Partitions of five: strict types have one owner at most, available ones tell of two.

All asks go to the built-in counters, as workers cannot host strict types.
"""

import contextlib
import time
from typing import NamedTuple

import pytest

from answers import Asker, begin_counters, reported_overlaps
from counters import (COUNTERS, all_taken_over, check_owners, every_counter_answers, gaps, owned_by,
                      strict_cluster, wait_for_answers)
from daemons import ctl
from measured import measured
from network import both_ways, one_way
from waiting import wait_until


class Scene(NamedTuple):
    """A partition of five: who is cut off and which way, who is killed then or declared gone."""

    cut: tuple
    ways: object = both_ways
    killed: int = 0
    declared: tuple = ()
    short: bool = False  # healed before those that were cut off have stepped down


SCENES = {"split": Scene(cut=(4, 5)),
          "only heard": Scene(cut=(4, 5), ways=lambda few, rest: one_way(rest, few)),
          "only hearing": Scene(cut=(4, 5), ways=one_way),
          "oldest cut, second killed": Scene(cut=(1,), killed=2),
          "split and kill within": Scene(cut=(4, 5), killed=5),
          "declared gone": Scene(cut=(5,), declared=(5,)),
          "declared gone, soon healed": Scene(cut=(5,), declared=(5,), short=True)}
UNTOLD = pytest.mark.xfail(strict=False, reason="overlaps below a gossip interval are not told")
# The default run has a one-way cut; --full has every combination.
DEFAULT = {("available", "only heard")}
CASES = [pytest.param(consistency, scene, id=f"{consistency}, {name}",
                      marks=([UNTOLD] if consistency == "available" and scene.short else [])
                      + ([] if (consistency, name) in DEFAULT else [pytest.mark.full]))
         for consistency in ("strict", "available") for name, scene in SCENES.items()]


def disturb(cluster, scene, witness):
    """Cuts, kills and declares gone what the scene says, all at once."""
    rest = [one.number for one in cluster.members if one.number not in scene.cut]
    cluster.network.drop(*scene.ways(scene.cut, rest))
    if scene.killed:
        cluster[scene.killed].kill()
    for number in scene.declared:
        done = ctl("down", f"n{number}", "--force", node=witness.address)
        assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("consistency, scene", CASES)
def test_a_partition_leaves_one_owner_or_tells_of_two(network, tmp_path, consistency, scene):
    with strict_cluster(5, tmp_path, network, consistency) as cluster, \
            contextlib.ExitStack() as stack:
        few = [cluster[number] for number in scene.cut if number != scene.killed]
        rest = [member for member in cluster.members
                if member.number not in (*scene.cut, scene.killed)]
        owners_of = {one: name for name in ("n1", "n2", "n3", "n4", "n5")
                     for one in owned_by({name}, rest[0])}
        cut_off = {one for one, name in owners_of.items() if name in {m.name for m in few}}
        lost = {one for one, name in owners_of.items() if name == f"n{scene.killed}"}
        assert cut_off
        begin_counters(rest[0].address, COUNTERS)
        asks_few = stack.enter_context(Asker("few", few[0].address, COUNTERS))
        asks_many = stack.enter_context(Asker("many", rest[0].address, COUNTERS))
        wait_for_answers(asks_few, asks_many)
        begin = time.monotonic_ns()
        disturb(cluster, scene, rest[0])
        cut_ns = time.monotonic_ns()
        wait_until(lambda: cluster.agree(rest), "those that go on agree")
        decided = time.monotonic()
        wait_until(lambda: all_taken_over(asks_many, cut_off | lost), "all are taken over")
        measured("takeover after the decision", time.monotonic() - decided)
        taken_over = (time.monotonic_ns() - begin) / 1e9
        if not scene.short:
            wait_until(lambda: all(one.stepped_down() for one in few), "the few go")
        network.heal()
        if scene.killed:
            cluster[scene.killed].start(wait=False)
        begin = time.monotonic()
        wait_until(lambda: cluster.agree(cluster.members), "all five agree")
        healed = time.monotonic() - begin
        cluster.wait_settled()
        answers = asks_few.stop() + asks_many.stop()
        every_counter_answers(cluster)
        print(f"{len(cut_off)} counters cut off, all taken over after {taken_over:.1f} s; silent "
              f"for {gaps(answers, cut_off)}; one view {healed:.1f} s after healing")
        assert any(one.old and one.via == "few" and one.sent_ns > cut_ns for one in answers)
        touched = {one.entity for one in answers if one.new}
        assert touched == cut_off | lost, "somebody lost a counter whose owner went on"
        check_owners(consistency, answers, owners_of,
                     {member.name: member.lines() for member in few})
        measured("one view after healing", healed)


@pytest.mark.full
def test_who_is_cut_off_with_strict_types_alone_tells_of_no_overlap(network, tmp_path):
    with strict_cluster(3, tmp_path, network) as cluster:
        network.drop(*both_ways([3], [1, 2]))
        wait_until(lambda: cluster.agree([cluster[1], cluster[2]]), "the others agree")
        cluster[3].daemon.wait_for_log("downing.down_self")
        assert not reported_overlaps(cluster[3].lines())
