"""Failures of asks and tells as exceptions. The classes of each error are in error_table.py."""

from __future__ import annotations

import contextlib
import re
from typing import Any

_BY_CODE: dict[int, type[ShardbusError]] = {}


class ShardbusError(Exception):
    """An error of the protocol, or one that this version does not know.

    `code` and `name` say which; `retry` is "no", "same_call" or "after_refresh";
    `may_have_happened` says whether the effect of the message may exist; `text` is for humans.
    """

    code = 0
    name = "unknown_error"
    retry = "no"
    may_have_happened = True
    retry_after: float | None = None  # seconds, if a node has advised them with `overloaded`
    cause = ""  # a name for programs, such as "no_worker", if the node has given one
    _from_call = False  # the outcome of an ask or tell, as opposed to an error a handler created

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        if cls.__module__ == f"{__package__}.error_table":
            cls.name = re.sub("(?<=.)(?=[A-Z])", "_", cls.__name__).lower()
            _BY_CODE[cls.code] = cls

    def __init__(self, text: str = "", code: int | None = None):
        super().__init__(text)
        self.text = text
        if code is not None:
            self.code = code

    def __str__(self) -> str:
        return f"{self.name}: {self.text or type(self).__doc__}"


class ApplicationError(ShardbusError):
    """What `Rejected` adds to an error: the application's name for it, and any value as details."""

    def __init__(self, name: str, details: Any = None):
        super().__init__(name)
        self.reason = name
        self.details = details


class Refusal(Exception):
    """Raised by a handler to end the ask in an error of its own choice: `raise Refusal(error)`.

    Everything else that a handler raises is `handler_failed`. An error of a call that the handler
    made says what happened to that call; the asker would read it as said of his own, such as "not
    delivered, try again" for a message whose effect exists.
    """

    def __init__(self, error: ShardbusError):
        super().__init__(str(error))
        self.error = error


def error_from_code(code: int, text: str = "") -> ShardbusError:
    """Makes the exception for a code; an unknown code is kept in a plain ShardbusError."""
    kind = _BY_CODE.get(code)
    return kind(text) if kind else ShardbusError(text, code=code)


class _OutcomeOfCall(contextlib.ContextDecorator):
    """Marks the errors of a block or call, so that a handler cannot pass them off as its own."""

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        if isinstance(error, ShardbusError):
            error._from_call = True


outcome_of_call = _OutcomeOfCall()
