-- sql_rows.hpp describes the result rows, and commit.sql an entity's revision.

CREATE OR REPLACE FUNCTION shardbus.parts_of(p_keys shardbus.named[], p_operations bigint)
RETURNS SETOF shardbus.entity_part LANGUAGE sql STABLE AS $$
  SELECT p.*, k.part FROM unnest(p_keys) k
  LEFT JOIN LATERAL (
    SELECT * FROM shardbus.entities WHERE (type, id) = (k.type, k.id) LIMIT 1) e ON true
  LEFT JOIN LATERAL (
    SELECT revision, epoch FROM shardbus.events
    WHERE (type, id) = (k.type, k.id) AND revision > e.revision
    ORDER BY revision DESC LIMIT 1) appended ON true,
  LATERAL (
    SELECT e.state_revision, e.version, e.checksum, coalesce(appended.epoch, e.epoch),
           coalesce(appended.revision, e.revision), e.state,
           NULL::bytea, NULL::bytea, NULL::bytea, NULL::bytea, 0
    UNION ALL SELECT revision, version, checksum, epoch, time_ms, data, NULL, NULL, NULL, NULL, 1
      FROM shardbus.events WHERE (type, id) = (k.type, k.id) AND revision > e.state_revision
    UNION ALL SELECT sequence, created_ms, 0, 0, 0, payload, to_type, to_id, method, headers, 2
      FROM shardbus.outbox WHERE (type, id) = (k.type, k.id)
    UNION ALL SELECT due_ms, period_ms, 0, 0, 0, payload, name, method, NULL, NULL, 3
      FROM shardbus.reminders WHERE (type, id) = (k.type, k.id)
    UNION ALL (SELECT NULL, NULL, NULL, NULL, NULL, operation, NULL, NULL, NULL, NULL, 4
      FROM shardbus.operations WHERE (type, id) = (k.type, k.id) LIMIT p_operations)
    OFFSET 0) p $$;

-- Walks both tables by id, in stretches that double. That is the short way while much is due. The
-- index by time replaces the walk of `reminders` once it has fewer due rows than a stretch. So a
-- page costs about as much as the cheaper way, and all pages together take linear time.
CREATE OR REPLACE FUNCTION shardbus.find_due(
  p_type bigint, p_shards shardbus.shard[], p_until bigint, p_first bytea, p_limit bigint)
RETURNS SETOF bytea LANGUAGE plpgsql STABLE AS $$
DECLARE
  v_layout bytea := (SELECT layout FROM shardbus.types WHERE type = p_type);
  v_rows bigint := least(2 * p_limit, 20000); v_found bigint; v_last bytea; v_final bytea;
  v_due bytea[]; v_by_time boolean := false;
BEGIN
  v_final := greatest(
    (SELECT id FROM shardbus.outbox WHERE type = p_type ORDER BY id DESC LIMIT 1),
    (SELECT id FROM shardbus.reminders WHERE type = p_type ORDER BY id DESC LIMIT 1));
  WHILE p_first <= v_final AND p_limit > 0 LOOP
    v_last := least(v_final,
      (SELECT id FROM shardbus.outbox WHERE type = p_type AND id >= p_first
       ORDER BY id OFFSET v_rows LIMIT 1),
      (SELECT id FROM shardbus.reminders WHERE NOT v_by_time AND type = p_type AND id >= p_first
       ORDER BY id OFFSET v_rows LIMIT 1));
    -- A row keeps the shard under which it was written, so the whole family is searched.
    RETURN QUERY SELECT id FROM (
        SELECT id, shard, layout FROM shardbus.outbox
        WHERE type = p_type AND id BETWEEN p_first AND v_last
        UNION ALL SELECT id, shard, layout FROM shardbus.reminders
        WHERE NOT v_by_time AND type = p_type AND id BETWEEN p_first AND v_last
          AND due_ms + 0 <= p_until) stretch
      WHERE layout <> v_layout OR shard % 65536 IN (SELECT s.shard % 65536 FROM unnest(p_shards) s)
      UNION SELECT id FROM unnest(v_due) id WHERE v_by_time AND id BETWEEN p_first AND v_last
      ORDER BY id LIMIT p_limit;
    GET DIAGNOSTICS v_found = ROW_COUNT;
    p_limit := p_limit - v_found;
    p_first := v_last || bytea E'\\x00';
    v_rows := 2 * v_rows;
    CONTINUE WHEN p_limit = 0 OR p_first > v_final;
    PERFORM shardbus.announce(16 * v_rows);
    CONTINUE WHEN v_by_time;
    SELECT count(*) < v_rows, array_agg(id) FILTER (WHERE layout <> v_layout
             OR shard % 65536 IN (SELECT s.shard % 65536 FROM unnest(p_shards) s))
    INTO v_by_time, v_due
    FROM (SELECT id, shard, layout FROM shardbus.reminders
          WHERE type + 0 = p_type AND due_ms <= p_until ORDER BY due_ms DESC LIMIT v_rows) due;
  END LOOP;
END $$;

CREATE OR REPLACE FUNCTION shardbus.summarize(p_cluster bytea) RETURNS TABLE (
  name bytea, entities bigint, events bigint, operations bigint, outbox bigint, reminders bigint,
  dead_letters bigint, remembered bigint, leases bigint, highest_epoch bigint)
LANGUAGE sql STABLE SET jit = off AS $$
  SELECT shardbus.announce(sum(pg_relation_size(oid)))
  FROM pg_class WHERE relnamespace = 'shardbus'::regnamespace AND relkind = 'r';
  SELECT t.name,
    (SELECT count(*) FROM shardbus.entities e WHERE type = t.type AND (state IS NOT NULL OR (
      SELECT max(revision) FROM shardbus.events WHERE (type, id) = (e.type, e.id)) IS NOT NULL)),
    (SELECT count(*) FROM shardbus.events WHERE type = t.type),
    (SELECT count(*) FROM shardbus.operations WHERE type = t.type),
    (SELECT count(*) FROM shardbus.outbox WHERE type = t.type),
    (SELECT count(*) FROM shardbus.reminders WHERE type = t.type),
    (SELECT count(*) FROM shardbus.dead_letters WHERE type = t.type),
    (SELECT count(*) FROM shardbus.remembered WHERE type = t.type),
    (SELECT count(*) FROM shardbus.leases l WHERE type = t.type
       AND shardbus.expiry(expires_ms) > shardbus.now_ms()
     AND NOT EXISTS (SELECT FROM shardbus.away WHERE (type, root) = (l.type, l.shard % 65536))),
    (SELECT max(epoch) FROM shardbus.leases WHERE type = t.type)
  FROM shardbus.types t WHERE cluster = p_cluster ORDER BY t.name $$;
