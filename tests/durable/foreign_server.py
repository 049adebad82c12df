"""A stand-in for a PostgreSQL server that refuses every login, in German."""

import contextlib
import socketserver
import threading

ENCRYPTION_REQUEST_BYTES = 8


@contextlib.contextmanager
def refusing(state, port=0):
    """Gives the port of a server that answers with this SQLSTATE."""
    fields = f"SSCHWERWIEGEND\0VFATAL\0C{state}\0MAnmeldung abgelehnt\0\0".encode()

    class Login(socketserver.StreamRequestHandler):
        def handle(self):
            while size := int.from_bytes(self.rfile.read(4), "big"):
                self.rfile.read(size - 4)
                if size != ENCRYPTION_REQUEST_BYTES:
                    self.wfile.write(b"E" + (len(fields) + 4).to_bytes(4, "big") + fields)
                    return
                self.wfile.write(b"N")

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True

    with Server(("127.0.0.1", port), Login) as server:
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
