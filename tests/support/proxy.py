"""A TCP proxy on loopback that cuts, delays, throttles and edits the connections to one port."""

import contextlib
import socket
import struct
import threading
import time

GREETING_BYTES = 64
MORE, LONG, COMMAND = 1, 2, 4


def frame(body, flags=0):
    """Encodes a ZMTP frame."""
    if len(body) < 256:
        return bytes([flags, len(body)]) + body
    return bytes([flags | LONG]) + struct.pack(">Q", len(body)) + body


ZMTP_PING = frame(b"\x04PING\x00\x00", COMMAND)


def unchanged(body):
    return [body]


def background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


def reset(connection):
    """Ends a connection as the death of its process does while input is unread."""
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


class Frames:
    """Splits one direction of a plain ZMTP connection, and passes its messages through `edit`."""

    def __init__(self, edit, commands):
        self._edit, self._commands = edit, commands
        self._greeting = GREETING_BYTES
        self._left = b""

    def feed(self, data):
        passed, self._left = data[:self._greeting], self._left + data[self._greeting:]
        self._greeting -= len(passed)
        while self._left:
            flags = self._left[0]
            begin = 9 if flags & LONG else 2
            end = begin + int.from_bytes(self._left[1:begin], "big")
            if len(self._left) < end:
                break
            body, self._left = self._left[begin:end], self._left[end:]
            self._commands += [body] if flags & COMMAND else []
            bodies = [body] if flags & COMMAND else self._edit(body)
            passed += b"".join(frame(one, flags & ~LONG) for one in bodies)
        return passed


class Connection:
    """`near` is the socket towards the side that connected, `far` the one towards the node."""

    def __init__(self, near, far):
        self.near, self.far = near, far
        self.held = None  # a list: bytes for the node collect there, and no end is passed on

    def hold(self):
        """From now on both sides hear nothing, not even that the other has closed."""
        self.held = []

    def release(self):
        """Delivers to the node what was held for it."""
        self.far.sendall(b"".join(self.held))

    def cut(self, *ends):
        for end in ends or (self.near, self.far):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Proxy(contextlib.ExitStack):
    """Forwards `host`:`port` to the port `target` of 127.0.0.1. Use it as a context manager.

    These attributes may change at any time, except that `edit` cannot change from None:

    edit: gives the ZMTP messages to forward in place of one, in either direction
    rate: bytes per second in each direction of each connection
    cut_after: bytes for the target that pass before the next cut
    """

    def __init__(self, target, port=0, host="127.0.0.1", edit=None, rate=None):
        super().__init__()
        self.edit, self.rate, self.cut_after = edit, rate, None
        self.connections = []
        self.commands = []  # the ZMTP commands that have passed, if there is an `edit`
        self._target = target
        self._server = self.enter_context(socket.create_server((host, port)))
        self.port = self._server.getsockname()[1]
        self.address = f"tcp://{host}:{self.port}"
        self.callback(self.cut)
        self.callback(background(self._accept).join)
        self.callback(self._server.shutdown, socket.SHUT_RDWR)

    def cut(self):
        for connection in list(self.connections):
            connection.cut()

    def opened(self, connection):
        """A subclass may override this. It runs before anything is forwarded."""

    def forwarding(self, connection, inbound, data):
        """A subclass may block here to delay `data`, which is empty at the end of the stream."""

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                background(self._serve, self._server.accept()[0])

    def _serve(self, near):
        with near, contextlib.suppress(OSError):
            with socket.create_connection(("127.0.0.1", self._target)) as far:
                connection = Connection(near, far)
                for end in (near, far):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                self.opened(connection)
                self.connections.append(connection)
                back = background(self._carry, connection, far, near)
                self._carry(connection, near, far)
                back.join()
                self.connections.remove(connection)

    def _carry(self, connection, source, sink):
        with contextlib.suppress(OSError):
            self._copy(connection, source, sink)
        self.forwarding(connection, sink is connection.far, b"")
        if connection.held is None:
            # Only this direction ends, since the other may still have delayed bytes to deliver.
            with contextlib.suppress(OSError):
                sink.shutdown(socket.SHUT_WR)

    def _copy(self, connection, source, sink):
        frames = self.edit and Frames(lambda body: self.edit(body), self.commands)
        inbound = sink is connection.far
        free_at = time.monotonic()
        while data := source.recv(16384 if self.rate else 1 << 18):
            if rate := self.rate:
                # A sleep that overshoots by up to 10 ms is made up for, so that the rate holds.
                free_at = max(free_at, time.monotonic() - 0.01) + len(data) / rate
                time.sleep(max(0.0, free_at - time.monotonic()))
            self.forwarding(connection, inbound, data)
            if connection.held is not None:
                connection.held += [data] if inbound else []
                continue
            if inbound and (allowed := self.cut_after) is not None:
                self.cut_after = allowed - len(data) if allowed > len(data) else None
                if allowed <= len(data):
                    sink.sendall(data[:allowed])
                    connection.cut()
                    return
            sink.sendall(frames.feed(data) if frames else data)


class Gate(Proxy):
    """Lets a new connection to `address` through only while the event `passing` is set."""

    def __init__(self, address, passing):
        self._passing = passing
        super().__init__(int(address.rpartition(":")[2]))
        self.callback(passing.set)

    def opened(self, connection):
        self._passing.wait()
