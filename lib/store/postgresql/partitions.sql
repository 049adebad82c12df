-- Acquisitions and repartitions exclude each other by the lock on their row of `types`. Both follow
-- the rules in leases.sql. A shard's family is its number modulo 65536.

CREATE TYPE shardbus.mapped_request AS (
  type bigint, shard bigint, displace bigint, pinned bigint, layout bytea, map_version bigint);

-- Gives either the granted epochs (eight bytes each, 0 if refused) or a lease to wait for.
CREATE FUNCTION shardbus.try_acquire_mapped(
  p_owner bigint, p_name bytea, p_incarnation bigint, p_duration bigint,
  p_requests shardbus.mapped_request[], OUT o_now bigint, OUT o_epochs bytea, INOUT o_busy bigint[])
LANGUAGE plpgsql AS $$
DECLARE v_type record; v_layout bytea; v_rows tid[];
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
  SET epoch = l.epoch + 1, expires_ms = o_now + p_duration, owner = p_owner, owner_name = p_name,
      incarnation = p_incarnation, pinned = r.pinned <> 0
  FROM unnest(v_rows, p_requests) r (place) WHERE l.ctid = r.place;
END $$;

CREATE PROCEDURE shardbus.acquire_mapped(
  p_wait_ms bigint, p_owner bigint, p_name bytea, p_incarnation bigint, p_duration bigint,
  p_requests shardbus.mapped_request[], INOUT o_now bigint, INOUT o_epochs bytea)
LANGUAGE plpgsql AS $$
DECLARE v_busy bigint[]; v_deadline bigint := shardbus.now_ms() + p_wait_ms;
BEGIN
  LOOP
    CALL shardbus.begin_write(p_wait_ms);
    SELECT * INTO o_now, o_epochs, v_busy FROM shardbus.try_acquire_mapped(
      p_owner, p_name, p_incarnation, p_duration, p_requests, v_busy);
    EXIT WHEN v_busy IS NULL;
    ROLLBACK;
    p_wait_ms := v_deadline - shardbus.now_ms();
    IF p_wait_ms <= 0 THEN
      RAISE lock_not_available USING MESSAGE = 'the previous owner of a shard is still writing';
    END IF;
  END LOOP;
  COMMIT;
END $$;

-- Nodes of version 1 know no map, so they get no lease in a family that has one.
CREATE OR REPLACE FUNCTION shardbus.try_acquire(
  p_owner bigint, p_name bytea, p_incarnation bigint, p_duration bigint,
  p_requests shardbus.request[], OUT o_now bigint, OUT o_epochs bytea, INOUT o_busy bigint[])
LANGUAGE sql AS $$
  SELECT * FROM shardbus.try_acquire_mapped(p_owner, p_name, p_incarnation, p_duration, ARRAY(
    SELECT (type, shard, displace, pinned, layout, 0)::shardbus.mapped_request
    FROM unnest(p_requests) WITH ORDINALITY ORDER BY ordinality), o_busy) $$;

-- The maps that are newer than those of the requests, which count from 1.
CREATE FUNCTION shardbus.newer_maps(p_requests shardbus.mapped_request[])
RETURNS TABLE (version bigint, map bytea, request bigint) LANGUAGE sql STABLE AS $$
  SELECT p.version, p.map, r.ordinality FROM unnest(p_requests) WITH ORDINALITY r, LATERAL (
    SELECT * FROM shardbus.partitions
    WHERE (type, layout, root) = (r.type, r.layout, r.shard % 65536) LIMIT 1) p
  WHERE p.version > r.map_version $$;

-- Gives either the outcome or a shard to wait for.
CREATE FUNCTION shardbus.try_repartition(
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
             WHERE type = p_type AND shard = ANY (v_shards) AND expires_ms > v_now) THEN
    o_outcome := 1;
    RETURN;
  END IF;
  -- A commit that began before its lease expired may still be writing.
  SELECT shard INTO o_busy FROM shardbus.leases l WHERE type = p_type AND shard = ANY (v_shards)
  AND (SELECT true FROM shardbus.leases WHERE (type, shard) = (l.type, l.shard)
       AND expires_ms <= v_now FOR UPDATE SKIP LOCKED) IS NULL;
  IF o_busy IS NOT NULL THEN RETURN; END IF;
  -- This refuses one that has read the clock, but not yet locked the lease.
  UPDATE shardbus.leases SET owner = 0, expires_ms = 0
  WHERE type = p_type AND shard = ANY (v_shards);
  INSERT INTO shardbus.partitions VALUES (p_type, p_layout, p_root, p_version, p_map)
  ON CONFLICT (type, layout, root) DO UPDATE SET version = p_version, map = p_map;
  o_outcome := 0;
END $$;

CREATE PROCEDURE shardbus.repartition(
  p_wait_ms bigint, p_type bigint, p_layout bytea, p_root bigint, p_version bigint, p_map bytea,
  p_shards shardbus.shard[], INOUT o_outcome bigint) LANGUAGE plpgsql AS $$
DECLARE v_busy bigint; v_deadline bigint := shardbus.now_ms() + p_wait_ms;
BEGIN
  LOOP
    CALL shardbus.begin_write(p_wait_ms);
    SELECT * INTO o_outcome, v_busy
    FROM shardbus.try_repartition(p_type, p_layout, p_root, p_version, p_map, p_shards, v_busy);
    EXIT WHEN v_busy IS NULL;
    ROLLBACK;
    p_wait_ms := v_deadline - shardbus.now_ms();
    IF p_wait_ms <= 0 THEN
      RAISE lock_not_available USING MESSAGE = 'the previous owner of a shard is still writing';
    END IF;
  END LOOP;
  COMMIT;
END $$;

-- A row keeps the shard under which it was written, so the whole family is searched.
CREATE OR REPLACE FUNCTION shardbus.find_due(
  p_type bigint, p_shards shardbus.shard[], p_until bigint, p_first bytea, p_limit bigint)
RETURNS SETOF bytea LANGUAGE plpgsql STABLE AS $$
DECLARE v_layout bytea := (SELECT layout FROM shardbus.types WHERE type = p_type);
BEGIN
  -- A long backlog takes a while to sort.
  PERFORM shardbus.announce(pg_relation_size('shardbus.reminders') / 8)
  FROM (SELECT FROM shardbus.reminders WHERE type + 0 = p_type AND due_ms <= p_until
        OFFSET 20000 LIMIT 1) backlog;
  RETURN QUERY
  (SELECT DISTINCT ON (id) id FROM shardbus.outbox WHERE type = p_type AND id >= p_first
     AND (layout <> v_layout OR shard % 65536 IN (SELECT s.shard % 65536 FROM unnest(p_shards) s))
   ORDER BY id LIMIT p_limit)
  UNION
  SELECT id FROM (SELECT id, shard, layout FROM shardbus.reminders
                  WHERE type + 0 = p_type AND due_ms <= p_until OFFSET 0) due
  WHERE id >= p_first
    AND (layout <> v_layout OR shard % 65536 IN (SELECT s.shard % 65536 FROM unnest(p_shards) s))
  ORDER BY id LIMIT p_limit;
END $$;

-- Skips the gaps between shard numbers, which may be in the billions.
CREATE OR REPLACE FUNCTION shardbus.list_remembered(p_type bigint, p_shard bigint, p_count bigint)
RETURNS TABLE (o_shard bigint, o_id bytea) LANGUAGE plpgsql STABLE AS $$
DECLARE v_rows bigint := 0;
BEGIN
  PERFORM shardbus.refuse_away(p_type, p_shard);
  o_shard := p_shard;
  WHILE o_shard IS NOT NULL LOOP
    FOR o_id IN SELECT id FROM shardbus.remembered WHERE (type, shard) = (p_type, o_shard) LOOP
      RETURN NEXT;
      v_rows := v_rows + 1;
      IF v_rows % 20000 = 0 THEN PERFORM shardbus.announce(20000 * 64); END IF;
    END LOOP;
    o_shard := o_shard + p_count * ((p_count - 1 - o_shard + (
      SELECT min(shard) FROM shardbus.remembered WHERE type = p_type AND shard > o_shard))
      / p_count);
  END LOOP;
END $$;

