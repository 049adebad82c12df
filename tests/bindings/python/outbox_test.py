"""Runs of asks and replies, deadlines, and messages that outlive their session."""

import collections
import random

import pytest
from session_test import opened
from shardbus import error_table as errors
from shardbus import wire
from shardbus.call import Call, Origin
from shardbus.wire import Kind


def ask(driver, name, **fields):
    def done(value, error):
        driver.ended[name] = value if error is None else type(error)

    return Call("t", b"i", name, b"\xc0", driver.now + 5, done)._replace(**fields)


@pytest.mark.parametrize("seed", range(20))
def test_a_run_of_asks_equals_single_calls(seed):
    def play(in_runs):
        chance = random.Random(seed)
        driver = opened(credit=(chance.randint(1, 60), chance.randint(50, 3000)))
        unusual = [{"done": None}, {"deadline": None}, {"deadline": driver.now}, {"repeats": True},
                   {"deadline": 1e12}, {"headers": {"op": "x"}}, {"origin": Origin(0, True)},
                   {"payload": bytes(500)}]
        calls = collections.deque(ask(driver, str(number), **chance.choice(unusual + [{}] * 8))
                                  for number in range(50))
        session, size = driver.session, sum(len(call.payload) for call in calls)
        while calls:
            size -= len(calls[0].payload)
            session.call(calls.popleft(), driver.now)
            size -= session.send_run(calls, driver.now) if in_runs else 0
        seen = [size, session.take_frames(), session.flushed, session.waiting_bytes]
        driver.wait(6)
        return seen, driver.ended

    assert play(in_runs=True) == play(in_runs=False)


@pytest.mark.parametrize("middle", [
    b"", wire.envelope(Kind.PING), wire.error(9, 3), wire.reply([1, 2], b""), wire.reply(-1, b""),
    wire.pack([3, 0, True, b""]), wire.pack([3, 0, 9, "text"]), wire.pack([3, 1, 9, b""]),
    b"\x94\x03\x00\x09\xc1", b"\x94\x03\x00\x09\x81\x90\x01", b"\x94\x03\x00\x09\xc4\xff",
    wire.reply(9, bytes(wire.PAYLOAD_BYTES)), wire.reply(9, bytes(wire.PAYLOAD_BYTES + 1)),
], ids=lambda data: data[:12].hex())
def test_runs_of_replies_agree_with_the_full_parser(middle):
    frame = wire.reply(1, b"a") + wire.reply(2, b"") + middle + wire.reply(3, b"c")
    flat = []
    for item in wire.read_frame(frame, runs=True):
        flat += wire.read_frame(b"".join(map(wire.pack, item))) if type(item) is list else [item]
    assert flat == list(wire.read_frame(frame))


def test_each_ask_expires_at_its_own_deadline():
    driver, chance, due = opened(credit=(1 << 20, 1 << 30), ping_ms=0), random.Random(1), {}
    for number in range(1, 500):
        timeout = chance.choice([None, 0.35, 2.35, 30.35])
        driver.ask(str(number), timeout)
        due[str(number)] = driver.now + (timeout or 1e9) + 0.1
        if chance.random() < 0.3:
            answered = chance.randint(1, number)
            driver.receive(wire.reply(answered, b""))
            due[str(answered)] = 0
        driver.wait(0.25)
        assert set(driver.ended) == {name for name, time in due.items() if time <= driver.now}
        soonest = min((time for time in due.values() if driver.now < time < 1e9), default=None)
        assert soonest is None or driver.session.next_deadline() <= soonest + 1e-9


def test_an_activation_number_stays_in_its_session():
    driver = opened(credit=(0, 0))

    def send(name, durable, **fields):
        origin = Origin(driver.session.outbox.epoch, durable)
        driver.session.call(
            ask(driver, name, headers={"$act": 7, "op": "x"}, origin=origin, **fields), driver.now)

    for durable in (False, True):
        send(f"ask {durable}", durable)
        send(f"tell {durable}", durable, done=None)
    driver.welcome(session=2)
    send("new", True)
    assert [(item.value.method, item.value.headers) for item in driver.sent()] == [
        ("ask False", {"op": "x"}), ("tell False", {"op": "x"}), ("new", {"$act": 7, "op": "x"})]
    assert driver.ended == {"ask True": errors.StaleOwner}
    assert (driver.session.counters["tells_refused"], driver.session.waiting_bytes) == (1, 0)
