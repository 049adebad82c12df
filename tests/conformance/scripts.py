"""Drives the scripted types of the runners (README.md)."""

import contextlib
import itertools
import re

import msgpack
from daemons import Daemon
from raw_peer import ask_or_raise
from runners import PATIENCE, Runner
from waiting import wait_until

_NUMBERS = itertools.count()


def unique():
    return f"n{next(_NUMBERS)}"


def step(do, name=None, **fields):
    return {"do": do, **({} if name is None else {"name": name}), **fields}


def unpacked(text):
    return msgpack.unpackb(bytes.fromhex(text))


class Runners(contextlib.ExitStack):
    """At most one process for each language, started on first use, with its log in a file."""

    def __init__(self, folder):
        super().__init__()
        self._folder, self._started = folder, {}

    def __getitem__(self, name):
        if name not in self._started:
            with open(self._folder / name, "w") as log:
                self._started[name] = self.enter_context(Runner(name, log))
        return self._started[name]

    def logs(self):
        return {name: (self._folder / name).read_text().splitlines() for name in self._started}


class Stage(contextlib.ExitStack):
    """One broker. A language gets a client and a worker on it at first use."""

    def __init__(self, runners, *options):
        super().__init__()
        self.runners, self.label, self._joined = runners, unique(), set()
        flags = {"--store": "memory", "--ping-interval": "15s", "--store-timeout": "30s",
                 "--failure-timeout": "30s", **dict(zip(options[::2], options[1::2]))}
        self.node = self.enter_context(Daemon(*itertools.chain(*flags.items()))).ready()
        self.place = {"addresses": [self.node.address], "timeout_ms": 60000}

    def host(self, name, prefix, **options):
        runner, worker = self.runners[name], self.label + prefix
        runner.call("host", worker=worker, scripted=prefix, **self.place, **options)
        self.callback(lambda: runner.start("stop", worker=worker, timeout_ms=2000).result(PATIENCE))

    def entity(self, name, kind="none", entity_id=None, prefix=None):
        runner = self.runners[name]
        if name not in self._joined:
            self._joined.add(name)
            self.host(name, name)
            runner.call("connect", client=self.label, **self.place)
            self.callback(runner.call, "close", client=self.label)
        return Entity(runner, self.label, f"{prefix or name}_{kind}", entity_id or unique())

    def counter(self, name):
        return ask_or_raise(self.node.address, "$node", "", "status", None)["counters"][name]

    @contextlib.contextmanager
    def counting(self, name, count):
        """Ends once the block has raised that counter of the node by `count`."""
        goal = self.counter(name) + count
        yield
        wait_until(lambda: self.counter(name) >= goal, f"{count} more {name}")

    def complaints(self):
        """Returns what an operator would see. A loaded machine makes any handler slow."""
        failures = self.counter("handler_failures")
        node = [line for line in self.node.lines()
                if re.match(r"\S+ (warn|error) ", line) and "slow" not in line.split()[2]]
        return failures, node, {name: log for name, log in self.runners.logs().items() if log}


class Entity:
    """A scripted entity, called by the client of its own language."""

    def __init__(self, runner, client, type_name, entity_id):
        self.runner, self._client, self.type, self.id = runner, client, type_name, entity_id

    def start(self, *steps, do="ask", **fields):
        return self.runner.start(do, client=self._client, type=self.type, id=self.id,
                                 payload=msgpack.packb(steps).hex(),
                                 **{"method": "run", "timeout_ms": 600_000, **fields})

    def result(self, *steps, **fields):
        return self.start(*steps, **fields).result(PATIENCE)

    def ask(self, *steps, **fields):
        result = self.result(*steps, **fields)
        assert "value" in result, result
        return unpacked(result["value"])

    def begin(self, *steps, count=1, **fields):
        """Starts asks, and returns the function that cancels them."""
        group = unique()
        assert self.result(*steps, do="begin", name=group, count=count, **fields) == {}

        def cancel():
            results = self.runner.call("cancel", name=group)["results"]
            assert [result.get("error") for result in results] == ["cancelled"] * count

        return cancel

    def nested(self, *steps, do="ask", method="run", count=1):
        """Returns the step with which another entity calls this one."""
        return step(do, type=self.type, id=self.id, method=method, steps=steps, count=count)

    def expect(self, event):
        """Waits for an event that is named after this entity."""
        self.runner.take_event(event=event, name=self.id)

    def count(self, event):
        return self.runner.count_events(event=event, name=self.id)

    @contextlib.contextmanager
    def busy(self):
        """Keeps a handler running, so that further calls queue."""
        running = self.start(step("wait", self.id))
        self.expect("waiting")
        try:
            yield
        finally:
            self.runner.call("open", name=self.id)
        assert "value" in running.result(PATIENCE)
