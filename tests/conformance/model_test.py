"""Generated histories on each language's real package, against a model (model/README.md)."""

import collections
import contextlib
import functools
import os
import random
from concurrent.futures import ThreadPoolExecutor
from threading import BrokenBarrierError

import msgpack
import pytest
from model.deployment import Deployment
from model.encoding import RECEIVER
from model.generator import HISTORIES, histories
from model.history import Action, History, Step, all_pairs
from model.playback import Playback
from model.shrinking import shrink, subject
from postgres import Postgres
from runners import PATIENCE, embeds_node

SEEDS = [int(seed) for seed in os.environ.get("MODEL_SEEDS", "2,3").split(",")]
NEW_HISTORIES = 2000
SHRINKING_PATIENCE = 5


@pytest.fixture(name="play")
def fixture_play(name, tmp_path_factory):
    def play(drawn, patience=PATIENCE, inspect=lambda _: None):
        with Deployment(name, drawn, tmp_path_factory.mktemp("model"), store, patience) as deployed:
            deployed.start()
            played = [Playback(deployed, one, f"h{number}") for number, one in enumerate(drawn)]
            with ThreadPoolExecutor(len(played)) as threads:
                list(threads.map(Playback.run, played))
            if not any(one.failure for one in played):
                assert deployed.dead_letters() == []
                inspect(deployed)
                for kind in deployed.types.values():
                    assert deployed.row(RECEIVER, kind)["revision"] == sum(
                        one.oracle.stored.hook_tells for one in played if one.type == kind)
            return played

    with contextlib.ExitStack() as stack:
        store = embeds_node(name) and stack.enter_context(Postgres({"fsync": "off"})).url
        yield play


def check(play, seed):
    failed = [one for one in play(histories(seed)) if one.failure]
    if failed:
        counts = dict(collections.Counter(subject(one.failure) for one in failed))
        # When a disruption fails, only one history learns why.
        causes = [one for one in failed if not isinstance(one.failure, BrokenBarrierError)]
        short = shrink(min(causes or failed, key=lambda one: one.played),
                       functools.partial(play, patience=SHRINKING_PATIENCE))
        pytest.fail(f"MODEL_SEEDS={seed} fails in {counts}. One of these, shortened:\n"
                    f"{short.history}\n{short.failure!r}", pytrace=False)


def missing_pairs(seeds):
    return all_pairs().difference(*(one.pairs() for seed in seeds for one in histories(seed)))


@pytest.mark.parametrize("seed", SEEDS)
def test_fixed_histories_agree_with_the_model(play, seed):
    check(play, seed)


def test_an_added_field_counts_the_first_events_of_an_entity_born_in_a_rollback(play):
    counted = (Step("emit", "added", 3), Step("emit", "a", 1), Step("emit", "b", 2))
    drawn = [History(frozenset({"events", "releases", "define", *options}),
                     (Action("roll_out"), *earlier, Action("roll_back"), Action("ask", counted),
                      Action("kill"), Action("ask", counted), Action("roll_out"), Action("read")))
             for options in ({"random"}, {"snapshots"}, {"random", "snapshots", "view"},
                             {"random", "on_activate"})
             for earlier in ((), (Action("ask", counted), Action("ask", (Step("erase"),))))]
    assert [one.failure for one in play(drawn)] == [None] * len(drawn)


def test_a_write_fixes_an_added_field_with_a_random_default(play):
    def inspect(deployed):
        assert msgpack.unpackb(deployed.row("model0", "h0")["state"])["salt"]

    write = Action("ask", (Step("emit", "a", 1),))
    drawn = History(frozenset({"events", "releases", "define", "random"}),
                    (write, Action("roll_out"), write))
    assert play([drawn], inspect=inspect)[0].failure is None


@pytest.mark.full
def test_new_histories_agree_with_the_model_and_cover_every_pair(name, play, capsys):
    first = random.randrange(2**32)
    seeds = range(first, first + NEW_HISTORIES // HISTORIES)
    assert not missing_pairs(seeds)
    for seed in seeds:
        check(play, seed)
    with capsys.disabled():
        print(f"\nnote: {name}: {NEW_HISTORIES} histories from seed {first} hold, and cover all "
              f"{len(all_pairs())} pairs")
