"""The load of the restart scenario. Nothing in it repeats a call."""

import contextlib
import http.client
import itertools
import json
import threading
import time
from collections.abc import Callable, Iterator

import msgpack
import shardbus
from figures import Figures
from proxy import background
from runners import Runner
from shardbus.hashing import shard_of
from tallies import SHARDS, TYPES
from waiting import wait_until

TIMEOUT = 60
QUICK_MS = 10
# Long handlers run only in the first half of the shards.
SLOW_SHARDS, QUICK_SHARDS = range(SHARDS // 2), range(SHARDS // 2, SHARDS)


def id_in(shard: int, prefix: str) -> str:
    ids = (f"{prefix}{number}" for number in itertools.count())
    return next(one for one in ids if shard_of(one.encode(), SHARDS) == shard)


class HttpCaller:
    def __init__(self, port: int) -> None:
        self.name, self._port = "nginx", port

    def ask(self, type_name: str, entity: str, method: str, payload: object) -> object:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._port)) as connection:
            connection.request("POST", f"/v1/{type_name}/{entity}/{method}", json.dumps(payload))
            response = connection.getresponse()
            body = response.read()
        assert response.status == 200, f"{response.status} {body[:300]}"
        return json.loads(body)


class PackageCaller:
    def __init__(self, name: str, client: shardbus.Client) -> None:
        self.name, self.client = name, client

    def ask(self, type_name: str, entity: str, method: str, payload: object) -> object:
        return self.client.entity(type_name, entity).ask(method, payload, TIMEOUT)

    def note(self, type_name: str, entity: str, number: int) -> None:
        self.client.entity(type_name, entity).tell("note", number)

    def flush(self) -> None:
        self.client.flush(TIMEOUT)


class RunnerCaller:
    """The client of a conformance runner."""

    def __init__(self, name: str, runner: Runner, addresses: list[str]) -> None:
        self.name, self._runner = name, runner
        self._call("connect", addresses=addresses)

    def _call(self, do: str, payload: object = None, **fields: object) -> dict:
        return self._runner.call(do, client="load", timeout_ms=TIMEOUT * 1000,
                                 payload=msgpack.packb(payload).hex(), **fields)

    def ask(self, type_name: str, entity: str, method: str, payload: object) -> object:
        result = self._call("ask", payload, type=type_name, id=entity, method=method)
        return msgpack.unpackb(bytes.fromhex(result["value"]))

    def note(self, type_name: str, entity: str, number: int) -> None:
        self._call("tell", number, type=type_name, id=entity, method="note", count=1)

    def flush(self) -> None:
        self._call("flush")


Teller = PackageCaller | RunnerCaller


class Traffic:
    """Each stream of calls has a thread. Leaving the context ends them and audits the tells."""

    def __init__(self, figures: Figures, pause: float, slow_ms: dict[str, int]) -> None:
        self._figures, self._pause, self._slow_ms = figures, pause, slow_ms
        self._over, self._threads = threading.Event(), []
        self._slow_shards = itertools.cycle(SLOW_SHARDS)

    def __enter__(self) -> Traffic:
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        for thread in self._threads:
            thread.join()

    def add(self, caller: Teller | HttpCaller, further_types: tuple[str, ...] = ()) -> None:
        lanes = {kind: (ms, [next(self._slow_shards)]) for kind, ms in self._slow_ms.items()}
        lanes["quick"] = QUICK_MS, QUICK_SHARDS
        for type_name in (*TYPES, *further_types):
            for kind, lane in lanes.items():
                self._start(self._ask, caller, type_name, kind, *lane)
        for type_name in TYPES:
            if isinstance(caller, Teller):
                self._start(self._tell, caller, type_name)
            if isinstance(caller, PackageCaller):
                self._start(self._watch, caller, type_name)
                self._start(self._enqueue, caller, type_name)

    def _start(self, stream: Callable, caller, type_name: str, *more: object) -> None:
        what = f"{stream.__name__.lstrip('_')} of {type_name} by {caller.name}"
        self._threads.append(background(self._checked(what)(stream), caller, type_name, *more))

    @contextlib.contextmanager
    def _checked(self, what: str) -> Iterator[float]:
        began = time.time()
        try:
            yield began
        except Exception as error:
            self._figures.failed.append(Figures.since(began, f"{what}: {error!r}"))

    def _paced(self, items) -> Iterator:
        for item in itertools.cycle(items):
            yield item
            if self._over.wait(self._pause):
                return

    def _ask(self, caller, type_name: str, kind: str, milliseconds: int, shards) -> None:
        entities = [(shard, id_in(shard, f"{caller.name}-{kind}")) for shard in shards]
        for shard, entity in self._paced(entities):
            what = f"{kind} ask by {caller.name} to {type_name} shard {shard}"
            with self._checked(what) as began:
                assert caller.ask(type_name, entity, "sleep", milliseconds) == milliseconds
                self._figures.asks[kind].append(Figures.since(began, what))

    def _tell(self, caller: Teller, type_name: str) -> None:
        """A few entities get all the tells, because only close ones can overtake each other."""
        sent = {id_in(shard, f"{caller.name}-told"): 0 for shard in range(0, SHARDS, 5)}
        for _ in self._paced([None]):
            for entity in sent:
                with self._checked(f"tell by {caller.name} to {type_name}"):
                    caller.note(type_name, entity, sent[entity] + 1)
                    sent[entity] += 1
        with self._checked(f"flush by {caller.name}"):
            caller.flush()
        for entity, count in sent.items():
            tally = caller.ask(type_name, entity, "get", None)
            self._figures.tells.append((f"{type_name}/{entity}", count, tally))

    def _enqueue(self, caller: PackageCaller, type_name: str) -> None:
        name, count = id_in(QUICK_SHARDS[1], f"{caller.name}-queued"), 0
        entity = caller.client.entity(type_name, name)
        for _ in self._paced([None]):
            entity.enqueue("note", count := count + 1, TIMEOUT)
        wait_until(lambda: entity.ask("get")["highest"] == count, "the queue is empty", TIMEOUT)
        self._figures.tells.append((f"{type_name}/{name}", count, entity.ask("get")))

    def _watch(self, caller: PackageCaller, type_name: str) -> None:
        """Each change has to show before the next is made."""
        entity, numbers = id_in(QUICK_SHARDS[0], f"{caller.name}-watched"), itertools.count(1)
        with caller.client.entity(type_name, entity).watch("get") as watch:
            assert watch.next(TIMEOUT)["count"] == 0
            for _ in self._paced([None]):
                with contextlib.suppress(shardbus.Timeout):  # leaves a poll waiting at the node
                    raise AssertionError(f"{watch.next(4 * self._pause)} came without a change")
                caller.ask(type_name, entity, "note", number := next(numbers))
                seen = watch.next(TIMEOUT)
                assert seen["count"] == number, f"saw {seen} after change {number}"
                self._figures.watched.append(number)
