"""TCP proxies that partition the processes of a test, without privileges.

A partition holds bytes and delivers them when it heals, as TCP does. An old owner's commit can
therefore reach the database long after it was sent.
"""

import contextlib
import multiprocessing.managers
import os
import pathlib
import socket
import threading

from network import die_with_parent


def background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def shut_down(end, how=socket.SHUT_RDWR):
    with contextlib.suppress(OSError):
        end.shutdown(how)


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
        proxy = Proxy(self, listen, target,
                      lambda near: (sender or sender_of(near, self._processes.copy()), receiver))
        self._proxies[proxy.port] = proxy
        return proxy.port

    def name_process(self, name, pid):
        self._processes[name] = pid

    def break_connections(self, port):
        self._proxies[port].break_connections()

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

    def carry(self, direction, source, sink):
        """Copies one direction of a connection until it ends."""
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                if (trigger := self._trigger) and trigger[0] in data:
                    self._trigger = None
                    self.cut(trigger[1])
                self._wait(direction)
                sink.sendall(data)
        self._wait(direction)
        shut_down(sink, socket.SHUT_WR)

    def _wait(self, direction):
        if direction not in self._cut:
            return
        with self._changed:
            self._changed.wait_for(lambda: direction not in self._cut)


class Proxy:
    """Forwards `listen` to `target`. `direction_of(connection)` names the two ends."""

    def __init__(self, links, listen, target, direction_of):
        self._links = links
        self._target = target
        self._direction_of = direction_of
        self._open = set()
        self._listener = socket.create_server(listen)
        self.port = self._listener.getsockname()[1]
        self._acceptor = background(self._accept)

    def break_connections(self):
        for end in self._open.copy():
            shut_down(end)

    def close(self):
        shut_down(self._listener)
        self._acceptor.join()
        self._listener.close()
        self.break_connections()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                background(self._serve, self._listener.accept()[0])

    def _serve(self, near):
        with near, contextlib.suppress(OSError), socket.create_connection(self._target) as far:
            direction = self._direction_of(near)
            for end in (near, far):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self._open.update((near, far))
            back = background(self._links.carry, direction[::-1], far, near)
            self._links.carry(direction, near, far)
            back.join()
            self._open.difference_update((near, far))


class LinkProcess(multiprocessing.managers.BaseManager):
    """Runs Links in a process of its own, where the test's load cannot starve it of the GIL."""

    def __init__(self):
        super().__init__(ctx=multiprocessing.get_context("spawn"))
        self.start(die_with_parent)


LinkProcess.register("Links", Links)
