"""The clock of deadlines and leases: it goes on while the machine sleeps."""
import functools
import time
from collections.abc import Callable

_CLOCK = getattr(time, "CLOCK_BOOTTIME", None)

# Seconds since some moment in the past. A worker whose machine slept may have lost its lease, so
# the clock has to count that time. Where there is no such clock (not Linux), it is the monotonic.
now: Callable[[], float] = (
    time.monotonic if _CLOCK is None else functools.partial(time.clock_gettime, _CLOCK))
