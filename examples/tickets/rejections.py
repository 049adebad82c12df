"""Errors of the application, such as a seat that is taken.

A handler can only answer with an error of the protocol, so a rejection travels as the text of an
InvalidArgument, and callers turn it back.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import shardbus
from shardbus.error_table import InvalidArgument, UnknownOutcome

_PREFIX = "rejected: "


class Rejected(shardbus.Refusal):
    """Rolls the handler back, and reaches a caller that asks within `rejections()`."""

    def __init__(self, name: str, detail: str) -> None:
        super().__init__(InvalidArgument(f"{_PREFIX}{name}: {detail}"))
        self.name = name
        self.detail = detail


@contextmanager
def rejections() -> Iterator[None]:
    try:
        yield
    except (InvalidArgument, UnknownOutcome) as error:
        # After an attempt that was interrupted, a retry policy reports the next attempt's refusal
        # as UnknownOutcome, with the refusal at the end of its text.
        _, found, rejection = error.text.partition(_PREFIX)
        if not found:
            raise
        name, _, detail = rejection.partition(": ")
        raise Rejected(name, detail) from None
