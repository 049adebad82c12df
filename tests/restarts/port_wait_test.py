"""A durable type declares how long moves and stops wait for the reply ports that it keeps."""

import asyncio
import queue
import threading
import time
from concurrent.futures import wait

import pytest
import shardbus
from cluster import Cluster
from postgres import Postgres
from steady_load_test import FLAGS, calls_during
from waiting import wait_until

PATIENCE = 120
NEVER = 10 * PATIENCE  # a test that waits for this fails
FULL = pytest.mark.full
EVERY_WAY = pytest.mark.parametrize(("office", "how"), [
    ("--handoff-timeout=600s", "move"), (f"--leave-timeout={NEVER}s", "broker"),
    (f"--leave-timeout={NEVER}s", "worker")], indirect=["office"])


class DeskHandlers:
    def __init__(self, ctx):
        self.ctx, self.polls, self.sleepers = ctx, [], []

    async def count(self):
        self.state += 1
        return self.state

    async def hand_out(self, reply: shardbus.ReplyPort):
        self.ports.put(reply)

    async def promise(self, reply: shardbus.ReplyPort):
        asyncio.get_running_loop().call_later(3, reply.send, 1)

    async def promise_slowly(self, how: str, reply: shardbus.ReplyPort):
        self.ports.put(None)
        await asyncio.sleep(1)
        await getattr(self, how)(reply)

    async def echo(self, reply: shardbus.ReplyPort):
        asyncio.get_running_loop().call_later(0.1, reply.send, 1)

    async def delegate(self, to: str, reply: shardbus.ReplyPort):
        async def ask_later():
            await asyncio.sleep(1)
            reply.send(await self.ctx.entity("desk", to).ask_async("echo", timeout=NEVER))

        self.task = asyncio.create_task(ask_later())

    async def tell_self(self, reply: shardbus.ReplyPort):
        await self.tell_self_after(1, reply)

    async def tell_self_after(self, seconds: float, reply: shardbus.ReplyPort):
        self.sleepers.append(reply)
        own = self.ctx.entity("desk", self.ctx.id)
        asyncio.get_running_loop().call_later(seconds, own.tell, "wake")

    async def sleep(self, seconds: float, reply: shardbus.ReplyPort):
        self.sleepers.append(reply)
        self.ctx.set_timer(str(id(reply)), seconds, "wake")

    async def remind(self, seconds: float, reply: shardbus.ReplyPort):
        self.sleepers.append(reply)
        self.ctx.set_reminder(str(id(reply)), seconds, "wake")

    async def schedule(self, kind: str, after: float, takes: float):
        getattr(self.ctx, f"set_{kind}")("chore", after, "chore", takes)

    async def tell_chore(self, after: float, takes: float):
        own = self.ctx.entity("desk", self.ctx.id)
        asyncio.get_running_loop().call_later(after, own.tell, "chore", takes)

    async def chore(self, seconds: float):
        await asyncio.sleep(seconds)
        self.state += 1

    async def wake(self):
        self.sleepers.pop(0).send(1)

    async def publish(self):
        while self.polls:
            self.polls.pop().send(1)

    async def poll(self, reply: shardbus.ReplyPort):
        self.polls.append(reply)

    @shardbus.on_deactivate
    async def answer_polls(self, reason):
        await self.publish()
        self.sleepers.clear()


class Office(Cluster):
    """Its desks answer `poll` in their hook, and leave the ports of `hand_out` to the test."""

    def __init__(self, store, limit):
        super().__init__(*FLAGS, limit, "--store", store, fixed=True)
        self.ports = queue.Queue()

    def desk_type(self, port_wait, **options):
        @shardbus.define("desk", shards=4, port_wait=port_wait, **options)
        class Desk(DeskHandlers):
            state: int
            ports = self.ports

        return Desk

    def bring_up(self, port_wait, nodes="ab", **options):
        desk = self.desk_type(port_wait, **options)
        self.hosts = [self.worker(node, [desk]) for node in self.start(*nodes)]
        self.wait(types=["desk"])
        wait_until(lambda: self["a"].owners("desk").count("a") == 4 // len(nodes), "it is balanced")
        self.wait(types=["desk"])
        self.name = next(name for name in map(str, range(64))
                         if self.where("desk", name)["owner"] == "a")
        self.desk = self[nodes[-1]].client.entity("desk", self.name)

    def keep_port(self, method, payload=None):
        ask = self.desk.ask_future(method, payload, timeout=NEVER)
        self.desk.ask("count", timeout=PATIENCE)  # so the handler has ended
        return ask

    def move(self):
        return self.ctl("move", f"desk:{self.where('desk', self.name)['shard']}", "b")

    def disturb(self, how, deadline=NEVER):
        if how == "move":
            assert self.move().returncode == 0
        elif how == "worker":
            assert self.hosts[0].stop(deadline).clean
        else:
            self.stop_a()

    def stop_a(self):
        self["a"].daemon.terminate()
        assert self["a"].wait_ended(PATIENCE) == 0


@pytest.fixture
def office(request):
    limit = getattr(request, "param", f"--leave-timeout={NEVER}s")
    with Postgres() as server, Office(server.url, limit) as site:
        yield site


@pytest.mark.parametrize("port_wait", [None, PATIENCE])
def test_a_stop_waits_for_the_first_port_of_a_type_with_a_hook(office, port_wait):
    office.bring_up(port_wait)
    ask = office.keep_port("hand_out")
    office["a"].daemon.terminate()
    assert not wait([ask], 1).done
    office.ports.get().send(7)
    assert ask.result(PATIENCE) == 7
    assert office["a"].wait_ended(PATIENCE) == 0


@pytest.mark.parametrize("nodes", ["a", "ab"])
@pytest.mark.parametrize("port_wait", [0, 1])
def test_a_stop_leaves_polls_to_the_hook_after_the_declared_time(office, port_wait, nodes):
    office.bring_up(port_wait, nodes)
    poll = office.keep_port("poll")
    office.stop_a()
    assert poll.result(PATIENCE) == 1


@EVERY_WAY
@pytest.mark.parametrize("port_wait", [None, NEVER])
@pytest.mark.parametrize("method", ["tell_self", pytest.param("echo", marks=FULL)])
def test_a_move_may_begin_during_the_first_handler_that_keeps_a_port(office, how, method,
                                                                     port_wait):
    office.bring_up(port_wait)
    ask = office.desk.ask_future("promise_slowly", method, timeout=30)
    office.ports.get(timeout=PATIENCE)
    office.disturb(how)
    assert ask.result() == 1


def test_a_move_is_refused_until_a_slow_port_is_answered(office):
    office.bring_up(NEVER)
    ask = office.keep_port("hand_out")
    refused = office.move()
    assert refused.returncode != 0
    assert "has not answered a kept reply port" in refused.stderr
    office.ports.get().send(7)
    assert ask.result(PATIENCE) == 7
    assert office.move().returncode == 0
    assert office.desk.ask("count", timeout=PATIENCE) == 2


def test_balancing_goes_on_once_a_slow_port_is_answered(office):
    office.bring_up(NEVER, "a")
    desks = [office["a"].client.entity("desk", str(number)) for number in range(32)]
    asks = [desk.ask_future("hand_out", timeout=NEVER) for desk in desks]
    ports = [office.ports.get(timeout=PATIENCE) for _ in asks]
    office.worker(office.start("b")[0], [office.desk_type(NEVER)])
    wait_until(lambda: "move.put_off" in office.log(), "a move is put off", PATIENCE)
    assert {desk.ask("count", timeout=PATIENCE) for desk in desks} == {1}
    for port in ports:
        port.send(7)
    assert {ask.result(PATIENCE) for ask in asks} == {7}
    wait_until(lambda: office["a"].owners("desk").count("b") == 2, "it is balanced", PATIENCE)


@pytest.mark.parametrize(("old", "how"), [(None, "promise"), (NEVER, "tell_self")])
def test_the_time_is_that_of_the_release_that_has_kept_the_port(office, old, how):
    office.bring_up(old, "a")
    ask = office.desk.ask_future("promise_slowly", how, timeout=PATIENCE)
    office.ports.get(timeout=PATIENCE)
    office.worker(office["a"], [office.desk_type(0)])
    office.disturb("worker")
    assert ask.result() == 1


@pytest.mark.parametrize("nodes", ["a", pytest.param("ab", marks=FULL)])
def test_a_stop_waits_for_a_timer_whose_port_the_hook_would_drop(office, nodes):
    office.bring_up(None, nodes)
    office.desk.ask("sleep", 0.01, timeout=PATIENCE)
    ask = office.keep_port("sleep", 1)
    office.stop_a()
    assert ask.result() == 1


@pytest.mark.parametrize("how", ["broker", "worker"])
def test_a_port_that_the_hook_drops_counts_as_cut(office, how):
    office.bring_up(0)
    ask = office.keep_port("sleep", NEVER)
    if how == "worker":
        assert office.hosts[0].stop(NEVER).unanswered_asks == 1
    else:
        office["a"].daemon.terminate()
        assert office["a"].wait_ended(PATIENCE) == 6
    assert isinstance(ask.exception(), shardbus.NoReply)
    assert "port_wait" in str(ask.exception())


@pytest.mark.parametrize("office", ["--handoff-timeout=600s"], indirect=True)
def test_no_move_waits_for_a_poll_that_only_handlers_and_a_hook_answer(office):
    office.bring_up(None)
    office.keep_port("poll")
    office.desk.ask("publish", timeout=PATIENCE)
    poll = office.keep_port("poll")
    office.disturb("move")
    assert poll.result(PATIENCE) == 1


@pytest.mark.parametrize("how", ["move", "broker", pytest.param("worker", marks=FULL)])
def test_nothing_waits_for_a_port_whose_caller_has_given_up(office, how):
    office.bring_up(NEVER)
    with pytest.raises(shardbus.Timeout):
        office.desk.ask("poll", timeout=0.5, operation="only")
    office.disturb(how)


@pytest.mark.parametrize("office", ["--handoff-timeout=600s"], indirect=True)
@pytest.mark.parametrize("port_wait", [None, NEVER])
@pytest.mark.parametrize("method", ["sleep", "remind"])
def test_timers_and_reminders_answer_ports_while_a_move_waits(office, method, port_wait):
    office.bring_up(port_wait)
    office.desk.ask(method, 0.01, timeout=PATIENCE)  # which is no reason to rely on the hook
    ask = office.keep_port(method, 1)
    office.disturb("move")
    assert ask.result(PATIENCE) == 1


@EVERY_WAY
@pytest.mark.parametrize("method", ["sleep", "remind"])
def test_timers_and_reminders_answer_ports_while_calls_keep_coming(office, how, method):
    office.bring_up(NEVER)

    def call(_):
        return office.desk.ask_future(method, 0.3, timeout=PATIENCE)

    asks = calls_during(call(0).result, call)
    asks += calls_during(lambda: office.disturb(how), call)
    assert {ask.result() for ask in asks} == {1}


@pytest.mark.parametrize("office", ["--leave-timeout=40s"], indirect=True)
def test_a_timer_that_is_always_due_does_not_starve_the_tell_of_a_callback(office):
    def call(_):
        return office.desk.ask_future("tell_self", timeout=PATIENCE)

    office.bring_up(None)
    office.desk.ask("schedule", {"kind": "periodic_timer", "after": 0.05, "takes": 0.1})
    asks = calls_during(call(0).result, call) + calls_during(office.stop_a, call)
    assert {ask.result() for ask in asks} == {1}


@FULL
@pytest.mark.parametrize("office", ["--leave-timeout=16s"], indirect=True)
@pytest.mark.parametrize(("how", "kind", "after"), [
    ("broker", "reminder", 5), ("broker", "timer", 9), ("worker", "reminder", 9)])
def test_a_stop_starts_no_timer_that_it_would_have_to_cut(office, how, kind, after):
    office.bring_up(NEVER)
    office.desk.ask("chore", 11, timeout=PATIENCE)
    office.desk.ask("schedule", {"kind": kind, "after": after, "takes": 11})
    ask = office.keep_port("tell_self_after", after + 0.5)
    office.disturb(how, 16)
    assert ask.result(PATIENCE) == 1


@FULL
@pytest.mark.parametrize("office", ["--leave-timeout=12s"], indirect=True)
@pytest.mark.parametrize("after", [3, 7])
def test_a_timer_passes_a_slow_tell_that_waits_for_the_next_host(office, after):
    office.bring_up(NEVER)
    office.desk.ask("chore", 9, timeout=PATIENCE)
    office.desk.ask("tell_chore", {"after": 2, "takes": 9})
    ask = office.keep_port("sleep", after)
    office.stop_a()
    assert ask.result(PATIENCE) == 1


@pytest.mark.parametrize("office", ["--handoff-timeout=600s"], indirect=True)
def test_a_save_that_a_move_has_made_needless_does_not_activate_the_entity(office):
    @shardbus.host("desk", shards=4, persistence="state", port_wait=0)
    class Desk:
        reply = None

        def __init__(self, ctx):
            activated.append(ctx.id)

        def keep(self, reply: shardbus.ReplyPort):
            self.reply = reply

        def save(self):
            if self.reply:
                thread, self.reply = threading.Thread(target=self.reply.send, args=[7]), None
                thread.start()
                office.ports.put(None)
                time.sleep(2)  # the move begins meanwhile
            return 0

        def load(self, state):
            pass

    activated, office.desk_type = [], lambda _: Desk
    office.bring_up(0)
    ask = office.desk.ask_future("keep", timeout=PATIENCE)
    office.ports.get(timeout=PATIENCE)
    office.disturb("move")
    assert ask.result() == 7
    office["a"].client.entity("desk", office.name).passivate()  # follows what the move forwarded
    assert activated == [office.name]


def test_the_last_node_reports_no_timer_as_a_dropped_tell(office):
    @shardbus.define("clock", shards=1)
    class Clock:
        state: int

        def __init__(self, ctx):
            self.ctx = ctx

        async def start(self):
            self.ctx.set_timer("tick", 0.01, "tick")

        async def tick(self):
            ticking.set()
            await asyncio.sleep(2)

    ticking = threading.Event()
    office.worker(office.start("a")[0], [Clock])
    office["a"].client.entity("clock", "one").ask("start", timeout=PATIENCE)
    assert ticking.wait(PATIENCE)
    office.stop_a()
    assert "tell_dropped" not in office.log()


@EVERY_WAY
def test_callbacks_may_tell_their_entity_to_answer_while_calls_keep_coming(office, how):
    office.bring_up(NEVER)

    def call(_):
        office.desk.tell("count")
        return office.desk.ask_future("tell_self", timeout=PATIENCE)

    asks = calls_during(call(0).result, call)
    asks += calls_during(lambda: office.disturb(how), call)
    assert {ask.result() for ask in asks} == {1}


@pytest.mark.parametrize("method", ["tell_self", "sleep"])
def test_entities_answer_their_ports_before_they_go_to_an_added_worker(office, method):
    office.bring_up(NEVER, "a")

    def call(number):
        desk = office["a"].client.entity("desk", str(number % 8))
        return desk.ask_future(method, 1 if method == "sleep" else None, PATIENCE)

    def add_worker():
        office.worker(office["a"], [office.desk_type(NEVER)])
        assert [call(number).result() for number in range(3)] == [1, 1, 1]

    asks = calls_during(call(7).result, call) + calls_during(add_worker, call)
    assert {ask.result() for ask in asks} == {1}


@EVERY_WAY
def test_the_tells_of_one_entity_let_in_no_asks_of_others(office, how):
    @shardbus.define("visitor", shards=1)
    class Visitor:
        state: int

        def __init__(self, ctx):
            self.desk = ctx.entity("desk", office.name)

        async def knock(self):
            self.desk.tell("count")

        async def visit(self):
            return await self.desk.ask_async("tell_self", timeout=PATIENCE)

    def call(number):
        office["b"].client.entity("visitor", "noisy").tell("knock")
        return office["b"].client.entity("visitor", str(number)).ask_future("visit", None, PATIENCE)

    office.bring_up(None)
    office.worker(office["b"], [Visitor])
    office.wait(types=["visitor"])
    asks = calls_during(call(0).result, call)
    asks += calls_during(lambda: office.disturb(how), call)
    assert {ask.result() for ask in asks} == {1}


@EVERY_WAY
def test_a_reply_may_depend_on_the_kept_port_of_a_neighbour(office, how):
    office.bring_up(NEVER)
    shard = office.where("desk", office.name)["shard"]
    neighbour = next(name for name in map(str, range(64, 256))
                     if office.where("desk", name)["shard"] == shard)
    office.desk.ask("echo", timeout=PATIENCE)
    ask = office.keep_port("delegate", neighbour)
    office.disturb(how)
    assert ask.result(PATIENCE) == 1


@pytest.mark.parametrize("options", [{"idle_timeout": 0.2}, {"max_active": 1}])
def test_passivation_waits_for_a_declared_port(office, options):
    office.bring_up(NEVER, "a", **options)
    ask = office.keep_port("hand_out")
    office["a"].client.entity("desk", "another").ask("count", timeout=PATIENCE)
    assert not wait([ask], 1).done
    assert office.desk.ask("count", timeout=PATIENCE) == 2
    office.ports.get().send(7)
    assert ask.result(PATIENCE) == 7
    assert office.desk.ask("sleep", 1, timeout=PATIENCE) == 1  # its timers go on meanwhile


@FULL
@pytest.mark.parametrize("how", ["broker", "worker"])
@pytest.mark.parametrize("office", ["--leave-timeout=24s"], indirect=True)
def test_a_declared_port_may_use_more_than_half_of_the_deadline(office, how):
    office.bring_up(NEVER)
    ask = office.keep_port("hand_out")
    threading.Timer(15, office.ports.get().send, [7]).start()
    office.disturb(how, 24)
    assert ask.result(PATIENCE) == 7


@FULL
@pytest.mark.parametrize("each", [1, 10])
def test_slow_callbacks_survive_a_restart_and_the_return_of_their_shards(office, each):
    office.bring_up(PATIENCE)

    def call(number):
        names = (str((number * each + one) % (16 * each)) for one in range(each))
        return [office["b"].client.entity("desk", name).ask_future("promise", None, PATIENCE)
                for name in names]

    def restart():
        office.stop_a()
        office["a"].start()
        wait_until(lambda: office["b"].owners("desk").count("a") == 2, "they are back", PATIENCE)

    assert {ask.result() for batch in calls_during(restart, call) for ask in batch} == {1}


@pytest.mark.parametrize("options", [
    {"port_wait": 1}, {"port_wait": 0}, {"port_wait": -1, "persistence": "state"}])
def test_it_needs_a_durable_type_and_a_time(options):
    with pytest.raises(shardbus.InvalidArgument, match="port_wait"):
        shardbus.host("desk", **options)
