-- The shortcut for one new revision of a stored entity; see ../commit_one.sql.

CREATE FUNCTION shardbus.write_one(
  p_cluster bytea, p_writer bigint, p_number bigint, p_now bigint, p_type bigint, p_shard bigint,
  p_epoch bigint, p_id bytea, p_expected bigint, p_revision bigint, p_version bigint,
  p_checksum bigint, p_state bytea, p_event bytea, p_owner bigint) RETURNS boolean
LANGUAGE plpgsql
SET enable_seqscan = off SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
DECLARE v_row tid; v_revision bigint;
BEGIN
  SELECT ctid, revision INTO v_row, v_revision FROM shardbus.entities
  WHERE type = p_type AND id BETWEEN p_id AND p_id AND EXISTS (
    SELECT FROM shardbus.leases WHERE (type, shard, epoch) = (p_type, p_shard, p_epoch)
      AND p_owner IN (0, owner) AND shardbus.expiry(expires_ms) > p_now FOR KEY SHARE)
    AND p_expected = greatest(revision, (
      SELECT revision FROM shardbus.events WHERE (type, id) = (p_type, p_id)
      ORDER BY revision DESC LIMIT 1))
  ORDER BY id DESC LIMIT 1;
  IF NOT FOUND OR NOT shardbus.record_commit(p_cluster, p_writer, p_number, p_now, E'\\x00') THEN
    RETURN false;
  END IF;
  IF p_event IS NULL THEN
    UPDATE shardbus.entities
    SET revision = p_revision, epoch = p_epoch, state_revision = p_revision, version = p_version,
        checksum = p_checksum, state = p_state
    WHERE ctid = v_row AND revision = v_revision;
    RETURN FOUND;
  END IF;
  UPDATE shardbus.entities SET revision = p_revision, epoch = p_epoch
  WHERE ctid = v_row AND revision = v_revision;
  IF NOT FOUND THEN RETURN false; END IF;
  INSERT INTO shardbus.events
  VALUES (p_type, p_id, p_revision, p_epoch, p_now, p_version, p_checksum, p_event);
  RETURN true;
END $$;

CREATE PROCEDURE shardbus.commit_one(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_type bigint, p_shard bigint, p_epoch bigint, p_id bytea, p_expected bigint, p_revision bigint,
  p_version bigint, p_checksum bigint, p_state bytea, p_event bytea, p_operation bytea,
  p_fingerprint bigint, p_code bigint, p_reply bytea, p_owner bigint, INOUT o_done boolean)
LANGUAGE plpgsql AS $$
DECLARE v_now bigint := shardbus.now_ms();
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  o_done := shardbus.write_one(p_cluster, p_writer, p_number, v_now, p_type, p_shard, p_epoch, p_id,
                               p_expected, p_revision, p_version, p_checksum, p_state, p_event,
                               p_owner);
  IF o_done AND p_operation IS NOT NULL THEN
    INSERT INTO shardbus.operations
    VALUES (p_type, p_id, p_operation, v_now + p_retention, p_fingerprint, p_code, p_reply)
    ON CONFLICT DO NOTHING;
    o_done := FOUND;
  END IF;
  IF o_done THEN COMMIT; ELSE ROLLBACK; END IF;
END $$;
