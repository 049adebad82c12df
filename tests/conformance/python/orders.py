"""The indexed type of "Reads" in ../README.md."""

from dataclasses import dataclass, field
from datetime import UTC, datetime

import shardbus


@dataclass
class Details:
    owner: str = ""
    total: int = 0
    tags: list[str] = field(default_factory=list)


@dataclass
class Listing:
    owner: str
    total: int
    tags: list[str]
    at: datetime


def order_type(name: str) -> type:
    @shardbus.define(name, 4, view=True, indexes=[("owner", "at")])
    class Order:
        state: Details

        def put(self, details: Details) -> None:
            self.state = details

        def view(self) -> Listing:
            at = datetime.fromtimestamp(self.state.total, UTC)
            return Listing(self.state.owner, self.state.total, self.state.tags, at)

    return Order
