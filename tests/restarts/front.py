"""What stands between callers and brokers: slow links, and nginx."""

import contextlib
import os
import queue
import shutil
import time
from pathlib import Path

from daemons import Process
from ports import free_port
from proxy import Proxy, background

# With max_fails, nginx would avoid a restarted broker for longer than a round of restarts takes.
CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{}}
http {{
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
  uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream brokers {{ {servers} }}
  server {{
    listen 127.0.0.1:{port};
    location / {{
      proxy_pass http://brokers; proxy_http_version 1.1; proxy_set_header Host $http_host;
    }}
  }}
}}
"""


class Nginx(Process):
    """Balances over the gateways. As by default, it never repeats a POST that it has sent."""

    def __init__(self, folder: Path, gateways: list[str]) -> None:
        program = shutil.which("nginx", path=os.environ["PATH"] + ":/usr/sbin")
        assert program, "nginx was not found; install it (Debian package: nginx-light)"
        self.port = free_port()
        servers = " ".join(f"server {gateway} max_fails=0;" for gateway in gateways)
        (folder / "nginx.conf").write_text(CONFIGURATION.format(servers=servers, port=self.port))
        super().__init__(program, "-p", folder, "-c", "nginx.conf", "-e", "stderr", folder=folder)


class SlowLink(Proxy):
    """Delays every byte by the same time in each direction, without limiting the rate."""

    def __init__(self, target: int, port: int, seconds: float) -> None:
        self._seconds = seconds
        super().__init__(target, port)

    def _copy(self, connection, source, sink) -> None:
        chunks = queue.Queue(4096)

        def deliver() -> None:
            data = True
            while data:
                due, data = chunks.get()
                time.sleep(max(0.0, due - time.monotonic()))
                with contextlib.suppress(OSError):
                    sink.sendall(data)

        writer = background(deliver)
        try:
            while data := source.recv(1 << 16):
                chunks.put((time.monotonic() + self._seconds, data))
        finally:
            chunks.put((time.monotonic() + self._seconds, b""))
            writer.join()
