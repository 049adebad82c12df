-- What nodes without views call. They remove the view of each entity that they change, because it
-- would be outdated.

CREATE OR REPLACE PROCEDURE shardbus.commit(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_fences shardbus.fence[], p_created shardbus.entity_write[], p_changed shardbus.entity_write[],
  p_unchanged shardbus.entity_write[], p_old_events shardbus.numbered[],
  p_events shardbus.event_write[], p_operations shardbus.kept_operation[],
  p_old_outbox shardbus.numbered[], p_outbox shardbus.message_write[],
  p_old_reminders shardbus.named[], p_reminders shardbus.reminder_write[],
  p_dead_letters shardbus.message_write[], p_releases shardbus.fence[], p_owner bigint,
  p_fenced bigint, INOUT o_outcomes bytea)
LANGUAGE plpgsql AS $$
DECLARE v_views shardbus.view_write[] := (
  SELECT array_agg((part, type, id, '')::shardbus.view_write) FROM (
    SELECT part, type, id FROM unnest(p_changed)
    UNION ALL SELECT part, type, id FROM unnest(p_events)) changed);
BEGIN
  CALL shardbus.commit(
    p_wait_ms, p_cluster, p_writer, p_number, p_retention, p_fences, p_created, p_changed,
    p_unchanged, p_old_events, p_events, p_operations, p_old_outbox, p_outbox, p_old_reminders,
    p_reminders, p_dead_letters, p_releases, p_owner, p_fenced, v_views, o_outcomes);
END $$;

CREATE OR REPLACE PROCEDURE shardbus.commit_one(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_type bigint, p_shard bigint, p_epoch bigint, p_id bytea, p_expected bigint, p_revision bigint,
  p_version bigint, p_checksum bigint, p_state bytea, p_event bytea, p_operation bytea,
  p_fingerprint bigint, p_code bigint, p_reply bytea, p_owner bigint, INOUT o_done boolean)
LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.commit_one(
    p_wait_ms, p_cluster, p_writer, p_number, p_retention, p_type, p_shard, p_epoch, p_id,
    p_expected, p_revision, p_version, p_checksum, p_state, p_event, p_operation, p_fingerprint,
    p_code, p_reply, p_owner, '', o_done);
END $$;
