"""Runs generated programs on any version of the Python package; see ../experiment.py.

The entity classes lack annotations on purpose: which ones they have is part of a style.
"""

import dataclasses
import functools
import json
import logging
import pathlib
import sys
from collections.abc import Callable

import shardbus
from vocabulary import evaluate, record, show

PATIENCE = 60


def messages(hint: type, values: list[str], takes_context: bool = True) -> type:
    class Messages:
        def take(self, value: hint):
            return show(value)

        def give(self, index) -> hint:
            return evaluate(values[index])

    class WithContext(Messages):
        def __init__(self, ctx):
            pass

    return WithContext if takes_context else Messages


def assigning(hint: type, values: list[str]) -> type:
    class Assigning:
        def __init__(self, ctx):
            self.ctx, self.items = ctx, []

        def write(self, index):
            self._keep(evaluate(values[index]))
            return self.read()

        def rewrite(self):
            self._keep(self.items[-1])
            return self.read()

        def read(self):
            return show(self.items[-1] if self.items else ...)

        def _keep(self, value):
            self.items.append(value)

        def save(self):
            return self.items

        def load(self, state):
            self.items = state

    return Assigning


def annotated(hint: type, values: list[str]) -> type:
    class Annotated(assigning(hint, values)):
        def load(self, state: list[hint]):
            self.items = state

    return Annotated


def rebuilding(hint: type, values: list[str]) -> type:
    class Rebuilding(assigning(hint, values)):
        def __init__(self, ctx):
            self.items, self.kind = [], type(evaluate(values[int(ctx.id.split("-")[1])]))

        def load(self, state):
            self.items = [self.kind(**item) if dataclasses.is_dataclass(self.kind)
                          else self.kind(item) for item in state]

    return Rebuilding


def plain_events(hint: type, values: list[str]) -> type:
    class PlainEvents(assigning(hint, values)):
        def _keep(self, value):
            self.ctx.emit({"value": value})

        def apply(self, event):
            self.items.append(event["value"])

    return PlainEvents


def record_events(hint: type, values: list[str]) -> type:
    class RecordEvents(annotated(hint, values)):
        def _keep(self, value):
            self.ctx.emit(record(hint)(value))

        def apply(self, event: record(hint)):
            self.items.append(event.value)

    return RecordEvents


def declared(hint: type, values: list[str], emits: bool = False) -> type:
    @dataclasses.dataclass
    class State:
        items: list[hint] = dataclasses.field(default_factory=list)

    class Declared:
        state: State

        def __init__(self, ctx):
            self.ctx = ctx

        def write(self, index):
            return self._keep(evaluate(values[index]))

        def rewrite(self):
            return self._keep(self.state.items[-1])

        def read(self):
            return show(self.state.items[-1] if self.state.items else ...)

        def _keep(self, value):
            (self.ctx.emit if emits else self.apply)(record(hint)(value))
            return self.read()

        def apply(self, event: record(hint)):
            self.state.items.append(event.value)

    return Declared


STATE, EVENTS = {"persistence": "state"}, {"persistence": "events"}
STYLES = {
    "message": (messages, {}),
    "message_without_context": (functools.partial(messages, takes_context=False), {}),
    "validated_message": (messages, {"validate": True}),
    "assigning_load": (assigning, STATE),
    "annotated_load": (annotated, STATE),
    "rebuilding_load": (rebuilding, STATE),
    "strict_load": (annotated, {**STATE, "strict_state": True}),
    "declared_state": (declared, STATE),
    "plain_event": (plain_events, EVENTS),
    "record_event": (record_events, {**EVENTS, "snapshot_every": 0}),
    "snapshot": (record_events, {**EVENTS, "snapshot_every": 1}),
    "declared_event": (functools.partial(declared, emits=True), EVENTS),
}


class Case:
    """The entity to which one version writes one value of one program."""

    def __init__(self, bus: object, program: int, index: int, writer: str) -> None:
        self.key, self.index = [program, index, writer], index
        self.entity = bus.entity(f"p{program}", f"{writer}-{index}")
        self.ask = functools.partial(self.entity.ask, timeout=PATIENCE)
        self.kv = functools.partial(bus.entity("kv", str(self.key)).ask, timeout=PATIENCE)

    def step(self, name: str, action: Callable[[], list]) -> bool:
        try:
            tree = action()
        except shardbus.Timeout:
            raise
        except Exception as error:
            tree = ["refused", repr(error)]
        print(json.dumps([*self.key, name, tree]))
        return tree[0] != "refused"

    def send(self, hint: type, value: object) -> None:
        self.step("payload", lambda: self.ask("take", {"value": value}))
        self.step("whole payload", lambda: self.ask("take", value))
        self.step("reply", lambda: show(self.ask("give", self.index)))
        self.step("typed reply", lambda: show(self.ask("give", self.index, reply_type=hint)))
        self.step("forwarded", lambda: self.kv("set", value) or self.fetch(hint))

    def fetch(self, hint: type) -> list:
        return show(self.kv("get", reply_type=hint))

    def write(self) -> None:
        if self.step("written", lambda: self.ask("write", self.index)):
            assert self.entity.passivate(timeout=PATIENCE)
            self.recover()

    def recover(self) -> None:
        if self.step("recovered", lambda: self.ask("read")):
            self.step("rewritten", lambda: self.ask("rewrite"))


def main(listing: str, address: str, count: str, version: str, *releases: str) -> None:
    logging.disable()
    programs = json.loads(pathlib.Path(listing).read_text())[:int(count)]
    hosted = {}
    for number, (style, hint, values) in enumerate(programs):
        make, options = STYLES[style]
        made = make(evaluate(hint), values)
        try:
            hosted[number] = shardbus.host(f"p{number}", shards=1, **options)(made)
        except shardbus.ShardbusError as error:
            for index in range(len(values)):
                print(json.dumps([number, index, version, "written", ["refused", repr(error)]]))
    worker = shardbus.Worker(address, list(hosted.values()))
    worker.start(timeout=PATIENCE)
    with shardbus.connect(address, timeout=PATIENCE) as bus:
        for number, (style, hint, values) in enumerate(programs):
            for index, value in enumerate(map(evaluate, values)):
                own, *inherited = (Case(bus, number, index, one) for one in (version, *releases))
                own.step("given", functools.partial(show, value))
                if number in hosted and "persistence" in STYLES[style][1]:
                    own.write()
                    for case in inherited[1:]:  # the first release stored nothing
                        case.recover()
                elif number in hosted:
                    own.send(evaluate(hint), value)
                    for case in inherited:
                        case.step("forwarded", functools.partial(case.fetch, evaluate(hint)))
    worker.stop(timeout=PATIENCE)


if __name__ == "__main__":
    main(*sys.argv[1:])
