"""A handler that outlasts handoff_timeout runs once and is answered, whatever moves around it."""

import pytest
import shardbus
from deployment import SHAPES, SHARDS, cases, ids
from waiting import wait_until

SLOW, OTHERS = ids(16, "slow"), ids(100)
NEIGHBOURS = [cart for slow in SLOW for cart in ids(3, f"{{{slow}}}")]  # the tag gives the shard
LEAVE = ("--leave-timeout", "300s")
SHORT = ("--handoff-timeout", "500ms", *LEAVE)


def begin_work(site, seconds, **payload):
    asks = site.begin(SLOW, "work", {"seconds": seconds, **payload}, retry=shardbus.RetryPolicy())
    wait_until(lambda: len(site.notes("started")) >= len(SLOW), "the handlers run")
    return asks


def finish_work(site, asks):
    (site.folder / "go").touch()
    assert {ask.result() for ask in asks} == {1}
    assert sorted(site.notes("started")) == sorted(SLOW)


def join_during_work(site):
    worker = site.join()
    wait_until(lambda: site.shares("cart")[worker.process.pid], "the new worker has shards")
    assert set(site.each(OTHERS, "add")) == {1}  # some share a shard with a running handler
    return worker


@cases(shape=SHAPES)
def test_across_a_join(deploy):
    site = deploy(*SHORT)
    first = site.join()
    asks = begin_work(site, 3)
    second = join_during_work(site)
    finish_work(site, asks)
    site.even(first, second)
    assert set(site.read(SLOW + OTHERS)) == {1}


@cases(("one-durable", 1.5), shape=SHAPES, seconds=(1.5, 60))
def test_across_a_join_and_the_stop_of_its_worker(deploy, seconds):
    site = deploy(*(SHORT if seconds < 60 else ()))
    first = site.join(stop_timeout=300)
    asks = begin_work(site, seconds, then_ask="asked")
    second = join_during_work(site)
    first.terminate()
    wait_until(lambda: site.workers()[first.process.pid]["state"] == "leaving")
    assert set(site.each(OTHERS, "add")) == {2}
    queued = site.begin(SLOW, "add")
    finish_work(site, asks)
    assert {ask.result() for ask in queued} == {2}
    assert first.wait() == 0
    site.even(second)
    assert site.read(["asked"]) == [len(SLOW)]


@cases(shape=SHAPES)
def test_across_the_stop_of_the_only_worker(deploy):
    site = deploy()
    worker = site.join(stop_timeout=30)
    asks = begin_work(site, 9, then_ask="asked")
    worker.terminate()
    finish_work(site, asks)
    assert worker.wait() == (0 if site.durable else 6)
    assert "abandoned" not in worker.log()


@pytest.mark.full
@cases(("three-memory", 1.5), shape=SHAPES, seconds=(1.5, 60))
def test_across_the_stop_of_its_node(deploy, seconds):
    site = deploy(*(SHORT if seconds < 60 else LEAVE))
    site.join()
    asks = begin_work(site, seconds)
    join_during_work(site)
    site["a"].daemon.terminate()
    finish_work(site, asks)
    assert site["a"].wait_ended() == 0
    if site.alive or site.durable:
        site.alive or site.start()
        site.wait(types=["cart"])
        assert set(site.read(SLOW + OTHERS)) == {1}


@cases(shape=SHAPES, stopping=("worker", "node"))
def test_its_neighbours_are_served_while_a_stop_waits_for_it(deploy, stopping):
    site = deploy(*SHORT)
    first = site.join(stop_timeout=300)
    asks = begin_work(site, 1)
    site.each(NEIGHBOURS, "add")
    if len(site.alive) > 1:
        site.join()
    (first if stopping == "worker" else site["a"].daemon).terminate()
    for count in range(2, 12):  # more messages than the window that a leaving worker finishes
        assert set(site.each(NEIGHBOURS, "add")) == {count}
    finish_work(site, asks)
    first.wait() if stopping == "worker" else site["a"].wait_ended()
    if len(site.alive) > 1:
        assert set(site.read(NEIGHBOURS)) == {11}


@cases(shape=("three-durable", "three-memory"), stopping=("worker", "node"))
def test_idle_shards_do_not_wait_for_it_during_a_stop(deploy, stopping):
    site = deploy(*SHORT)
    first = site.join(stop_timeout=300)
    asks = begin_work(site, 0)
    join_during_work(site)
    (first if stopping == "worker" else site["a"].daemon).terminate()
    busy = {shardbus.shard_of(cart.encode(), SHARDS) for cart in SLOW}
    wait_until(lambda: all(owner == "b" or shard in busy
                           for shard, owner in enumerate(site["c"].owners("cart"))),
               "every shard without a running handler has moved")
    assert set(site.each(OTHERS, "add")) == {2}
    finish_work(site, asks)


@cases(shape=SHAPES)
def test_only_the_deadline_of_a_stop_abandons_it(deploy):
    site = deploy()
    first = site.join(stop_timeout=2)
    (ask,) = site.begin(["stuck"], "work", 0)
    wait_until(lambda: site.notes("started"))
    join_during_work(site)
    first.terminate()
    assert first.wait() == 6
    assert "abandoned 1 running handler(s) (cart 'stuck' work)" in first.log()
    with pytest.raises(shardbus.UnknownOutcome):
        ask.result()
    assert set(site.read(OTHERS)) == {1}
