"""Parses durations on the command line, with the grammar of the C++ programs."""

from __future__ import annotations

import re

_SECONDS = {"ms": 0.001, "s": 1, "m": 60, "h": 3600, "d": 86400}
_PART = r"\s*(\d+(?:\.\d*)?|\.\d+)\s*(ms|s|m|h|d)"
_FLAGS = re.IGNORECASE | re.ASCII


def seconds(text: str) -> float:
    """Reads `250ms`, `1.5 s` or `1m30s`; a plain number is in seconds. Raises ValueError."""
    if re.fullmatch(f"(?:{_PART})+", text.strip(), _FLAGS):
        parts = re.findall(_PART, text, _FLAGS)
        return sum(float(number) * _SECONDS[unit.lower()] for number, unit in parts)
    try:
        return float(text)
    except ValueError:
        raise ValueError(f"{text!r} is not a duration; write seconds, or numbers with the units "
                         "ms, s, m, h or d, such as 1.5s or 1m30s") from None
