"""Running entities for a cluster: classes marked with `@define`, run by a Worker.

Recipe and rules: PROTOCOL.md section 10.3.
"""

from __future__ import annotations

import asyncio
import contextvars
import logging
import signal
import threading
import time
from typing import Iterable, Optional, Sequence, Union

from .. import checks, clock
from ..concurrency import blocking
from ..concurrency.ask_limit import AskLimit
from . import declaration, forks
from ..client.client import Caller, listed, new_sender
from .context import Context as Context
from .context import ReplyPort as ReplyPort
from ..session.credentials import KeyPath, credentials
from ..error_table import ConfigMismatch
from .event_loop import HandlerLoop, handler_variables
from .executor import Executor
from ..session.link import Link, green_threads
from ..concurrency.pool import Pool
from ..session.session import Session
from ..session.settings import Settings
from .stop_report import EXIT_CODE, StopReport, UncleanStop
from .worker_protocol import WorkerProtocol

LOG = logging.getLogger("shardbus")

STOP_PATIENCE = 5.0
FINISH_SHARE = 0.6  # of that: for messages that were received and not begun
STOP_POLL_SECONDS = 0.02
REFUSAL_POLL_SECONDS = 1.0
STATE_PAUSE_SECONDS = 2.0  # between two parts of the states that extend a stop
MAX_THREADS = 4096
WINDOW = (256, 4 << 20)  # envelopes and bytes that the node may send ahead
BACKLOG = (32768, 32 << 20)  # unfinished messages and their bytes, with the default window
MAX_WAITING = 2 * BACKLOG[0]  # send queue: every unfinished message may reply and call at once


class Worker(Caller):
    """Runs the given classes for one node at a time, at first for a random one of `addresses`.

    An entity handles one message at a time. `async def` handlers share one event loop; the others
    run on `threads` threads and may block.

    `client_key` and `server_key` are as for a Client. `start` raises NotAuthorised if the key is
    refused or may not host a type. If that happens later, the worker logs it and keeps trying.

    `max_pause` is how many seconds the process may stand still, as in a native call that keeps the
    interpreter lock, before its node drops it. It is never less than four ping intervals.
    """

    def __init__(self, addresses: Union[str, Sequence[str]], classes: Iterable[type], *,
                 threads: int = 4, cluster: str = "", name: str = "", window: tuple = WINDOW,
                 client_key: KeyPath = None, server_key: KeyPath = None,
                 max_pause: Optional[float] = None):
        hosted = checks.hosted(classes).values()
        self._classes = {mark.name: mark.entity_class(cls) for cls, mark in hosted}
        types = tuple((mark.name, mark.shard_count, *mark.placement.encode()) for _, mark in hosted)
        self._max_pause_ms = checks.milliseconds(
            "max_pause", 0 if max_pause is None else max_pause, days=1)
        needs = declaration.needs(self._classes, {mark.name: mark.placement for _, mark in hosted},
                                  self._max_pause_ms)
        settings = Settings("worker", 0, name, cluster, types, window,
                            addresses=listed(addresses), max_waiting=MAX_WAITING,
                            credentials=credentials(client_key, server_key), needs=needs)
        self._session = Session(settings)
        Caller.__init__(self, Link(self._session))
        self._backlog = BACKLOG if tuple(window) == WINDOW else window
        self._threads = checks.whole("threads", threads, 1, MAX_THREADS)
        self._executor: Optional[Executor] = None
        self._serving_on: Optional[HandlerLoop] = None
        self._report = StopReport()

    @property
    def _has_defined_type(self) -> bool:
        return any(kind.defined for kind in self._classes.values())

    def _raise_if_refused(self) -> None:
        """A node may welcome a worker before it has read the stored releases, and then refuse it.

        Without a defined type the worker keeps trying, as programs since 0.1.0 expect.
        """
        rejection = self._session.rejection
        if (self._has_defined_type and self._session.refused
                and isinstance(rejection, ConfigMismatch)):
            raise rejection

    def _check_unused(self) -> None:
        if self._executor is not None:
            raise RuntimeError("a worker can only be started once; create a new Worker")
        if patched := green_threads():
            raise ConfigMismatch(f"a worker needs real threads, but {patched} has replaced them; "
                                 "run it in its own process, with `python3 -m shardbus worker`")

    def _launch(self, loop: Optional[HandlerLoop]) -> None:
        self._check_unused()
        # Only now: since the constructor, the process may have forked or a class gained methods.
        settings = self._session.settings
        for kind in self._classes.values():
            kind.on_loop = declaration.methods_on_loop(kind)
        sender = new_sender()
        self._session.settings = settings._replace(
            sender=sender,
            first=sender,  # workers with the same list would otherwise all go to its first node
            process=declaration.process(len(settings.addresses), self._max_pause_ms, self._threads,
                                        self._classes),
            behaviours=declaration.behaviours(self._classes))
        handler_loop = loop or HandlerLoop(None)
        self._executor = Executor(self._threads, handler_loop, self.link)
        self._ask_limits[handler_loop.loop] = AskLimit(lambda: self._protocol.ask_capacity)
        self._protocol = self._session.handler = WorkerProtocol(
            self, self._classes, self._executor, handler_variables(), self._backlog)
        self.link.before_send = self._protocol.turns.flush
        self.link.start()

    # --- from any thread ---

    def start(self, timeout: float = 5.0) -> Worker:
        """Starts in the background; returns once the node has said welcome."""
        self._launch(self._serving_on)
        try:
            self.link.wait_welcome(timeout)
        except BaseException:
            self.stop()
            raise
        return self

    def stop(self, timeout: float = STOP_PATIENCE) -> StopReport:
        """Finishes one window of messages, hands the entities back to the node and ends.

        In the last part of `timeout` nothing begins any more: what still waits goes back unbegun.
        An entity whose handler is not done then loses its state. Large states that are on their way
        to the node extend the time, and so do tells that wait for credit from a live node.
        The last host of a type first handles all its waiting messages, if there is time.

        It logs and returns what was abandoned or lost, and raises nothing for that.
        """
        if self.link.runs():
            self.link.allow_stop(timeout)
            parted = blocking.Event()
            self.link.call(lambda: self._protocol.leave(parted, timeout))
            if not parted.wait(timeout * FINISH_SHARE):
                self.link.call(self._protocol.return_unstarted)
                if not self._wait_for_states(parted, timeout * (1 - FINISH_SHARE)):
                    self.link.call(self._protocol.abandon)
            self.link.stop()
        if self._executor is not None:
            self._executor.close()
            before, self._report = self._report, self._protocol.losses.report()
            if self._report != before:
                LOG.error("%s", self._report)
        return self._report

    def _wait_for_states(self, parted: blocking.Event, patience: float) -> bool:
        turns = self._protocol.turns
        deadline = time.monotonic() + patience
        sent, fewest = turns.parts.progress, turns.activations
        while not parted.wait(STOP_POLL_SECONDS):
            # The node asks for a state only after its entity's messages have gone back.
            self._executor.pool.rescue(only_first=True)
            # Entities that are served meanwhile are saved again and again, which is no progress.
            advanced = turns.parts.backed_up or turns.activations < fewest
            if advanced and turns.parts.progress != sent:
                deadline = max(deadline, time.monotonic() + min(patience, STATE_PAUSE_SECONDS))
            sent, fewest = turns.parts.progress, min(fewest, turns.activations)
            if time.monotonic() >= deadline:
                return False
        return True

    def run(self, timeout: float = 5.0, *, stop_timeout: float = STOP_PATIENCE,
            fail_on_lost_state: bool = True) -> None:
        """Runs until Ctrl-C or SIGTERM, and then calls `stop(stop_timeout)`.

        Only the main thread hears of signals. There, a stop that is not clean raises SystemExit(6).
        Raises ConfigMismatch if the nodes refuse a defined type, also after their first welcome.
        """
        checks.milliseconds("stop_timeout", stop_timeout)
        hears = threading.current_thread() is threading.main_thread()
        before = signal.signal(signal.SIGTERM, forks.interrupt) if hears else None
        try:
            self.start(timeout)
            while not self.link.wait_over(REFUSAL_POLL_SECONDS):
                self._raise_if_refused()
        except KeyboardInterrupt:
            pass
        finally:
            report = self.stop(stop_timeout)
            if hears:
                signal.signal(signal.SIGTERM, before)
        if hears and (report.cut_work or (fail_on_lost_state and report.lost_states)):
            raise SystemExit(EXIT_CODE)

    async def serve(self, timeout: float = 5.0, *, stop_timeout: float = STOP_PATIENCE,
                    fail_on_lost_state: bool = False) -> None:
        """`run` for asyncio, with `async def` handlers on the caller's loop; cancel it to stop.

        It fails with UncleanStop, because SystemExit would end the loop's other tasks. By default
        lost states are only logged: programs since 0.1.0 expect CancelledError then.
        """
        checks.milliseconds("stop_timeout", stop_timeout)
        self._check_unused()
        self._serving_on = HandlerLoop(asyncio.get_running_loop())
        # Not the loop's default executor, which stuck handlers may have filled.
        control = Pool(1, "shardbus-control")
        try:
            await asyncio.wrap_future(
                control.submit(contextvars.copy_context().run, self.start, timeout))
            while self._has_defined_type:
                await asyncio.sleep(REFUSAL_POLL_SECONDS)
                self._raise_if_refused()
            await asyncio.Event().wait()
        finally:
            self.link.stop_waiting()
            stopped = control.submit(self.stop, stop_timeout)
            closed = control.submit(self._serving_on.close)  # also if `start` never ran
            control.stop()
            await asyncio.shield(asyncio.wrap_future(closed))
            report = stopped.result()
            if report.cut_work or (fail_on_lost_state and report.lost_states):
                error = UncleanStop(str(report))
                error.report = report
                raise error from None

    def answer(self, envelope: bytes, epoch: int) -> None:
        """Sends a reply or error of the session `epoch`. Kept for programs written for 0.2.0."""
        self._protocol.post_answer(envelope, epoch)

    def command(self, envelope: bytes, epoch: int) -> None:
        """Like `answer`, for an envelope that needs no credit."""
        self.link.call(lambda: self._session.answer_free(envelope, clock.now())
                       if epoch == self._protocol.epoch else None)

    def __enter__(self) -> Worker:
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()
