"""One lifecycle suite for all three backends: inline, the handler pool and a Python worker."""

import concurrent.futures
import contextlib
import itertools
import random
import threading
import time

import pytest
import shardbus
from cluster import PATIENT, Cluster, Host
from daemons import BIN, PATIENCE, Daemon
from lifecycle.entities import CLASSES
from waiting import wait_until

NUMBERS = itertools.count()


class Subjects(Cluster):
    def __init__(self, backend):
        super().__init__("--handoff-timeout", "3s", *PATIENT)
        self.backend = backend

    def launch(self, node):
        if self.backend == "worker":
            return super().launch(node)
        return Host(BIN / "lifecycle_host", node.name, "0" if self.backend == "inline" else "2",
                    *self.seeds_of(node), name=node.name)

    def add(self, name):
        node = super().add(name)
        if self.backend == "worker":
            self.worker(node, CLASSES)
        return node

    def new(self, type_name="plain"):
        return self.client.entity(type_name, f"e{next(NUMBERS)}")

    def stats(self, type_name):
        return next(row for row in self.admin("stats")["types"] if row["type"] == type_name)

    def try_move(self, entity):
        where = self.admin("where", {"type": entity.type, "id": entity.id})
        target = "a" if where["owner"] == "b" else "b"
        return target, self.ctl("move", f"{entity.type}:{where['shard']}", target)

    def move(self, entity):
        target, done = self.try_move(entity)
        assert done.returncode == 0, done.stderr
        wait_until(lambda: self.admin("where", {"type": entity.type, "id": entity.id})["owner"]
                   == target)


def send(entity, method="run", timeout=PATIENCE, operation=None, **payload):
    return entity.ask_future(method, payload, timeout, operation=operation)


def ask(entity, method="run", **payload):
    return send(entity, method, **payload).result()


def name_of(entity):
    return entity.id.decode() if isinstance(entity.id, bytes) else entity.id


@pytest.fixture(scope="module", params=["inline", pytest.param("pool", marks=pytest.mark.full),
                                        pytest.param("worker", marks=pytest.mark.full)])
def backend(request):
    return request.param


@pytest.fixture(scope="module")
def one(backend):
    with Subjects(backend) as cluster:
        cluster.add("a")
        wait_until(lambda: ask(cluster.client.entity("plain", "starts")) == 1)
        yield cluster


@pytest.fixture(scope="module")
def two(backend):
    with Subjects(backend) as cluster:
        cluster.add("a")
        cluster.add("b")
        wait_until(lambda: all({row[1] for row in rows["shards"]} == {"a", "b"}
                               for rows in cluster.admin("shards", {"type": None})))
        cluster.wait()
        cluster.admin("order", {"order": "suspend"})
        yield cluster


@pytest.mark.parametrize("backend", ["inline", "pool", "worker"], indirect=True)
def test_a_waiting_handler_blocks_its_entity_and_no_other(one):
    slow = one.new()
    first, second = send(slow, add=1, sleep_ms=400), send(slow, "add", amount=1)
    others = [send(one.new(), sleep_ms=400) for _ in range(500)]  # 200 s if they took turns
    assert [first.result(), second.result()] == [1, 2]
    assert [other.result() for other in others] == [0] * 500
    wait_until(lambda: "entity.slow_handler" in one.log() and "method=run" in one.log())


def test_entities_await_each_other(two):
    chain = [two.new() for _ in range(50)]
    assert ask(chain[0], add=1, path=[name_of(entity) for entity in chain[1:]]) == 1
    assert [ask(entity) for entity in chain] == [1] * 50


def test_a_call_cycle_names_the_chain(two):
    a, b, c = (name_of(two.new()) for _ in range(3))
    with pytest.raises(shardbus.HandlerFailed) as failure:
        ask(two.client.entity("plain", a), path=[b, c, a])
    assert "call_cycle" in str(failure.value)
    assert f"plain/{a} -> plain/{b} -> plain/{c} -> plain/{a}" in str(failure.value)


@pytest.mark.parametrize("size", [2, 5])
def test_a_deadlock_of_independent_calls_fails_one_of_them(two, size):
    ring = [two.new() for _ in range(size)]
    calls = [send(entity, sleep_ms=300, path=[name_of(ring[index - 1])], via="add")
             for index, entity in enumerate(ring)]
    errors = [str(call.exception()) for call in calls if call.exception()]
    assert len(errors) == 1 and "call_cycle" in errors[0]
    assert all(f"plain/{name_of(entity)} ->" in errors[0] for entity in ring)


def test_read_only_handlers_overlap_but_not_with_a_writer(one):
    entity = one.new("shared")
    reads = [send(entity, "read", sleep_ms=300) for _ in range(200)]  # 60 s one by one
    write, later = send(entity, add=1), send(entity, "read")
    assert {read.result() for read in reads} == {0}
    assert (write.result(), later.result()) == (1, 1)


def test_a_reentrant_call_overtakes_blocked_messages(one):
    a, b = one.new("shared"), one.new("shared")
    outer = send(a, add=1, sleep_ms=50, path=[name_of(b), name_of(a)], via="reenter")
    behind = send(a, add=10)
    assert (outer.result(), behind.result()) == (2, 12)


def test_expired_asks_do_not_start_even_when_nested(one):  # B8
    entity, caller = one.new(), one.new()
    slow = send(entity, sleep_ms=700)
    late = [send(entity, add=1, timeout=0.1) for _ in range(10)]
    late.append(send(caller, add=1, path=[name_of(entity)], timeout=0.1))
    assert all(call.exception() for call in late)
    assert (slow.result(), ask(entity)) == (0, 0)


def test_h081_a_late_reply_is_not_taken_for_the_next(one):
    entities = [one.new() for _ in range(50)]
    for entity in entities:  # so that the short timeouts pass in the handlers, not before them
        entity.activate()
    first = [send(entity, add=n, sleep_ms=0 if n % 3 else 1500, timeout=PATIENCE if n % 3 else 0.7)
             for n, entity in enumerate(entities)]
    for n, (entity, call) in enumerate(zip(entities, first)):
        assert call.result() == n if n % 3 else isinstance(call.exception(), shardbus.Timeout)
        assert ask(entity, add=1000) in (1000, 1000 + n)


def test_batches_keep_order_and_end_at_other_methods(one):
    entity = one.new()
    send(entity, sleep_ms=400)
    before = [send(entity, "batch", amount=1) for _ in range(120)]
    between, after = send(entity), send(entity, "batch", amount=1)
    assert [call.result()[0] for call in before] == list(range(1, 121))
    assert max(call.result()[1] for call in before) == 50
    assert (between.result(), after.result()) == (120, [121, 1])


@pytest.mark.full
def test_h038_a_message_that_meets_a_stopping_entity_starts_the_next(one):
    entity = one.new()
    assert [ask(entity, "third") for _ in range(3000)] == [1, 2, 3] * 1000
    pipelined = [send(entity, "third") for _ in range(300)]
    assert [call.result() for call in pipelined] == [1, 2, 3] * 100


def test_activate_and_passivate_are_ordered_with_messages(one):
    entity = one.new()
    assert [entity.passivate(), entity.activate(), entity.activate()] == [False, True, False]
    calls = [send(entity, add=5, sleep_ms=20), send(entity, "$passivate"), send(entity, add=2)]
    assert [call.result() for call in calls] == [5, True, 2]


def test_an_idle_entity_is_passivated_but_not_a_busy_one(one):
    entity = one.new("idle")
    calls = [send(entity, add=1000, sleep_ms=400), send(entity, every_ms=20)]
    assert [call.result() for call in calls] == [1000, 1000]
    wait_until(lambda: one.stats("idle")["passivations"] == 1)
    assert one.counted("timer_bytes") == 0
    assert ask(entity) == 0


@pytest.mark.parametrize("type_name, survivors", [("lru", 0), ("slru", 5)])
def test_only_segmented_lru_survives_a_scan(one, type_name, survivors):
    hot = [one.new(type_name) for _ in range(5)]
    assert [ask(entity, "add", amount=1) for entity in hot * 2] == [1] * 5 + [2] * 5
    scan = [send(one.new(type_name), "add", amount=1) for _ in range(500)]
    assert {call.result() for call in scan} == {1}
    wait_until(lambda: one.stats(type_name)["active"] == 10)
    assert sum(ask(entity) == 2 for entity in hot) == survivors


def test_hooks_can_keep_state_through_evictions_and_moves(two):
    entities = [two.new("hooked") for _ in range(40)]
    for entity in entities[:4]:
        calls = [send(each, "add", amount=1) for each in entities * 2]
        two.move(entity)
        assert all(call.result() for call in calls)
    assert [ask(entity) for entity in entities] == [8] * 40


@pytest.mark.parametrize("type_name, total, backoff", [("plain", 4, 0), ("restart", 1, 0.7)])
def test_supervision_keeps_the_queue(one, type_name, total, backoff):
    entity, began = one.new(type_name), time.monotonic()
    failing = [send(entity, add=1, fail=True) for _ in range(3)]
    assert ask(entity, add=1) == total
    assert time.monotonic() - began >= backoff * 0.9
    assert all("as requested" in str(call.exception()) for call in failing)


def test_a_cancelled_timer_does_not_deliver_its_queued_tick(one):
    entity = one.new()
    calls = [send(entity, timer_ms=300), send(entity, sleep_ms=400, cancel=True)]
    assert [call.result() for call in calls] + [ask(entity)] == [0, 0, 0]
    ask(entity, timer_ms=1)
    wait_until(lambda: ask(entity) == 1)
    assert one.counted("timer_bytes") == 0


def test_timers_and_operations_move_with_the_shard(two):
    ticking, counted = two.new(), two.new()
    ask(ticking, every_ms=10)
    assert ask(counted, add=1, operation="order-7") == 1
    two.move(ticking)
    two.move(counted)
    moved = ask(ticking)
    wait_until(lambda: ask(ticking) > moved + 3)
    assert ticking.passivate() and two.counted("timer_bytes") == 0
    assert [ask(counted, add=1, operation="order-7"), ask(counted)] == [1, 1]


def test_an_operation_runs_once(one):  # B1
    entity = one.new()
    assert send(entity, add=1, sleep_ms=200, operation="x", timeout=0.05).exception()
    repeats = [send(entity, add=1, sleep_ms=200, operation="x") for _ in range(20)]
    assert {call.result() for call in repeats} == {1}
    with pytest.raises(shardbus.OperationConflict, match='"x"'):
        ask(entity, add=2, operation="x")
    for _ in range(2):
        entity.tell("add", {"amount": 1}, operation="told")
        assert "as requested" in str(send(entity, add=1, fail=True, operation="bad").exception())
    assert ask(entity) == 3
    assert entity.passivate()
    assert ask(entity, add=1, sleep_ms=200, operation="x") == 1 and ask(entity) == 0
    assert ask(one.new(), add=7, operation="x") == 7


def test_a_repeat_may_have_its_keys_in_another_order(one):
    entity = one.new()
    assert ask(entity, add=2, sleep_ms=1, operation="x") == 2
    assert ask(entity, sleep_ms=1, add=2, operation="x") == 2
    with pytest.raises(shardbus.OperationConflict):
        ask(entity, add=1, sleep_ms=2, operation="x")


def test_a_singleton_starts_by_itself_and_is_kept_alive(two):
    starts, single = two.client.entity("plain", "starts"), two.client.entity("single", "one")
    wait_until(lambda: ask(starts) >= 1)
    assert ask(single, add=1) == 1
    before = ask(starts)
    two.move(single)
    wait_until(lambda: ask(starts) > before)
    assert ask(single) == 1 and single.passivate()
    wait_until(lambda: ask(starts) > before + 1)


@pytest.mark.full
def test_h048_odd_ids_stay_distinct_through_moves(two):
    ids = ["user:42", "user/42", "user_42", "user%3A42", "user 42", "USER:42", "user:42 ",
           "../user", ".", "~"]
    entities = [two.client.entity("plain", each) for each in ids]
    for amount, entity in enumerate(entities):
        assert ask(entity, add=amount) == amount
        two.move(entity)
    assert [ask(entity) for entity in entities] == list(range(10))


def test_a_state_that_does_not_load_is_never_served(two):  # B10
    entity = two.new()
    ask(entity, add=-1)
    for _ in range(2):
        _, done = two.try_move(entity)
        assert done.returncode == 5 and "a negative total" in done.stderr
        assert ask(entity) == -1
    assert entity.passivate() and ask(entity) == 0
    two.move(entity)


def test_a_long_mailbox_loses_no_tell(one):  # B14
    entity = one.new()
    entity.tell("run", {"sleep_ms": 300})
    for _ in range(5000):  # more than the client's own queue holds
        entity.tell_wait("add", {"amount": 1}, timeout=PATIENCE)
    one.client.flush(PATIENCE)
    wait_until(lambda: not send(entity).exception())  # the pool refuses asks meanwhile
    assert ask(entity) == 5000


@pytest.mark.full
def test_moves_do_not_wait_for_entities_that_await_each_other(two):
    entities, stop = [two.new() for _ in range(24)], threading.Event()
    forced = two.counted("forced_stops")

    def load(seed):
        chance, calls = random.Random(seed), 0
        while not stop.is_set():
            first, *rest = (entities[n] for n in sorted(chance.sample(range(24), 3)))
            ask(first, add=1, sleep_ms=2, path=[name_of(entity) for entity in rest])
            calls += 1
        return calls

    with concurrent.futures.ThreadPoolExecutor(12) as threads:
        loads = [threads.submit(load, seed) for seed in range(8)]
        try:
            for _ in range(3):
                by_shard = {entity.shard_id(): entity for entity in entities}
                list(threads.map(two.move, by_shard.values()))
        finally:
            stop.set()
    assert sum(ask(entity) for entity in entities) == 3 * sum(each.result() for each in loads)
    assert two.counted("forced_stops") == forced


def test_a_stuck_entity_is_named_and_affects_no_other(two):  # B9
    stuck, neighbour = (two.client.entity("plain", "{same}" + name) for name in ("stuck", "idle"))
    running, queued = send(stuck, timeout=90, sleep_ms=30_000), send(stuck, timeout=90, add=1)
    assert ask(neighbour, add=5, sleep_ms=50) == 5
    _, done = two.try_move(stuck)
    if two.backend == "worker":
        assert done.returncode == 5, done.stderr
        assert "'{same}stuck' of type plain is still running" in done.stderr
        assert ask(neighbour) == 5 and not running.done()
        assert running.result() == 0
        assert "reason=entity '{same}stuck' of type plain" in two.log()
    else:  # A suspended C++ handler leaves a state that can be saved.
        assert done.returncode == 0, done.stderr
        assert isinstance(running.exception(), shardbus.UnknownOutcome)
        wait_until(lambda: "id={same}stuck shard=" in two.log())
    assert (queued.result(), ask(neighbour)) == (1, 5)


@pytest.mark.parametrize("leaves", ["node", pytest.param("worker", marks=pytest.mark.full)])
def test_the_only_worker_finishes_nested_calls_and_hooks_when_it_leaves(leaves):
    no_types = ("--builtin-types", "false")
    with contextlib.ExitStack() as stack:
        a = stack.enter_context(Daemon("--name", "a", *no_types)).ready()
        b = stack.enter_context(Daemon("--name", "b", "--seeds", a.address, *no_types)).ready()
        worker = stack.enter_context(shardbus.Worker([a.address, b.address], CLASSES))
        if worker.entity("$node", "").ask("status")["node"] == "b":
            a, b = b, a
        client = stack.enter_context(shardbus.connect(b.address))
        hooked, caller = client.entity("hooked", "h"), client.entity("lru", "{x}caller")
        assert ask(hooked, add=7) == 7
        call = send(caller, add=1, sleep_ms=400, path=["p", "q"])
        assert ask(client.entity("lru", "{x}behind it")) == 0
        worker.stop() if leaves == "worker" else a.process.terminate()
        assert call.result() == 1
        if leaves == "node":
            assert a.wait() == 0
            assert [ask(each) for each in (hooked, caller, client.entity("lru", "q"))] == [7, 1, 1]
        assert not any("forced_stop" in line for line in a.lines())
