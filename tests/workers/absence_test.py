"""A type whose last worker stops, and a worker that stands still."""

import pytest
import shardbus
from deployment import SHAPES, cases, ids
from waiting import wait_until

CARTS = ids(20)
QUICK_PINGS = ("--ping-interval", "250ms")


@cases("one-memory", shape=SHAPES)
def test_the_last_worker_stops(deploy):
    site = deploy()
    worker = site.join()
    site.each(CARTS, "add")
    worker.terminate()
    assert worker.wait() == (0 if site.durable else 6)
    assert ("lost in-memory states (20 of cart)" in worker.log()) != site.durable
    for node in site:
        wait_until(lambda node=node: node.admin("workers")["unhosted"] == ["cart"])
        with pytest.raises(shardbus.ShardbusError, match="no worker hosts cart"):
            node.client.entity("cart", "c").ask("get")
    site.join()
    assert set(site.read(CARTS)) == {int(site.durable)}
    assert site.admin("workers")["unhosted"] == []


@cases(shape=("one-memory", "three-memory"))
def test_workers_that_stop_together_report_the_loss(deploy):
    site = deploy()
    workers = [site.join(), site.join()]
    site.even(*workers)
    site.each(CARTS, "add")
    for worker in workers:
        worker.terminate()
    assert 6 in [worker.wait() for worker in workers]


@cases(("one-memory", 2), shape=SHAPES, seconds=(2, 12))
def test_max_pause_allows_a_native_call_that_keeps_the_lock(deploy, seconds):
    # The lease is at its default in the long case, so the pause outlasts that too.
    site = deploy(*QUICK_PINGS) if seconds == 2 else deploy(patient=False)
    worker = site.join(max_pause=600)
    site.each(CARTS, "add")
    site.call("native", "keep_lock", seconds=seconds)
    assert set(site.each(CARTS, "add")) == {2}
    assert len(worker.lines()) == 1
    worker.close()
    wait_until(lambda: not site.workers(), "a death is noticed without waiting for max_pause")


@cases(shape=SHAPES, max_pause=(None, 1.5))
def test_a_pause_that_is_too_long_names_the_setting(deploy, max_pause):
    site = deploy(*QUICK_PINGS)
    worker = site.join(max_pause=max_pause)
    with pytest.raises(shardbus.UnknownOutcome, match="max_pause"):
        site.call("native", "keep_lock", seconds=4)
    worker.wait_for_log("Worker(max_pause=")
    site.even(worker)
