-- The commit, with the row types and helpers of version 1.
--
-- A node that only appends events leaves the entity's row alone, because the key of `events`
-- detects a conflict. So an entity's revision is that of its row or of its last event, whichever
-- is higher.

CREATE OR REPLACE FUNCTION shardbus.conflicts(p_writes shardbus.entity_write[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT array_agg(DISTINCT part) FROM unnest(p_writes) w WHERE expected <> greatest(0,
    (SELECT revision FROM shardbus.entities WHERE (type, id) = (w.type, w.id)),
    (SELECT revision FROM shardbus.events WHERE (type, id) = (w.type, w.id)
     ORDER BY revision DESC LIMIT 1)));
END $$;

-- False if the writer has used this or a later number. Its row is locked even then, which makes
-- a repeat wait for the synchronous standby.
CREATE FUNCTION shardbus.record_commit(
  p_cluster bytea, p_writer bigint, p_number bigint, p_now bigint, p_outcomes bytea)
RETURNS boolean LANGUAGE plpgsql
SET enable_seqscan = off SET enable_sort = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
  UPDATE shardbus.writers SET number = p_number, time_ms = p_now, outcomes = p_outcomes
  WHERE number < p_number AND ctid = (
    SELECT ctid FROM shardbus.writers
    WHERE writer = p_writer AND cluster BETWEEN p_cluster AND p_cluster
    ORDER BY cluster DESC LIMIT 1);
  IF FOUND THEN RETURN true; END IF;
  INSERT INTO shardbus.writers AS w VALUES (p_writer, p_number, p_now, p_cluster, p_outcomes)
  ON CONFLICT (writer, cluster) DO UPDATE
  SET number = p_number, time_ms = p_now, outcomes = p_outcomes WHERE w.number < p_number;
  RETURN FOUND;
END $$;

-- Locks the leases, records the outcomes and writes the entity rows. It expects conflicts only in
-- the parts `p_conflicts`, which saves reading each row twice. Returns the outcomes; NULL after
-- another conflict; or no bytes if the writer has used this or a later number.
CREATE FUNCTION shardbus.write_entities(
  p_cluster bytea, p_writer bigint, p_number bigint, p_now bigint, p_fences shardbus.fence[],
  p_conflicts bigint[], p_created shardbus.entity_write[], p_changed shardbus.entity_write[],
  p_unchanged shardbus.entity_write[], p_owner bigint) RETURNS bytea LANGUAGE plpgsql AS $$
DECLARE v_outcomes bytea; v_created bigint := 0; v_changed bigint := 0;
        v_first shardbus.fence := p_fences[1];
BEGIN
  SELECT string_agg(coalesce((
    SELECT CASE WHEN f.part = ANY (p_conflicts) THEN bytea E'\\x02' ELSE E'\\x00' END
    FROM shardbus.leases l
    WHERE (l.type, l.shard, l.epoch) = (f.type, f.shard, f.epoch) AND p_owner IN (0, l.owner)
      AND (l.expires_ms > p_now OR l.expires_ms = (
             SELECT expires_ms FROM shardbus.leases
             WHERE (type, shard) = (v_first.type, v_first.shard)
               AND shardbus.expiry(expires_ms) > p_now)
           OR shardbus.expiry(l.expires_ms) > p_now)
    FOR KEY SHARE), E'\\x01'), '')
  INTO v_outcomes FROM unnest(p_fences) f;
  IF NOT shardbus.record_commit(p_cluster, p_writer, p_number, p_now, v_outcomes) THEN
    RETURN '';
  END IF;

  IF p_unchanged IS NOT NULL THEN
    PERFORM FROM unnest(shardbus.conflicts(p_unchanged)) part
    WHERE get_byte(v_outcomes, part::int) = 0;
    IF FOUND THEN RETURN NULL; END IF;
  END IF;
  IF p_created IS NOT NULL THEN
    INSERT INTO shardbus.entities AS e
    SELECT type, id, revision, coalesce(epoch, 0), coalesce(state_revision, 0),
           coalesce(version, 0), checksum, state
    FROM unnest(p_created) WHERE get_byte(v_outcomes, part::int) = 0 ON CONFLICT DO NOTHING;
    GET DIAGNOSTICS v_created = ROW_COUNT;
  END IF;
  IF p_changed IS NOT NULL THEN
    UPDATE shardbus.entities e
    SET revision = w.revision, epoch = coalesce(w.epoch, e.epoch),
        state_revision = coalesce(w.state_revision, e.state_revision),
        version = coalesce(w.version, e.version), checksum = coalesce(w.checksum, e.checksum),
        state = CASE WHEN w.state_revision IS NULL THEN e.state ELSE w.state END
    FROM unnest(p_changed) w
    WHERE get_byte(v_outcomes, w.part::int) = 0
      AND (e.revision = w.expected OR e.revision < w.expected AND w.expected = (
        SELECT revision FROM shardbus.events WHERE (type, id) = (w.type, w.id)
        ORDER BY revision DESC LIMIT 1))
      -- With a plain "=", the planner could scan the whole index for a merge join.
      AND e.type = ANY (ARRAY[w.type]) AND e.id = w.id;
    GET DIAGNOSTICS v_changed = ROW_COUNT;
  END IF;
  IF v_created < cardinality(p_created) OR v_changed < cardinality(p_changed) THEN
    IF v_created + v_changed < (SELECT count(*) FROM unnest(p_created || p_changed)
                                WHERE get_byte(v_outcomes, part::int) = 0) THEN
      RETURN NULL;
    END IF;
  END IF;
  RETURN v_outcomes;
END $$;

-- Rows that are inserted in the order of their key share the pages of its index.
CREATE OR REPLACE FUNCTION shardbus.add_events(
  p_outcomes bytea, p_now bigint, p_added shardbus.event_write[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO shardbus.events SELECT type, id, revision, epoch, p_now, version, checksum, data
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0 ORDER BY id, revision;
END $$;

CREATE TYPE shardbus.kept_operation AS (
  part bigint, type bigint, id bytea, operation bytea, fingerprint bigint, code bigint, reply bytea,
  keep_ms bigint);

CREATE FUNCTION shardbus.keep_operations(
  p_outcomes bytea, p_now bigint, p_retention bigint, p_added shardbus.kept_operation[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  -- Replacing is rare, and ON CONFLICT searches the index twice for every row.
  INSERT INTO shardbus.operations
  SELECT type, id, operation, p_now + least(keep_ms, p_retention), fingerprint, code, reply
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0 ORDER BY id;
EXCEPTION WHEN unique_violation THEN
  INSERT INTO shardbus.operations
  SELECT type, id, operation, p_now + least(keep_ms, p_retention), fingerprint, code, reply
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0
  ON CONFLICT (type, id, operation) DO UPDATE
  SET expires_ms = excluded.expires_ms, fingerprint = excluded.fingerprint, code = excluded.code,
      reply = excluded.reply;
END $$;

-- Gives NULL if the writer has made a later commit. Without `p_fenced` (Commit::fenced_revisions),
-- every revision is looked up first.
CREATE PROCEDURE shardbus.commit(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_fences shardbus.fence[], p_created shardbus.entity_write[], p_changed shardbus.entity_write[],
  p_unchanged shardbus.entity_write[], p_old_events shardbus.numbered[],
  p_events shardbus.event_write[], p_operations shardbus.kept_operation[],
  p_old_outbox shardbus.numbered[], p_outbox shardbus.message_write[],
  p_old_reminders shardbus.named[], p_reminders shardbus.reminder_write[],
  p_dead_letters shardbus.message_write[], p_releases shardbus.fence[], p_owner bigint,
  p_fenced bigint, INOUT o_outcomes bytea)
LANGUAGE plpgsql AS $$
DECLARE v_now bigint; v_conflicts bigint[];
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
