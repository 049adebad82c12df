-- sql_rows.hpp describes the result rows. Older nodes ignore the part with the view.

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
    UNION ALL SELECT NULL, NULL, NULL, NULL, NULL, document, NULL, NULL, NULL, NULL, 5
      FROM shardbus.view_rows WHERE (type, id) = (k.type, k.id) AND e.revision IS NOT NULL
    OFFSET 0) p $$;

CREATE FUNCTION shardbus.scan_views(p_type bigint, p_from bytea, p_limit bigint, p_bytes bigint)
RETURNS TABLE (o_id bytea, o_document bytea) LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN QUERY SELECT id, document FROM (
    SELECT id, document, sum(length(document)) OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) AS bytes
    FROM shardbus.view_rows WHERE type = p_type AND id >= p_from ORDER BY id LIMIT p_limit) page
  WHERE bytes - length(document) < p_bytes;
END $$;

CREATE FUNCTION shardbus.scan_ids(p_type bigint, p_from bytea, p_limit bigint)
RETURNS TABLE (o_id bytea, o_stored boolean) LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN QUERY SELECT id, state IS NOT NULL OR (
    SELECT max(revision) FROM shardbus.events WHERE (type, id) = (e.type, e.id)) IS NOT NULL
  FROM shardbus.entities e WHERE type = p_type AND id >= p_from ORDER BY id LIMIT p_limit;
END $$;
