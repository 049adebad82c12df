"""Owns the sockets, and drives the sessions that speak over them."""

from __future__ import annotations

import asyncio
import collections
import heapq
import itertools
import logging
import math
import os
import threading
from typing import Callable, Optional, Union

import zmq

from .. import clock
from . import final_flush
from ..call import Call
from .dealer import Dealer
from ..error_table import ConfigMismatch, NotAuthorised, Stopped, Unreachable
from ..concurrency.inbox import Inbox
from ..concurrency.loop_driver import WATCH_SECONDS, LoopDriver
from .owners import Owners
from .poller import Poller
from .resolver import Resolver
from .send_queue import SendQueue
from .session import Session
from .watch_queue import WatchQueue

LOG = logging.getLogger("shardbus")

IDLE_WAIT = 60.0
TICK_SECONDS = 0.001  # between steps, while handlers keep finishing
LAST_WAIT = 2.0  # seconds to close the sockets after the final flush


def green_threads() -> str:
    """Returns the name of the library that has replaced threads with greenlets, if one has."""
    library = str(threading.get_ident.__module__).partition(".")[0]
    return library if library in ("gevent", "eventlet") else ""


class Link(threading.Thread):
    """Runs one session, or the sessions of a client that goes to the owners, one step at a time.

    Its thread runs the steps, except while it lends the link to an event loop that keeps using it.
    "The link's thread" in this package means whichever of the two is running the step, or a guest
    in `run_calls_here`. There is never more than one.
    """

    def __init__(self, session: Union[Session, Owners]):
        super().__init__(name="shardbus-link", daemon=True)
        self.session = session
        self.queue = SendQueue(self)
        self.watches = WatchQueue(self)
        self.timer_bytes = 0  # payloads that timers hold
        self._pid: Optional[int] = None  # of the process that started it
        self._green = ""
        self._settled = threading.Event()
        self._opened = self._closed = False
        self.calls: collections.deque = collections.deque()  # of functions and accepted Calls
        self.timers: list = []  # heap of (time, number, function, bytes)
        self._timer_numbers = itertools.count()
        self.awake = self._looping = False
        self._stopping = False
        self._final: Optional[final_flush.FinalFlush] = None  # exists once it is told to stop
        self._last_words = self._released = False
        self._stop_by = math.inf  # then a stop gives up, even if the node responds
        self._patient_until = -math.inf  # until then it does not, even if no node responds
        self._over = threading.Event()  # see `runs`
        self._resolver = Resolver(self.call)
        self.invited: Optional[Inbox] = None  # set by a loop that uses the link
        self.inbox: Optional[Inbox] = None  # of the loop that last awaited an ask
        self.operations = itertools.count(int.from_bytes(os.urandom(16), "big") >> 1)  # their ids
        self.futures: set = set()  # of open asks; their callbacks must not run on an event loop
        self._invited_at = self._upkeep_at = -math.inf
        self._driver: Optional[LoopDriver] = None
        self.on_loop: Optional[asyncio.AbstractEventLoop] = None  # while it is in a step
        self._stepping: Optional[int] = None  # the thread that is in a step
        self._dealers: dict = {}  # by session
        self.before_send: Callable[[], None] = lambda: None  # once in each step
        self.guest: Optional[list] = None  # what was passed to `run_calls_here`, meanwhile
        # Guests never wait for the first lock. Whoever gets a lock by waiting holds it without the
        # interpreter lock, and from then on the threads would take turns for every call.
        self._state_lock, self._step_lock = threading.Lock(), threading.Lock()
        self._ticking = self._keeps_ticking = False  # the next step comes without a `wake`

    # --- from any thread ---

    def start(self) -> None:
        # Only now, so that a worker may be created before a fork and started after it.
        self._poller = Poller()
        self._zmq = zmq.Context()  # of our own: a shared one could be terminated by others
        self._pid, self._green = os.getpid(), green_threads()
        final_flush.LINKS.add(self)
        super().start()

    @property
    def inherited(self) -> bool:
        """True in a forked child, which lacks the thread and must not touch the sockets."""
        return self._pid != os.getpid() and self._pid is not None

    def runs(self) -> bool:
        """Whether it was started and has not ended.

        `is_alive` gives the wrong answer once a signal has interrupted a `join` with a timeout:
        Python then takes the thread for ended.
        """
        return self.ident is not None and not self._over.is_set() and not self.inherited

    def wait_over(self, timeout: float) -> bool:
        """Whether it has ended, waiting so many seconds for it. A signal may interrupt it."""
        return self._over.wait(timeout)

    def check_started(self) -> None:
        if not self._looping and not self.runs() and not self._closed:
            raise Stopped("not started")

    def call(self, function: Union[Callable[[], None], Call]) -> None:
        """Runs `function` on this thread, after what was handed over before.

        A Call that `queue` has accepted is passed to the session instead.
        """
        if not self._looping:
            self.check_started()
        self.calls.append(function)
        if self._closed:
            self._run_calls()  # nobody else does any more; the stopped session refuses it
        if not self.awake:
            self.wake()

    def wake(self) -> None:
        if not self.awake and self._stepping != threading.get_ident():
            self.awake, driver = True, self._driver
            if driver is None or not driver.step_soon():
                self._poller.wake()

    def wake_soon(self) -> None:
        """Like `wake`, but what follows within a tick may share the step."""
        self._keeps_ticking = True
        if not self._ticking:
            self.wake()

    def call_soon(self, function: Callable[[], None]) -> None:
        """Like `call`, but it leaves the step to the next tick if one is coming."""
        if self._closed or asyncio._get_running_loop() is not None:
            self.call(function)
            return
        self.calls.append(function)
        if not self._ticking:
            self.wake()

    def run_calls_here(self, guest: Optional[list] = None) -> None:
        """Runs the waiting calls on this thread, if it can. A step must follow, to send.

        No signal may interrupt the caller.
        """
        if not self._state_lock.acquire(False):
            if self._step_lock.acquire(timeout=WATCH_SECONDS):
                self._step_lock.release()
            if not self._state_lock.acquire(False):
                return
        try:
            self._stepping, self.guest = threading.get_ident(), guest
            if not self._stopping:
                self._run_calls(self.futures)
        finally:
            self._stepping = self.guest = None
            self._state_lock.release()

    def is_driven_by(self, loop: asyncio.AbstractEventLoop) -> bool:
        driver = self._driver
        return driver is not None and driver.loop is loop

    def take_over(self) -> None:
        """Makes the thread run the steps, because the caller may keep the event loop from it."""
        self.invited, driver = None, self._driver
        if driver is not None:
            driver.end()

    def check_threads(self) -> None:
        """A greenlet that waits for a real thread may never be woken."""
        if green_threads() != self._green:
            raise ConfigMismatch(f"{green_threads()} replaced threads after this client had "
                                 "connected; patch before you connect")

    def in_callback(self) -> bool:
        """True if the caller runs within a step, where waiting for the link would never end."""
        return self._stepping == threading.get_ident() or threading.current_thread() is self

    def wait_welcome(self, timeout: float) -> None:
        """Waits for the first session. Raises the node's rejection or Unreachable."""
        self._settled.wait(timeout)
        if not self._opened:
            tried = ", ".join(map(self._resolver.describe, self.session.settings.addresses))
            raise self.session.rejection or Unreachable(f"no node answers at {tried}")

    def stop_waiting(self) -> None:
        """Ends `wait_welcome` as if its timeout had passed."""
        self._settled.set()

    def stop(self, timeout: float = 5.0) -> None:
        """Says goodbye and ends the thread. Repeating it does no harm.

        It waits for the final flush, but only `timeout` seconds if the thread is stuck.
        """
        if not self.runs():
            return
        self.call(self._begin_stop)
        self.take_over()
        if self.in_callback():
            return
        try:
            while not self.wait_over(timeout):
                if self._final is None or clock.now() >= self._final.give_up_at + LAST_WAIT:
                    return
        except BaseException:  # interrupted: the exit of the process must not wait all over again
            self.limit_stop(final_flush.PATIENCE)
            raise
        self.join(timeout)

    def limit_stop(self, seconds: float) -> None:
        """Makes a stop give up on the pending tells after that time."""
        self._stop_by = min(self._stop_by, clock.now() + seconds)

    def allow_stop(self, seconds: float) -> None:
        """Lets a stop wait that long for a node to take the pending tells and replies."""
        self._patient_until = clock.now() + seconds

    def worth_waiting(self) -> bool:
        """True if pending tells only lack credit, and nobody has limited the wait for it."""
        now = clock.now()
        return now < self._stop_by and any(one.responsive(now) for one in self.session.sessions)

    def release(self) -> None:
        """Its client was collected: stops once the tells are delivered. Takes no lock."""
        if self.runs():
            self.call(self._begin_release)

    def abort(self) -> None:
        """Stops without sending what is left, and does not wait."""
        self._stopping = True
        self.wake()

    # --- this thread ---

    def call_at(self, when: float, function: Callable[[], None], size: int = 0) -> None:
        """Runs `function` at that time, or once the session has stopped if that is sooner.

        Until then, `size` bytes count against the send queue.
        """
        heapq.heappush(self.timers, (when, next(self._timer_numbers), function, size))
        self.timer_bytes += size

    def start_ticking(self) -> None:
        """Saves the first `wake_soon` its step."""
        self._ticking = True

    def _queue_timers(self, now: float) -> None:
        while self.timers and self.timers[0][0] <= now:
            _, _, function, size = heapq.heappop(self.timers)
            self.timer_bytes -= size
            self.calls.append(function)

    def run(self) -> None:
        self._looping = True
        try:
            due = True
            while not self._stopping:
                with self._step_lock, self._state_lock:
                    wait = 0 if due else self._wait_seconds()
                due = self._step(wait)
                if self.invited is not None:
                    due |= self._lend()
        finally:
            with self._state_lock:  # the last guest has left
                self._stopping = True
            self.queue.close()
            self.watches.close()
            self.session.stop()
            self._queue_timers(math.inf)
            self._closed = True
            try:
                self._run_calls()
                self.queue.tells.abandon(f"the {self.session.settings.role} stopped")
                for dealer in self._dealers.values():
                    dealer.finish()
                self._zmq.term()
                self._poller.close()
            finally:
                final_flush.LINKS.discard(self)
                self._over.set()

    def _begin_release(self) -> None:
        self._released = True

    def _begin_stop(self) -> None:
        if self._final is None:
            self.queue.close()
            self.watches.close()
            self._final = final_flush.FinalFlush(self.queue.tells, self.worth_waiting)

    def _stop_if_read(self) -> None:
        """Stops once the nodes have read everything: what a closed socket leaves may be lost."""
        # Nobody waits for a released link, so it outlasts any backpressure.
        if self._released and (not self.queue.tells.pending or self.session.state != "open"):
            self._begin_stop()
        if self._final is None:
            return
        now = clock.now()
        if now < self._patient_until and self._may_deliver_more():
            self._final.extend(now)
        stalled = self._final.stalled(now) or now >= self._stop_by
        if self.session.waiting and not stalled:
            self._last_words = False  # the PING must follow these too
            return
        sessions = self.session.sessions
        if not self._last_words:
            self._last_words = True
            for session in sessions:
                session.ping(now)
        if stalled or not any(session.owes_word for session in sessions):
            self.session.stop()
            self._stopping = True

    def _may_deliver_more(self) -> bool:
        session = self.session
        if session.refused:
            return False
        if session.settings.role == "client":
            return bool(self.queue.tells.pending)
        unsent = self.queue.tells.pending or session.answers.waiting
        return (bool(unsent) and (session.state != "closed" or session.wants_node)
                or any(one.owes_word for one in session.sessions))

    def _needs_thread(self) -> bool:
        return bool(self.futures) or self._stopping or self._final is not None

    def _lend(self) -> bool:
        inbox, self.invited = self.invited, None
        before, self._invited_at = self._invited_at, clock.now()
        if self._invited_at - before > WATCH_SECONDS:  # a lone message is not worth the handover
            return False
        if (inbox is None or self._poller.descriptor is None or self._needs_thread()
                or not inbox.may_drive()):
            return False
        try:
            self._driver = LoopDriver(inbox.loop, self._poller.descriptor, self._step_on_loop)
        except OSError:  # out of descriptors
            return False
        self._driver.watch(inbox.may_drive)
        self._driver = self.invited = None
        return True

    def _step_on_loop(self, readable: bool) -> bool:
        if self._needs_thread():
            self.take_over()
            return False
        due = self._step(0 if readable else None, self._driver.loop)
        if self._ticking:
            self._driver.step_after(TICK_SECONDS)
        return due

    def _step(self, wait: Optional[float],
              loop: Optional[asyncio.AbstractEventLoop] = None) -> bool:
        """Reads all input, does what follows from it, and sends once. True if more is due.

        Without `wait`, it reads only the sockets that are known to have input.
        """
        ready = self._poller.poll(wait)
        self._step_lock.acquire()
        self._state_lock.acquire()
        try:
            self._ticking, self._keeps_ticking = self._keeps_ticking, False
            self._stepping, self.awake, self.on_loop = threading.get_ident(), False, loop
            for session, dealer in [*self._dealers.items()] if ready else ():
                dealer.receive(ready)
                if dealer.session is not session:  # it was drained
                    self._dealers[dealer.session] = dealer
                    self._dealers[session] = dealer.replacement(session)
                    self._upkeep_at = -math.inf
            now = clock.now()
            self._queue_timers(now)
            self._run_calls()
            self.before_send()
            if loop is None or now >= self._upkeep_at:  # the thread catches up once a loop is idle
                self._upkeep(clock.now())
            self.queue.admit_blocked()
            more_watches = self.watches.used and self.watches.send(now)
            for session, dealer in self._dealers.items():
                session.confirm_tells(now)
                dealer.send()
        finally:
            self._stepping = self.on_loop = None
            self._state_lock.release()
            self._step_lock.release()
        return self._poller.has_input() or bool(self.calls) or more_watches

    def _upkeep(self, now: float) -> None:
        self.session.tick(now)
        self._keep_dealers(now)
        self._settle()
        self._stop_if_read()
        # With Owners or during a move, messages may wait for the next tick.
        if isinstance(self.session, Session) and not self.session.moving:
            self._upkeep_at = now + WATCH_SECONDS

    def _keep_dealers(self, now: float) -> None:
        wanted = self.session.sessions
        for session in self._dealers.keys() - wanted:
            self._dealers.pop(session).retire()
        for session in wanted:
            if session not in self._dealers:
                self._dealers[session] = Dealer(self._zmq, self._poller, session, self._resolver)
            self._dealers[session].rebuild_if_due(now)

    def _settle(self) -> None:
        denied = self.session.refused and isinstance(self.session.rejection, NotAuthorised)
        self.queue.deny((self.session.rejection.text or "the node refuses us") if denied else "")
        if denied:
            self.session.deny_unsent(self.queue.denial)
        if self.session.state == "open":
            self._opened = True
            self._settled.set()
        elif self.session.refused:
            self._settled.set()

    def _wait_seconds(self) -> float:
        deadline = self.session.next_deadline()
        wait = IDLE_WAIT if deadline is None else max(0.0, deadline - clock.now())
        if self.timers:
            wait = min(wait, max(0.0, self.timers[0][0] - clock.now()))
        if self.watches.used:
            wait = min(wait, max(0.0, self.watches.next_deadline() - clock.now()))
        if self._final is not None or any(dealer.blocked for dealer in self._dealers.values()):
            wait = min(wait, 0.01)  # something has to go out yet
        return min(wait, TICK_SECONDS if self._ticking else IDLE_WAIT)

    def _run_calls(self, futures: Optional[set] = None) -> None:
        """With `futures`, it stops at a call that could run the callbacks of one."""
        while self.calls:
            try:
                if futures and (self.session.waiting
                                or not getattr(self.calls[0], "ends_no_ask", False)):
                    return
                item = self.calls.popleft()
            except IndexError:
                return  # another thread took the last one, after the end
            try:
                if type(item) is Call:
                    self.queue.pass_on(item, self.calls)
                else:
                    item()
            except Exception:
                LOG.exception("a call on the link failed")
