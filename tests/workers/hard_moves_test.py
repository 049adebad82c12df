"""Entities that cannot simply be saved by one worker and loaded by the next."""

import signal

import pytest
from deployment import cases, ids
from waiting import wait_until

CARTS = ids(12)


@cases(shape=["one-memory"])
def test_a_kept_reply_port_survives_a_join(deploy):
    site = deploy()
    first = site.join(parts=["Waiting"])
    parked = site.begin(CARTS, "park")
    site.read(CARTS)
    site.even(first, site.join(parts=["Waiting"]))
    site.each(CARTS, "wake")
    assert {ask.result() for ask in parked} == {"woken"}
    assert len(set(site.read(CARTS, "pid"))) == 2


@cases(shape=["one-memory", "three-memory"])
def test_a_stopping_worker_gets_the_reentrant_call_that_its_handler_awaits(deploy):
    site = deploy()
    first = site.join(parts=["Waiting"])
    waiting = site.begin(CARTS, "wait")
    wait_until(lambda: len(site.notes("started")) == len(CARTS), "all wait")
    site.join(parts=["Waiting"])
    first.send(signal.SIGTERM)
    wait_until(lambda: any(one["state"] == "leaving"
                           for one in first.on[0].admin("workers")["workers"]), "it leaves")
    site.each(CARTS, "wake")
    assert {ask.result() for ask in waiting} == {"woken"}
    assert first.wait() == 0


@pytest.mark.full
@cases("one-memory", shape=["one-memory"])
def test_a_state_that_the_canary_cannot_load_stays_until_a_better_one_comes(deploy):
    site = deploy()
    site.join()
    site.each(CARTS, "add")
    faulty = site.join(parts=["NewMethod", "Unloadable"])
    asks = site.begin(CARTS, "add_ten")
    wait_until(lambda: site.counted("moves_refused") >= len(CARTS), "the loads fail")
    faulty.send(signal.SIGKILL)
    site.join(parts=["NewMethod"])
    assert {ask.result() for ask in asks} == {11}


@cases(shape=["one-durable"])
def test_each_stored_message_of_a_batch_method_has_its_own_attempts(deploy):
    site = deploy()
    site.join(parts=["Batching"], attempts=3)
    site.call("sender", "send_all", numbers=[1, 2, 0, 3, 4])
    wait_until(lambda: site.read(["batch"], "notes") == [[12, 6, 4, 3]], "all but one are taken")
    assert site.counted("dead_letters") == 1


@cases(shape=["one-memory"])
def test_a_handler_that_keeps_the_only_thread_costs_no_other_state(deploy):
    site = deploy()
    first = site.join(threads=1, stop_timeout=2)
    site.each(CARTS, "add")
    site.begin(["stuck"], "hang")
    wait_until(lambda: site.notes("started"), "it hangs")
    asks = site.begin(CARTS, "add")
    site.join()
    first.send(signal.SIGTERM)
    assert {ask.result() for ask in asks} == {2}
    assert first.wait() == 6
