"""Runs generated programs on each released package and on today's; README.md has the rules."""

import os
import random

import pytest
from differential import cpp, experiment, go, java, python, typescript

LANGUAGES = {"python": python, "typescript": typescript, "go": go, "java": java, "cpp": cpp}


def check(name, seed, thorough, folder):
    language = LANGUAGES[name]
    programs = language.programs(random.Random(seed), thorough)
    breaches, verdicts = experiment.compare(language, programs, folder)
    print(f"{name}, seed {seed}: {len(programs)} programs; {dict(verdicts)}")
    if breaches:
        pytest.fail(f"{len(breaches)} results changed with seed {seed}:\n" + "\n".join(breaches),
                    pytrace=False)


@pytest.mark.parametrize("name", [name for name in LANGUAGES if name != "cpp"])
def test_a_fixed_seed_gives_the_released_results(name, tmp_path):
    check(name, 1, False, tmp_path)


@pytest.mark.full
@pytest.mark.parametrize("name", LANGUAGES)
def test_a_new_seed_gives_the_released_results(name, tmp_path):
    check(name, int(os.environ.get("COMPAT_SEED") or random.randrange(2**32)), True, tmp_path)
