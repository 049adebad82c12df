"""The threads that run synchronous handlers."""

from __future__ import annotations

import collections
import contextlib
import functools
import logging
import threading
import time
from collections.abc import Callable, Hashable, Iterator, Sequence
from concurrent.futures import Future
from typing import Any

LOG = logging.getLogger("shardbus")
MAX_EXTRA_THREADS = 1024
STALL_SECONDS = 0.1
SINGLE_THREAD_STALL_SECONDS = 1.0  # such programs may rely on their one thread, so wait longer
OVERFLOW_IDLE_SECONDS = 5.0

Item = Hashable

_local = threading.local()


def current() -> Pool | None:
    """Returns the pool that the calling thread belongs to."""
    return getattr(_local, "pool", None)


def leave_pool() -> None:
    _local.pool = None


class Pool:
    """Passes items to `run` in order of submission on `threads` daemon threads.

    Python does not wait for daemon threads at exit, so a stuck handler cannot hold the process.
    Temporary threads are added only to prevent a deadlock or loss of state:

    - for an entity that a pool thread is waiting for;
    - for any item, if the queue stalls while threads wait for replies (overflow), because a reply
      may depend on this queue through another process;
    - for urgent items that have stalled;
    - in place of a thread that is stuck in work which the node has given up.

    The worker queues at most one item per entity.

    `run_extra` replaces `run` on a thread that exists for one item. `in_the_way` gets each item
    that is queued while a thread waits unseen: the awaited item may not come before it has left.
    """

    def __init__(self, threads: int, name: str,
                 run: Callable[[Any], None] = lambda item: item(),
                 run_extra: Callable[[Any], None] | None = None,
                 in_the_way: Callable[[Any], None] = lambda item: None) -> None:
        self._run, self._run_extra, self._in_the_way = run, run_extra or run, in_the_way
        self.size = threads
        self._name = name
        self._lock = threading.RLock()  # guards everything below
        self._changed = threading.Condition(self._lock)
        self._idle = 0
        self._waking = False  # an idle thread was notified and has not run yet
        self._queue: collections.OrderedDict[Item, Hashable] = collections.OrderedDict()
        self._urgent: collections.OrderedDict[Item, None] = collections.OrderedDict()
        self._by_key: dict[Hashable, Item] = {}  # complete only while a thread is blocked
        self._awaited: collections.Counter[Hashable] = collections.Counter()
        self._started = 0  # permanent threads
        self._busy: set[int] = set()
        self._covered: set[int] = set()  # stuck threads, each of which has a substitute
        self._extra = self._rescuers = 0  # temporary threads
        self._blocked = self._unseen = 0
        self._taken = 0
        self._overflow = 0
        self._overflow_until = 0.0
        self._watching = self._stopped = False

    def submit(self, function: Callable[..., Any], *arguments: Any) -> Future[Any]:
        """Raises RuntimeError after `stop`."""
        future: Future[Any] = Future()
        if not self.post(functools.partial(_fulfil, (future, function, arguments)), None, False):
            raise RuntimeError("stopped")
        return future

    def post(self, item: Item, key: Hashable, urgent: bool) -> bool:
        """Queues an item of the entity `key`. Returns false after `stop`."""
        with self._lock:
            if self._stopped:
                return False
            self._queue[item] = key
            if urgent:
                self._urgent[item] = None
            if self._started < self.size and self._spawn(str(self._started), self._work):
                self._started += 1
            if self._idle and not self._waking:
                self._wake_one()
            if self._blocked:
                self._by_key[key] = item
                self._add_threads()
                if self._unseen and self._saturated():
                    self._in_the_way(item)
            if not self._watching and self._saturated():
                self._watching = self._spawn("watch", self._watch)
        return True

    @property
    def has_queue(self) -> bool:
        return bool(self._queue)

    def discard(self, item: Item) -> None:
        """Removes an item from the queue, if it is still there."""
        with self._lock:
            if item in self._queue:
                self._take(item)

    @contextlib.contextmanager
    def waiting_for(self, keys: Sequence[Hashable], unseen: bool) -> Iterator[None]:
        """Declares that the calling pool thread is waiting for these entities."""
        with self._lock:
            # Those that came while no thread was blocked are the newest.
            for item, key in reversed(self._queue.items()):
                if self._by_key.get(key) is item:
                    break
                self._by_key[key] = item
            self._blocked += 1
            self._awaited.update(keys)
            self._add_threads()
            self._unseen += unseen
            if unseen and self._unseen == 1 and self._saturated():
                for item in self._queue:
                    self._in_the_way(item)
        try:
            yield
        finally:
            with self._lock:
                self._blocked -= 1
                self._unseen -= unseen
                for key in keys:
                    self._awaited[key] -= 1
                    if not self._awaited[key]:
                        del self._awaited[key]

    def rescue(self, only_first: bool = False) -> None:
        """Starts temporary threads for urgent items that have no free thread."""
        with self._lock:
            if self._saturated() and not (only_first and self._rescuers):
                room = MAX_EXTRA_THREADS - self._rescuers
                for _ in range(min(len(self._urgent), self.size, room)):
                    self._rescuers += self._spawn("urgent", self._work_urgent)

    def cover_for(self, thread: int) -> None:
        """Adds a thread until this one has finished its item."""
        with self._lock:
            if (thread in self._busy - self._covered and len(self._covered) < MAX_EXTRA_THREADS
                    and self._spawn("substitute", self._work, thread)):
                self._covered.add(thread)

    def stop(self) -> None:
        """Accepts nothing new. Queued items still run while the process lasts."""
        with self._lock:
            self._stopped = True
            self._changed.notify_all()

    # --- with the lock held ---

    def _spawn(self, suffix: str, target: Callable[..., None], *arguments: Any) -> bool:
        def run() -> None:
            _local.pool = self
            target(*arguments)

        try:
            threading.Thread(target=run, name=f"{self._name}_{suffix}", daemon=True).start()
        except RuntimeError:  # the system's thread limit; the item stays queued
            return False
        return True

    def _saturated(self) -> bool:
        return len(self._queue) > self.size + len(self._covered) - len(self._busy)

    def _wake_one(self) -> None:
        """That thread wakes the next, so one thread handles a whole batch unless it blocks."""
        self._waking = True
        self._changed.notify()

    def _next_for_thread(self, covers: int | None) -> Item | None:
        while covers is None or covers in self._covered:
            if self._queue and not (self._urgent or self._by_key):
                self._taken += 1
                return self._queue.popitem(False)[0]
            if self._queue:
                # Urgent items go first three times out of four, so that the rest cannot starve.
                urgent = self._urgent and self._taken % 4
                return self._take(next(iter(self._urgent if urgent else self._queue)))
            if self._stopped:
                break
            self._idle += 1
            self._changed.wait()
            self._idle -= 1
            self._waking = False
        return None

    def _take(self, item: Item) -> Item:
        key = self._queue.pop(item)
        if self._urgent:
            self._urgent.pop(item, None)
        if self._by_key and self._by_key.get(key) is item:
            del self._by_key[key]
        self._taken += 1
        return item

    def _next_for_extra_thread(self) -> Item | None:
        if self._extra >= min(self._blocked, MAX_EXTRA_THREADS) or not self._saturated():
            return None
        for key in self._awaited:
            if key in self._by_key:
                return self._by_key[key]
        now = time.monotonic()
        if now >= self._overflow_until:
            self._overflow = 0
        if self._extra >= self._overflow:
            return None
        self._overflow_until = now + OVERFLOW_IDLE_SECONDS
        return next(reversed(self._queue))  # a nested ask is newer than the asks that wait for it

    def _add_threads(self) -> None:
        while (item := self._next_for_extra_thread()) is not None:
            if not self._spawn("extra", self._work_extra, item):
                return
            self._take(item)
            self._extra += 1

    # --- thread bodies ---

    def _perform(self, run: Callable[[Any], None], item: Item) -> None:
        try:
            run(item)
        except BaseException:
            LOG.exception("a handler thread failed")

    def _work(self, covers: int | None = None) -> None:
        thread = threading.get_ident()
        while True:
            with self._lock:
                self._busy.discard(thread)
                if thread in self._covered:
                    self._covered.remove(thread)
                    self._changed.notify_all()
                item = self._next_for_thread(covers)
                if self._queue and self._idle and not self._waking:
                    self._wake_one()
                if item is None:
                    return
                self._busy.add(thread)
            self._perform(self._run, item)
            del item  # an idle thread must not keep it alive

    def _work_extra(self, item: Item) -> None:
        self._perform(self._run_extra, item)
        with self._lock:
            self._extra -= 1
            self._add_threads()

    def _work_urgent(self) -> None:
        while True:
            with self._lock:
                if not self._urgent:
                    self._rescuers -= 1
                    return
                item = self._take(next(iter(self._urgent)))
            self._perform(self._run_extra, item)

    def _watch(self) -> None:
        taken, first_urgent = -1, None
        while True:
            with self._lock:
                if self._stopped or not self._queue:
                    self._watching = False
                    return
                if first_urgent in self._urgent:
                    self.rescue()
                if taken == self._taken and self._extra < self._blocked and self.size > 1:
                    self._overflow = 2 * self._extra + self.size
                    self._overflow_until = time.monotonic() + OVERFLOW_IDLE_SECONDS
                    self._add_threads()
                taken, first_urgent = self._taken, next(iter(self._urgent), None)
            time.sleep(STALL_SECONDS if self.size > 1 else SINGLE_THREAD_STALL_SECONDS)


def _fulfil(work: tuple[Future[Any], Callable[..., Any], tuple[Any, ...]]) -> None:
    if work[0].set_running_or_notify_cancel():
        try:
            work[0].set_result(work[1](*work[2]))
        except BaseException as error:
            work[0].set_exception(error)
            del work  # the traceback refers to this frame
