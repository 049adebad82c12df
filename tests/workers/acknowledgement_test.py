"""What an outbox learns from a receiver in memory, whose worker is scripted."""

import contextlib

from deployment import DURABLE, cases
from raw_peer import ASK, ERROR, GREETED, PING, REPLY, RawPeer, ask, pack
from waiting import wait_until

INVOKE, COMPLETED = 74, 78
OVERLOADED, INVALID_ARGUMENT = 6, 26


@contextlib.contextmanager
def receiver(site, *features):
    """Gives a worker to which the messages `first` and `second` have been sent, and its WELCOME."""
    site.join()
    with RawPeer(site.alive[-1].address) as worker:
        welcome = worker.greet("worker", types=[["mailer", 1]], credit=[256, 4 << 20],
                               features=features, process={"max_pause_ms": 60_000})
        site.wait(types=["mailer"])
        for method in ("first", "second"):
            site.call("sender", "send", to="m", method=method, kind="mailer")
        yield worker, welcome


def next_turn(worker):
    """Gives the method of the next turn, its port and its report."""
    invoke = worker.receive(INVOKE)
    [(port, method, *_)] = invoke[8]
    return method, port, pack(COMPLETED, 0, None, [[invoke[3], 0, None]])


def let_time_pass(site):
    """Returns when the node has let an ask of 200 ms expire."""
    with RawPeer(site.alive[-1].address) as client:
        client.send(pack(ASK, 0, 1, "nobody", b"x", "get", None, None, 200, 0, None, b""))
        client.receive(ERROR)


@cases("one-durable", shape=DURABLE)
def test_a_refusal_that_waits_for_credit_becomes_a_dead_letter(deploy):
    site = deploy()
    with receiver(site, "lifecycle") as (worker, welcome):
        _, port, report = next_turn(worker)
        worker.send(report)
        for number in range(welcome["credit"][0]):
            worker.send(ask(number, flags=GREETED))
        let_time_pass(site)
        for _ in range(3):  # the third shows that the first check has proved nothing
            worker.receive(PING)
        worker.send(pack(ERROR, 0, port, INVALID_ARGUMENT, "no such address"))
        assert next_turn(worker)[0] == "second"
        wait_until(site.dead_letters)


@cases("one-durable", shape=DURABLE)
def test_neither_a_text_nor_a_kept_port_holds_up_the_outbox(deploy):
    site = deploy()
    with receiver(site, "lifecycle") as (worker, _):
        _, port, report = next_turn(worker)
        worker.send(pack(ERROR, 0, port, OVERLOADED, "redeliver in 3600000 ms: no") + report)
        for expected in ("first", "second"):
            method, _, report = next_turn(worker)
            assert method == expected
            worker.send(report)
        for _ in range(2):
            worker.receive(PING)
        site.wait_outboxes_empty()
        assert not site.dead_letters()


@cases("one-durable", shape=DURABLE)
def test_a_slow_refusal_of_a_basic_worker_becomes_a_dead_letter(deploy):
    site = deploy()
    with receiver(site) as (worker, _):
        port = worker.receive(ASK)[2]
        let_time_pass(site)
        worker.send(pack(ERROR, 0, port, INVALID_ARGUMENT, "no such address"))
        worker.send(pack(REPLY, 0, worker.receive(ASK)[2], b""))
        site.wait_outboxes_empty()
        assert len(site.dead_letters()) == 1


@cases(shape=DURABLE)
def test_a_basic_worker_may_keep_the_port(deploy):
    site = deploy()
    with receiver(site) as (worker, _):
        def second_arrives():
            worker.send(pack(PING, 0, None))
            return worker.receive()[5:6] == ["second"]

        wait_until(second_arrives)
