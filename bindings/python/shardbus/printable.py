"""Keeps text from other processes from controlling a terminal or forging a line of a log."""

from __future__ import annotations

import logging
import re

# As in the C++ programs: control characters, line separators, and changes of direction.
_UNSAFE = re.compile("[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]")


def printable(text: object) -> str:
    return _UNSAFE.sub(lambda found: "".join(f"\\x{byte:02x}" for byte in found[0].encode()),
                       str(text))


def printable_json(text: str) -> str:
    return _UNSAFE.sub(lambda found: f"\\u{ord(found[0]):04x}", text)


def escape_record(record: logging.LogRecord) -> bool:
    """A logging filter, so that the rule holds whichever handlers the application has."""
    try:
        message = record.getMessage()
    except Exception:  # logging reports an argument that cannot be printed
        return True
    if _UNSAFE.search(message):
        record.msg, record.args = printable(message), ()
    if record.exc_info:
        lines = logging.Formatter().formatException(record.exc_info).split("\n")
        record.exc_text = "\n  ".join(map(printable, lines))  # none can pass for a new record
    return True
