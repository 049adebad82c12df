"""Writes and recovers one entity through a real worker. It also works with the 0.2.0 package."""

import contextlib
import dataclasses
import re

import shardbus
from durable_broker import DurableBroker
from turn_broker import ACTIVATE, DONE

NEW = [0, 0, 0, None, []]
EVENTS = {"persistence": "events", "snapshot_every": 0}


class Refused(Exception):
    pass


class Hosted:
    def __init__(self, broker, actions):
        self.broker, self._actions = broker, actions

    def done(self, turn):
        if self.broker.outcome(turn) != DONE:
            raise Refused(self.broker.reports[turn][1].decode())
        return turn

    def start(self, stored):
        self.done(self.broker.activate(stored))

    def run(self, action, method="act"):
        """Calls `action(entity)` in a handler, and returns the turn."""
        self._actions.append(action)
        return self.done(self.broker.invoke(method))

    def entity(self):
        found = []
        self.run(found.append, "look")
        return found[0]


@contextlib.contextmanager
def hosted(cls, persistence="state", **options):
    actions = []

    @shardbus.host("probe", persistence=persistence, **options)
    class Probe(cls):
        def act(self):
            actions.pop()(self)

        @shardbus.read_only
        def look(self):
            self.act()

    with DurableBroker() as broker, shardbus.Worker(broker.address, [Probe], threads=1):
        yield Hosted(broker, actions)


@contextlib.contextmanager
def logging_once(caplog, pattern):
    caplog.clear()
    yield
    assert sum(bool(re.search(pattern, text)) for text in caplog.messages) == 1, caplog.text


def changes(cls, action, **options):
    with hosted(cls, **options) as host:
        host.start(NEW)
        return host.broker.changes(host.run(action))


def saved(cls, **attributes):
    return changes(cls, lambda entity: vars(entity).update(attributes)).state


def loaded(cls, state, events=(), **options):
    with hosted(cls, **options) as host:
        host.start([1 + len(events), 1, 1, state, [[1, event] for event in events]])
        return host.entity()


def recovered(cls, **attributes):
    return loaded(cls, saved(cls, **attributes))


def emitted(cls, *events, **options):
    return changes(cls, lambda entity: list(map(entity.ctx.emit, events)), **EVENTS,
                   **options).events


def replayed(cls, events, **options):
    return loaded(cls, None, events, **EVENTS, **options)


def moved(cls, **attributes):
    with hosted(cls, None) as host:
        host.run(lambda entity: vars(entity).update(attributes))
        state = host.broker.reports[host.done(host.broker.deactivate(0))][1]
        host.done(host.broker._turn(ACTIVATE, next(host.broker._turns), state))
        return host.entity()


def assigning(hint=None):
    """Returns a class whose `load` and `apply` have this annotation, and only assign."""
    class Assigning:
        def __init__(self, ctx):
            self.ctx, self.state = ctx, None

        def save(self):
            return self.state

        def load(self, state):
            self.state = state

        apply = load

    Assigning.load.__annotations__ = {"state": hint} if hint else {}
    return Assigning


def declaring(hint):
    return type("Declaring", (), {"__annotations__": {"state": hint}, "state": None})


def record(name="Record", **fields):
    return dataclasses.make_dataclass(name, list(fields.items()))
