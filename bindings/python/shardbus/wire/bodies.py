"""The bodies of the envelopes that clients and workers receive (PROTOCOL.md section 6)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

from .kinds import (
    ADDRESS_BYTES,
    CALLS,
    CAUSE_BYTES,
    CLOSE,
    DETAILS_BYTES,
    DROP,
    DURABLE,
    ENQUEUE,
    FRAME_BYTES,
    HEADERS_BYTES,
    ID_BYTES,
    INVALID_ARGUMENT,
    KEEP,
    LIFECYCLE,
    MAPS,
    MAX_UINT64,
    METHOD_BYTES,
    OVERFLOW,
    OVERLOADED,
    PATCHES,
    PAYLOAD_BYTES,
    REJECTED,
    RESUME,
    SLOTS,
    STOP_REASONS,
    TEXT_BYTES,
    TIME_LEFT_MS,
    TRANSFER,
    TYPE_BYTES,
    VIEWS,
    WORKERS,
    Correlation,
    Envelope,
    Kind,
    Malformed,
    TooLarge,
)
from .values import (
    as_bool,
    as_bytes,
    as_correlation,
    as_generation,
    as_int,
    as_list,
    as_map,
    as_shard_count,
    as_text,
    as_type,
)
from .writing import pack


class Message(NamedTuple):
    kind: Kind
    correlation: Correlation
    type: str
    id: bytes
    method: str
    time_left_ms: int
    headers: dict[Any, Any] | None
    payload: bytes


class Reply(NamedTuple):
    correlation: Correlation
    code: int
    text: str
    payload: bytes
    retry_after_ms: int | None = None
    cause: str = ""


class NodeInfo(NamedTuple):
    name: str
    key: int
    front: str


class Welcome(NamedTuple):
    session: int
    node: NodeInfo
    cluster: str
    credit: tuple[int, int]
    frame_bytes: int
    batch: int
    payload_bytes: int
    ping_ms: int
    worker_lease_ms: int
    lifecycle: bool = False
    durable: bool = False
    transfer: bool = False
    calls: bool = False
    patches: bool = False
    workers: bool = False
    views: bool = False
    maps: bool = False
    slots: bool = False
    enqueue: bool = False
    close: bool = False
    drop: bool = False


class Refusal(NamedTuple):
    code: int
    text: str
    retry_after_ms: int


class Restore(NamedTuple):
    type: str
    id: bytes
    state: bytes


class Release(NamedTuple):
    type: str
    shard: int
    shard_count: int


TurnCall = Sequence[Any]  # with these elements
PORT, METHOD, TIME_LEFT, HEADERS, PAYLOAD = range(5)


class TurnRequest(NamedTuple):
    """INVOKE if it has calls, DEACTIVATE if it has a reason, otherwise ACTIVATE."""

    turn: int
    activation: int
    type: str
    id: bytes
    concurrent: bool = False
    calls: Sequence[TurnCall] = ()
    state: bytes | None = None
    reason: str | None = None
    dormancy: int = 0
    state_limit: int = 0


class Cancel(NamedTuple):
    activation: int
    discard: bool


class Part(NamedTuple):
    turn: int
    data: bytes


def _headers(value: Any) -> dict[Any, Any] | None:
    if value is None:
        return None
    headers = as_map(value)
    if len(pack(headers)) > HEADERS_BYTES:
        raise TooLarge(f"headers of more than {HEADERS_BYTES} bytes")
    return headers


def _time_left(value: Any) -> int:
    if as_int(value) > TIME_LEFT_MS:
        raise TooLarge("more than a day left")
    return as_int(value)


def parse_message(envelope: Envelope) -> Message:
    defaults = [None, None, 0, 0, None, None]
    body = as_list(envelope.body, 3)
    rest = body[3:9] + defaults[max(0, len(body) - 3):]
    as_generation(rest[0])
    as_generation(rest[1])
    as_int(rest[3], 255)
    payload = b"" if rest[5] is None else as_bytes(rest[5], PAYLOAD_BYTES)
    return Message(envelope.kind, envelope.correlation, as_type(body[0]),
                   as_bytes(body[1], ID_BYTES), as_text(body[2], METHOD_BYTES),
                   _time_left(rest[2]), _headers(rest[4]), payload)


def _cause(value: Any) -> str:
    try:
        return value if isinstance(value, str) and len(value.encode()) <= CAUSE_BYTES else ""
    except UnicodeError:
        return ""


def parse_reply(envelope: Envelope) -> Reply:
    body = envelope.body
    if envelope.kind == Kind.ERROR:
        code = as_int(as_list(body, 1)[0], (1 << 16) - 1)
        if code == 0:
            raise Malformed("an error without a code")
        text = as_text(body[1], TEXT_BYTES) if len(body) > 1 else ""
        cause = _cause(body[3]) if len(body) > 3 else ""
        if code == INVALID_ARGUMENT and len(body) > 2 and isinstance(body[2], bytes):
            return Reply(envelope.correlation, REJECTED, text, as_bytes(body[2], DETAILS_BYTES),
                         None, cause)
        advised = (code == OVERLOADED and len(body) > 2 and type(body[2]) is int
                   and 0 <= body[2] <= TIME_LEFT_MS)
        return Reply(envelope.correlation, code, text, b"", body[2] if advised else None, cause)
    empty = not body or body[0] is None
    return Reply(envelope.correlation, 0, "",
                 b"" if empty else as_bytes(body[0], PAYLOAD_BYTES))


def as_node(value: Any) -> NodeInfo:
    name, incarnation, key, front, peer, gossip = as_list(value, 6)[:6]
    for address in (front, peer, gossip):
        as_text(address, ADDRESS_BYTES)
    as_int(incarnation)
    return NodeInfo(as_text(name, TYPE_BYTES), as_int(key), as_text(front, ADDRESS_BYTES))


def _credit(value: Any) -> tuple[int, int]:
    envelopes, size = as_list(value, 2)[:2]
    return as_int(envelopes), as_int(size)


def _required(fields: dict[Any, Any], key: str) -> Any:
    if key not in fields:
        raise Malformed(f"no {key}")
    return fields[key]


def parse_welcome(envelope: Envelope) -> Welcome:
    fields = as_map(as_list(envelope.body, 1)[0])
    limits = as_map(fields.get("limits", {}))

    def limit(key: str, default: int) -> int:
        return as_int(limits.get(key, default)) or _refuse_zero()

    return Welcome(
        as_int(_required(fields, "session")), as_node(_required(fields, "node")),
        as_text(fields.get("cluster", ""), TYPE_BYTES), _credit(_required(fields, "credit")),
        limit("frame_bytes", FRAME_BYTES), limit("batch", 1024),
        limit("payload_bytes", PAYLOAD_BYTES), as_int(fields.get("ping_ms", 0)),
        as_int(fields.get("worker_lease_ms", 0)),
        *(name in as_list(fields.get("features", []), 0)
          for name in (LIFECYCLE, DURABLE, TRANSFER, CALLS, PATCHES, WORKERS, VIEWS, MAPS, SLOTS,
                       ENQUEUE, CLOSE, DROP)))


def _refuse_zero() -> int:
    raise Malformed("a limit of zero")


def parse_refusal(envelope: Envelope) -> Refusal:
    fields = as_map(as_list(envelope.body, 1)[0])
    code = as_int(_required(fields, "code"), (1 << 16) - 1)
    if code == 0:
        raise Malformed("code 0")
    return Refusal(code, as_text(fields.get("text", ""), TEXT_BYTES),
                   as_int(fields.get("retry_after_ms", 0)))


class StopLosses(NamedTuple):
    """What had no other host than the stopping worker (WORKERS.md)."""

    states: dict[str, int]  # by type
    tells: int
    replies: int = 0  # that callers still await through the ports that it has kept


def parse_goodbye(envelope: Envelope) -> StopLosses | None:
    if not envelope.body or not isinstance(envelope.body[0], dict):
        return None
    states, tells, replies, *_ = *envelope.body, 0, 0
    return StopLosses({as_type(name): as_int(count) for name, count in states.items()},
                      as_int(tells), as_int(replies))


def parse_drain(envelope: Envelope) -> bool:
    """Returns whether this worker is the last host of a type."""
    return bool(envelope.body) and envelope.body[0] is True


def parse_credit(envelope: Envelope) -> tuple[int, int]:
    return _credit(envelope.body)


def parse_restore(envelope: Envelope) -> Restore:
    name, entity_id, state = as_list(envelope.body, 3)[:3]
    return Restore(as_type(name), as_bytes(entity_id, ID_BYTES), as_bytes(state, PAYLOAD_BYTES))


def parse_release(envelope: Envelope) -> Release:
    name, shard, shard_count = as_list(envelope.body, 3)[:3]
    release = Release(as_type(name), as_int(shard), as_shard_count(shard_count))
    if release.shard >= release.shard_count:
        raise Malformed("a shard that the type does not have")
    return release


def _turn_call(value: Any) -> TurnCall:
    correlation, method, left, headers, payload = as_list(value, 5)[:5]
    return (as_correlation(correlation), as_text(method, METHOD_BYTES), as_int(left),
            None if headers is None else as_map(headers), as_bytes(payload, PAYLOAD_BYTES))


def parse_turn(envelope: Envelope) -> TurnRequest:
    turn, activation, name, entity_id, detail = as_list(envelope.body, 5)[:5]
    head = (as_int(turn, MAX_UINT64), as_int(activation, MAX_UINT64), as_type(name),
            as_bytes(entity_id, ID_BYTES))
    if envelope.kind == Kind.INVOKE:
        calls = as_list(as_list(envelope.body, 6)[5], 1)
        return TurnRequest(*head, as_bool(detail), [_turn_call(call) for call in calls])
    if envelope.kind == Kind.DEACTIVATE:
        limit, keep = envelope.body[5:7] if len(envelope.body) > 6 else (0, False)
        return TurnRequest(*head, reason=STOP_REASONS[as_int(detail, len(STOP_REASONS) - 1)],
                           dormancy=KEEP if as_bool(keep) else 0, state_limit=as_int(limit))
    return TurnRequest(*head, state=None if detail is None else as_bytes(detail, PAYLOAD_BYTES),
                       dormancy=as_int(envelope.body[5], RESUME) if len(envelope.body) > 5 else 0)


def parse_cancel(envelope: Envelope) -> Cancel:
    activation, discard = as_list(envelope.body, 2)[:2]
    return Cancel(as_int(activation, MAX_UINT64), as_bool(discard))


def parse_drop(envelope: Envelope) -> list[int]:
    activations = as_list(as_list(envelope.body, 1)[0], 0)
    if set(map(type, activations)) <= {int}:  # a stop may bring hundreds of thousands
        return activations
    return [as_int(number, MAX_UINT64) for number in activations]


def parse_part(envelope: Envelope) -> Part:
    turn, data = as_list(envelope.body, 2)[:2]
    return Part(as_int(turn, MAX_UINT64), as_bytes(data, PAYLOAD_BYTES))


def parse_part_ack(envelope: Envelope) -> int:
    return as_int(as_list(envelope.body, 1)[0])


def parse_abort(envelope: Envelope) -> tuple[int, bool]:
    """Returns the turn, and whether this is a recall."""
    body = as_list(envelope.body, 1)
    return as_int(body[0], MAX_UINT64), len(body) > 1 and body[1] is True


def parse_clock(envelope: Envelope) -> tuple[int, int]:
    unix_ms, flush = as_list(envelope.body, 2)[:2]
    return as_int(unix_ms), as_int(flush)


class Notice(NamedTuple):
    type: str
    id: bytes | None  # None: every entity of the type
    level: int


def parse_pressure(envelope: Envelope) -> list[Notice]:
    notices = (as_list(notice, 3) for notice in as_list(as_list(envelope.body, 1)[0], 0))
    return [Notice(as_text(name, TYPE_BYTES),
                   None if entity is None else as_bytes(entity, ID_BYTES),
                   as_int(level, OVERFLOW)) for name, entity, level, *_ in notices]


PARSERS = {
    Kind.TELL: parse_message, Kind.ASK: parse_message, Kind.REPLY: parse_reply,
    Kind.ERROR: parse_reply, Kind.WELCOME: parse_welcome, Kind.REJECT: parse_refusal,
    Kind.NO_SESSION: parse_refusal, Kind.CREDIT: parse_credit, Kind.RESTORE: parse_restore,
    Kind.RELEASE: parse_release, Kind.INVOKE: parse_turn, Kind.ACTIVATE: parse_turn,
    Kind.DEACTIVATE: parse_turn, Kind.CANCEL: parse_cancel, Kind.PART: parse_part,
    Kind.PART_ACK: parse_part_ack, Kind.PRESSURE: parse_pressure, Kind.ABORT: parse_abort,
    Kind.GOODBYE: parse_goodbye, Kind.CLOCK: parse_clock, Kind.DROP: parse_drop,
    Kind.DRAIN: parse_drain,
}


def parse(envelope: Envelope) -> Any:
    """Gives the body as a value, or None for kinds that have none or that we do not receive."""
    if envelope.kind == Kind.TABLE:
        return envelope.value
    parser = PARSERS.get(envelope.kind)
    return parser(envelope) if parser else None
