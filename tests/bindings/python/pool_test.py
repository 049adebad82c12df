"""The threads of a worker's handlers."""

import gc
import threading
import weakref

import pytest
from shardbus.concurrency.pool import Pool


@pytest.fixture(name="pool")
def fixture_pool():
    pool = Pool(2, "test")
    yield pool
    pool.stop()


def test_as_many_as_it_may_run_side_by_side_in_daemon_threads(pool):
    both, third, go = threading.Barrier(3), threading.Event(), threading.Event()

    def meet():
        both.wait(10)
        go.wait(10)
        return threading.current_thread()

    first, second = pool.submit(meet), pool.submit(meet)
    last = pool.submit(third.set)
    both.wait(10)  # two of them run
    assert not third.is_set()
    go.set()
    last.result(10)
    threads = {first.result(10), second.result(10)}
    assert sorted(thread.name for thread in threads) == ["test_0", "test_1"]
    assert all(thread.daemon for thread in threads)


def test_errors_and_what_is_taken_back_before_it_begins():
    pool = Pool(1, "test")
    begun, go, order = threading.Event(), threading.Event(), []

    def block():
        begun.set()
        go.wait(10)
        raise KeyError("block")

    running = pool.submit(block)
    waiting = [pool.submit(order.append, n) for n in range(4)]
    assert begun.wait(10)
    assert waiting[1].cancel() and not running.cancel()
    pool.stop()
    with pytest.raises(RuntimeError):
        pool.submit(order.append, 5)
    go.set()
    assert isinstance(running.exception(10), KeyError)
    waiting[3].result(10)
    assert order == [0, 2, 3]


def test_nothing_is_kept_of_what_is_done(pool):
    class Thing:
        def fail(self):
            raise KeyError

    thing = Thing()
    gone = weakref.ref(thing)
    pool.submit(thing.fail).exception(10)
    del thing
    pool.submit(int).result(10)
    pool.submit(int).result(10)
    gc.collect()
    assert gone() is None
