-- sql_rows.hpp describes the result rows. A STABLE function reads from one snapshot.

CREATE TYPE shardbus.entity_part AS (
  n1 bigint, n2 bigint, n3 bigint, n4 bigint, n5 bigint, b1 bytea, b2 bytea, b3 bytea, b4 bytea,
  b5 bytea, kind int, part bigint);

-- Inlined into its callers. Every key has an entity part.
CREATE FUNCTION shardbus.parts_of(p_keys shardbus.named[], p_operations bigint)
RETURNS SETOF shardbus.entity_part LANGUAGE sql STABLE AS $$
  SELECT p.*, k.part FROM unnest(p_keys) k
  LEFT JOIN LATERAL (
    SELECT * FROM shardbus.entities WHERE (type, id) = (k.type, k.id) LIMIT 1) e ON true,
  LATERAL (
    SELECT e.state_revision, e.version, e.checksum, e.epoch, e.revision, e.state,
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

CREATE FUNCTION shardbus.load(p_keys shardbus.named[], p_operations bigint, p_bytes bigint)
RETURNS SETOF shardbus.entity_part LANGUAGE plpgsql STABLE AS $$
DECLARE v_row shardbus.entity_part; v_bytes bigint := 0; v_announced bigint := 0;
BEGIN
  FOR v_row IN SELECT * FROM shardbus.parts_of(p_keys, p_operations) LOOP
    EXIT WHEN v_row.kind = 0 AND v_bytes >= p_bytes;
    v_bytes := v_bytes + 128 + coalesce(length(v_row.b1), 0);
    IF v_bytes > v_announced + 1048576 THEN
      PERFORM shardbus.announce(v_bytes - v_announced);
      v_announced := v_bytes;
    END IF;
    RETURN NEXT v_row;
  END LOOP;
END $$;

CREATE FUNCTION shardbus.find_operations(p_keys shardbus.named[])
RETURNS TABLE (operation bytea, fingerprint bigint, code int, reply bytea, part bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN QUERY SELECT k.name, o.fingerprint, o.code, o.reply, k.part FROM unnest(p_keys) k,
  LATERAL (SELECT * FROM shardbus.operations s
           WHERE (s.type, s.id, s.operation) = (k.type, k.id, k.name) LIMIT 1) o;
END $$;

CREATE TYPE shardbus.shard AS (shard bigint);

CREATE FUNCTION shardbus.find_due(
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
     AND (layout <> v_layout OR shard IN (SELECT * FROM unnest(p_shards)))
   ORDER BY id LIMIT p_limit)
  UNION
  SELECT id FROM (SELECT id, shard, layout FROM shardbus.reminders
                  WHERE type + 0 = p_type AND due_ms <= p_until OFFSET 0) due
  WHERE id >= p_first AND (layout <> v_layout OR shard IN (SELECT * FROM unnest(p_shards)))
  ORDER BY id LIMIT p_limit;
END $$;

CREATE FUNCTION shardbus.list_events(
  p_type bigint, p_id bytea, p_after bigint, p_limit bigint, p_bytes bigint)
RETURNS SETOF shardbus.events LANGUAGE sql STABLE AS $$
  SELECT type, id, revision, epoch, time_ms, version, checksum, data FROM (
    SELECT *, sum(length(data)) OVER (ORDER BY revision) - length(data) AS before
    FROM shardbus.events WHERE (type, id) = (p_type, p_id) AND revision > p_after
    ORDER BY revision LIMIT least(p_limit, 10000)) page
  WHERE before < p_bytes AND shardbus.announce(length(data)) ORDER BY revision $$;

CREATE FUNCTION shardbus.summarize(p_cluster bytea) RETURNS TABLE (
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
    (SELECT count(*) FROM shardbus.leases WHERE type = t.type AND expires_ms > shardbus.now_ms()),
    (SELECT max(epoch) FROM shardbus.leases WHERE type = t.type)
  FROM shardbus.types t WHERE cluster = p_cluster ORDER BY t.name $$;
