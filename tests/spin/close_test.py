"""The acknowledged close holds in every scenario, and needs each of its steps."""

import pytest
from search import SCENARIOS, STEPS, IncompleteSearchError, search

# A step, a scenario that needs it, and the first fault that Spin finds without it.
REMOVALS = [
    ("CLIENT_DRAIN", "owner_leaves", "stuck"),
    ("CLIENT_FIN", "proxy_leaves", "ask_failed"),
    ("EMPTY_BUFFERS", "proxy_leaves", "reordered"),
    ("OWN_FENCE_FIRST", "shard_returns_to_leaver", "reordered"),
    ("ROUTE_ROUND", "proxy_leaves", "reordered"),
    ("REGION_ROUND", "owner_of_smart_client_leaves", "reordered"),
    ("AWAITING_FIN_ACK", "owner_leaves", "reordered"),
    ("DONE_LAST", "owner_leaves", "ask_failed"),
    ("CLIENT_GOODBYE", "owner_leaves", "ask_failed"),
    ("AWAITING_REMOVED", "handler_tells_while_two_leave", "lost"),
    ("PEER_DRAIN", "remote_owner_leaves", "stuck"),
    ("PEER_FIN", "remote_owner_leaves", "lost"),
    ("PEER_FENCES", "remote_owner_leaves", "reordered"),
    ("BYPASS_COUNTS", "forwarder_bypasses_two", "lost"),
    ("PEER_DONE", "remote_owner_leaves", "stuck"),
    ("PEER_GOODBYE", "remote_owner_leaves", "ask_failed"),
    ("ASKS_OUTLIVE_DONE", "remote_owner_leaves", "ask_failed"),
    ("MEMBERSHIP", "peer_crashes", "stuck"),
    ("ROUTE_CHANGE_FENCE", "remote_owner_leaves", "reordered"),
]


@pytest.mark.parametrize("name", SCENARIOS)
def test_nothing_is_lost_repeated_or_reordered_and_every_stop_ends(name, capsys):
    result = search(SCENARIOS[name])
    assert result.fault is None, result.trail
    with capsys.disabled():
        print(f"\nnote: {name} holds in all {result.states:,} states")


@pytest.mark.parametrize(("step", "name", "fault"), REMOVALS)
def test_the_close_fails_without_a_step(step, name, fault):
    assert search(SCENARIOS[name], step).fault == fault


def test_every_step_is_removed_once():
    assert sorted(step for step, _, _ in REMOVALS) == STEPS


def test_a_truncated_search_is_an_error():
    with pytest.raises(IncompleteSearchError, match="depth too small"):
        search(SCENARIOS["owner_leaves"], depth=20)
