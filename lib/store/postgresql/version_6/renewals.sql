-- Schema version 6. The files of this folder run as one transaction, and nodes also work without it.
-- This one renews a large set of leases that has not changed without looking each one up. The rules
-- are in ../version_3/renewals.sql.
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;

-- Of nodes that start together, the first migrates. The others fail, and then find it done.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- Only these fences can have got the key, and epochs only grow, so two sums compare them all.
CREATE FUNCTION shardbus.all_have_key(p_fences shardbus.fence[], p_owner bigint, p_key bigint)
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE v_types int[]; v_epochs numeric;
BEGIN
  SELECT array_agg(DISTINCT type), sum(epoch) INTO v_types, v_epochs FROM unnest(p_fences);
  RETURN (SELECT count(*) = cardinality(p_fences) AND sum(epoch) = v_epochs FROM shardbus.leases
          WHERE type = ANY (v_types) AND expires_ms = p_key AND p_owner IN (0, owner))
         AND shardbus.expiry(p_key) > shardbus.now_ms();
END $$;

CREATE OR REPLACE FUNCTION shardbus.extend(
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
  IF NOT v_lapsed AND cardinality(p_fences) >= 512 THEN
    IF shardbus.all_have_key(p_fences, p_owner, v_key) THEN
      RETURN decode(repeat('00', cardinality(p_fences)), 'hex');
    END IF;
  END IF;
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

-- It reads the tables with its caller's rights, and everyone who renews leases now needs it.
GRANT EXECUTE ON FUNCTION shardbus.all_have_key TO PUBLIC;

INSERT INTO shardbus.migrations VALUES (6);
