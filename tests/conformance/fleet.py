"""Deploys several workers of the scripted types (README.md)."""

import contextlib
from concurrent.futures import Future
from typing import Any

from raw_peer import ask_or_raise
from runners import PATIENCE, Runner
from scripts import Entity, Stage, unique

Json = dict[str, Any]


class Fleet(contextlib.ExitStack):
    """Types that no other test uses, a client, and workers that are stopped at the end."""

    def __init__(self, stage: Stage, package: str) -> None:
        super().__init__()
        self.stage, self.package, self.prefix = stage, package, unique()
        self.runner = stage.runners[package]
        self.runner.call("connect", client=self.prefix, **stage.place)
        self.callback(self.runner.call, "close", client=self.prefix)

    def offer(self, name: str, runner: Runner | None = None, **options: Any) -> Json:
        """Tries to start a worker. In a `runner` of its own, the caller has to end it."""
        fields = {"worker": name, "name": name, "scripted": self.prefix, **self.stage.place}
        result: Json = (runner or self.runner).start("host", **fields | options).result(PATIENCE)
        if not result and not runner:
            self.callback(lambda: self.stop(name, 2000).result(PATIENCE))
        return result

    def host(self, runner: Runner | None = None, **options: Any) -> str:
        name = unique()
        result = self.offer(name, runner, **options)
        assert result == {}, result
        return name

    def stop(self, name: str, deadline_ms: int = 60_000) -> Future[Json]:
        return self.runner.start("stop", worker=name, deadline_ms=deadline_ms)

    def entity(self, kind: str) -> Entity:
        return Entity(self.runner, self.prefix, f"{self.prefix}_{kind}", unique())

    def listed(self, name: str, address: str | None = None) -> Json:
        """Returns what a node says of the worker; nothing if it is not there."""
        listing = ask_or_raise(address or self.stage.node.address, "$node", "", "workers")
        return next((worker for worker in listing["workers"] if worker["name"] == name), {})

    def shards(self, name: str, kind: str) -> int:
        return sum(hosted["shards"] for hosted in self.listed(name)["types"]
                   if hosted["type"] == f"{self.prefix}_{kind}")

    def log(self) -> str:
        return "\n".join(self.stage.runners.logs()[self.package])
