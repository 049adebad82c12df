-- Locks on a lease row:
--   commit             FOR KEY SHARE       blocks only an acquisition
--   renewal, release   FOR NO KEY UPDATE   in the order of (type, shard)
--   acquisition        FOR UPDATE          waits for a lease only while it holds no lock
-- So a slow commit delays no renewal, not even through an acquisition, and there is no deadlock.
--
-- Outcomes are one byte for each fence: 0 committed, 1 stale, 2 conflict.

CREATE TYPE shardbus.fence AS (part bigint, type bigint, shard bigint, epoch bigint);
CREATE TYPE shardbus.request AS (
  type bigint, shard bigint, displace bigint, pinned bigint, layout bytea);

-- Takes no lock and writes nothing: a read only needs the lease to be valid at some moment of this.
CREATE FUNCTION shardbus.check_fences(p_fences shardbus.fence[]) RETURNS bytea
LANGUAGE plpgsql AS $$
DECLARE v_now bigint := shardbus.now_ms();
BEGIN
  RETURN (SELECT string_agg(coalesce((
      SELECT bytea E'\\x00' FROM shardbus.leases l
      WHERE (l.type, l.shard, l.epoch) = (f.type, f.shard, f.epoch) AND l.expires_ms > v_now),
    E'\\x01'), '') FROM unnest(p_fences) f);
END $$;

-- Extends the valid leases until a time, or ends them if that is 0.
CREATE FUNCTION shardbus.set_expiry(p_fences shardbus.fence[], p_now bigint, p_until bigint)
RETURNS bytea LANGUAGE plpgsql AS $$
DECLARE v_rows tid[]; v_outcomes bytea;
BEGIN
  SELECT array_agg(l.ctid),
         string_agg(CASE WHEN l.ctid IS NULL THEN bytea E'\\x01' ELSE E'\\x00' END, ''
                    ORDER BY part)
  INTO v_rows, v_outcomes
  FROM (SELECT * FROM unnest(p_fences) ORDER BY type, shard) f LEFT JOIN LATERAL (
    SELECT ctid FROM shardbus.leases
    WHERE (type, shard, epoch) = (f.type, f.shard, f.epoch) AND expires_ms > p_now
    FOR NO KEY UPDATE) l ON true;
  UPDATE shardbus.leases
  SET expires_ms = CASE p_until WHEN 0 THEN 0 ELSE greatest(expires_ms, p_until) END
  WHERE ctid = ANY (v_rows);
  RETURN v_outcomes;
END $$;

CREATE PROCEDURE shardbus.renew(p_wait_ms bigint, p_duration bigint, p_fences shardbus.fence[],
                                INOUT o_now bigint, INOUT o_outcomes bytea) LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  o_now := shardbus.now_ms();
  o_outcomes := shardbus.set_expiry(p_fences, o_now, o_now + p_duration);
  COMMIT;
END $$;

-- Changes the layout unless the type has a valid lease. Returns a shard to wait for, or NULL.
CREATE FUNCTION shardbus.try_layout(p_type bigint, p_layout bytea, p_now bigint) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE v_busy bigint;
BEGIN
  IF EXISTS (SELECT FROM shardbus.leases WHERE type = p_type AND expires_ms > p_now) THEN
    RETURN NULL;
  END IF;
  PERFORM shardbus.announce(count(*) * 256) FROM shardbus.leases WHERE type = p_type;
  -- A commit under any old shard may still be writing an entity of any new one.
  SELECT shard INTO v_busy FROM shardbus.leases l WHERE type = p_type AND (
    SELECT true FROM shardbus.leases WHERE (type, shard) = (l.type, l.shard) AND expires_ms <= p_now
    FOR UPDATE SKIP LOCKED) IS NULL;
  IF v_busy IS NULL THEN
    UPDATE shardbus.leases SET owner = 0, expires_ms = 0 WHERE type = p_type AND owner <> 0;
    UPDATE shardbus.types SET layout = p_layout WHERE type = p_type;
  END IF;
  RETURN v_busy;
END $$;

-- Gives either the granted epochs (eight bytes each, 0 if refused) or a lease to wait for.
CREATE FUNCTION shardbus.try_acquire(
  p_owner bigint, p_name bytea, p_incarnation bigint, p_duration bigint,
  p_requests shardbus.request[], OUT o_now bigint, OUT o_epochs bytea, INOUT o_busy bigint[])
LANGUAGE plpgsql AS $$
DECLARE v_type record; v_layout bytea; v_rows tid[];
BEGIN
  PERFORM FROM shardbus.leases WHERE (type, shard) = (o_busy[1], o_busy[2]) FOR UPDATE;
  FOR v_type IN SELECT DISTINCT ON (type) type, layout FROM unnest(p_requests) WITH ORDINALITY
                ORDER BY type, ordinality LOOP
    SELECT layout INTO v_layout FROM shardbus.types WHERE type = v_type.type FOR UPDATE;
    CONTINUE WHEN v_layout = v_type.layout;
    o_busy := ARRAY[v_type.type,
                    shardbus.try_layout(v_type.type, v_type.layout, shardbus.now_ms())];
    IF o_busy[2] IS NOT NULL THEN RETURN; END IF;
  END LOOP;

  INSERT INTO shardbus.leases (type, shard) SELECT DISTINCT type, shard FROM unnest(p_requests) r
  WHERE (SELECT true FROM shardbus.leases WHERE (type, shard) = (r.type, r.shard)) IS NULL
  ORDER BY type, shard;

  o_now := shardbus.now_ms();
  SELECT array_agg(locked.ctid ORDER BY ordinality),
         string_agg(int8send(coalesce(free.epoch + 1, 0)), '' ORDER BY ordinality),
         min(ARRAY[r.type, r.shard]) FILTER (WHERE free.epoch IS NOT NULL AND locked.ctid IS NULL)
  INTO v_rows, o_epochs, o_busy
  FROM unnest(p_requests) WITH ORDINALITY r
  LEFT JOIN LATERAL (
    SELECT epoch, expires_ms FROM shardbus.leases WHERE (type, shard) = (r.type, r.shard)
      AND (expires_ms <= o_now OR owner = p_owner OR (owner = r.displace AND NOT pinned))
      AND r.layout = (SELECT layout FROM shardbus.types WHERE type = r.type)
    LIMIT 1) free ON true
  LEFT JOIN LATERAL (
    SELECT ctid FROM shardbus.leases
    WHERE (type, shard, epoch, expires_ms) = (r.type, r.shard, free.epoch, free.expires_ms)
    FOR UPDATE SKIP LOCKED) locked ON true;
  IF o_busy IS NOT NULL THEN RETURN; END IF;

  o_now := shardbus.now_ms();
  UPDATE shardbus.leases l
  SET epoch = l.epoch + 1, expires_ms = o_now + p_duration, owner = p_owner, owner_name = p_name,
      incarnation = p_incarnation, pinned = r.pinned <> 0
  FROM unnest(v_rows, p_requests) r (place) WHERE l.ctid = r.place;
END $$;

CREATE PROCEDURE shardbus.acquire(
  p_wait_ms bigint, p_owner bigint, p_name bytea, p_incarnation bigint, p_duration bigint,
  p_requests shardbus.request[], INOUT o_now bigint, INOUT o_epochs bytea) LANGUAGE plpgsql AS $$
DECLARE v_busy bigint[]; v_deadline bigint := shardbus.now_ms() + p_wait_ms;
BEGIN
  LOOP
    CALL shardbus.begin_write(p_wait_ms);
    SELECT * INTO o_now, o_epochs, v_busy
    FROM shardbus.try_acquire(p_owner, p_name, p_incarnation, p_duration, p_requests, v_busy);
    EXIT WHEN v_busy IS NULL;
    ROLLBACK;
    p_wait_ms := v_deadline - shardbus.now_ms();
    IF p_wait_ms <= 0 THEN
      RAISE lock_not_available USING MESSAGE = 'the previous owner of a shard is still writing';
    END IF;
  END LOOP;
  COMMIT;
END $$;

CREATE FUNCTION shardbus.holders(p_fences shardbus.fence[]) RETURNS TABLE (
  epoch bigint, owner bigint, owner_name bytea, incarnation bigint, layout bytea, part bigint)
LANGUAGE sql STABLE AS $$
  SELECT l.epoch, l.owner, l.owner_name, l.incarnation,
         (SELECT layout FROM shardbus.types WHERE type = f.type), f.part
  FROM unnest(p_fences) f,
    LATERAL (SELECT * FROM shardbus.leases WHERE (type, shard) = (f.type, f.shard) LIMIT 1) l $$;
