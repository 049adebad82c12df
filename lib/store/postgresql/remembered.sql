CREATE TYPE shardbus.remember_change AS (type bigint, shard bigint, id bytea, remembered bigint);

CREATE FUNCTION shardbus.list_remembered(p_type bigint, p_shard bigint, p_count bigint)
RETURNS TABLE (o_shard bigint, o_id bytea) LANGUAGE plpgsql STABLE AS $$
DECLARE v_rows bigint := 0;
BEGIN
  FOR o_shard, o_id IN
    SELECT s, r.id FROM generate_series(
      p_shard, (SELECT max(shard) FROM shardbus.remembered WHERE type = p_type), p_count) s,
    LATERAL (SELECT id FROM shardbus.remembered WHERE (type, shard) = (p_type, s) OFFSET 0) r
  LOOP
    RETURN NEXT;
    v_rows := v_rows + 1;
    IF v_rows % 20000 = 0 THEN PERFORM shardbus.announce(20000 * 64); END IF;
  END LOOP;
END $$;

-- The last change of each id decides.
CREATE FUNCTION shardbus.write_remembered(p_changes shardbus.remember_change[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  WITH latest AS (
    SELECT DISTINCT ON (type, shard, id) * FROM unnest(p_changes) WITH ORDINALITY
    ORDER BY type, shard, id, ordinality DESC),
  forgotten AS (
    DELETE FROM shardbus.remembered WHERE ctid = ANY (ARRAY(
      SELECT (SELECT ctid FROM shardbus.remembered
              WHERE (type, shard, id) = (c.type, c.shard, c.id))
      FROM latest c WHERE c.remembered = 0)))
  INSERT INTO shardbus.remembered SELECT type, shard, id FROM latest c WHERE c.remembered <> 0
  ON CONFLICT DO NOTHING;
END $$;

CREATE PROCEDURE shardbus.remember(p_wait_ms bigint, p_changes shardbus.remember_change[])
LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  PERFORM shardbus.write_remembered(p_changes);
  COMMIT;
END $$;
