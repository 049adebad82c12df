#!/usr/bin/env python3
"""Runs the tests that measure a recovery, and compares their times with the limits.

The tests themselves assert nothing about time. Run this on an idle machine. Arguments select the
tests whose names contain one of them. Exits with 1 if a test fails or a limit is exceeded.
"""

import pathlib
import subprocess
import sys

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(TESTS / "support"))

from daemons import SLOWER  # noqa: E402  (from the folder above)
from measured import figures_in  # noqa: E402

HEALING = {"one view after healing": 5}
# Each figure has to stay below its limit, in seconds.
LIMITS = {
    "chaos/scenarios_test.py::"
    "test_h096_a_node_killed_and_started_again_is_back_within_two_failure_timeouts":
        {"up again": 3},
    "chaos/scenarios_test.py::"
    "test_h018_an_entity_that_does_not_stop_holds_up_nobody_beyond_the_limit":
        {"beyond the time that the stop gives a handler": 2},
    "chaos/scenarios_test.py::test_h091_a_machine_that_stood_still_goes_on_with_nothing":
        {"last command after the pause": 0.5},
    "chaos/scenarios_test.py::test_a_client_that_stands_still_does_not_delay_a_move":
        {"leave": 1.5, "longest ask": 1},
    "chaos/strict_test.py::test_a_frozen_owner_answers_nothing_once_the_others_have_taken_over":
        {"takeover": 10},
    # The lease, what a proof of death may need, and a second for the load.
    "chaos/strict_test.py::test_one_of_three_killed_is_taken_over_within_the_lease":
        {"takeover": 3.5},
    "chaos/owners_test.py::test_a_partition_leaves_one_owner_or_tells_of_two":
        {"takeover after the decision": 10, **HEALING},
    "chaos/partition_test.py::test_three_of_five_go_on_and_all_agree_soon_after_healing":
        {"longest overlap": 0.001, "longest ask": 10, **HEALING},
    "chaos/partition_test.py::test_a_crash_within_a_partition_leaves_one_owner_within_two_seconds":
        {"longest overlap": 2, "longest ask": 10},
    "chaos/firewall_test.py::test_the_majority_keeps_its_state_and_the_minority_rejoins": HEALING,
    "durable/databases_test.py::"
    "test_entities_move_under_writes_although_the_move_is_killed[100000]": {"longest ask": 1},
    "security/test_signals.py::test_h145_a_second_signal_ends_a_stalled_handoff": {"exit": 2},
    "security/test_signals.py::test_h145_a_signal_before_the_join_ends_within_two_seconds":
        {"exit": 2},
}


def holds(test, limits):
    done = subprocess.run([sys.executable, "-m", "pytest", "-qs", "-p", "no:cacheprovider", test],
                          cwd=TESTS, capture_output=True, text=True, check=False)
    print(test if done.returncode == 0 else done.stdout + done.stderr)
    held = done.returncode == 0
    for name, limit in limits.items():
        times = [seconds for what, seconds in figures_in(done.stdout) if what == name]
        within = bool(times) and max(times) < limit * SLOWER
        print(f"  {'ok    ' if within else 'FAILED'} {name}, limit {limit * SLOWER} s: {times}",
              flush=True)
        held &= within
    return held


def main(words):
    results = [holds(test, limits) for test, limits in LIMITS.items()
               if not words or any(word in test for word in words)]
    return 0 if results and all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
