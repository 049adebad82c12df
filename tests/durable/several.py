"""A cluster's databases, and the shardbusctl commands that move shards between them."""

import json
import subprocess

import msgpack
from daemons import BIN, ctl, environment

TABLES = ("entities", "events", "operations", "outbox", "reminders", "remembered", "partitions")


def without_password(database):
    return database.url.replace(f":{database.server.password}@", "@")


class Several:
    def __init__(self, first, second):
        self.first = first
        self.second = second

    def try_store(self, *arguments):
        done = ctl("--json", "store", *arguments, "--store", self.first.url)
        for database in (self.first, self.second):
            assert database.server.password not in done.stdout + done.stderr
        return done

    def store(self, *arguments):
        done = self.try_store(*arguments)
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout)

    def refusal(self, *arguments):
        done = self.try_store(*arguments)
        assert done.returncode in (1, 2), done
        return done.stderr

    def add(self):
        self.store("add", "second", without_password(self.second))

    def placement(self, type_name):
        return {row["database"]: row["shards"] for row in self.store("databases")["placement"]
                if row["type"] == type_name}

    def begin_move(self, *arguments, until):
        """Gives the running command, once it has reported this stage."""
        process = subprocess.Popen(
            [BIN / "shardbusctl", "store", "move", *arguments, "--store", self.first.url],
            stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, env=environment())
        lines = []
        while not lines or until not in lines[-1]:
            lines.append(process.stderr.readline())
            assert lines[-1], "".join(lines)
        return process

    def kill_move(self, *arguments, at):
        with self.begin_move(*arguments, until=at) as process:
            process.kill()


def sql(database, text):
    return database.server.sql(text, database.url)


def contents(database):
    """A digest and the number of rows of each table, without the database's own type numbers."""
    queries = (f"SELECT md5(string_agg(j, '' ORDER BY j)), count(*) FROM (SELECT "
               f"(to_jsonb(t) - 'type')::text j FROM shardbus.{table} t) r;" for table in TABLES)
    return {table: (digest, int(count))
            for table, (digest, count) in zip(TABLES, sql(database, "".join(queries)))}


def stored_states(database):
    rows = sql(database, "SELECT encode(id, 'escape'), encode(state, 'hex') FROM shardbus.entities "
                         "JOIN shardbus.types USING (type) WHERE name <> '$releases'")
    return {name: msgpack.unpackb(bytes.fromhex(state)) for name, state in rows}
