"""The kinds, limits and common layout of envelopes (PROTOCOL.md sections 3, 6 and 13)."""

from __future__ import annotations

import enum
from typing import Any, NamedTuple

MAX_INTEGER = (1 << 53) - 1
MAX_UINT64 = (1 << 64) - 1
LIFECYCLE = "lifecycle"
DURABLE = "durable"
TRANSFER = "transfer"
PRESSURE = "pressure"
CALLS = "calls"
PATCHES = "patches"
CLOCK = "clock"
WORKERS = "workers"
VIEWS = "views"
MAPS = "maps"
SLOTS = "slots"
CLOSE = "close"
DROP = "drop"
ENQUEUE = "enqueue"
WATCH_TYPE = "$watch"
FOLLOW, HISTORY = "$follow", "$history"  # the watched methods that give pages of events
ENQUEUE_TYPE = "$enqueue"
OVERFLOW = 4  # the level of pressure at which a worker refuses tells (PRESSURE.md)
KEEP, RESUME = 1, 2  # what a turn does with a dormant object (TRANSFER.md)
STOP_REASONS = ("moved", "idle", "evicted", "requested", "failed")
OVERLOADED = 6
INVALID_ARGUMENT, REJECTED = 26, 44  # a rejection travels as the first, with details (CALLS.md)
FLAG_GREETED = 1
FRAME_BYTES = 1 << 20
PAYLOAD_BYTES = FRAME_BYTES - 4096
ID_BYTES = 256
TYPE_BYTES = 64
METHOD_BYTES = 128
CORRELATION_BYTES = 40
CURSOR_BYTES = 64
HEADERS_BYTES = 8192
TEXT_BYTES = 1024
CAUSE_BYTES = 64
REASON_BYTES = 128
DETAILS_BYTES = 65536
ADDRESS_BYTES = 256
TIME_LEFT_MS = 86_400_000
SHARD_COUNT = 65536
DEPTH = 32


def is_internal(type_name: str) -> bool:
    """True for the reserved types whose asks carry no message of the application."""
    return type_name.startswith("$") and type_name != ENQUEUE_TYPE


class Kind(enum.IntEnum):
    TELL = 1
    ASK = 2
    REPLY = 3
    ERROR = 4
    HELLO = 10
    WELCOME = 11
    REJECT = 12
    NO_SESSION = 13
    GOODBYE = 14
    PING = 15
    PONG = 16
    CREDIT = 17
    LINK = 18
    WHO = 19
    HERE = 20
    PRESSURE = 21
    WITHDRAW = 22
    DRAIN = 23
    FIN = 24
    FIN_ACK = 25
    DONE = 26
    WORK_PROBE = 27
    WORK_REPORT = 28
    ATTACHED = 29
    MOVED = 30
    TABLE = 31
    FENCE = 32
    FENCE_OK = 33
    PATH_LOST = 34
    STREAM_START = 40
    STREAM_STATE = 41
    STREAM_MESSAGE = 42
    STREAM_FENCE = 43
    STREAM_END = 44
    STREAM_ACK = 45
    STREAM_RECORDS = 46
    STATE_PART = 47
    STATE_ACK = 48
    BEGIN = 50
    PREPARE = 51
    FREEZE = 52
    REHOME = 53
    ANSWER = 54
    REPORT_REQUEST = 55
    REPORT = 56
    JOIN = 57
    JOIN_REFUSED = 58
    TABLE_PULL = 59
    TABLE_PART = 60
    DOWN = 61
    DIGEST = 62
    TABLE_DELTA = 63
    PARTITION = 64
    PARTITIONED = 65
    HEARTBEAT = 66
    RESTORE = 70
    RELEASE = 71
    RELEASED = 72
    OFFER = 73
    INVOKE = 74
    ACTIVATE = 75
    DEACTIVATE = 76
    CANCEL = 77
    COMPLETED = 78
    EFFECT = 79
    PART = 80
    PART_ACK = 81
    ABORT = 82
    CLOCK = 83
    DROP = 84


TABLE_BYTE = bytes([Kind.TABLE])
COUNTED = frozenset({Kind.TELL, Kind.ASK, Kind.REPLY, Kind.ERROR, Kind.INVOKE})

# nil, an integer, str or bin of the asker's choice, or a reply port [node key, slot].
Correlation = int | str | bytes | list[int] | None


class Envelope(NamedTuple):
    kind: Kind
    flags: int
    correlation: Correlation
    body: list[Any]
    size: int  # bytes on the wire, for credit
    value: Any = None  # what parse() made of the body; of a TABLE, which is not read yet, its bytes


class Bad(NamedTuple):
    """An envelope that cannot be served; `error` is the name of the answer that it gets."""

    error: str
    correlation: Correlation


class Malformed(ValueError):
    """The bytes are not a valid envelope."""

    error = "malformed"


class TooLarge(ValueError):
    """A field is over its limit."""

    error = "too_large"
