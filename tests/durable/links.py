"""Proxies that partition the processes of a test, without privileges.

A partition holds bytes and delivers them when it heals, as TCP does. An old owner's commit can
therefore reach the database long after it was sent.
"""

import contextlib
import multiprocessing.managers
import os
import pathlib
import threading

from network import die_with_parent
from proxy import Proxy


def sender_of(connection, processes):
    """Which of `processes` (name: pid) has the other end of a loopback connection."""
    ports = [f"{end[1]:04X}" for end in (connection.getpeername(), connection.getsockname())]
    rows = (line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()
            if ports[0] in line)
    wanted = {f"socket:[{row[9]}]" for row in rows if [row[1][-4:], row[2][-4:]] == ports}
    for name, pid in processes.items():
        for descriptor in pathlib.Path(f"/proc/{pid}/fd").glob("*"):
            with contextlib.suppress(OSError):
                if os.readlink(descriptor) in wanted:
                    return name
    raise ConnectionAbortedError("the sender has ended")


class Links:
    """The proxies by port, and which directions (sender, receiver) are cut."""

    def __init__(self):
        self._changed = threading.Condition()
        self._cut = set()
        self._trigger = None
        self._proxies = {}
        self._processes = {}

    def open(self, listen, target, receiver, sender=None):
        """Gives the port. Without `sender`, connections come from any named process."""
        proxy = Link(self, listen, target,
                     lambda near: (sender or sender_of(near, self._processes.copy()), receiver))
        self._proxies[proxy.port] = proxy
        return proxy.port

    def name_process(self, name, pid):
        self._processes[name] = pid

    def break_connections(self, port):
        self._proxies[port].cut()

    def close(self, port):
        self._proxies.pop(port).close()

    def cut(self, *directions):
        with self._changed:
            self._cut.update(directions)

    def heal(self):
        with self._changed:
            self._cut.clear()
            self._changed.notify_all()

    def cut_at(self, text, direction):
        """Cuts when `text` next appears on any link, before it is forwarded."""
        self._trigger = text, direction

    def is_cut(self):
        return bool(self._cut)

    def wait_until_open(self, direction, data):
        if (trigger := self._trigger) and trigger[0] in data:
            self._trigger = None
            self.cut(trigger[1])
        with self._changed:
            self._changed.wait_for(lambda: direction not in self._cut)


class Link(Proxy):
    """`direction_of(socket)` names the two ends of a connection."""

    def __init__(self, links, listen, target, direction_of):
        self._links, self._direction_of = links, direction_of
        host, port = listen
        super().__init__(target, port, host)

    def opened(self, connection):
        connection.direction = self._direction_of(connection.near)

    def forwarding(self, connection, inbound, data):
        self._links.wait_until_open(connection.direction[::1 if inbound else -1], data)


class LinkProcess(multiprocessing.managers.BaseManager):
    """Runs Links in a process of its own, where the test's load cannot starve it of the GIL."""

    def __init__(self):
        super().__init__(ctx=multiprocessing.get_context("spawn"))
        self.start(die_with_parent)


LinkProcess.register("Links", Links)
