"""The one way for a test to wait for a condition that announces itself with no event."""

import time

from daemons import PATIENCE, SLOWER


def wait_until(condition, what="the condition holds", patience=PATIENCE * SLOWER):
    """Polls until `condition()` returns something true, and returns that.

    `patience` only ends a hang. It is not a way to assert that something is fast.
    """
    began = time.monotonic()
    while not (found := condition()):
        waited = time.monotonic() - began
        assert waited < patience, f"not within {patience} s: {what}"
        # Short waits end promptly, and long ones cost little CPU.
        time.sleep(min(0.1, 0.005 + waited / 10))
    return found
