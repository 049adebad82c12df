"""The settings of a session, and the HELLO that declares them to a node."""

from __future__ import annotations

from typing import Any, NamedTuple

from .. import wire
from .credentials import Credentials

MAX_WAITING_BYTES = 256 << 20
# Envelopes that are read before their results are sent. With more, all asks in flight travel as one
# group, and client, worker and database take turns instead of working at the same time.
SLICE = 64


class Settings(NamedTuple):
    role: str  # "client" or "worker"
    sender: int
    name: str = ""
    cluster: str = ""
    types: tuple[Any, ...] = ()  # of (name, shard_count)
    credit: tuple[int, int] = (0, 0)
    max_batch: int = SLICE
    max_waiting: int = 4096  # messages without credit or session
    addresses: tuple[str, ...] = ()  # of nodes, tried in turn
    first: int = 0  # where in `addresses` to begin; taken modulo their number
    table: bool = False  # whether we want to know the owners of shards
    behaviours: dict[str, Any] | None = None  # by type name
    needs: tuple[Any, ...] = ()  # of (feature, the settings that rule out a node without it)
    max_waiting_bytes: int = MAX_WAITING_BYTES  # payloads of the calls among `max_waiting`
    credentials: Credentials | None = None
    process: dict[str, Any] | None = None  # what a worker says about itself (WORKERS.md)
    other_addresses: tuple[str, ...] = ()  # that the client knows, but this session does not try


def hello(own: Settings, stopping: bool = False) -> bytes:
    fields: dict[str, Any] = {
        "version": [1, 0], "role": own.role, "cluster": own.cluster, "sender": own.sender,
        "name": own.name, "max_batch": own.max_batch,
        "addresses": len({*own.addresses, *own.other_addresses}),
        "features": [wire.LIFECYCLE, wire.DURABLE, wire.CALLS, wire.ENQUEUE, wire.CLOSE]}
    if own.behaviours:
        fields["behaviours"] = own.behaviours
    if own.process:
        fields["process"] = own.process
    if stopping:
        fields["stopping"] = True
    if own.table:
        fields["table"] = True
        fields["features"].append(wire.MAPS)
    if own.role == "worker":
        fields["features"] += (wire.TRANSFER, wire.PRESSURE, wire.PATCHES, wire.WORKERS,
                               wire.CLOCK, wire.SLOTS, wire.DROP)
        if dict(own.needs).get(wire.VIEWS):
            fields["features"].append(wire.VIEWS)
        fields["types"] = [list(hosted) for hosted in own.types]
        fields["credit"] = list(own.credit)
    return wire.envelope(wire.Kind.HELLO, fields)
