"""Two releases side by side: entities and calls go only to a worker that can run them."""

import pytest
import shardbus
from deployment import DURABLE, SHAPES, cases, ids
from fleet import stop
from waiting import wait_until

CARTS = ids(120)
CANARY = {"parts": ["NewFormat", "NewMethod"], "version": 2}


def with_canary(site):
    """Returns both workers, and the carts that the canary has written."""
    old = site.join()
    site.each(CARTS, "add")
    canary = site.join(**CANARY)
    site.even(old, canary)
    wait_until(lambda: canary.process.pid in site.read(CARTS, "pid"))
    site.each(CARTS, "add")
    return old, canary, [cart for cart in CARTS
                         if site.stored_state("cart", cart)["state_version"] == 2]


@cases(("one-durable", False), shape=DURABLE, killed=(False, True))
def test_entities_wait_for_a_canary_that_restarts(deploy, killed):
    site = deploy()
    old, canary, upgraded = with_canary(site)
    canary.close() if killed else stop(canary)
    site.even(old)
    waiting = site.begin(upgraded, "add")
    wait_until(lambda: sum(row["entities"] for row in site.waiting()) == len(upgraded))
    assert set(site.each(set(CARTS) - set(upgraded), "add")) == {3}
    site.join(**CANARY)
    assert {ask.result() for ask in waiting} == {3}
    stop(old)
    assert set(site.each(CARTS, "add_ten")) == {13}


@cases(shape=DURABLE)
def test_order_holds_through_a_canary_its_restart_and_the_rollout(deploy):
    site = deploy()
    old, new = [site.join() for _ in range(3)], []
    with site.under_load() as progress:
        canary = site.join(**CANARY)
        wait_until(lambda: site.shares("cart")[canary.process.pid] >= 10)
        progress()
        stop(canary)
        for worker in old:
            new.append(site.join(**CANARY))
            progress()
            stop(worker)
        site.even(*new)


@cases(shape=SHAPES)
def test_a_new_method_goes_to_the_worker_that_has_it(deploy):
    site = deploy()
    site.even(site.join(), site.join(parts=["NewMethod"]))
    site.each(CARTS, "add")
    for cart in CARTS[:60]:
        site.call(f"to-{cart}", "send", to=cart, method="add_ten")
    assert set(site.each(CARTS[60:], "add_ten")) == {11}
    wait_until(lambda: set(site.read(CARTS)) == {11}, "every tell has arrived")
    assert not (site.durable and site.dead_letters())
    with pytest.raises(shardbus.NoSuchMethod):
        site.call("cart-0", "misspelt")


@cases(shape=DURABLE)
def test_a_stored_tell_waits_while_the_worker_with_its_method_restarts(deploy):
    site = deploy()
    old = site.join()
    stop(site.join(parts=["NewMethod"]))
    site.even(old)
    site.call("sender", "send", to="receiver", method="add_ten")
    wait_until(lambda: "outbox.stalled" in site.log(), "the tell waits")
    site.join(parts=["NewMethod"])
    site.wait_outboxes_empty()
    assert site.read(["receiver"]) == [10] and not site.dead_letters()


@cases(shape=DURABLE)
def test_a_rollback_has_the_old_behaviour_under_the_new_version(deploy):
    site = deploy()
    _, canary, upgraded = with_canary(site)
    with site.under_load():
        rollback = site.join(parts=["NewFormat"], version=2)
        stop(canary)
    assert set(site.read(upgraded, "pid")) == {rollback.process.pid}
    assert set(site.each(CARTS, "add")) == {3}


@cases(shape=SHAPES)
def test_a_canary_without_a_new_version_is_simply_stopped(deploy):
    site = deploy()
    old = site.join()
    with site.under_load():
        canary = site.join(parts=["NewMethod"])
        site.each(CARTS, "add_ten")
        stop(canary)
        site.even(old)
    assert set(site.each(CARTS, "add")) == {11}
