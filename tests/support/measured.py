"""Times that a test observes but does not judge. chaos/recovery_bench.py has their limits."""

import re


def measured(name, seconds):
    print(f"\nmeasured {name}: {seconds:.3f} s")


def figures_in(output):
    """Returns (name, seconds) for each call of `measured` in the output of a test."""
    return [(name, float(seconds))
            for name, seconds in re.findall(r"^measured (.+): (\S+) s$", output, re.M)]
