"""Subscriptions to cluster and entity events. They poll, and hold nothing on the nodes."""

from __future__ import annotations

import math
from typing import Any

from .. import checks, clock
from ..control_types import ClusterEvent, ClusterEvents
from ..errors import ShardbusError
from .admin import Admin, run_blocking

POLL_SECONDS = 0.05


class AsyncEventSubscription:
    """Allows one call at a time. An error or a cancellation loses no events."""

    def __init__(self, admin: Admin, cluster: bool, entities: bool, remember: bool = False) -> None:
        self._admin = admin
        self._cluster = cluster
        self._member_topics = ["entities"] if entities else []
        if remember:
            self._member_topics.append("remember")
        # By node and topic; cluster events come from "", the connected node.
        self._cursors: dict[tuple[str, str], dict[str, int]] = {}

    async def next(self, timeout: float | None = None) -> ClusterEvents:
        """Waits for events. Returns none if there were none within `timeout`."""
        checks.seconds(timeout)
        end = math.inf if timeout is None else clock.now() + timeout
        while True:
            polled = await self._poll()
            left = end - clock.now()
            if polled.events or polled.missed or left <= 0:
                return polled
            await self._admin.sleep(min(POLL_SECONDS, left))

    async def _poll(self) -> ClusterEvents:
        reachable = {("", "cluster"): True} if self._cluster else {}
        if self._member_topics:
            for one in await self._admin.members():
                for topic in self._member_topics:
                    reachable[one["name"], topic] = one["reachable"]
        cursors = {source: self._cursors.get(source, {}) for source in reachable}
        missed = cursors.keys() != self._cursors.keys()
        events: list[ClusterEvent] = []
        for node, topic in filter(reachable.get, reachable):
            query = {"topic": topic, **cursors[node, topic]}
            try:
                reply = await self._admin.ask(node, "events", query)
            except ShardbusError:
                if node and self._cursors:
                    continue  # one failing member must not hide the events of the others
                raise
            events += map(_event, reply["events"])
            missed = missed or reply["missed"] or not cursors[node, topic]
            cursors[node, topic] = {"stream": reply["stream"], "after": reply["next"]}
        self._cursors = cursors
        return ClusterEvents(events, missed)


class EventSubscription:
    """The blocking form of AsyncEventSubscription."""

    def __init__(self, source: AsyncEventSubscription) -> None:
        self._source = source

    def next(self, timeout: float | None = None) -> ClusterEvents:
        return run_blocking(self._source.next(timeout))


def _event(raw: dict[str, Any]) -> ClusterEvent:
    fields = {key: raw[key] for key in ("node", "type", "shard", "id", "reason") if key in raw}
    return ClusterEvent(raw["kind"], raw["time_ms"] / 1000, from_node=raw.get("from", ""),
                        to_node=raw.get("to", ""), **fields)
