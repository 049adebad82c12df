"""One release of a purse: purses.py ADDRESS SHARDS RELEASE host|define PERSISTENCE."""

import dataclasses
import datetime
import logging
import os
import pathlib
import sys

import shardbus

ADDRESS, SHARDS, RELEASE, STYLE, PERSISTENCE = sys.argv[1:]


@dataclasses.dataclass
class Line:
    amount: int
    if RELEASE == "next":
        note: str = ""


@dataclasses.dataclass
class State:
    if RELEASE == "renamed":
        balance: int = 0
    elif RELEASE == "retyped":
        total: datetime.timedelta = datetime.timedelta()
    else:
        total: int = 0
    lines: list[Line] = dataclasses.field(default_factory=list)
    if RELEASE == "next":
        payments: int = 0


class Purse:
    state: State

    def __init__(self, ctx):
        self.ctx, self.state = ctx, State()

    def pay(self, line):
        self.state.total += line.amount
        self.state.lines.append(line)
        if RELEASE == "next":
            self.state.payments += 1

    def add(self, amount: int):
        self.record(Line(amount))
        return self.state.total

    async def add_later(self, amount: int):
        pathlib.Path("started").touch()
        while not pathlib.Path("go").exists():
            await self.ctx.sleep(0.02)
        return self.add(amount)

    def remind(self, payload: dict):
        self.ctx.set_reminder("later", 0.01, "add", payload)

    def send(self, to: str, payload: dict):
        self.ctx.entity("purse", to).tell("add", payload)

    def schedule(self, payloads: list[dict]):
        for place, payload in enumerate(payloads):
            self.ctx.set_reminder(str(place), 0.01 * (place + 1), "add", payload)

    def view(self) -> State:
        assert not pathlib.Path(f"unviewable-{self.ctx.id}").exists()
        return self.state

    def visit(self):
        return self.add(1)

    @shardbus.read_only
    def get(self):
        return {**dataclasses.asdict(self.state), "pid": os.getpid()}

    def record(self, line):
        self.pay(line)


class Next(Purse):
    def add(self, amount: int, note: str = "", reason: str = ""):
        self.record(Line(amount, note))
        return self.state.total

    def double(self):
        return self.add(self.state.total)

    @shardbus.read_only(coalesce=True)
    def visit(self):
        return self.state.total

    @shardbus.read_only
    def payments(self):
        return self.state.payments


class Sourced:
    def record(self, line):
        self.ctx.emit(line)

    def apply(self, event: Line):
        self.pay(event)


def main():
    logging.basicConfig(level=logging.INFO)
    events = PERSISTENCE == "events"
    base = Next if RELEASE == "next" else Purse
    purse = type("Purse", (Sourced, base) if events else (base,), {})
    if pathlib.Path("hooked").exists():
        purse.start = shardbus.on_activate(lambda self: None)
    if RELEASE == "reduced":
        del Purse.visit
    options = {"view": PERSISTENCE != "none"}
    if events:
        options.update(snapshot_every=1, keep_events=0)
    declare = getattr(shardbus, STYLE)("purse", int(SHARDS), persistence=PERSISTENCE, **options)
    shardbus.Worker(ADDRESS, [declare(purse)]).run(60, stop_timeout=30)


main()
