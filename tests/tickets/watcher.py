"""Follows a show through all faults, and keeps what it saw for the audit."""

import concurrent.futures

from tickets.order import Status
from tickets.show import ShowState
from waiting import wait_until


class Watcher:
    """Its thread ends with `check`, or when the office's client is closed."""

    def __init__(self, office, show):
        self._office, self._show = office, show
        self._watch = office._bus.entity("show", show).watch("get", reply_type=ShowState)
        self._seen = [self._watch.next(office._timeout)]
        pool = concurrent.futures.ThreadPoolExecutor(1)
        self._reading = pool.submit(self._read)
        pool.shutdown(wait=False)

    def _read(self):
        for state in self._watch:
            self._seen.append(state)

    def check(self, orders):
        last = self._office.show(self._show)
        wait_until(lambda: self._reading.done() or self._seen[-1] == last,
                   f"the watcher of {self._show} has the latest state")
        self._watch.close()
        self._reading.result()
        final = set()
        for state in self._seen:
            assert final <= state.sold.items(), f"the watch of {self._show} went backwards"
            assert all(orders[cart].status in (Status.CONFIRMED, Status.REFUNDED)
                       for cart in state.sold.values())
            final = state.sold.items() & last.sold.items()
