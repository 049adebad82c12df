"""The entity that interprets the scripts of the model-based test."""

import asyncio
import contextlib
import uuid
from dataclasses import dataclass, field, make_dataclass
from typing import Any

import shardbus
from entities import write
from scripted import _wait, gate

Steps = list[dict[str, Any]]
_TASKS: set[asyncio.Task] = set()


@dataclass
class Changed:
    key: str
    amount: int


@dataclass
class Marked:
    mark: int


class Model:
    def __init__(self, ctx: shardbus.Context) -> None:
        self.ctx = ctx

    def apply(self, event: Changed) -> None:
        self._change(event.key, event.amount)

    def view(self) -> dict[str, int]:
        return {"total": self.state.total, "count": len(self.state.items)}

    async def run(self, steps: Steps) -> dict[str, Any]:
        await self._perform_all(steps)
        return {**vars(self.state), "items": dict(self.state.items), "revision": self.ctx.revision}

    async def perform(self, steps: Steps) -> dict[str, Any]:
        return await self.run(steps)

    @shardbus.cancellable
    async def cancellable(self, steps: Steps) -> dict[str, Any]:
        return await self.run(steps)

    def _change(self, key: str, amount: int) -> None:
        self.state.total = (self.state.total * 31 + amount) % 1000003
        if amount:
            self.state.items[key] = amount
        else:
            self.state.items.pop(key, None)

    async def _perform_all(self, steps: Steps) -> None:
        for step in steps:
            await self._perform(**step)

    async def _perform(self, do: str, name: str, amount: int, type: str, id: str,
                       steps: Steps) -> None:
        ctx = self.ctx
        if do == "change":
            self._change(name, amount)
        elif do == "emit":
            ctx.emit(Changed(name, amount))
        elif do == "tell":
            ctx.entity(type, id).tell("run", steps)
        elif do in ("reminder", "timer"):
            getattr(ctx, f"set_{do}")(name, amount / 1000, "run", steps)
        elif do == "cancel_reminder":
            ctx.cancel_reminder(name)
        elif do == "unless":
            if name not in self.state.items:
                await self._perform_all(steps)
        elif do in ("erase", "passivate"):
            getattr(ctx, do)()
        elif do == "wait":
            await _wait(name)
        elif do == "reject":
            raise shardbus.Rejected(name)
        elif do == "refuse":
            raise shardbus.Refusal(shardbus.InvalidArgument("refused on purpose"))
        elif do == "throw":
            raise RuntimeError("failed on purpose")
        elif do == "task":
            task = asyncio.create_task(self._in_background(name, steps))
            _TASKS.add(task)
            task.add_done_callback(_TASKS.discard)
            task.add_done_callback(lambda _: write({"event": "task_ended", "name": name}))
        else:
            raise ValueError(f"unknown step {do}")

    async def _in_background(self, name: str, steps: Steps) -> None:
        await asyncio.shield(asyncio.wrap_future(gate(name)))
        for step in steps:
            with contextlib.suppress(Exception):
                await self._perform(**step)


class SecondModel(Model):
    """The second release of a type that stores its state."""

    async def perform(self, steps: Steps, bonus: int | None = None) -> dict[str, Any]:
        if bonus:
            self._add(bonus)
        return await self.run(steps)

    async def added(self, steps: Steps, bonus: int) -> dict[str, Any]:
        return await self.perform(steps, bonus)

    def _add(self, amount: int) -> None:
        self._mark(amount)

    def _mark(self, amount: int) -> None:
        self.state.extra = (self.state.extra * 7 + amount) % 1000003 + 1


class SecondWithEvents(SecondModel):
    def apply(self, event: Changed) -> None:
        super().apply(event)
        if self.state.extra or event.key == "added":
            self._mark(event.amount)

    def _add(self, amount: int) -> None:
        self.ctx.emit(Changed("added", amount))


class SecondWithNewEvent(SecondWithEvents):
    def apply(self, event: Changed | Marked) -> None:
        if isinstance(event, Marked):
            self._mark(event.mark)
        else:
            super().apply(event)

    def _add(self, amount: int) -> None:
        self.ctx.emit(Marked(amount))


def _base(spec: dict[str, Any]) -> type:
    if spec["release"] == 1:
        return Model
    if spec["persistence"] == "state":
        return SecondModel
    return SecondWithNewEvent if spec["new_event"] else SecondWithEvents


def _hook(steps: Steps) -> Any:
    async def hook(self: Model) -> None:
        await self._perform_all(steps)
    return hook


def model_type(spec: dict[str, Any]) -> type:
    items = shardbus.Map if spec["map"] else dict
    token = (lambda: str(uuid.uuid4())) if spec["random"] else str
    salt = ("salt", str, field(default_factory=token))
    added = [("extra", int, 0), salt] if spec["release"] == 2 else []
    state = make_dataclass("State", [("total", int, 0), *added,
                                     ("items", items[str, int], field(default_factory=items)),
                                     ("token", str, field(default_factory=token))])

    @shardbus.read_only(coalesce=spec["coalesce"])
    async def read(self: Model, steps: Steps) -> dict[str, Any]:
        return await self.run(steps)

    members = {"__annotations__": {"state": state}, "read": read}
    for hook in ("on_activate", "on_deactivate"):
        if spec[hook] is not None:
            members[hook] = getattr(shardbus, hook)(_hook(spec[hook]))
    options = {name: spec[name] for name in ("persistence", "snapshot_every", "view")}
    if spec["max_concurrency"]:
        options["max_concurrency"] = spec["max_concurrency"]
    declare = shardbus.define if spec["define"] else shardbus.host
    return declare(spec["type"], shards=2, **options)(type("Model", (_base(spec),), members))
