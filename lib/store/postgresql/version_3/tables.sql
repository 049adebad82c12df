-- Schema version 3. The files of this folder run as one transaction on version 2, while nodes may
-- be using it. So they block none of its tables, and all its routines keep working.
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;

-- Of nodes that start together, the first migrates. The others fail, and then find it done.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- One row. `timeline` is that of the last acquisition, and every new epoch exceeds `epoch_floor`.
CREATE TABLE shardbus.history (
  accepted_s bigint PRIMARY KEY, timeline bigint NOT NULL, epoch_floor bigint NOT NULL);

-- The last epoch granted for each shard, which reveals a lease row that was deleted or set back.
CREATE TABLE shardbus.epochs (
  type int, shard bigint, epoch bigint NOT NULL, PRIMARY KEY (type, shard)) WITH (fillfactor = 50);
INSERT INTO shardbus.epochs SELECT type, shard, epoch FROM shardbus.leases;

-- The expiry of leases that are renewed together. Each has the negative key in its own expires_ms.
CREATE TABLE shardbus.renewals (renewal bigint PRIMARY KEY, expires_ms bigint NOT NULL)
  WITH (fillfactor = 50, vacuum_truncate = false);

INSERT INTO shardbus.migrations VALUES (3);

-- Users who were granted rights on the older tables need them on these too.
DO $$
DECLARE v_grant record;
BEGIN
  FOR v_grant IN SELECT grantee, privilege_type FROM pg_class, aclexplode(relacl)
                 WHERE oid = 'shardbus.entities'::regclass LOOP
    EXECUTE format('GRANT %s ON shardbus.history, shardbus.epochs, shardbus.renewals TO %s',
                   v_grant.privilege_type,
                   coalesce(nullif(v_grant.grantee, 0)::regrole::text, 'PUBLIC'));
  END LOOP;
END $$;
