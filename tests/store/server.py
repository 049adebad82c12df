"""Runs PostgreSQL for the C++ tests. Each input line is a command, answered with the URL."""

import sys

from postgres import Postgres

with Postgres() as server:
    for line in sys.stdin:
        command = line.strip()
        if command == "become_standby":
            server.stop()
            (server.folder / "data/standby.signal").touch()
            command = "start"
        print(getattr(server, command)() or server.url, flush=True)
