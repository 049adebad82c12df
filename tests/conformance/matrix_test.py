"""Every caller against every host, with the large scenarios too.

Where a scenario starts a worker `in: caller`, one language loads what the other has saved.
"""

import pytest
from player import play, scenarios
from runners import LANGUAGES


@pytest.mark.parametrize("scenario", scenarios(full=True))
@pytest.mark.parametrize("host", LANGUAGES, ids="to_{}".format)
def test_scenario(processes, name, host, scenario):
    play(processes, name, host, scenario)
