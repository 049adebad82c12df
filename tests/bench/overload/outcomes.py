"""How asks ended, and the figures that follow from that."""

import io
import math
import time
from typing import NamedTuple

import msgpack
import shardbus
from proxy import Proxy
from raw_peer import ASK, ERROR, REPLY

PROMPT = 0.1
ANSWERED, OVERLOADED = "answered", "overloaded"


class Outcome(NamedTuple):
    sent: float
    ended: float
    result: str  # ANSWERED, or the name of an error


def answer_rate(outcomes: list[Outcome], start: float, end: float) -> float:
    """Counts by the time of the answer, so that the queue's draining afterwards adds nothing."""
    answers = sum(one.result == ANSWERED and start <= one.ended < end for one in outcomes)
    return answers / (end - start)


def prompt_share(outcomes: list[Outcome]) -> float | None:
    """Whatever is not answered counts as a refusal, but only `overloaded` can be a prompt one."""
    prompt = [one.result == OVERLOADED and one.ended - one.sent <= PROMPT
              for one in outcomes if one.result != ANSWERED]
    return sum(prompt) / len(prompt) if prompt else None


class AttemptTap(Proxy):
    """Sees the single attempts of a client, which its retry policy hides from the caller."""

    def __init__(self, address: str) -> None:
        self._attempts: dict[int, Outcome] = {}
        self._deadlines: dict[int, float] = {}
        super().__init__(int(address.rpartition(":")[2]), edit=self._record)

    def attempts(self) -> list[Outcome]:
        return list(self._attempts.values())

    def _record(self, frame: bytes) -> list[bytes]:
        now = time.monotonic()
        for kind, _, number, *body in msgpack.Unpacker(io.BytesIO(frame), strict_map_key=False):
            if kind == ASK and body[0] == "desk":
                self._attempts[number] = Outcome(now, math.inf, "timeout")
                self._deadlines[number] = now + body[5] / 1000
            elif kind in (REPLY, ERROR) and now <= self._deadlines.pop(number, 0):
                refused = OVERLOADED if body[0] == shardbus.Overloaded.code else "failed"
                self._attempts[number] = self._attempts[number]._replace(
                    ended=now, result=ANSWERED if kind == REPLY else refused)
        return [frame]
