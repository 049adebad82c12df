-- Schema version 1. lib/docs/database/stores.md describes the tables.
-- Tables with large values have a rowid: a search WITHOUT ROWID reads whole rows to compare keys.

CREATE TABLE meta (version INTEGER NOT NULL, identity TEXT NOT NULL);
INSERT INTO meta VALUES (1, lower(hex(randomblob(16))));

CREATE TABLE types (
  type INTEGER PRIMARY KEY, cluster TEXT NOT NULL, name TEXT NOT NULL, layout BLOB NOT NULL,
  UNIQUE (cluster, name));

CREATE TABLE leases (
  type INTEGER, shard INTEGER, epoch INTEGER NOT NULL, owner INTEGER NOT NULL,
  owner_name BLOB NOT NULL, incarnation INTEGER NOT NULL, pinned INTEGER NOT NULL,
  held INTEGER NOT NULL,
  PRIMARY KEY (type, shard)) WITHOUT ROWID;

CREATE TABLE writers (
  cluster BLOB, writer INTEGER, number INTEGER NOT NULL, time_ms INTEGER NOT NULL,
  outcomes BLOB NOT NULL,
  PRIMARY KEY (cluster, writer));

CREATE TABLE entities (
  entity INTEGER PRIMARY KEY, type INTEGER NOT NULL, id BLOB NOT NULL, revision INTEGER NOT NULL,
  epoch INTEGER NOT NULL,
  UNIQUE (type, id));

-- Apart from entities, so that an event does not rewrite a large snapshot.
CREATE TABLE states (
  entity INTEGER PRIMARY KEY, state_revision INTEGER NOT NULL, version INTEGER NOT NULL,
  checksum INTEGER, state BLOB);

CREATE TABLE events (
  type INTEGER, id BLOB, revision INTEGER, epoch INTEGER NOT NULL, time_ms INTEGER NOT NULL,
  version INTEGER NOT NULL, checksum INTEGER, data BLOB NOT NULL,
  PRIMARY KEY (type, id, revision));

CREATE TABLE operations (
  type INTEGER, id BLOB, operation BLOB, expires_ms INTEGER NOT NULL, fingerprint INTEGER NOT NULL,
  code INTEGER NOT NULL, reply BLOB NOT NULL,
  PRIMARY KEY (type, id, operation));
CREATE INDEX operations_by_expiry ON operations (expires_ms);

CREATE TABLE outbox (
  type INTEGER, id BLOB, sequence INTEGER, shard INTEGER NOT NULL, layout BLOB NOT NULL,
  created_ms INTEGER NOT NULL, to_type BLOB NOT NULL, to_id BLOB NOT NULL, method BLOB NOT NULL,
  headers BLOB NOT NULL, payload BLOB NOT NULL,
  PRIMARY KEY (type, id, sequence));

CREATE TABLE reminders (
  type INTEGER, id BLOB, name BLOB, shard INTEGER NOT NULL, layout BLOB NOT NULL,
  due_ms INTEGER NOT NULL, period_ms INTEGER NOT NULL, method BLOB NOT NULL, payload BLOB NOT NULL,
  PRIMARY KEY (type, id, name));
CREATE INDEX reminders_by_time ON reminders (type, due_ms);

CREATE TABLE dead_letters (
  number INTEGER PRIMARY KEY AUTOINCREMENT, type INTEGER NOT NULL, id BLOB NOT NULL,
  time_ms INTEGER NOT NULL, code INTEGER NOT NULL, error BLOB NOT NULL, sequence INTEGER NOT NULL,
  created_ms INTEGER NOT NULL, to_type BLOB NOT NULL, to_id BLOB NOT NULL, method BLOB NOT NULL,
  headers BLOB NOT NULL, payload BLOB NOT NULL);

CREATE TABLE remembered (
  type INTEGER, shard INTEGER, id BLOB,
  PRIMARY KEY (type, shard, id)) WITHOUT ROWID;
