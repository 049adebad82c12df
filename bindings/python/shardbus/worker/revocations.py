"""The activations that were discarded after they had ended."""

from __future__ import annotations

MAX = 16384


class Revocations:
    """Never misses one. When it is full, it stands for all older activations too.

    One thread adds to it, and any may read it.
    """

    def __init__(self) -> None:
        self._keys: set[tuple[int, int]] = set()
        self._through = (0, 0)

    def add(self, epoch: int, activation: int) -> None:
        if len(self._keys) == MAX:
            self._through = max(self._through, *self._keys)
            self._keys.clear()
        self._keys.add((epoch, activation))

    def has(self, epoch: int, activation: int) -> bool:
        return (epoch, activation) in self._keys or (epoch, activation) <= self._through
