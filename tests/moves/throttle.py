"""A TCP proxy that forwards at a fixed rate in each direction."""

import contextlib
import socket
import threading
import time


class Throttle(contextlib.ExitStack):
    """Listens at 127.0.0.2 and forwards to the same ports of 127.0.0.1."""

    HOST = "127.0.0.2"

    def __init__(self, ports, bits_per_second):
        super().__init__()
        self._rate = bits_per_second / 8
        for port in ports:
            server = self.enter_context(socket.create_server((self.HOST, port)))
            self.callback(server.shutdown, socket.SHUT_RDWR)
            threading.Thread(target=self._accept, args=(server, port), daemon=True).start()

    def _accept(self, server, port):
        while True:
            try:
                near, _ = server.accept()
            except OSError:
                return
            threading.Thread(target=self._serve, args=(near, port), daemon=True).start()

    def _serve(self, near, port):
        with near, contextlib.suppress(OSError):
            with socket.create_connection(("127.0.0.1", port)) as far:
                for end in (near, far):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                back = threading.Thread(target=self._copy, args=(far, near), daemon=True)
                back.start()
                self._copy(near, far)
                back.join()

    def _copy(self, source, sink):
        free_at = 0.0
        with contextlib.suppress(OSError):
            while data := source.recv(16384):
                free_at = max(free_at, time.monotonic() - 0.01) + len(data) / self._rate
                time.sleep(max(0.0, free_at - time.monotonic()))
                sink.sendall(data)
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
