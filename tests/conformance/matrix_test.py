"""Every caller against every host, and the large scenarios.

Where a scenario starts a worker `in: caller`, one language loads what the other has saved.
"""

import pytest
from player import play, scenarios
from runners import LANGUAGES


@pytest.mark.parametrize("scenario", scenarios(full=False))
@pytest.mark.parametrize("host", LANGUAGES, ids="to_{}".format)
def test_scenario(processes, name, host, scenario):
    play(processes, name, host, scenario)


@pytest.mark.parametrize("scenario", scenarios(full=True))
def test_large_scenario(processes, name, scenario):
    play(processes, name, name, scenario)
