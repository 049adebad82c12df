"""What a durable turn starts is committed with it, or leaves nothing behind."""

import asyncio
import contextlib
import gc
import itertools
import threading
import types
import uuid
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field

import pytest
import shardbus
from shardbus.testing import Cluster

PATIENCE = 60
ACTIONS, BUILT = [], []
IDS = map(str, itertools.count())


@dataclass
class Basket:
    items: list[str] = field(default_factory=list)


class Base:
    state: Basket

    def __init__(self, ctx):
        self.ctx, self.handlers = ctx, {"add": self.add}
        BUILT.append(ctx.id)

    def apply(self, event):
        self.state.items.append(event)

    def add(self, item):
        self.ctx.emit(item)

    async def write(self):
        result = ACTIONS.pop()(self)
        return await result if asyncio.iscoroutine(result) else None

    @shardbus.read_only
    async def read(self):
        return await self.write()

    @shardbus.cancellable
    async def cancellable(self):
        return await self.write()

    @shardbus.read_only
    def get(self):
        return self.state.items

    def refuse(self):
        raise shardbus.Rejected("no", self.state.items)

    def view(self):
        return {}


@pytest.fixture(scope="module")
def cluster():
    classes = [shardbus.host(kind, 1, persistence=kind, snapshot_every=2, view=True)(
        type(kind, (Base,), {})) for kind in ("state", "events")]
    with Cluster(classes, recover=False) as running:
        yield running


@pytest.fixture(params=["state", "events"])
def entity(cluster, request):
    return filled(cluster, request.param)


def filled(cluster, kind):
    entity = cluster.entity(kind, next(IDS))
    entity.ask("add", "tea", PATIENCE)
    return entity


def do(entity, action, method="write"):
    ACTIONS.append(action)
    return entity.ask(method, timeout=PATIENCE)


def stored(cluster, entity):
    cluster.settle()
    cluster.crash()
    return entity.ask("get", timeout=PATIENCE)


class Stray:
    """Work that changes an entity and tells a witness, once it is released."""

    def __init__(self, cluster, tells=True):
        self.witness, self._tells = cluster.entity("state", next(IDS)), tells
        self._go, self._ended = Future(), Future()

    def run(self, entity):
        self._go.result(PATIENCE)
        entity.state.items.append("stray")
        with contextlib.suppress(shardbus.StaleOwner):
            if self._tells:
                entity.ctx.entity("state", self.witness.id).tell("add", "told")
        self._ended.set_result(None)

    async def _run_async(self, entity):
        await asyncio.wrap_future(self._go)
        self.run(entity)

    def _append(self, items):
        self._go.result(PATIENCE)
        items.append("stray")
        self._ended.set_result(None)

    def task(self, entity):
        self._task = asyncio.ensure_future(self._run_async(entity))

    def thread(self, entity):
        threading.Thread(target=self.run, args=[entity]).start()

    def executor(self, entity):
        only_the_context = types.SimpleNamespace(ctx=entity.ctx, state=Basket())
        asyncio.get_running_loop().run_in_executor(None, self.run, only_the_context)

    def pool_with_a_field(self, entity):
        ThreadPoolExecutor(1).submit(self._append, entity.state.items)

    def release(self):
        self._go.set_result(None)
        self._ended.result(PATIENCE)

    async def release_in_handler(self, _):
        self._go.set_result(None)
        await asyncio.wrap_future(self._ended)


@pytest.mark.parametrize("method", ["write", "read"])
@pytest.mark.parametrize("how", ["task", "thread", "executor", "pool_with_a_field"])
def test_the_work_of_a_rejected_turn_does_not_join_a_later_one(cluster, entity, how, method):
    stray = Stray(cluster)
    with pytest.raises(shardbus.Rejected):
        do(entity, lambda it: (getattr(stray, how)(it), it.refuse()), method)
    do(entity, stray.release_in_handler)
    entity.ask("add", "milk")
    assert entity.ask("get") == stored(cluster, entity) == ["tea", "milk"]
    assert stray.witness.ask("get") == []


def test_nor_does_the_blocking_work_of_a_cancelled_turn(cluster, entity):
    stray, began = Stray(cluster), threading.Event()
    ACTIONS.append(lambda it: it.ctx.blocking(lambda: (began.set(), stray.run(it))))
    ask = entity.ask_future("cancellable", timeout=PATIENCE)
    assert began.wait(PATIENCE) and ask.cancel()
    do(entity, stray.release_in_handler)
    assert entity.ask("get") == stored(cluster, entity) == ["tea"]
    assert stray.witness.ask("get") == []


def test_an_address_from_a_rejected_turn_sends_nothing(cluster, entity):
    kept = []
    with pytest.raises(shardbus.Rejected):
        do(entity, lambda it: (kept.append(it.ctx.entity("state", "nobody")), it.refuse()))
    with pytest.raises(shardbus.StaleOwner):
        kept[0].tell("add", "told")


async def after_finished_work(entity):
    await asyncio.gather(asyncio.sleep(0), entity.ctx.blocking(entity.view))
    await asyncio.wait_for(asyncio.sleep(0), PATIENCE)
    entity.refuse()


async def passing_on(entity):
    await entity.ctx.entity("state", "other").ask_async("refuse")


async def translating(entity):
    with contextlib.suppress(shardbus.Rejected):
        await passing_on(entity)
    try:
        entity.refuse()
    except shardbus.Rejected as error:
        raise shardbus.Rejected("another") from error


@pytest.mark.parametrize("method", ["write", "read"])
@pytest.mark.parametrize("action", [Base.refuse, after_finished_work, passing_on, translating])
def test_a_rejection_that_leaves_nothing_keeps_the_object(cluster, entity, action, method):
    earlier = Stray(cluster, tells=False)
    for start in (id, earlier.task):
        do(entity, start)
        gc.collect(1)
        with pytest.raises(shardbus.Rejected):
            do(entity, action, method)
    assert (entity.ask("get"), BUILT.count(entity.id.decode())) == (["tea"], 1)
    earlier.release()


@pytest.mark.parametrize("how", ["task", "thread", "pool_with_a_field"])
def test_a_reader_sees_a_late_change_only_if_it_is_stored(cluster, entity, how):
    stray = Stray(cluster, tells=False)
    do(entity, getattr(stray, how))
    stray.release()
    expected = ["tea", "stray"] if entity.type == "state" else ["tea"]
    assert entity.ask("get") == stored(cluster, entity) == expected


def test_so_does_the_caller_of_a_rejected_read(cluster, entity):
    stray = Stray(cluster, tells=False)
    do(entity, stray.task)
    stray.release()
    with pytest.raises(shardbus.Rejected) as rejection:
        do(entity, Base.refuse, "read")
    assert rejection.value.details == stored(cluster, entity)


@pytest.mark.parametrize("how", ["task", "thread"])
def test_a_late_tell_leaves_only_with_the_change_before_it(cluster, entity, how):
    stray = Stray(cluster)
    do(entity, getattr(stray, how))
    stray.release()
    if entity.type == "state":
        with stray.witness.watch("get") as watch:
            while not watch.next(PATIENCE):
                pass
    assert ("stray" in stored(cluster, entity)) == bool(stray.witness.ask("get"))


def test_a_task_cannot_slip_a_change_into_a_later_snapshot(cluster):
    entity, stray = filled(cluster, "events"), Stray(cluster)
    do(entity, stray.task)
    with pytest.raises(shardbus.HandlerFailed, match="background work changed state.items"):
        do(entity, stray.release_in_handler)
    entity.ask("add", "milk")
    assert stored(cluster, entity) == ["tea", "milk"]


def test_reads_beside_a_task_do_not_create_the_entity(cluster):
    entity, stray = cluster.entity("state", "unknown"), Stray(cluster, tells=False)
    do(entity, stray.task, "read")
    assert entity.ask("get") == []
    assert "unknown" not in [row.id for row in cluster.client.query("state")]
    stray.release()


def test_a_direct_change_does_not_survive_a_rejection(cluster, entity):
    with pytest.raises(shardbus.Rejected):
        do(entity, lambda it: (it.state.items.clear(), it.refuse()))
    entity.ask("add", "milk")
    assert stored(cluster, entity) == ["tea", "milk"]


def test_an_event_after_an_erase_fails_the_handler(cluster, entity):
    with pytest.raises(shardbus.HandlerFailed, match="cannot emit after erase"):
        do(entity, lambda it: (it.ctx.erase(), it.add("milk")))
    assert stored(cluster, entity) == ["tea"]


def test_the_kit_fails_and_undoes_a_write_in_a_read(entity):
    with pytest.raises(shardbus.HandlerFailed, match="read is read_only.* state.items"):
        do(entity, lambda it: it.state.items.clear(), "read")
    assert entity.ask("get") == ["tea"]


@pytest.mark.parametrize("order", [["apply"], ["apply", "add"], ["add", "apply", "add"]])
def test_the_kit_fails_a_write_outside_apply(cluster, order):
    with pytest.raises(shardbus.HandlerFailed, match="write changed state.items outside `apply`"):
        do(filled(cluster, "events"), lambda it: [getattr(it, name)("x") for name in order])


def test_the_kit_fails_an_apply_that_cannot_be_repeated():
    @shardbus.host("drawing", 1, persistence="events")
    class Drawing(Base):
        def apply(self, event):
            super().apply(str(uuid.uuid4() if event == "uuid" else getattr(self.ctx, event)))

    with Cluster([Drawing]) as cluster:
        cluster.entity(Drawing, "d").ask("add", "id")
        for source in ("uuid", "now"):
            with pytest.raises(shardbus.HandlerFailed, match=r"state.items\[1\].*event of add"):
                cluster.entity(Drawing, "d").ask("add", source)
