"""ReadCache and SingleFlight against a real broker and worker."""

import asyncio
import collections
import dataclasses
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from daemons import PATIENCE
from durable_cluster import Cluster
from raw_peer import wait_until
from shardbus.hotkeys import shared_read
from shardbus.hotkeys.reply_store import ReadKey, ReplyStore

RUNS = collections.Counter()
HELD = collections.defaultdict(list)  # reply ports by id
SHARED = shardbus.ReadCache(3600)


def via(cache, entity):
    return cache.wrap(entity, ["get", "blob", "held", "reads_itself", "absent"])


@dataclasses.dataclass
class Page:
    lines: list


@shardbus.host("page", shards=8)
class Source:
    def __init__(self, ctx):
        self.ctx, self.lines = ctx, []

    def get(self, _argument=None):
        RUNS[self.ctx.id] += 1
        return {"lines": self.lines}

    def append(self, line):
        self.lines.append(line)

    def blob(self, size):
        RUNS[self.ctx.id] += 1
        return bytes(size)

    def held(self, reply: shardbus.ReplyPort):
        RUNS[self.ctx.id] += 1
        HELD[self.ctx.id].append(reply)

    def reads_itself(self):
        itself = via(SHARED, self.ctx.entity("page", self.ctx.id))
        return itself.ask("reads_itself", timeout=PATIENCE)


@shardbus.host("reader")
class Reader:
    def __init__(self, ctx):
        self.ctx = ctx

    def threaded(self, page, method):
        return via(SHARED, self.ctx.entity("page", page)).ask(method, timeout=PATIENCE)

    async def awaiting(self, page, method):
        return await via(SHARED, self.ctx.entity("page", page)).ask_async(method, timeout=PATIENCE)

    async def many(self, count):
        pages = [self.ctx.entity("page", f"{self.ctx.id}-{number}") for number in range(count)]
        flight = shardbus.SingleFlight()
        return len(await asyncio.gather(
            *(via(flight, page).ask_async("get", timeout=PATIENCE) for page in pages)))

    def passes_error_on(self):
        try:
            via(SHARED, self.ctx.entity("page", "p")).ask("absent")
        except shardbus.NoSuchMethod as error:
            raise shardbus.Refusal(error) from None


@shardbus.host("durable-reader", persistence="state")
class DurableReader(Reader):
    def save(self):
        return None

    def load(self, state):
        pass


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    store = f"sqlite:{tmp_path_factory.mktemp('store')}/db"
    with Cluster(["--store", store, "--client-credit", "64"],
                 [Source, Reader, DurableReader]) as running:
        yield running.start()


@pytest.fixture
def page(cluster, request):
    return cluster.bus.entity("page", request.node.name)


@pytest.fixture
def threads():
    with ThreadPoolExecutor(16) as pool:
        yield pool


def runs(page):
    return RUNS[page.id.decode()]


def port(page, number=0):
    held = HELD[page.id.decode()]
    wait_until(lambda: len(held) > number, "the ask has arrived")
    return held[number]


def joined(cache, count):
    wait_until(lambda: cache.stats().shared >= count, f"{count} reads have joined")


def test_a_hit_is_a_private_copy_until_it_is_invalidated(page):
    cache = shardbus.ReadCache(3600)
    via(cache, page).ask("get")["lines"].append("changed by the caller")
    page.ask("append", "a")
    assert via(cache, page).ask("get") == {"lines": []}
    assert via(cache, page).ask("get", reply_type=Page) == Page([])
    assert via(cache, page).ask("get", 1) == {"lines": ["a"]}  # another payload
    cache.invalidate(page)
    assert cache.stats() == shardbus.ReadCacheStats(hits=2, shared=0, asks=2, entries=0, bytes=0)
    assert via(cache, page).ask("get") == {"lines": ["a"]}
    assert runs(page) == 3


@pytest.mark.parametrize("write", ["ask", "tell", "tell_wait"])
def test_a_read_sees_an_earlier_write_through_any_wrapper(page, write):
    cache = shardbus.ReadCache(3600)
    for count in range(1, 20):
        getattr(via(cache, page), write)("append", count)
        assert len(via(cache, page).ask("get")["lines"]) == count


def test_a_read_does_not_overtake_a_write_in_flight(page):
    cached = via(shardbus.ReadCache(3600), page)
    cached.ask("get")

    async def both():
        return await asyncio.gather(cached.ask_async("append", 1), cached.ask_async("get"))

    assert asyncio.run(both())[1] == {"lines": [1]}


def test_a_failed_write_invalidates_and_an_operation_id_bypasses(page):
    cached = via(shardbus.ReadCache(3600), page)
    cached.ask("get")
    cached.ask("get", operation="once")
    cached.ask("get")
    assert runs(page) == 2
    with pytest.raises(shardbus.DecodeFailed):
        cached.ask("append")
    cached.ask("get")
    assert runs(page) == 3


def test_the_ttl_counts_from_the_reply_and_nothing_is_refreshed(page, threads, monkeypatch):
    now = [0.0]
    monkeypatch.setattr("shardbus.hotkeys.flights.clock",
                        type("Clock", (), {"now": lambda: now[0]}))
    cache = shardbus.ReadCache(1)
    first = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    port(page)
    now[0] = 5  # a rebuild that is slower than the ttl
    port(page).send("old")
    assert first.result() == "old"
    now[0] = 5.999
    assert via(cache, page).ask("held") == "old"
    now[0] = 6
    assert cache.stats().asks == 1
    second = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    port(page, 1).send("new")
    assert second.result() == "new"


def test_threads_and_tasks_share_one_ask_and_single_flight_keeps_nothing(page, threads):
    flight = shardbus.SingleFlight()

    async def tasks():
        return await asyncio.gather(
            *(via(flight, page).ask_async("held", timeout=None) for _ in range(100)))

    blocked = [threads.submit(via(flight, page).ask, "held", timeout=PATIENCE) for _ in range(8)]
    awaited = threads.submit(asyncio.run, tasks())
    joined(flight, 107)
    port(page).send([1])
    values = [one.result() for one in blocked] + awaited.result()
    assert values == [[1]] * 108 and len(set(map(id, values))) == 108
    assert runs(page) == 1
    for _ in range(2):
        via(flight, page).ask("get")
    assert runs(page) == 3


def test_every_waiter_gets_the_error_and_it_is_not_kept(page, threads):
    cache = shardbus.ReadCache(3600)
    waiters = [threads.submit(via(cache, page).ask, "held", timeout=PATIENCE) for _ in range(3)]
    joined(cache, 2)
    port(page).fail(shardbus.NotAuthorised("not you"))
    errors = [one.exception() for one in waiters]
    assert [(type(one), one.text) for one in errors] == [(shardbus.NotAuthorised, "not you")] * 3
    assert len(set(map(id, errors))) == 3
    again = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    port(page, 1).send(None)
    assert again.result() is None and via(cache, page).ask("held") is None and runs(page) == 2


@pytest.mark.parametrize("how", ["timeout", "cancelled"])
def test_the_first_caller_leaves_and_closes_its_loop(page, threads, how):
    cache = shardbus.ReadCache(3600)

    async def first():
        if how == "timeout":
            await via(cache, page).ask_async("held", timeout=0.02)
        await asyncio.wait_for(via(cache, page).ask_async("held", timeout=PATIENCE), 0.02)

    with pytest.raises(shardbus.Timeout if how == "timeout" else asyncio.TimeoutError):
        asyncio.run(first())
    patient = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    with pytest.raises(shardbus.Timeout):
        via(cache, page).ask("held", timeout=0.02)
    joined(cache, 2)
    port(page).send("late")
    assert patient.result() == "late" and runs(page) == 1


def test_a_waiter_that_outlasts_the_shared_ask_sends_another(page, threads, monkeypatch):
    monkeypatch.setattr(shared_read, "DEFAULT_TIMEOUT", 0)
    cache = shardbus.ReadCache(3600)
    hasty = threads.submit(via(cache, page).ask, "held", timeout=0.5)
    wait_until(lambda: cache.stats().asks, "the ask is sent")
    patient = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    assert isinstance(hasty.exception(), shardbus.Timeout)
    wait_until(lambda: cache.stats().asks == 2, "it is sent again")

    def answered():
        for held in HELD[page.id.decode()]:
            held.send("second")
        return patient.done()

    wait_until(answered, "the second ask is answered")
    assert patient.result() == "second"


@pytest.mark.parametrize("forget", ["invalidate", "clear"])
def test_an_invalidated_ask_is_neither_joined_nor_kept(page, threads, forget):
    cache = shardbus.ReadCache(3600)
    before = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    port(page)
    cache.invalidate(page) if forget == "invalidate" else cache.clear()
    after = threads.submit(via(cache, page).ask, "held", timeout=PATIENCE)
    port(page, 1).send("new")
    assert after.result() == "new"
    port(page).send("old")
    assert before.result() == "old"
    assert via(cache, page).ask("held") == "new"


def test_a_reply_beyond_the_byte_limit_is_returned_and_evicts_nothing(page):
    cache = shardbus.ReadCache(3600, max_bytes=100_000)
    for size in (60_000, 900_000, 900_000, 60_000):
        assert len(via(cache, page).ask("blob", size)) == size
    assert runs(page) == 3
    via(cache, page).ask("blob", 50_000)
    stats = cache.stats()
    assert stats.entries == 1 and 50_000 < stats.bytes < 51_000


def test_the_least_recently_used_and_the_expired_entries_go():
    store = ReplyStore(10, 2, 1000)
    a, b, c = (ReadKey(("t", name), "get", b"", None) for name in (b"a", b"b", b"c"))
    store.put(a, b"A", 0)
    store.put(b, b"B", 0)
    store.get(a, 1)
    store.put(c, b"C", 1)
    assert [store.get(key, 2) for key in (a, b, c)] == [b"A", None, b"C"]
    store.put(b, b"B", 11)
    assert (len(store), store.bytes) == (1, 6)
    assert list(store._keys) == [b.address]


def test_clients_of_two_clusters_do_not_share_entries(cluster):
    cache = shardbus.ReadCache(3600)
    with Cluster([]) as other:
        other.start().ask("counter", "c", "add", {"amount": 7})
        assert via(cache, other.bus.entity("counter", "c")).ask("get") == 7
        assert via(cache, cluster.bus.entity("counter", "c")).ask("get") == 0
    with pytest.raises(shardbus.Stopped):
        via(cache, other.bus.entity("counter", "d")).ask("get")


def test_a_retry_policy_repeats_the_shared_ask(page, threads):
    read = threads.submit(via(shardbus.SingleFlight(), page).ask, "held", timeout=PATIENCE,
                          retry=shardbus.RetryPolicy())
    port(page).fail(shardbus.Busy())
    port(page, 1).send("done")
    assert read.result() == "done"


def test_handlers_of_every_kind_share_one_ask(cluster, page):
    before = SHARED.stats().shared
    payload = {"page": page.id.decode(), "method": "held"}
    asks = [cluster.bus.entity(kind, f"{method}{number}").ask_future(method, payload, PATIENCE)
            for kind in ("reader", "durable-reader") for method in ("awaiting", "threaded")
            for number in range(3)]
    joined(SHARED, before + 11)
    port(page).send("shared")
    assert [one.result() for one in asks] == ["shared"] * 12 and runs(page) == 1


def test_the_deadline_of_a_handler_ends_only_its_own_read(cluster, page):
    payload = {"page": page.id.decode(), "method": "held"}
    reader = cluster.bus.entity("reader", "hasty")
    with pytest.raises(shardbus.ShardbusError):
        reader.ask("awaiting", payload, 0.3)
    reader.activate(PATIENCE)  # queues behind that handler
    patient = reader.ask_future("awaiting", payload, PATIENCE)
    port(page).send("late")
    assert patient.result() == "late" and runs(page) == 1


def test_more_misses_in_handlers_than_the_worker_has_credit(cluster):
    assert cluster.ask("reader", "wide", "many", 500) == 500


def test_a_cycle_through_the_cache_is_reported(cluster):
    with pytest.raises(shardbus.HandlerFailed, match="call_cycle"):
        via(SHARED, cluster.worker.entity("page", "loop")).ask("reads_itself", timeout=PATIENCE)


def test_a_handler_cannot_pass_on_not_delivered(cluster):
    with pytest.raises(shardbus.HandlerFailed, match="no_such_method"):
        cluster.ask("reader", "r", "passes_error_on")


def test_a_forked_child_neither_joins_the_parent_nor_waits_for_its_lock(page):
    cache = shardbus.ReadCache(3600)
    with cache._flights._lock:
        child = os.fork()
        if child == 0:
            threading.Timer(PATIENCE, os._exit, [2]).start()
            try:
                os._exit(via(cache, page).ask("get", timeout=PATIENCE) != {"lines": []})
            finally:
                os._exit(3)
    assert os.waitpid(child, 0)[1] == 0


def test_an_asyncio_client(cluster):
    async def main():
        async with await shardbus.connect_async(cluster.node.address) as bus:
            cache, counter = shardbus.ReadCache(3600), bus.entity("counter", "async")
            cached = via(cache, counter)
            assert await cached.ask("get") == 0
            await counter.ask("add", {"amount": 1})
            assert await cached.ask("get") == 0
            await cached.ask("add", {"amount": 1})
            assert await cached.ask("get") == 2
            await cached.tell_wait("add", {"amount": 1})
            assert await cached.ask("get") == 3

    asyncio.run(main())


@pytest.mark.parametrize(("options", "text"), [
    ({"ttl": -1}, "ttl"), ({"ttl": float("nan")}, "ttl"),
    ({"ttl": "1s"}, "ttl"), ({"ttl": 1, "max_entries": 0}, "max_entries"),
    ({"ttl": 1, "max_bytes": 1.5}, "max_bytes")])
def test_bad_options(options, text):
    with pytest.raises(shardbus.InvalidArgument, match=text):
        shardbus.ReadCache(**options)


def test_bad_arguments_are_refused_on_a_hit_too(page):
    cache = shardbus.ReadCache(3600)
    via(cache, page).ask("get")
    for call in (lambda: via(cache, "page"), lambda: cache.invalidate(None),
                 lambda: cache.wrap(page, "get"), lambda: cache.wrap(page, []),
                 lambda: via(cache, page).ask("get", timeout="1"),
                 lambda: via(cache, page).ask("get", retry=3)):
        with pytest.raises(shardbus.InvalidArgument):
            call()
