-- Schema version 1: the tables, which lib/docs/database/stores.md describes. The files of this
-- folder run as one transaction, and a change to any of them needs a new schema version.

SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;
-- Of nodes that start together, the first creates the schema. The others fail, and then find it.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- IF NOT EXISTS would need the right to create schemas even where an administrator made this one.
DO $$ BEGIN
  IF NOT EXISTS (SELECT FROM pg_namespace WHERE nspname = 'shardbus') THEN
    CREATE SCHEMA shardbus;
  END IF;
END $$;

CREATE TABLE shardbus.meta (version bigint NOT NULL, identity text PRIMARY KEY);
INSERT INTO shardbus.meta VALUES (1, replace(gen_random_uuid()::text, '-', ''));

CREATE TABLE shardbus.types (
  type int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, cluster bytea NOT NULL, name bytea NOT NULL,
  layout bytea NOT NULL DEFAULT '',
  UNIQUE (cluster, name));

-- The second key makes a change of epoch or owner, but not of expiry, conflict with FOR KEY SHARE.
CREATE TABLE shardbus.leases (
  type int, shard bigint, epoch bigint NOT NULL DEFAULT 0, expires_ms bigint NOT NULL DEFAULT 0,
  owner bigint NOT NULL DEFAULT 0, incarnation bigint NOT NULL DEFAULT 0,
  pinned boolean NOT NULL DEFAULT false, owner_name bytea NOT NULL DEFAULT '',
  PRIMARY KEY (type, shard), UNIQUE (type, shard, epoch, owner)) WITH (fillfactor = 40);

CREATE TABLE shardbus.writers (
  writer bigint, number bigint NOT NULL, time_ms bigint NOT NULL, cluster bytea,
  outcomes bytea NOT NULL,
  PRIMARY KEY (writer, cluster)) WITH (fillfactor = 20);

-- Free space lets an update stay in its page and leave the index alone.
CREATE TABLE shardbus.entities (
  type int, id bytea, revision bigint NOT NULL, epoch bigint NOT NULL,
  state_revision bigint NOT NULL, version bigint NOT NULL, checksum bigint, state bytea,
  PRIMARY KEY (type, id)) WITH (fillfactor = 60);

CREATE TABLE shardbus.events (
  type int, id bytea, revision bigint, epoch bigint NOT NULL, time_ms bigint NOT NULL,
  version bigint NOT NULL, checksum bigint, data bytea NOT NULL,
  PRIMARY KEY (type, id, revision));

CREATE TABLE shardbus.operations (
  type int, id bytea, operation bytea, expires_ms bigint NOT NULL, fingerprint bigint NOT NULL,
  code int NOT NULL, reply bytea NOT NULL,
  PRIMARY KEY (type, id, operation));
CREATE INDEX operations_by_expiry ON shardbus.operations (expires_ms);

-- It is often empty, and truncating it would block commits.
CREATE TABLE shardbus.outbox (
  type int, id bytea, sequence bigint, shard bigint NOT NULL, created_ms bigint NOT NULL,
  layout bytea NOT NULL, to_type bytea NOT NULL, to_id bytea NOT NULL, method bytea NOT NULL,
  headers bytea NOT NULL, payload bytea NOT NULL,
  PRIMARY KEY (type, id, sequence)) WITH (vacuum_truncate = false);

CREATE TABLE shardbus.reminders (
  type int, id bytea, name bytea, shard bigint NOT NULL, due_ms bigint NOT NULL,
  period_ms bigint NOT NULL, layout bytea NOT NULL, method bytea NOT NULL, payload bytea NOT NULL,
  PRIMARY KEY (type, id, name));
-- The expression leaves every query one usable index, whatever the statistics say.
CREATE INDEX reminders_by_time ON shardbus.reminders ((type + 0), due_ms);

CREATE TABLE shardbus.dead_letters (
  type int NOT NULL, id bytea NOT NULL, time_ms bigint NOT NULL, code int NOT NULL,
  error bytea NOT NULL, sequence bigint NOT NULL, created_ms bigint NOT NULL,
  to_type bytea NOT NULL, to_id bytea NOT NULL, method bytea NOT NULL, headers bytea NOT NULL,
  payload bytea NOT NULL, number bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY);

CREATE TABLE shardbus.remembered (type int, shard bigint, id bytea, PRIMARY KEY (type, shard, id));

-- The default compression is too slow for the commit path.
DO $$
DECLARE target text[];
BEGIN
  FOREACH target SLICE 1 IN ARRAY '{{entities,state}, {events,data}, {operations,reply},
                                    {outbox,payload}, {reminders,payload}}'::text[] LOOP
    BEGIN
      EXECUTE format('ALTER TABLE shardbus.%I ALTER %I SET COMPRESSION lz4', VARIADIC target);
    EXCEPTION WHEN feature_not_supported OR syntax_error THEN
      EXECUTE format('ALTER TABLE shardbus.%I ALTER %I SET STORAGE EXTERNAL', VARIADIC target);
    END;
  END LOOP;
END $$;
