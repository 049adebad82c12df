"""Envelopes to bytes and back (PROTOCOL.md sections 2, 3 and 6).

The rest of the package uses these modules only through the names gathered here.
"""

from .bodies import *  # noqa: F403
from .fast_path import Invokes as Invokes
from .fast_path import _common_envelope as _common_envelope
from .frames import *  # noqa: F403
from .frames import _envelope as _envelope
from .kinds import *  # noqa: F403
from .tables import *  # noqa: F403
from .values import *  # noqa: F403
from .writing import *  # noqa: F403
