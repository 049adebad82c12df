"""The clock of deadlines and leases: it goes on while the machine sleeps."""
import functools
import time
from collections.abc import Callable
from datetime import datetime, timedelta, timezone

_CLOCK = getattr(time, "CLOCK_BOOTTIME", None)

# Seconds since some moment in the past. A worker whose machine slept may have lost its lease, so
# the clock has to count that time. Where there is no such clock (not Linux), it is the monotonic.
now: Callable[[], float] = (
    time.monotonic if _CLOCK is None else functools.partial(time.clock_gettime, _CLOCK))


def from_unix_ms(unix_ms: int) -> datetime:
    """Exact, unlike a conversion through seconds."""
    return datetime(1970, 1, 1, tzinfo=timezone.utc) + timedelta(milliseconds=unix_ms)
