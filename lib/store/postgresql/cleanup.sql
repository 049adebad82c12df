-- Every node prunes. Skipping locked rows keeps them out of each other's way, and that of commits.
CREATE FUNCTION shardbus.remove_expired(p_now bigint, p_rows bigint, p_writer_retention bigint)
RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE v_removed bigint;
BEGIN
  DELETE FROM shardbus.writers WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM shardbus.writers WHERE time_ms < p_now - p_writer_retention
    LIMIT p_rows FOR UPDATE SKIP LOCKED));
  DELETE FROM shardbus.operations WHERE ctid = ANY (ARRAY(
    SELECT ctid FROM shardbus.operations WHERE expires_ms < p_now
    ORDER BY expires_ms LIMIT p_rows FOR UPDATE SKIP LOCKED));
  GET DIAGNOSTICS v_removed = ROW_COUNT;
  RETURN v_removed;
END $$;

CREATE PROCEDURE shardbus.prune(
  p_wait_ms bigint, p_rows bigint, p_writer_retention bigint, INOUT o_removed bigint)
LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  o_removed := shardbus.remove_expired(shardbus.now_ms(), p_rows, p_writer_retention);
  COMMIT;
END $$;

CREATE PROCEDURE shardbus.remove_dead_letters(
  p_wait_ms bigint, p_cluster bytea, p_to bigint, INOUT o_removed bigint) LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  PERFORM shardbus.announce(pg_table_size('shardbus.dead_letters'));
  DELETE FROM shardbus.dead_letters
  WHERE number <= p_to AND type IN (SELECT type FROM shardbus.types WHERE cluster = p_cluster);
  GET DIAGNOSTICS o_removed = ROW_COUNT;
  COMMIT;
END $$;
