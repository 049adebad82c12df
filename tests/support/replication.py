"""Snapshots and standbys of a private PostgreSQL server, and a PgBouncer in front of one."""

import contextlib
import os
import shutil

from daemons import PATIENCE, Process
from ports import free_port
from postgres import INITDB_OPTIONS, Postgres, program
from proxy import Proxy
from waiting import wait_until


def forget_standby(server: Postgres) -> None:
    """From its next start, the server waits for no synchronous standby."""
    (server.folder / "data/postgresql.auto.conf").write_text("")


class Blank(Postgres):
    """A new system with another server's settings and password."""

    def __init__(self, source: Postgres, port: int = 0) -> None:
        super().__init__(source.settings | {"wal_retrieve_retry_interval": "100ms"}, port)
        self.source, self.password = source, source.password

    def _copy(self, template: object) -> None:
        """All copies of the template would have one system identifier."""
        self._complete("initdb", *INITDB_OPTIONS.split())


class Upgraded(Blank):
    """What pg_upgrade makes of a stopped server."""

    def _create(self) -> None:
        super()._create()
        programs = os.path.dirname(program("postgres"))
        for server in (self.source, self):
            rules = server.folder / "data/pg_hba.conf"
            rules.write_text("local all all trust\n" + rules.read_text())
        self._complete("pg_upgrade", "--no-sync", "--username=postgres",
                       f"--old-bindir={programs}", f"--new-bindir={programs}",
                       f"--old-datadir={self.source.folder}/data", "--new-datadir=data")


class Snapshot(Postgres):
    """Runs on a copy of another server's files, and so on the same timeline."""

    def __init__(self, source: Postgres, port: int = 0) -> None:
        super().__init__(source.settings, port)
        self.source, self.password = source, source.password

    def _create(self) -> None:
        self._complete("pg_basebackup", "--pgdata=data", "--dbname", self.source.url,
                       "--checkpoint=fast", "--no-sync", "--no-manifest")
        forget_standby(self)


class Standby(Snapshot):
    """Follows its source asynchronously, over a link that can be cut."""

    _link = None

    def __exit__(self, *error: object) -> None:
        self.cut_off()
        super().__exit__(*error)

    def _create(self) -> None:
        super()._create()
        (self.folder / "data/standby.signal").touch()
        self._link = Proxy(self.source.port)
        self.settings |= {
            "primary_conninfo": f"host=127.0.0.1 port={self._link.port} user=postgres "
                                f"password={self.password} application_name=follower",
            "wal_retrieve_retry_interval": "500ms"}

    def make_synchronous(self) -> None:
        self.catch_up()
        # Commits begin to wait only when the checkpointer has read the setting.
        self.source.sql("ALTER SYSTEM SET synchronous_standby_names = follower; "
                        "SELECT pg_reload_conf()")
        self._wait_for("sync_state = 'sync'")
        self.source.sql("CHECKPOINT")
        self.catch_up()

    def catch_up(self) -> None:
        """Waits until it has every commit that the source has acknowledged so far."""
        [[position]] = self.source.sql("SELECT pg_current_wal_flush_lsn()")
        self._wait_for(f"flush_lsn >= '{position}'")

    def cut_off(self) -> None:
        if self._link:
            self._link.close()

    def promote(self) -> None:
        self.cut_off()
        assert self.sql(f"SELECT pg_promote(true, {PATIENCE})") == [["t"]], self.log()

    def _wait_for(self, condition: str) -> None:
        wait_until(lambda: self.source.sql(
            f"SELECT 1 FROM pg_stat_replication WHERE application_name = 'follower' AND {condition}"
        ), f"the standby has {condition}")


class PgBouncer(contextlib.ExitStack):
    """Pools the transactions for one database. Its files are in the first server's folder."""

    def __init__(self, server: Postgres, database: str) -> None:
        super().__init__()
        program = shutil.which("pgbouncer") or shutil.which("/usr/sbin/pgbouncer")
        if not program:
            raise RuntimeError("pgbouncer was not found; install it (Debian package: pgbouncer)")
        self.port, self._first, self._database = free_port(), server, database
        self._file = server.folder / "pgbouncer.ini"
        self._configure(server)
        with contextlib.ExitStack() as undo:
            process = undo.enter_context(Process(program, self._file, **server.account))
            process.wait_for_log("process up")
            self.push(undo.pop_all())

    def point_at(self, server: Postgres) -> None:
        """Sends all later transactions there. The connections of clients stay open."""
        self._configure(server)
        self._admin("RELOAD; WAIT_CLOSE;")

    def clients(self) -> set[str]:
        """Gives the port of each client's connection."""
        return {row[row.index("127.0.0.1") + 1] for row in self._admin("SHOW CLIENTS")
                if self._database in row}

    def _admin(self, text: str) -> list[list[str]]:
        return self._first.sql(
            text, f"postgresql://postgres:{self._first.password}@127.0.0.1:{self.port}/pgbouncer")

    def _configure(self, server: Postgres) -> None:
        users = self._file.with_suffix(".users")
        users.write_text(f'"postgres" "{server.password}"\n')
        self._file.write_text(f"""\
[databases]
{self._database} = host=127.0.0.1 port={server.port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {self.port}
unix_socket_dir =
pool_mode = transaction
auth_type = md5
auth_file = {users}
admin_users = postgres
server_login_retry = 1
""")
        for path in (users, self._file):
            path.chmod(0o644)  # the folder is private
