"""The list of shows. Entities cannot be queried, so each show reports itself to this one."""

import shardbus

from .values import Time

CATALOG_ID = "all"


@shardbus.host("catalog", shards=1, persistence="state")
class Catalog:
    def __init__(self, ctx: shardbus.Context) -> None:
        self.state: dict[str, Time] = {}

    def add(self, show: str, starts: Time) -> None:
        self.state[show] = starts

    @shardbus.read_only
    def get(self) -> dict[str, Time]:
        return dict(sorted(self.state.items(), key=lambda entry: entry[1]))

    def save(self) -> dict[str, Time]:
        return self.state

    def load(self, state: dict[str, Time]) -> None:
        self.state = state
