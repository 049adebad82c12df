"""Key splitting: the ids of copies, the plan for their placement, and both uses on real nodes."""

import asyncio
import collections
import dataclasses
import json
import random
import re
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from daemons import PATIENCE, SOURCE, Daemon
from durable_cluster import Cluster
from raw_peer import wait_until
from shardbus.client.admin import Admin
from shardbus.hotkeys.copies import CopySearch
from shardbus.hotkeys.copy_plan import Copy, plan

VECTORS = json.loads((SOURCE / "tests/vectors/copy_ids.json").read_text(encoding="utf-8"))
REFUSING = {}  # errors by id
SILENT = {}  # unanswered ports by id


@shardbus.host("tally", shards=32)
class Tally:
    def __init__(self, ctx):
        self.ctx, self.total = ctx, 0

    def add(self, amount):
        self.total = self.get() + amount
        return self.total

    def get(self):
        if self.ctx.id_bytes in REFUSING:
            raise shardbus.Refusal(REFUSING[self.ctx.id_bytes])
        return self.total

    def record(self):
        return {"total": self.get()} if self.get() else None

    def known(self, reply: shardbus.ReplyPort):
        if self.ctx.id_bytes in SILENT:
            SILENT[self.ctx.id_bytes].append(reply)
        else:
            reply.send(self.get() or None)

    def who(self):
        return [self.get(), self.ctx.id_bytes, self.ctx.node]

    def save(self):
        return self.total

    def load(self, state):
        self.total = state


@shardbus.host("user", shards=32)
class User:
    def __init__(self, ctx):
        self.likes = shardbus.CommutativeKey(ctx.entity("tally", f"likes of {ctx.id}"), 8)

    def threaded(self):
        self.likes.tell("add", 1)
        self.likes.write("add", 2)
        return self.likes.read("get", merge=sum)

    async def awaiting(self):
        await self.likes.tell_async("add", 1)
        await self.likes.write_async("add", 2)
        return await self.likes.read_async("get", merge=sum)


def start(cluster, nodes):
    cluster.start(nodes)
    wait_until(lambda: len({one.owner for one in cluster.bus.control().allocations("tally")}
                           - {None}) == nodes, "every node has shards")
    return cluster


def pins(cluster):
    return {pin["shard"]: pin["node"] for pin in cluster.ask("$node", "", "moves")["pins"]}


def nodes_of(key):
    return [copy.ask("who", timeout=PATIENCE)[2] for copy in key.copies()]


def placed(key, **options):
    return [copy.node for copy in key.place(**options)]


def spread(nodes):
    return sorted(collections.Counter(nodes).values())


@pytest.fixture(scope="module")
def cluster():
    with Cluster([], [Tally, User]) as running:
        start(running, 4).ctl("rebalance", "--suspend")  # so that only the tests move shards
        wait_until(lambda: not running.bus.control().handoffs(), "no shard is moving")
        yield running


@pytest.fixture
def entity(cluster, request):
    yield cluster.bus.entity("tally", request.node.name)
    REFUSING.clear()
    for shard in pins(cluster):
        cluster.ctl("unpin", f"tally:{shard}")


@pytest.mark.parametrize("vector", VECTORS, ids=range(len(VECTORS)))
def test_vectors(vector):
    ids = shardbus.copy_ids(vector["id"], len(vector["copies"]), vector["shard_count"])
    assert [one.decode() for one in ids] == vector["copies"]
    assert len({shardbus.shard_of(one, vector["shard_count"]) for one in ids}) == len(ids)
    assert {shardbus.original_id(one) for one in ids[1:]} <= {ids[0]}


@pytest.mark.parametrize("other", [b"", b"cart-42", b"\xff\n", b"{6ef6fe4d.1}cart-42",
                                   b"{6ef6fe4c.0}cart-42", b"{6ef6fe4c.01}cart-42"])
def test_an_id_that_is_no_copy_is_its_own_original(other):
    assert shardbus.original_id(other) == other
    assert shardbus.original_id(shardbus.copy_ids(other, 2, 8)[1]) == other


@pytest.mark.parametrize(("arguments", "kind", "text"), [
    (("a", 0, 8), shardbus.InvalidArgument, "1 to 64"),
    (("a", 65, 256), shardbus.InvalidArgument, "1 to 64"),
    (("a", 9, 8), shardbus.InvalidArgument, "only 8"),
    (("x" * 245, 2, 8), shardbus.InvalidArgument, "shorten the id")])
def test_impossible_copies(arguments, kind, text):
    with pytest.raises(kind, match=text):
        shardbus.copy_ids(*arguments)


def test_the_search_gives_up_on_a_partitioner_that_ignores_the_prefix():
    search = CopySearch(b"a", 2, 8)
    with pytest.raises(shardbus.InvalidArgument, match="only 1 shards"):
        while True:
            search.offer(3)


def test_a_plan_is_even_minimal_and_the_same_at_every_stage():
    rng = random.Random(1)
    for _ in range(500):
        nodes = list("abcdefghij"[:rng.randint(1, 10)])
        copies = [Copy(rng.choice([*nodes[:rng.randint(1, 10)], "drained", None]), False)
                  for _ in range(rng.randint(1, 16))]
        wanted = plan(b"key", copies, nodes)
        loads = [list(wanted.values()).count(node) for node in nodes]
        assert sum(loads) == len(copies) and max(loads) - min(loads) <= 1
        had = sorted(sum(copy.node == node for copy in copies) for node in nodes)
        staying = sum(copies[number].node == node for number, node in wanted.items())
        assert staying == sum(map(min, had, sorted(loads)))
        for number, node in wanted.items():
            for fixed in (False, True):  # moved, and then pinned
                copies[number] = Copy(node, fixed)
                assert plan(b"key", copies, nodes) == wanted


def test_replicated_reads_take_turns_and_see_each_write(entity):
    key = shardbus.ReplicatedKey(entity, 4)
    assert key.write("add", 5) == [5] * 4
    seen = collections.Counter(tuple(key.read("who")[:2]) for _ in range(12))
    assert seen == {(5, one): 3 for one in shardbus.copy_ids(entity.id, 4, 32)}


def test_the_copies_of_a_typed_entity_are_typed(entity):
    key = shardbus.ReplicatedKey(entity._caller.entity(Tally, entity.id), 2)
    assert [copy.call.add(1) for copy in key.copies()] == [1, 1]


def test_a_partial_write_is_completed_under_its_operation_id(entity):
    key = shardbus.ReplicatedKey(entity, 3)
    ids = [copy.id for copy in key.copies()]
    REFUSING[ids[1]] = shardbus.Busy("later")
    with pytest.raises(shardbus.PartialWrite, match="1 of 3 copies") as caught:
        key.write("add", 5)
    partial = caught.value
    assert partial.may_have_happened and partial.replies == {ids[0]: 5, ids[2]: 5}
    assert [(one, type(error)) for one, error in partial.errors.items()] == [
        (ids[1], shardbus.Busy)]
    REFUSING.clear()
    assert key.write("add", 5, operation=partial.operation) == [5] * 3
    with pytest.raises(shardbus.NoSuchMethod):  # nothing has happened anywhere
        key.write("absent")


def test_a_read_passes_over_copies_with_transient_errors_only(entity):
    key = shardbus.ReplicatedKey(entity, 3)
    ids = [copy.id for copy in key.copies()]
    REFUSING.update(dict.fromkeys(ids[:2], shardbus.Busy()))
    assert {key.read("who")[1] for _ in range(3)} == {ids[2]}
    REFUSING[ids[2]] = shardbus.Busy()
    with pytest.raises(shardbus.Busy):
        key.read("who")
    REFUSING.clear()
    REFUSING[ids[0]] = shardbus.NotAuthorised()
    with pytest.raises(shardbus.NotAuthorised):
        for _ in ids:
            key.read("who")


def test_an_empty_copy_is_skipped_whatever_the_reply_type(entity):
    @dataclasses.dataclass
    class Total:
        total: int

    key = shardbus.ReplicatedKey(entity, 3, skip_empty=True)
    entity.ask("add", 4)
    assert [key.read("record", reply_type=Total) for _ in range(3)] == [Total(4)] * 3


def test_a_read_can_skip_new_and_silent_copies(entity):
    key = shardbus.ReplicatedKey(entity, 3, skip_empty=True)
    assert key.read("known") is None
    entity.ask("add", 4)
    assert [key.read("known") for _ in range(3)] == [4] * 3
    REFUSING[entity.id] = shardbus.Busy()
    for _ in range(3):
        with pytest.raises(shardbus.Busy):  # not None
            key.read("known")
    REFUSING.clear()
    hasty = shardbus.ReplicatedKey(entity, 2, attempt_timeout=0.05)
    SILENT[hasty.copies()[1].id] = []
    hasty._turns = iter([1])
    assert hasty.read("known", timeout=PATIENCE) == 4


def test_a_commutative_write_moves_on_only_if_it_was_not_delivered(entity):
    key = shardbus.CommutativeKey(entity, 2)
    REFUSING[entity.id] = shardbus.Busy()
    assert [key.write("add", 1) for _ in range(2)] == [1, 2]
    REFUSING[entity.id] = shardbus.UnknownOutcome()
    with pytest.raises(shardbus.UnknownOutcome):
        for _ in range(2):
            key.write("add", 1)


def test_commutative_writes_survive_splitting_further_and_repeats(entity):
    entity.ask("add", 100)
    key = shardbus.CommutativeKey(entity, 4)
    for _ in range(4):
        key.write("add", 1)
        key.tell("add", 1)
    assert key.read("get", merge=list) == [102, 2, 2, 2]
    more = shardbus.CommutativeKey(entity, 8)
    for _ in range(8):
        shardbus.CommutativeKey(entity, 8).write("add", 10, operation="order-7")
    assert more.read("get", merge=sum) == 118


def test_a_missing_part_is_an_error(entity):
    key = shardbus.CommutativeKey(entity, 4)
    REFUSING[key.copies()[2].id] = shardbus.Busy("later")
    with pytest.raises(shardbus.Busy, match=r"copy b'\{.*missing: later"):
        key.read("get", merge=sum)


def test_an_asyncio_client(cluster, entity):
    async def main():
        async with await shardbus.connect_async(cluster.node.address, route="owners") as bus:
            key = shardbus.ReplicatedKey(bus.entity("tally", entity.id), 4)
            assert len({copy.node for copy in await key.place()}) == 4
            assert await key.write_async("add", 2) == [2] * 4
            assert await key.read("get") == 2
            copies = await key.copies_async()
            assert await copies[3].ask("get") == 2
            REFUSING[copies[3].id] = shardbus.Busy()
            with pytest.raises(shardbus.PartialWrite):
                await key.write_async("add", 2)
            assert [copy.pinned_to for copy in await key.unplace()] == [None] * 4
            parts = shardbus.CommutativeKey(bus.entity("tally", "async parts"), 4)
            await parts.write("add", 1)
            await parts.tell_async("add", 1)
            assert await parts.read("get", merge=sum) == 2
            with pytest.raises(shardbus.InvalidArgument, match="tell_async"):
                parts.tell("add", 1)

    asyncio.run(main())


@pytest.mark.parametrize("method", ["threaded", "awaiting"])
def test_from_handlers(cluster, method):
    asks = [cluster.bus.entity("user", f"{method}{number}").ask_future(method, timeout=PATIENCE)
            for number in range(40)]
    assert [one.result() for one in asks] == [3] * 40


def test_bad_input_sends_nothing(cluster, entity):
    with pytest.raises(shardbus.NoSuchType, match="start a worker"):
        shardbus.ReplicatedKey(cluster.bus.entity("absent", "a"), 2).read("get")
    with pytest.raises(shardbus.InvalidArgument, match="only 32"):
        shardbus.ReplicatedKey(entity, 33).place()
    key = shardbus.ReplicatedKey(entity, 2)
    with pytest.raises(shardbus.TooLarge):
        key.write("add", 1, operation="x" * 65)
    with pytest.raises(TypeError, match="serialize"):
        key.write("add", object())
    with pytest.raises(shardbus.InvalidArgument, match="timeout"):
        key.write("add", 1, timeout="1")
    with pytest.raises(shardbus.InvalidArgument, match="merge"):
        shardbus.CommutativeKey(entity, 2).read("get", merge=None)
    assert key.write("get") == [0, 0]


def crowded(cluster, copies):
    """Returns a key whose copies are now on at most half of the four nodes."""
    owners = [one.owner for one in cluster.bus.control().allocations("tally")]
    name = next(name for name in map(str, range(100_000)) if len(
        {owners[shardbus.shard_of(one, 32)] for one in shardbus.copy_ids(name, copies, 32)}) <= 2)
    return cluster.bus.entity("tally", name)


@pytest.mark.usefixtures("entity")
@pytest.mark.full
def test_forty_clients_place_one_key_at_once(cluster):
    hot = crowded(cluster, 4)
    key = shardbus.ReplicatedKey(hot, 4)
    key.write("add", 7)
    before = nodes_of(key)

    def place(number):
        with shardbus.connect(cluster.alive[number % 4].address, timeout=PATIENCE) as bus:
            return placed(shardbus.ReplicatedKey(bus.entity("tally", hot.id), 4))

    with ThreadPoolExecutor(40) as threads:
        results = list(threads.map(place, range(40)))
    after = nodes_of(key)
    assert results == [after] * 40 and len(set(after)) == 4
    assert sum(old == new for old, new in zip(before, after)) == len(set(before))
    assert key.write("get") == [7] * 4
    assert sorted(pins(cluster).values()) == sorted(after)
    key.unplace()
    wait_until(lambda: not pins(cluster), "the pins are gone")


def test_more_copies_than_nodes_leave_the_first_where_they_are(entity):
    first = placed(shardbus.ReplicatedKey(entity, 2))
    key = shardbus.ReplicatedKey(entity, 10)
    nodes = placed(key)
    assert nodes[:2] == first and spread(nodes) == [2, 2, 3, 3] and nodes_of(key) == nodes


def test_the_pins_and_cordons_of_an_operator_are_respected(cluster, entity):
    key = shardbus.ReplicatedKey(entity, 4)
    pinned, cordoned, *free = (node.name for node in cluster)
    for copy in key.copies()[:2]:
        cluster.ctl("move", f"tally:{copy.shard_id()}", pinned, "--pin")
    cluster.ctl("cordon", cordoned)
    nodes = placed(key)
    cluster.ctl("uncordon", cordoned)
    assert nodes[:2] == [pinned] * 2 and sorted(nodes[2:]) == sorted(free)
    assert placed(key) == nodes
    assert len(set(placed(key, repin=True))) == 4


def test_nodes_of_the_first_release_lack_the_owners_method(entity, monkeypatch):
    ask = Admin.ask
    monkeypatch.setattr(Admin, "ask", lambda self, node, method, *rest: ask(
        self, node, "absent" if method == "owners" else method, *rest))
    assert len(set(placed(shardbus.ReplicatedKey(entity, 4)))) == 4


def test_the_example_in_the_readme(capsys):
    text = (SOURCE / "bindings/python/README.md").read_text(encoding="utf-8")
    example = re.search(r"## Hot keys\n.*?```python\n(.*?)```", text, re.S)[1]
    with Daemon() as node:
        exec(example.replace("tcp://127.0.0.1:7400", node.ready().address), {})
    assert capsys.readouterr().out == "Welcome\nSale\n1\n"


def test_no_pin_is_set_unless_all_fit(cluster, entity, monkeypatch):
    monkeypatch.setattr("shardbus.hotkeys.spreader.MAX_PINS", 3)
    with pytest.raises(shardbus.Exhausted, match="need 4 more"):
        shardbus.ReplicatedKey(entity, 4).place()
    assert not pins(cluster)


@pytest.mark.full
def test_nodes_without_the_type_drained_nodes_and_dead_nodes():
    with Cluster([], [Tally]) as cluster:
        start(cluster, 4)
        seed = cluster.alive[0].address
        cluster.enter_context(Daemon("--seeds", seed)).ready()  # has no worker
        cluster.ctl("wait", "--members", "5")
        key = shardbus.ReplicatedKey(cluster.bus.entity("tally", "hot"), 6)
        names = [node.name for node in cluster]
        assert spread(placed(key)) == [1, 1, 2, 2]
        key.write("add", 3)

        cluster.ctl("drain", names[1])
        nodes = placed(key)
        assert spread(nodes) == [2, 2, 2] and names[1] not in nodes
        assert key.write("get") == [3] * 6

        cluster.alive[0].send(signal.SIGKILL)  # the coordinator
        assert collections.Counter(placed(key)) == {names[2]: 3, names[3]: 3}
        skipping = shardbus.ReplicatedKey(cluster.bus.entity("tally", "hot"), 6, skip_empty=True)
        assert [skipping.read("known", timeout=PATIENCE) for _ in range(6)] == [3] * 6
        assert key.write("add", 1, PATIENCE).count(4) == 4  # the others have lost their state


@pytest.mark.full
def test_a_move_that_is_refused_ends_in_a_timeout_that_names_it():
    @shardbus.host("tally", shards=32)
    class Unsavable(Tally):
        def save(self):
            raise ValueError("no")

    with Cluster([], [Unsavable]) as cluster:
        start(cluster, 2)
        wait_until(lambda: spread(one.owner for one in cluster.bus.control().allocations("tally"))
                   == [16, 16], "rebalancing is over")
        keys = (shardbus.ReplicatedKey(cluster.bus.entity("tally", str(n)), 2) for n in range(99))
        key = next(key for key in keys if len(set(nodes_of(key))) == 1)
        with pytest.raises(shardbus.Timeout, match=r"tally:\d+ is on .* instead of"):
            key.place(timeout=1)
