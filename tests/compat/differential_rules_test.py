"""The rules by which the differential test allows a result to change."""

import pytest
from differential.rules import Conversion, Verdict, verdict

ONE, TWO, REFUSED = ["int", "1"], ["int", "2"], ["refused", "why"]
TUPLE, LIST, SET = (["tuple", [ONE]], ["list", [ONE]], ["set", [ONE]])


@pytest.mark.parametrize("then, later, now, expected", [
    (TUPLE, [], TUPLE, Verdict.SAME),
    (LIST, [REFUSED], LIST, Verdict.SAME),
    (REFUSED, [], TUPLE, Verdict.REFUSED),
    (SET, [], REFUSED, Verdict.WRONG),
    (["list", [TWO]], [], REFUSED, Verdict.WRONG),
    (["list", []], [], REFUSED, Verdict.WRONG),
    (LIST, [TUPLE], TUPLE, Verdict.SUPERSEDED),
    (LIST, [SET], SET, Verdict.SUPERSEDED),
    (TUPLE, [SET], SET, Verdict.CHANGED),
    (LIST, [LIST], TUPLE, Verdict.CHANGED),
    (LIST, [REFUSED], REFUSED, Verdict.CHANGED),
    (TUPLE, [LIST], LIST, Verdict.CHANGED),
    (TUPLE, [REFUSED], ["tuple", [TWO]], Verdict.CHANGED),
])
def test_the_verdict_on_a_tuple(then, later, now, expected):
    documented, adopted = [Conversion("tuple", "list")], [Conversion("list", "set")]
    assert verdict(TUPLE, then, now, later, documented, adopted) is expected


@pytest.mark.parametrize("later, expected", [([SET], Verdict.SUPERSEDED), ([LIST], Verdict.CHANGED),
                                             ([], Verdict.CHANGED)])
def test_an_adoption_may_require_the_result_of_a_later_release(later, expected):
    adopted = [Conversion("list", "set", as_released=True)]
    assert verdict(LIST, LIST, SET, later, [], adopted) is expected
