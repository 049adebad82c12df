-- Acquisitions and repartitions, by the rules in leases.sql, partitions.sql and renewals.sql.

CREATE OR REPLACE FUNCTION shardbus.try_layout(p_type bigint, p_layout bytea, p_now bigint) RETURNS bigint
LANGUAGE plpgsql AS $$
DECLARE v_busy bigint;
BEGIN
  IF EXISTS (SELECT FROM shardbus.leases
             WHERE type = p_type AND NOT shardbus.has_ended(expires_ms, p_now)) THEN
    RETURN NULL;
  END IF;
  PERFORM shardbus.announce(count(*) * 256) FROM shardbus.leases WHERE type = p_type;
  -- A commit under any old shard may still be writing an entity of any new one.
  SELECT shard INTO v_busy FROM shardbus.leases l WHERE type = p_type AND (
    SELECT true FROM shardbus.leases WHERE (type, shard) = (l.type, l.shard)
      AND shardbus.has_ended(expires_ms, p_now) FOR UPDATE SKIP LOCKED) IS NULL;
  IF v_busy IS NULL THEN
    UPDATE shardbus.leases SET owner = 0, expires_ms = 0 WHERE type = p_type AND owner <> 0;
    UPDATE shardbus.types SET layout = p_layout WHERE type = p_type;
  END IF;
  RETURN v_busy;
END $$;

CREATE OR REPLACE FUNCTION shardbus.try_acquire_mapped(
  p_owner bigint, p_name bytea, p_incarnation bigint, p_duration bigint,
  p_requests shardbus.mapped_request[], OUT o_now bigint, OUT o_epochs bytea, INOUT o_busy bigint[])
LANGUAGE plpgsql AS $$
DECLARE v_type record; v_layout bytea; v_rows tid[]; v_epochs bigint[]; v_floor bigint;
BEGIN
  PERFORM FROM shardbus.leases WHERE (type, shard) = (o_busy[1], o_busy[2]) FOR UPDATE;
  FOR v_type IN SELECT DISTINCT ON (type) type, layout FROM unnest(p_requests) WITH ORDINALITY
                ORDER BY type, ordinality LOOP
    SELECT layout INTO v_layout FROM shardbus.types WHERE type = v_type.type FOR UPDATE;
    CONTINUE WHEN v_layout = v_type.layout;
    CONTINUE WHEN EXISTS (SELECT FROM shardbus.away WHERE type = v_type.type);
    o_busy := ARRAY[v_type.type,
                    shardbus.try_layout(v_type.type, v_type.layout, shardbus.now_ms())];
    IF o_busy[2] IS NOT NULL THEN RETURN; END IF;
  END LOOP;

  INSERT INTO shardbus.leases (type, shard) SELECT DISTINCT type, shard FROM unnest(p_requests) r
  WHERE (SELECT true FROM shardbus.leases WHERE (type, shard) = (r.type, r.shard)) IS NULL
  ORDER BY type, shard;

  v_floor := shardbus.epoch_floor();
  o_now := shardbus.now_ms();
  SELECT array_agg(locked.ctid ORDER BY ordinality), array_agg(free.next ORDER BY ordinality),
         string_agg(int8send(coalesce(free.next, 0)), '' ORDER BY ordinality),
         min(ARRAY[r.type, r.shard]) FILTER (WHERE free.epoch IS NOT NULL AND locked.ctid IS NULL)
  INTO v_rows, v_epochs, o_epochs, o_busy
  FROM unnest(p_requests) WITH ORDINALITY r
  LEFT JOIN LATERAL (
    SELECT epoch, expires_ms, 1 + greatest(epoch, v_floor, (
      SELECT greatest(e.epoch, o_now) FROM shardbus.epochs e
      WHERE (e.type, e.shard) = (r.type, r.shard) AND e.epoch > l.epoch)) AS next
    FROM shardbus.leases l WHERE (type, shard) = (r.type, r.shard)
      AND (owner = p_owner OR (owner = r.displace AND NOT pinned)
           OR shardbus.has_ended(expires_ms, o_now))
      AND r.layout = (SELECT layout FROM shardbus.types WHERE type = r.type)
      AND r.map_version >= coalesce((SELECT version FROM shardbus.partitions
        WHERE (type, layout, root) = (r.type, r.layout, r.shard % 65536)), 0)
      AND (SELECT true FROM shardbus.away WHERE (type, root) = (r.type, r.shard % 65536)) IS NULL
    LIMIT 1) free ON true
  LEFT JOIN LATERAL (
    SELECT ctid FROM shardbus.leases
    WHERE (type, shard, epoch, expires_ms) = (r.type, r.shard, free.epoch, free.expires_ms)
    FOR UPDATE SKIP LOCKED) locked ON true;
  IF o_busy IS NOT NULL THEN RETURN; END IF;

  o_now := shardbus.now_ms();
  UPDATE shardbus.leases l
  SET epoch = r.next, expires_ms = o_now + p_duration, owner = p_owner, owner_name = p_name,
      incarnation = p_incarnation, pinned = r.pinned <> 0
  FROM unnest(v_rows, v_epochs, p_requests) r (place, next) WHERE l.ctid = r.place;
  INSERT INTO shardbus.epochs
  SELECT DISTINCT type, shard, next FROM unnest(v_epochs, p_requests) r (next) WHERE next IS NOT NULL
  ON CONFLICT (type, shard) DO UPDATE SET epoch = excluded.epoch;
END $$;

CREATE OR REPLACE FUNCTION shardbus.try_repartition(
  p_type bigint, p_layout bytea, p_root bigint, p_version bigint, p_map bytea,
  p_shards shardbus.shard[], OUT o_outcome bigint, INOUT o_busy bigint) LANGUAGE plpgsql AS $$
DECLARE v_stored shardbus.partitions; v_now bigint;
        v_shards bigint[] := ARRAY(SELECT shard FROM unnest(p_shards));
BEGIN
  PERFORM FROM shardbus.leases WHERE (type, shard) = (p_type, o_busy) FOR UPDATE;
  o_busy := NULL;
  PERFORM FROM shardbus.types WHERE type = p_type FOR UPDATE;
  PERFORM shardbus.refuse_away(p_type, p_root);
  SELECT * INTO v_stored FROM shardbus.partitions
  WHERE (type, layout, root) = (p_type, p_layout, p_root);
  IF v_stored.version >= p_version THEN
    o_outcome := CASE WHEN (v_stored.version, v_stored.map) = (p_version, p_map) THEN 0 ELSE 2 END;
    RETURN;
  END IF;

  v_now := shardbus.now_ms();
  IF EXISTS (SELECT FROM shardbus.leases
             WHERE type = p_type AND shard = ANY (v_shards)
               AND NOT shardbus.has_ended(expires_ms, v_now)) THEN
    o_outcome := 1;
    RETURN;
  END IF;
  -- A commit that began before its lease expired may still be writing.
  SELECT shard INTO o_busy FROM shardbus.leases l WHERE type = p_type AND shard = ANY (v_shards)
  AND (SELECT true FROM shardbus.leases WHERE (type, shard) = (l.type, l.shard)
       AND shardbus.has_ended(expires_ms, v_now) FOR UPDATE SKIP LOCKED) IS NULL;
  IF o_busy IS NOT NULL THEN RETURN; END IF;
  -- This refuses one that has read the clock, but not yet locked the lease.
  UPDATE shardbus.leases SET owner = 0, expires_ms = 0
  WHERE type = p_type AND shard = ANY (v_shards);
  INSERT INTO shardbus.partitions VALUES (p_type, p_layout, p_root, p_version, p_map)
  ON CONFLICT (type, layout, root) DO UPDATE SET version = p_version, map = p_map;
  o_outcome := 0;
END $$;
