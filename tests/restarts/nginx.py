"""A private nginx in front of the gateways."""

import os
import shutil
from pathlib import Path

from daemons import Process
from ports import free_port

# The upstream and the location are those of lib/docs/frontend/proxies.md.
CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{}}
http {{
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp;
  uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream brokers {{ {servers} keepalive 32; keepalive_timeout 500ms; }}
  server {{
    listen 127.0.0.1:{port};
    location / {{
      proxy_pass http://brokers; proxy_http_version 1.1; proxy_set_header Host $http_host;
      proxy_set_header Connection ""; proxy_connect_timeout 2s;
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
