-- Leases that are renewed together share a row of `renewals`, so that an idle node writes one row
-- however many shards it has. The key is a hash of their fences. A lease that a later renewal leaves
-- out therefore stays with the old row, and expires.
--
-- While a backup holds its snapshot, every old version of a row stays in the index. The newest is
-- usually the last, so rows that change often are searched backwards, with BETWEEN and DESC.

-- The time at which a lease ends, given its expires_ms.
CREATE FUNCTION shardbus.expiry(p_expires bigint) RETURNS bigint LANGUAGE plpgsql STABLE
SET enable_seqscan = off SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  IF p_expires >= 0 THEN RETURN p_expires; END IF;
  RETURN coalesce((SELECT expires_ms FROM shardbus.renewals
                   WHERE renewal BETWEEN p_expires AND p_expires ORDER BY renewal DESC LIMIT 1), 1);
END $$;

-- For taking a lease away. The lock excludes a renewal that read the clock earlier.
CREATE FUNCTION shardbus.has_ended(p_expires bigint, p_now bigint) RETURNS boolean
LANGUAGE plpgsql AS $$
BEGIN
  IF p_expires >= 0 THEN RETURN p_expires <= p_now; END IF;
  PERFORM FROM shardbus.renewals WHERE renewal = p_expires AND expires_ms <= p_now
  FOR SHARE SKIP LOCKED;
  RETURN FOUND OR NOT EXISTS (SELECT FROM shardbus.renewals WHERE renewal = p_expires);
END $$;

-- An owner of 0 is not compared. The first fence's expiry usually stands for all.
CREATE FUNCTION shardbus.check_fences(p_fences shardbus.fence[], p_owner bigint) RETURNS bytea
LANGUAGE plpgsql AS $$
DECLARE v_now bigint := shardbus.now_ms(); v_first shardbus.fence := p_fences[1];
BEGIN
  RETURN (SELECT string_agg(coalesce((
    SELECT bytea E'\\x00' FROM shardbus.leases l
    WHERE (l.type, l.shard, l.epoch) = (f.type, f.shard, f.epoch) AND p_owner IN (0, l.owner)
      AND (l.expires_ms > v_now OR l.expires_ms = (
             SELECT expires_ms FROM shardbus.leases
             WHERE (type, shard) = (v_first.type, v_first.shard)
               AND shardbus.expiry(expires_ms) > v_now)
           OR shardbus.expiry(l.expires_ms) > v_now)),
    E'\\x01'), '') FROM unnest(p_fences) f);
END $$;

CREATE FUNCTION shardbus.extend(
  p_fences shardbus.fence[], p_owner bigint, p_now bigint, p_until bigint) RETURNS bytea
LANGUAGE plpgsql AS $$
DECLARE
  v_key bigint := -1 - ('x' || md5(array_send(p_fences) || int8send(p_owner)))::bit(62)::bigint;
  v_lapsed boolean := false; v_rows tid[];
BEGIN
  LOOP
    UPDATE shardbus.renewals SET expires_ms = greatest(expires_ms, p_until)
    WHERE renewal = v_key AND expires_ms > p_now;
    EXIT WHEN FOUND;
    INSERT INTO shardbus.renewals AS r VALUES (v_key, p_until)
    ON CONFLICT (renewal) DO UPDATE SET expires_ms = p_until WHERE r.expires_ms <= p_now;
    v_lapsed := FOUND;  -- leases that still have the key must not come back to life
    EXIT WHEN FOUND;
  END LOOP;
  SELECT array_agg(l.ctid) INTO v_rows
  FROM (SELECT * FROM unnest(p_fences) ORDER BY type, shard) f, LATERAL (
    SELECT ctid FROM shardbus.leases
    WHERE (type, shard, epoch) = (f.type, f.shard, f.epoch) AND p_owner IN (0, owner)
      AND (expires_ms <> v_key OR v_lapsed)
    FOR NO KEY UPDATE) l;
  UPDATE shardbus.leases SET expires_ms = CASE expires_ms WHEN v_key THEN 1 ELSE v_key END
  WHERE ctid = ANY (v_rows) AND int8range(p_now, p_until, '(]') @> shardbus.expiry(expires_ms);
  RETURN shardbus.check_fences(p_fences, p_owner);
END $$;

-- The row of `writers` lets the node find out later whether a server has this renewal.
CREATE PROCEDURE shardbus.renew(
  p_wait_ms bigint, p_duration bigint, p_fences shardbus.fence[], p_owner bigint, p_cluster bytea,
  p_writer bigint, p_number bigint, INOUT o_now bigint, INOUT o_outcomes bytea)
LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  LOCK TABLE shardbus.leases IN ROW SHARE MODE;  -- waits for a move's cut-over
  IF p_writer IS NOT NULL THEN
    PERFORM shardbus.record_commit(p_cluster, p_writer, p_number, shardbus.now_ms(), '');
  END IF;
  o_now := shardbus.now_ms();
  IF p_fences IS NOT NULL THEN
    o_outcomes := shardbus.extend(p_fences, p_owner, o_now, o_now + p_duration);
  END IF;
  COMMIT;
END $$;

CREATE FUNCTION shardbus.release(p_outcomes bytea, p_fences shardbus.fence[]) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE v_rows tid[];
BEGIN
  SELECT array_agg(l.ctid) INTO v_rows
  FROM (SELECT * FROM unnest(p_fences) WHERE get_byte(p_outcomes, part::int) = 0
        ORDER BY type, shard) f,
       LATERAL (SELECT ctid FROM shardbus.leases
                WHERE (type, shard, epoch) = (f.type, f.shard, f.epoch) FOR NO KEY UPDATE) l;
  UPDATE shardbus.leases SET expires_ms = 0 WHERE ctid = ANY (v_rows);
END $$;

-- Gives the number of leases that it shortened, or NULL if the cluster has no data.
CREATE PROCEDURE shardbus.clear_leases(
  p_wait_ms bigint, p_cluster bytea, p_within bigint, INOUT o_cleared bigint)
LANGUAGE plpgsql AS $$
DECLARE v_types int[]; v_until bigint; v_keys bigint[];
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  SELECT array_agg(type) INTO v_types FROM shardbus.types WHERE cluster = p_cluster;
  IF v_types IS NULL THEN RETURN; END IF;
  LOCK TABLE shardbus.leases IN EXCLUSIVE MODE;
  v_until := shardbus.now_ms() + p_within;
  SELECT count(*), array_agg(DISTINCT expires_ms) INTO o_cleared, v_keys FROM shardbus.leases
  WHERE type = ANY (v_types) AND shardbus.expiry(expires_ms) > v_until;
  UPDATE shardbus.renewals SET expires_ms = v_until WHERE renewal = ANY (v_keys);
  UPDATE shardbus.leases SET expires_ms = v_until WHERE type = ANY (v_types) AND expires_ms > v_until;
  UPDATE shardbus.away SET quiet_ms = v_until WHERE type = ANY (v_types) AND quiet_ms > v_until;
  COMMIT;
END $$;

CREATE OR REPLACE FUNCTION shardbus.remove_expired(p_now bigint, p_rows bigint, p_writer_retention bigint)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE v_removed bigint;
BEGIN
  DELETE FROM shardbus.renewals WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM shardbus.renewals WHERE expires_ms < p_now - 60000
    LIMIT p_rows FOR UPDATE SKIP LOCKED));
  DELETE FROM shardbus.writers WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM shardbus.writers WHERE time_ms < p_now - p_writer_retention
    LIMIT p_rows FOR UPDATE SKIP LOCKED));
  DELETE FROM shardbus.operations WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM shardbus.operations WHERE expires_ms < p_now
    ORDER BY expires_ms LIMIT p_rows FOR UPDATE SKIP LOCKED));
  GET DIAGNOSTICS v_removed = ROW_COUNT;
  RETURN v_removed;
END $$;
