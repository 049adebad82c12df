-- Lets a node notice that it is talking to another server, or to restored data. See history.hpp.

CREATE FUNCTION shardbus.wal_timeline() RETURNS bigint LANGUAGE sql AS $$
  SELECT CASE WHEN pg_is_in_recovery() THEN 0
         ELSE ('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint END $$;

-- A service that hides its write-ahead log is checked by its missing commits alone.
DO $$
BEGIN
  PERFORM shardbus.wal_timeline();
EXCEPTION WHEN OTHERS THEN
  CREATE OR REPLACE FUNCTION shardbus.wal_timeline() RETURNS bigint LANGUAGE sql
  AS 'SELECT 1::bigint';
END $$;

INSERT INTO shardbus.history VALUES (0, shardbus.wal_timeline(), 0);

-- An operator's acceptance outranks every promotion before it.
CREATE FUNCTION shardbus.timeline() RETURNS bigint LANGUAGE sql AS $$
  SELECT (max(accepted_s) << 20) + shardbus.wal_timeline() FROM shardbus.history $$;

-- Changes with everything that can lose commits: another server, a restart, a promotion, or a
-- reloaded database or schema. Every call of a node checks it, so it reads no table.
CREATE FUNCTION shardbus.server_run() RETURNS bigint LANGUAGE sql AS $$
  SELECT 1 | hashtextextended(
    pg_relation_filepath('shardbus.history'),
    timestamp_hash_extended(pg_postmaster_start_time() AT TIME ZONE INTERVAL '0',
                            shardbus.wal_timeline())) $$;

-- Gives 0. It is STABLE so that a query runs it once, and even if there are no rows.
CREATE FUNCTION shardbus.require_run(p_run bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF shardbus.server_run() IS DISTINCT FROM p_run THEN
    RAISE USING ERRCODE = 'SB003', MESSAGE = 'the server has restarted or was replaced';
  END IF;
  RETURN 0;
END $$;

-- Grants that a failover has lost are unknown, but they were fewer than the milliseconds gone by.
CREATE FUNCTION shardbus.epoch_floor() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE v_timeline bigint := shardbus.timeline();
BEGIN
  UPDATE shardbus.history
  SET timeline = v_timeline, epoch_floor = greatest(epoch_floor, shardbus.now_ms())
  WHERE timeline <> v_timeline;
  RETURN (SELECT max(epoch_floor) FROM shardbus.history);
END $$;

CREATE PROCEDURE shardbus.accept_history(p_wait_ms bigint) LANGUAGE plpgsql AS $$
DECLARE v_old shardbus.history;
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  SELECT * INTO v_old FROM shardbus.history;
  TRUNCATE shardbus.history;  -- gives the table a new file, which changes server_run()
  INSERT INTO shardbus.history VALUES (
    greatest(v_old.accepted_s + 1, shardbus.now_ms() / 1000), 0, coalesce(v_old.epoch_floor, 0));
  COMMIT;
END $$;

CREATE OR REPLACE PROCEDURE shardbus.begin_write(p_wait_ms bigint) LANGUAGE plpgsql AS $$
DECLARE unused text;
BEGIN
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  END IF;
  IF current_setting('synchronous_commit') IN ('off', 'local') THEN
    SET LOCAL synchronous_commit = on;
  END IF;
  IF current_setting('client_min_messages') = 'error' THEN
    SET LOCAL client_min_messages = warning;  -- an unreplicated commit only warns
  END IF;
  unused := set_config('lock_timeout', p_wait_ms::text, true);
END $$;

-- A repeat may change no row. Locking one makes it wait for the synchronous standby all the same.
CREATE OR REPLACE PROCEDURE shardbus.remember(
  p_wait_ms bigint, p_changes shardbus.remember_change[]) LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  LOCK TABLE shardbus.leases IN ROW SHARE MODE;
  PERFORM shardbus.refuse_away(type, shard)
  FROM (SELECT DISTINCT type, shard FROM unnest(p_changes)) shards;
  PERFORM shardbus.write_remembered(p_changes);
  PERFORM FROM shardbus.history FOR KEY SHARE;
  COMMIT;
END $$;
