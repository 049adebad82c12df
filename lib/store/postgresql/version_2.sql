-- Schema version 2. The files listed as VERSION_2 run as one transaction on version 1, while nodes
-- may be using it. So they lock none of its tables, and its routines keep their signatures.

SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;
-- Of nodes that start together, the first migrates. The others fail, and then find it done.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- Not in meta.version: nodes stop when that exceeds the version they know.
CREATE TABLE shardbus.migrations (version bigint PRIMARY KEY);
INSERT INTO shardbus.migrations VALUES (2);

CREATE TABLE shardbus.restores (cluster bytea PRIMARY KEY);

CREATE TABLE shardbus.partitions (
  type int, layout bytea, root bigint, version bigint NOT NULL, map bytea NOT NULL,
  PRIMARY KEY (type, layout, root));

-- For several databases. Only the first has a directory.
CREATE TABLE shardbus.directory (
  cluster bytea PRIMARY KEY, version bigint NOT NULL, content bytea NOT NULL);
-- Families that this database must not serve: `database` has them, or had them more recently.
CREATE TABLE shardbus.away (
  type int, root bigint, database bigint NOT NULL, ticket bigint NOT NULL,
  arriving boolean NOT NULL, kept boolean NOT NULL, quiet_ms bigint NOT NULL,
  PRIMARY KEY (type, root));
-- Epochs that moves between databases gave to one uninterrupted lease.
CREATE TABLE shardbus.carried (
  type int, shard bigint, first_epoch bigint NOT NULL, last_epoch bigint NOT NULL,
  PRIMARY KEY (type, shard));

-- Users who were granted rights on the tables of version 1 need them on these too.
DO $$
DECLARE v_grant record;
BEGIN
  FOR v_grant IN SELECT grantee, privilege_type FROM pg_class, aclexplode(relacl)
                 WHERE oid = 'shardbus.entities'::regclass LOOP
    EXECUTE format('GRANT %s ON shardbus.migrations, shardbus.restores, shardbus.partitions, '
                   'shardbus.directory, shardbus.away, shardbus.carried TO %s',
                   v_grant.privilege_type,
                   coalesce(nullif(v_grant.grantee, 0)::regrole::text, 'PUBLIC'));
  END LOOP;
END $$;

