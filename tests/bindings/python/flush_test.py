"""flush, tell_wait, the limits of the send queue, and what a closing client reports."""

import asyncio
import gc
import pickle
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import shardbus
from fake_broker import ASK, GOODBYE, REPLY, TELL, FakeBroker, pack
from raw_peer import wait_until
from shardbus import clock
from shardbus.session import final_flush, owners
from shardbus.session.tell_ledger import TellLedger

ONE = {"amount": 1}


class Recorder(FakeBroker):
    def __init__(self, **options):
        super().__init__(**options)
        self.methods = []

    def _own_entity(self, type_name, entity_id, method, payload):
        self.methods.append(method)
        return super()._own_entity(type_name, entity_id, method, payload)


@pytest.fixture(name="route", params=["any", "owners"])
def fixture_route(request, monkeypatch):
    monkeypatch.setattr(owners, "TABLE_PATIENCE", 0)  # the fake node sends no table
    return request.param


@pytest.fixture(name="starved")
def fixture_starved():
    """A node that gives credit only when the test says so."""
    with Recorder(credit=(0, 0)) as broker:
        broker.grants = False
        yield broker


@pytest.fixture(name="impatient")
def fixture_impatient(monkeypatch):
    monkeypatch.setattr(final_flush, "PATIENCE", 0.05)


def tell(bus, count):
    for _ in range(count):
        bus.entity("counter", "c").tell("add", ONE)


def undelivered(bus, timeout):
    with pytest.raises(shardbus.Undelivered) as caught:
        bus.flush(timeout)
    return caught.value


def fill(entity, payload=None):
    accepted = 0
    with pytest.raises(shardbus.Overloaded):
        while accepted < 100:
            entity.tell("fill", payload)
            accepted += 1
    return accepted


def wait_blocked(bus, count):
    wait_until(lambda: len(bus.link.queue._blocked) == count, "the tells wait for capacity")


# --- flush ---


def test_flush_returns_when_the_node_has_read_everything(route):
    with FakeBroker(credit=(16, 10000)) as broker:
        with shardbus.connect(broker.address, route=route) as bus:
            bus.flush(0)
            tell(bus, 500)
            bus.flush(None)
            assert broker.seen[TELL] == 500


def test_flush_counts_what_has_no_credit_and_keeps_it(starved, route):
    with shardbus.connect(starved.address, route=route) as bus:
        tell(bus, 5)
        starved.grant(2)
        wait_until(lambda: bus.link.queue.tells.confirmed == 2, "two are confirmed")
        error = pickle.loads(pickle.dumps(undelivered(bus, 0.01)))
        assert (error.count, error.pending, error.lost) == (3, 3, 0) and "3 tells" in str(error)
        starved.grant(3)
        bus.flush(30)
        assert starved.seen[TELL] == 5


def test_tells_lost_with_a_session_are_logged_and_raised_once(route, caplog):
    with FakeBroker() as first, FakeBroker() as second:
        with shardbus.connect([first.address, second.address], route=route) as bus:
            tell(bus, 4)
            bus.flush(30)
            first.pongs = False
            tell(bus, 3)
            first.wait_until(lambda: first.seen[TELL] == 7)
            assert undelivered(bus, 0).pending == 3, "written to a socket is not confirmed"
            first.vanish()
            error = undelivered(bus, None)
            assert (error.pending, error.lost) == (0, 3)
            tell(bus, 1)
            bus.flush(30)
        assert second.seen[TELL] == 1
    (line,) = caplog.messages
    assert line.startswith("3 tells sent to node-a")


def test_flush_waits_for_earlier_tells_only_whichever_is_confirmed_first():
    ledger, woken = TellLedger(), []
    first = ledger.accept()
    ledger.begin_flush(lambda: woken.append(1))
    second = ledger.accept()
    flush = ledger.begin_flush(lambda: woken.append(2))
    ledger.accept()
    ledger.settle(second, 1, lost=False)
    assert (woken, ledger.pending_in(flush)) == ([], 1)
    ledger.settle(first, 1, lost=False)
    assert (woken, ledger.pending) == ([1, 2], 1)
    ledger.end_flush(flush)


def test_waiting_in_a_callback_fails_instead_of_hanging(starved):
    with shardbus.connect(starved.address) as bus:
        echo, errors = bus.entity("echo", "e"), []

        def callback(_):
            for wait in (bus.flush, lambda: echo.tell_wait("x")):
                try:
                    wait()
                except shardbus.WouldDeadlock as error:
                    errors.append(error)

        echo.ask_future("x", timeout=None).add_done_callback(callback)
        starved.grant(1)
        wait_until(lambda: len(errors) == 2, "both calls fail")


# --- capacity ---


def test_the_send_queue_is_limited_in_bytes(starved, route):
    with shardbus.connect(starved.address, route=route, max_waiting_bytes=35_000) as bus:
        echo = bus.entity("echo", "e")
        for _ in range(3):
            echo.tell_wait("x", bytes(10_000), timeout=30)
        for call in (echo.tell, echo.ask_future):
            with pytest.raises(shardbus.Overloaded, match="max_waiting_bytes"):
                call("x", bytes(10_000))
        starved.grant(4)
        echo.tell_wait("larger than the limit", bytes(50_000), timeout=30)
        bus.flush(30)
        assert starved.seen[TELL] == 4


def test_tell_wait_loses_and_reorders_nothing(route):
    with Recorder(credit=(4, 10000)) as broker:
        with shardbus.connect(broker.address, route=route, max_waiting=8) as bus:
            for number in range(300):
                bus.entity("echo", "e").tell_wait(str(number))
        assert broker.methods == [str(number) for number in range(300)]


def test_a_tell_wait_that_times_out_is_not_sent(starved):
    with shardbus.connect(starved.address, max_waiting=2) as bus:
        echo = bus.entity("echo", "e")
        accepted = fill(echo)
        wait_until(lambda: bus.link.session.waiting == accepted, "the link has taken them")
        accepted += fill(echo)
        with pytest.raises(shardbus.Overloaded):
            echo.tell_wait("late", timeout=0.01)
        starved.grant(10)
        echo.tell_wait("last")
    assert starved.methods == ["fill"] * accepted + ["last"]


def test_closing_refuses_the_tells_that_wait(starved, impatient):
    with ThreadPoolExecutor(1) as pool, shardbus.connect(starved.address, max_waiting=1) as bus:
        echo = bus.entity("echo", "e")
        echo.tell_wait("accepted")
        wait_until(lambda: bus.link.session.waiting == 1, "the link has taken it")
        blocked = pool.submit(echo.tell_wait, "blocked")
        wait_blocked(bus, 1)
    assert isinstance(blocked.exception(), shardbus.Stopped)
    with pytest.raises(shardbus.Stopped):
        echo.tell_wait("late")


def test_asyncio_tasks_wait_in_order_and_may_be_cancelled(starved, route):
    async def scenario():
        async with await shardbus.connect_async(starved.address, route=route, max_waiting=1) as bus:
            echo = bus.entity("echo", "e")
            tasks = [asyncio.create_task(echo.tell_wait(str(number))) for number in range(20)]
            with pytest.raises(shardbus.Overloaded):
                await asyncio.create_task(echo.tell_wait("late", timeout=0.01))
            with pytest.raises(shardbus.Undelivered) as caught:
                await bus.flush(0.01)
            assert caught.value.count == 1
            cancelled = tasks.pop(7)
            cancelled.cancel()
            await asyncio.wait([cancelled])
            starved.grant(100)
            await asyncio.gather(*tasks)
            await bus.flush(None)
            assert starved.methods == [str(number) for number in range(20) if number != 7]

    asyncio.run(scenario())


# --- the end of a client ---


@pytest.mark.parametrize("noticed", [True, False])
def test_closing_without_a_node_reports_the_count(route, noticed, impatient, caplog):
    with FakeBroker() as broker, shardbus.connect(broker.address, route=route) as bus:
        broker.vanish()
        if noticed:
            wait_until(lambda: bus.link.session.state != "open", "the session is lost")
        tell(bus, 3)
    assert caplog.messages[-1].startswith("the client stopped with 3 tells undelivered")
    assert undelivered(bus, None).lost == 3


def test_closing_an_asyncio_client_reports_the_count(starved, impatient, caplog):
    async def scenario():
        async with await shardbus.connect_async(starved.address) as bus:
            tell(bus, 3)

    asyncio.run(scenario())
    assert caplog.messages[-1].startswith("the client stopped with 3 tells undelivered")


def test_a_tell_after_close_is_reported(starved, caplog):
    with shardbus.connect(starved.address) as bus:
        pass
    tell(bus, 1)
    assert "could not be sent" in caplog.text and undelivered(bus, None).lost == 1


def test_the_final_flush_measures_lack_of_progress(monkeypatch):
    now = [0.0]
    monkeypatch.setattr(clock, "now", lambda: now[0])
    ledger = TellLedger()
    batches = [ledger.accept() for _ in range(10)]
    flush = final_flush.FinalFlush(ledger)
    for batch in batches[:5]:
        now[0] += 2.9
        assert not flush.stalled(shardbus.clock.now())
        ledger.settle(batch, 1, lost=False)
        assert not flush.stalled(shardbus.clock.now())
    now[0] += 3.1
    ledger.settle(ledger.accept(), 1, lost=False)  # later tells do not prolong it
    assert flush.stalled(shardbus.clock.now())


def test_a_collected_client_delivers_its_tells_and_disconnects(starved, route, impatient, caplog):
    bus = shardbus.connect(starved.address, route=route)
    link = bus.link
    tell(bus, 3)
    del bus
    gc.collect()
    assert not link.wait_over(4 * final_flush.PATIENCE), "backpressure is no reason to give up"
    starved.grant(3)
    assert link.wait_over(30)
    starved.wait_until(lambda: starved.seen[GOODBYE] == 1)
    assert starved.seen[TELL] == 3 and not caplog.records


def test_a_collected_client_without_a_node_reports_the_count(starved, impatient, caplog):
    bus = shardbus.connect(starved.address)
    link = bus.link
    tell(bus, 3)
    del bus
    starved.vanish()
    assert link.wait_over(30)
    assert caplog.messages[-1].startswith("the client stopped with 3 tells undelivered")


def test_an_open_ask_keeps_its_client_alive():
    before = set(threading.enumerate())
    with FakeBroker() as broker:
        future = shardbus.connect(broker.address).entity("echo", "e").ask_future("never", None, 30)
        (link,) = set(threading.enumerate()) - before - {broker}
        gc.collect()
        broker.wait_until(lambda: broker.seen[ASK] == 1)
        assert not link.wait_over(0.05)
        broker.send_to_all(pack([REPLY, 0, 1, pack(5)]))
        assert future.result(30) == 5 and link.wait_over(30)
