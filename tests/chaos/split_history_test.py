"""The judge allows two owners for as long as a split brain lasts, and no longer."""

from history import SECOND, Fault
from history_test import START, THREE, TWO_LIVES, judge, note, rules, sent


def split(begin, end):
    return [Fault("refuse", begin * SECOND, end * SECOND, split=True)]


def test_either_of_two_owners_may_outlast_a_split_brain_but_not_both():
    newer_goes_on = [*TWO_LIVES, note(7, 4, pid=2)], [*THREE, sent(7, 4, pid=2)]
    for found in (judge(TWO_LIVES, THREE, split(2, 4)), judge(*newer_goes_on, split(2, 6))):
        assert not found.broken and found.counts["overlaps_split"] == 1
    assert rules(judge(*newer_goes_on, split(2, 4))) == {"owner"}
    assert rules(judge(TWO_LIVES, THREE, split(4, 6))) == {"owner"}


def test_order_holds_for_each_owner_in_a_split_brain():
    two = judge([START, note(3, 2, pid=2), note(4, 1)], [sent(1, 1), sent(2, 2, pid=2)],
                split(2, 6))
    assert not two.broken and two.counts["reordered_over_split"] == 1
    one = judge([START, note(3, 2), note(4, 1)], [sent(1, 1), sent(2, 2)], split(2, 6))
    assert rules(one) == {"order"}
