-- The two commits of version 4, for views with keys. `p_keyed` lists, as the text of an array, the
-- indexes for which `p_keys` has every key that changes.

CREATE TYPE shardbus.key_write AS (part bigint, index_id bigint, change bigint, id bytea, key bytea);

-- It runs after the views are written, whose trigger has locked out the builder.
CREATE FUNCTION shardbus.write_keys(p_outcomes bytea, p_keys shardbus.key_write[]) RETURNS void
LANGUAGE plpgsql SET enable_hashjoin = off SET enable_mergejoin = off AS $$
DECLARE v_changed bigint;
BEGIN
  -- Most rows exist, and ON CONFLICT would lock each one before it updates it.
  UPDATE shardbus.index_rows r SET change = w.change, key = w.key FROM unnest(p_keys) w
  WHERE get_byte(p_outcomes, w.part::int) = 0 AND r.id = ANY (ARRAY[w.id])
    AND r.index_id = w.index_id;
  GET DIAGNOSTICS v_changed = ROW_COUNT;
  IF v_changed = cardinality(p_keys) THEN RETURN; END IF;
  INSERT INTO shardbus.index_rows SELECT index_id, change, id, key FROM unnest(p_keys)
  WHERE get_byte(p_outcomes, part::int) = 0
    AND index_id = ANY (ARRAY(SELECT index_id FROM shardbus.indexes WHERE NOT dropped))
  ON CONFLICT (id, index_id) DO NOTHING;
END $$;

CREATE PROCEDURE shardbus.commit(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_fences shardbus.fence[], p_created shardbus.entity_write[], p_changed shardbus.entity_write[],
  p_unchanged shardbus.entity_write[], p_old_events shardbus.numbered[],
  p_events shardbus.event_write[], p_operations shardbus.kept_operation[],
  p_old_outbox shardbus.numbered[], p_outbox shardbus.message_write[],
  p_old_reminders shardbus.named[], p_reminders shardbus.reminder_write[],
  p_dead_letters shardbus.message_write[], p_releases shardbus.fence[], p_owner bigint,
  p_fenced bigint, p_views shardbus.view_write[], p_keyed bytea, p_keys shardbus.key_write[],
  INOUT o_outcomes bytea)
LANGUAGE plpgsql AS $$
DECLARE v_now bigint; v_conflicts bigint[]; v_keyed text;
BEGIN
  FOR attempt IN 1..8 LOOP
    CALL shardbus.begin_write(p_wait_ms);
    IF attempt > 1 OR p_fenced = 0 THEN
      v_conflicts := v_conflicts || shardbus.conflicts(p_created || p_changed || p_unchanged);
    END IF;
    IF attempt > 1 THEN
      SELECT * INTO p_created, p_changed FROM shardbus.regroup(p_created, p_changed);
    END IF;
    v_now := shardbus.now_ms();
    o_outcomes := shardbus.write_entities(p_cluster, p_writer, p_number, v_now, p_fences,
                                          v_conflicts, p_created, p_changed, p_unchanged, p_owner);
    EXIT WHEN o_outcomes IS NOT NULL;
    ROLLBACK;
  END LOOP;
  IF o_outcomes IS NULL THEN
    RAISE 'the commit names an entity twice, or its entities keep changing';
  ELSIF o_outcomes = '' THEN
    SELECT outcomes INTO o_outcomes FROM shardbus.writers
    WHERE (writer, cluster, number) = (p_writer, p_cluster, p_number);
    COMMIT;
    RETURN;
  END IF;

  v_keyed := set_config('shardbus.keyed', encode(p_keyed, 'escape'), true);
  IF p_views IS NOT NULL THEN PERFORM shardbus.write_views(o_outcomes, p_views); END IF;
  IF p_keys IS NOT NULL THEN PERFORM shardbus.write_keys(o_outcomes, p_keys); END IF;
  IF p_old_events IS NOT NULL THEN PERFORM shardbus.remove_events(o_outcomes, p_old_events); END IF;
  IF p_events IS NOT NULL THEN PERFORM shardbus.add_events(o_outcomes, v_now, p_events); END IF;
  IF p_operations IS NOT NULL THEN
    PERFORM shardbus.keep_operations(o_outcomes, v_now, p_retention, p_operations);
  END IF;
  IF p_old_outbox IS NOT NULL OR p_outbox IS NOT NULL THEN
    PERFORM shardbus.write_outbox(o_outcomes, p_old_outbox, p_outbox);
  END IF;
  IF p_old_reminders IS NOT NULL OR p_reminders IS NOT NULL THEN
    PERFORM shardbus.write_reminders(o_outcomes, p_old_reminders, p_reminders);
  END IF;
  IF p_dead_letters IS NOT NULL THEN
    PERFORM shardbus.add_dead_letters(o_outcomes, v_now, p_dead_letters);
  END IF;
  IF p_releases IS NOT NULL THEN PERFORM shardbus.release(o_outcomes, p_releases); END IF;
  COMMIT;
END $$;

CREATE PROCEDURE shardbus.commit_one(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_type bigint, p_shard bigint, p_epoch bigint, p_id bytea, p_expected bigint, p_revision bigint,
  p_version bigint, p_checksum bigint, p_state bytea, p_event bytea, p_operation bytea,
  p_fingerprint bigint, p_code bigint, p_reply bytea, p_owner bigint, p_view bytea,
  p_keyed bytea, p_keys shardbus.key_write[], INOUT o_done boolean)
LANGUAGE plpgsql AS $$
DECLARE v_now bigint := shardbus.now_ms(); v_keyed text;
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
  v_keyed := set_config('shardbus.keyed', encode(p_keyed, 'escape'), true);
  IF o_done AND p_view IS NOT NULL THEN PERFORM shardbus.write_view(p_type, p_id, p_view); END IF;
  IF o_done AND p_keys IS NOT NULL THEN PERFORM shardbus.write_keys(int4send(0), p_keys); END IF;
  IF o_done THEN COMMIT; ELSE ROLLBACK; END IF;
END $$;
