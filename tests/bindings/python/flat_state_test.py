"""A state of plain fields is checked once for each shape, which must let no loss through."""

from dataclasses import dataclass
from typing import Literal

import pytest
from shardbus.values.codec import Declaration, Unstorable
from shardbus.values.states import DeclaredStateCodec


@dataclass
class Flat:
    total: int = 0
    name: str = ""


@dataclass
class Clamped(Flat):
    def __post_init__(self):
        self.total = min(self.total, 5)


@dataclass
class Choice:
    total: Literal[0, 1] = 0


@pytest.mark.parametrize("cls, name, value", [
    (Flat, "total", "1"), (Flat, "total", True), (Flat, "total", 1 << 64), (Flat, "totla", 1),
    (Flat, "name", "\udc80"), (Clamped, "total", 6), (Choice, "total", 2)])
def test_a_loss_is_found_after_writes_that_passed(cls, name, value):
    codec, state = DeclaredStateCodec(Declaration(cls, {}, "the state"), True), cls()
    assert codec.encode(None, state) == codec.encode(None, state)
    setattr(state, name, value)
    with pytest.raises(Unstorable, match=name):
        codec.encode(None, state)
