"""Counts the seats that buyers choose from the start of an advertising campaign on."""

from __future__ import annotations

import logging

import shardbus

from . import settings
from .cart import CheckedOut, Chosen
from .next_release import Dropped


@shardbus.define("demand", shards=1)
class Demand:
    """The one entity `all` gets the events of every cart."""

    state: dict[str, int]  # by show

    # Earlier choices say nothing about the campaign. A restart of the worker misses no later one.
    @shardbus.subscribes("cart", after="now", to="all")
    def record(self, item: shardbus.SubscribedEvent[Chosen | Dropped | CheckedOut]) -> None:
        event = item.event
        if isinstance(event, Chosen):
            self.state[event.show] = self.state.get(event.show, 0) + len(event.line.seats)

    @shardbus.read_only
    def seats(self) -> dict[str, int]:
        return self.state


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    shardbus.Worker(settings.NODES, [Demand], client_key=settings.CLIENT_KEY,
                    server_key=settings.SERVER_KEY).run(timeout=60, stop_timeout=30)
