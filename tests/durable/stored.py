"""A PostgreSQL database, read with SQL so that no check relies on shardbus's own code."""

import collections

import msgpack
import shardbus

Event = collections.namedtuple("Event", "id revision epoch value")
Lease = collections.namedtuple("Lease", "owner epoch expiry valid")
BUILTIN_SHARDS = 256

# Numbers events and lease grants from one sequence. Apart from that, it adds no synchronisation.
WRITE_ORDER = """
CREATE SEQUENCE public.write_order;
ALTER TABLE shardbus.events ADD position bigint DEFAULT nextval('public.write_order');
CREATE TABLE public.grants (type int, shard bigint, epoch bigint,
                            position bigint DEFAULT nextval('public.write_order'));
CREATE FUNCTION public.note_grant() RETURNS trigger LANGUAGE plpgsql AS
  'BEGIN INSERT INTO public.grants VALUES (NEW.type, NEW.shard, NEW.epoch); RETURN NULL; END';
CREATE TRIGGER note_grant AFTER UPDATE ON shardbus.leases FOR EACH ROW
  WHEN (NEW.epoch <> OLD.epoch) EXECUTE FUNCTION public.note_grant();
"""


class Database:
    def __init__(self, server):
        self.server = server
        self.url = server.new_database()
        self._name = self.url.rpartition("/")[2]

    def url_with(self, port=None, password=None):
        return (f"postgresql://postgres:{password or self.server.password}"
                f"@127.0.0.1:{port or self.server.port}/{self._name}")

    def _sql(self, text):
        return self.server.sql(text, self.url)

    def _select(self, columns, table, type_name, rest=""):
        return self._sql(f"SELECT {columns} FROM {table} JOIN shardbus.types USING (type) "
                         f"WHERE name = '{type_name}' {rest}")

    def clear(self):
        self.server.drop_schema(self.url)
        self._sql("DROP SCHEMA IF EXISTS public CASCADE; CREATE SCHEMA public")

    def count(self, table):
        """Leaves out the rows in which the nodes keep their list of releases."""
        own = " WHERE type NOT IN (SELECT type FROM shardbus.types WHERE name = '$releases')"
        condition = own if table in ("entities", "states", "leases") else ""
        return int(self._sql(f"SELECT count(*) FROM shardbus.{table}{condition}")[0][0])

    def events(self, type_name):
        rows = self._select("encode(id, 'escape'), revision, epoch, encode(data, 'hex')",
                            "shardbus.events", type_name, "ORDER BY id, revision")
        return [Event(name, int(revision), int(epoch), msgpack.unpackb(bytes.fromhex(data)))
                for name, revision, epoch, data in rows]

    def lease(self, type_name, name):
        """Of the shard of a built-in entity."""
        [[owner, epoch, expiry, valid]] = self._select(
            "encode(owner_name, 'escape'), epoch, shardbus.expiry(expires_ms), "
            "shardbus.expiry(expires_ms) > extract(epoch FROM now()) * 1000",
            "shardbus.leases", type_name,
            f"AND shard = {shardbus.shard_of(name.encode(), BUILTIN_SHARDS)}")
        return Lease(owner, int(epoch), int(expiry), valid == "t")

    def highest_epoch(self):
        return int(self._sql("SELECT max(epoch) FROM shardbus.leases")[0][0])

    def connections(self):
        """Counts the server's processes for clients of this database."""
        return int(self.server.sql(
            "SELECT count(*) FROM pg_stat_activity "
            f"WHERE datname = '{self._name}' AND backend_type = 'client backend'")[0][0])

    def expire_leases(self, owner):
        """Stands for the passing of the lease time."""
        self._sql(f"UPDATE shardbus.leases SET expires_ms = 1 WHERE owner_name = '{owner}'")

    def shift_schema_version(self, by):
        self._sql(f"UPDATE shardbus.meta SET version = version + {by}")

    def set_read_only(self, on):
        """Turning it off leaves the read-only sessions open: the node has to replace them."""
        self.server.sql(f"ALTER DATABASE {self._name} SET default_transaction_read_only = {on}")
        if on:
            self.server.sql("SELECT pg_terminate_backend(pid, 30000) FROM pg_stat_activity "
                            f"WHERE datname = '{self._name}'")

    def record_write_order(self):
        self._sql(WRITE_ORDER)

    def check_epochs(self, type_name, shards=BUILTIN_SHARDS):
        """Since record_write_order(), no event followed a grant or an event of a higher epoch."""
        grants = self._select("position, shard, epoch", "public.grants", type_name)
        events = self._select("position, encode(id, 'hex'), epoch", "shardbus.events", type_name)
        writes = [(position, shardbus.shard_of(bytes.fromhex(name), shards), epoch)
                  for position, name, epoch in events]
        assert grants and len({row[1:] for row in writes}) > len({row[1] for row in writes}), \
            "no shard was written under two epochs"
        highest = collections.Counter()
        for position, shard, epoch in sorted(tuple(map(int, row)) for row in grants + writes):
            assert epoch >= highest[shard], f"stale write {position} to shard {shard}"
            highest[shard] = epoch
