"""Each language calls the entities that it hosts."""

import pytest
from player import play, scenarios


@pytest.mark.parametrize("scenario", scenarios(full=False))
def test_scenario(processes, name, scenario):
    play(processes, name, name, scenario)
