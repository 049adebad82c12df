"""The list of shows. Entities cannot be queried, so each show reports itself to this one."""

from datetime import datetime

import shardbus

CATALOG_ID = "all"


@shardbus.host("catalog", shards=1, persistence="state")
class Catalog:
    state: dict[str, datetime]

    def add(self, show: str, starts: datetime) -> None:
        self.state[show] = starts

    @shardbus.read_only
    def get(self) -> dict[str, datetime]:
        return dict(sorted(self.state.items(), key=lambda entry: entry[1]))
