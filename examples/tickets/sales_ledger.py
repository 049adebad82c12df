"""Records when each cart was checked out, and for how much. It can join a shop that is running."""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from datetime import UTC, datetime
from decimal import Decimal

import shardbus

from . import settings
from .cart import CheckedOut, Chosen
from .next_release import Dropped


@dataclass
class EntryState:
    prices: dict[str, Decimal] = field(default_factory=dict)  # by show
    checked_out: datetime | None = None


@dataclass
class Checkout:
    at: datetime
    total: Decimal


@shardbus.define("ledger_entry", shards=32, view=True, indexes=["at"])
class LedgerEntry:
    """It has the id of its cart."""

    state: EntryState

    # A kind that is missing here would hold up its cart's entry, so this lists all releases' kinds.
    @shardbus.subscribes("cart", on_notice="start_over")
    def record(self, item: shardbus.SubscribedEvent[Chosen | Dropped | CheckedOut]) -> None:
        event = item.event
        if isinstance(event, Chosen):
            self.state.prices[event.show] = event.line.price
        elif isinstance(event, Dropped):
            self.state.prices.pop(event.show, None)
        else:
            self.state.checked_out = datetime.fromtimestamp(item.time_ms / 1000, UTC)

    def start_over(self, notice: shardbus.SubscriptionNotice) -> None:
        """Unless events have only expired, the cart is gone or its history comes again."""
        if notice.kind != "expired":
            self.state = EntryState()

    def view(self) -> Checkout | None:
        if self.state.checked_out is None:
            return None
        return Checkout(self.state.checked_out, sum(self.state.prices.values(), Decimal(0)))


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
    shardbus.Worker(settings.NODES, [LedgerEntry], client_key=settings.CLIENT_KEY,
                    server_key=settings.SERVER_KEY).run(timeout=60, stop_timeout=30)
