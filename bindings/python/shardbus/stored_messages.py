"""What becomes of a reminder or an outbox message whose handler fails."""

from __future__ import annotations

import contextlib
import dataclasses
from datetime import timedelta
from typing import Any

from . import checks
from .error_table import DecodeFailed, InvalidArgument
from .values.packing import unpack

MAX_ATTEMPTS = 1_000_000


@dataclasses.dataclass(frozen=True)
class Redelivery:
    """Has a stored message delivered again, with the same `message_id`, if its handler raises.

    `Rejected` is final. After the last attempt the message becomes a dead letter.
    """

    max_attempts: int = 5  # including the first
    backoff: float | timedelta = 0.1  # seconds before the second attempt; doubles with each failure
    max_backoff: float | timedelta = 60.0

    def __post_init__(self) -> None:
        *_, first_ms, longest_ms = encode_policy("", self)
        if first_ms > longest_ms:
            raise InvalidArgument(f"backoff={self.backoff} exceeds max_backoff={self.max_backoff}; "
                                  "raise the maximum")


@dataclasses.dataclass(frozen=True)
class DeadLetter:
    """A stored message that was given up. `type`, `id` and `method` say where it was going."""

    type: str
    id: str | bytes  # bytes only if it is not UTF-8
    method: str
    payload: Any  # as plain values, or as the packed bytes if Python cannot read them
    error: str  # the name of the error, such as "handler_failed"
    text: str  # for "rejected", the rejection's reason
    payload_omitted: bool = False  # it has more than 512 KiB, so `payload` is None


def encode_policy(method: str, policy: object) -> list[Any]:
    if not isinstance(policy, Redelivery):
        raise InvalidArgument(f"redelivery={policy!r}: use a shardbus.Redelivery(...)")
    return [method, checks.whole("max_attempts", policy.max_attempts, 1, MAX_ATTEMPTS),
            checks.milliseconds("backoff", policy.backoff),
            checks.milliseconds("max_backoff", policy.max_backoff)]


def decode_letter(fields: Any) -> DeadLetter:
    try:
        payload = packed = fields["payload"]
        with contextlib.suppress(DecodeFailed):  # which may be just why it was given up
            payload = unpack(packed)
        return DeadLetter(fields["type"], fields["id"], fields["method"], payload, fields["error"],
                          fields["text"], packed is None)
    except (KeyError, TypeError):
        raise DecodeFailed("an on_dead_letter method takes a map with the keys type, id, method, "
                           "payload, error and text") from None
