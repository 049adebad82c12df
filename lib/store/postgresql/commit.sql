-- A commit is a set of arrays, each NULL if it is empty. `part` is the position of a row's shard in
-- the commit, and so of its outcome.

-- A NULL state_revision keeps the stored state.
CREATE TYPE shardbus.entity_write AS (
  part bigint, type bigint, id bytea, expected bigint, revision bigint, epoch bigint,
  state_revision bigint, version bigint, checksum bigint, state bytea);
CREATE TYPE shardbus.event_write AS (
  part bigint, type bigint, id bytea, revision bigint, epoch bigint, version bigint,
  checksum bigint, data bytea);
CREATE TYPE shardbus.operation_write AS (
  part bigint, type bigint, id bytea, operation bytea, fingerprint bigint, code bigint,
  reply bytea);
-- Only a dead letter has a code and an error.
CREATE TYPE shardbus.message_write AS (
  part bigint, type bigint, id bytea, sequence bigint, shard bigint, created_ms bigint,
  to_type bytea, to_id bytea, method bytea, headers bytea, payload bytea, code bigint, error bytea);
CREATE TYPE shardbus.reminder_write AS (
  part bigint, type bigint, id bytea, name bytea, shard bigint, due_ms bigint, period_ms bigint,
  method bytea, payload bytea);
CREATE TYPE shardbus.numbered AS (part bigint, type bigint, id bytea, number bigint);
CREATE TYPE shardbus.named AS (part bigint, type bigint, id bytea, name bytea);

CREATE FUNCTION shardbus.conflicts(p_writes shardbus.entity_write[]) RETURNS bigint[]
LANGUAGE plpgsql AS $$
BEGIN
  RETURN (SELECT array_agg(DISTINCT part) FROM unnest(p_writes) w WHERE expected <> coalesce(
    (SELECT revision FROM shardbus.entities WHERE (type, id) = (w.type, w.id)), 0));
END $$;

-- Locks the leases, records the outcomes and writes the entity rows. It expects conflicts only in
-- the parts `p_conflicts`, which saves reading each row twice. Returns the outcomes; NULL after
-- another conflict; or no bytes if the writer has used this or a later number.
CREATE FUNCTION shardbus.write_entities(
  p_cluster bytea, p_writer bigint, p_number bigint, p_now bigint, p_fences shardbus.fence[],
  p_conflicts bigint[], p_created shardbus.entity_write[], p_changed shardbus.entity_write[],
  p_unchanged shardbus.entity_write[]) RETURNS bytea LANGUAGE plpgsql AS $$
DECLARE v_outcomes bytea; v_created bigint := 0; v_changed bigint := 0;
BEGIN
  INSERT INTO shardbus.writers AS w
  SELECT p_writer, p_number, p_now, p_cluster, string_agg(coalesce((
      SELECT CASE WHEN f.part = ANY (p_conflicts) THEN bytea E'\\x02' ELSE E'\\x00' END
      FROM shardbus.leases l
      WHERE (l.type, l.shard, l.epoch) = (f.type, f.shard, f.epoch) AND l.expires_ms > p_now
      FOR KEY SHARE), E'\\x01'), '')
  FROM unnest(p_fences) f
  ON CONFLICT (writer, cluster) DO UPDATE
  SET number = p_number, time_ms = p_now, outcomes = excluded.outcomes WHERE w.number < p_number
  RETURNING outcomes || '' INTO v_outcomes;  -- a copy, as the stored value may be compressed
  IF NOT FOUND THEN RETURN ''; END IF;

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
    WHERE get_byte(v_outcomes, w.part::int) = 0 AND e.revision = w.expected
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

-- Sorts writes by whether their row exists. One at revision 0 may, if it was given a state.
CREATE FUNCTION shardbus.regroup(
  INOUT o_created shardbus.entity_write[], INOUT o_changed shardbus.entity_write[])
LANGUAGE sql AS $$
  SELECT array_agg(w) FILTER (WHERE stored IS NULL), o_changed || array_agg(w) FILTER (WHERE stored)
  FROM unnest(o_created) w LEFT JOIN LATERAL (
    SELECT true AS stored FROM shardbus.entities WHERE (type, id) = (w.type, w.id) LIMIT 1) e
  ON true $$;

CREATE FUNCTION shardbus.remove_events(p_outcomes bytea, p_limits shardbus.numbered[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  PERFORM shardbus.announce(64 * sum((
    SELECT max(revision) - min(revision) FROM shardbus.events
    WHERE (type, id) = (w.type, w.id) AND revision <= w.number))) FROM unnest(p_limits) w;
  DELETE FROM shardbus.events WHERE ctid = ANY (ARRAY(
    SELECT e.ctid FROM unnest(p_limits) w, LATERAL (
      SELECT ctid FROM shardbus.events WHERE (type, id) = (w.type, w.id) AND revision <= w.number
      OFFSET 0) e
    WHERE get_byte(p_outcomes, w.part::int) = 0));
END $$;

CREATE FUNCTION shardbus.add_events(p_outcomes bytea, p_now bigint, p_added shardbus.event_write[])
RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  INSERT INTO shardbus.events SELECT type, id, revision, epoch, p_now, version, checksum, data
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0;
END $$;

CREATE FUNCTION shardbus.add_operations(
  p_outcomes bytea, p_expires bigint, p_added shardbus.operation_write[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  -- Replacing is rare, and ON CONFLICT searches the index twice for every row.
  INSERT INTO shardbus.operations SELECT type, id, operation, p_expires, fingerprint, code, reply
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0;
EXCEPTION WHEN unique_violation THEN
  INSERT INTO shardbus.operations SELECT type, id, operation, p_expires, fingerprint, code, reply
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0
  ON CONFLICT (type, id, operation) DO UPDATE
  SET expires_ms = p_expires, fingerprint = excluded.fingerprint, code = excluded.code,
      reply = excluded.reply;
END $$;

CREATE FUNCTION shardbus.add_dead_letters(
  p_outcomes bytea, p_now bigint, p_added shardbus.message_write[]) RETURNS void LANGUAGE sql AS $$
  -- Numbers must appear in order, or removing those up to one could remove a letter nobody saw.
  SELECT pg_advisory_xact_lock(x'53425553'::int, 1);
  INSERT INTO shardbus.dead_letters
  SELECT type, id, p_now, code, error, sequence, created_ms, to_type, to_id, method, headers,
         payload
  FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0 $$;

CREATE FUNCTION shardbus.write_outbox(
  p_outcomes bytea, p_removed shardbus.numbered[], p_added shardbus.message_write[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  IF p_removed IS NOT NULL THEN
    DELETE FROM shardbus.outbox WHERE ctid = ANY (ARRAY(
      SELECT (SELECT ctid FROM shardbus.outbox WHERE (type, id, sequence) = (w.type, w.id, number))
      FROM unnest(p_removed) w WHERE get_byte(p_outcomes, part::int) = 0));
  END IF;
  IF p_added IS NOT NULL THEN
    INSERT INTO shardbus.outbox
    SELECT type, id, sequence, shard, created_ms,
           (SELECT layout FROM shardbus.types WHERE type = w.type),
           to_type, to_id, method, headers, payload
    FROM unnest(p_added) w WHERE get_byte(p_outcomes, part::int) = 0
    ON CONFLICT (type, id, sequence) DO UPDATE
    SET shard = excluded.shard, created_ms = excluded.created_ms, layout = excluded.layout,
        to_type = excluded.to_type, to_id = excluded.to_id, method = excluded.method,
        headers = excluded.headers, payload = excluded.payload;
  END IF;
END $$;

CREATE FUNCTION shardbus.write_reminders(
  p_outcomes bytea, p_removed shardbus.named[], p_added shardbus.reminder_write[]) RETURNS void
LANGUAGE plpgsql AS $$
BEGIN
  DELETE FROM shardbus.reminders WHERE ctid = ANY (ARRAY(
    SELECT (SELECT ctid FROM shardbus.reminders WHERE (type, id, name) = (w.type, w.id, w.name))
    FROM unnest(p_removed) w WHERE get_byte(p_outcomes, part::int) = 0));
  INSERT INTO shardbus.reminders
  SELECT type, id, name, shard, due_ms, period_ms,
         (SELECT layout FROM shardbus.types WHERE type = w.type), method, payload
  FROM unnest(p_added) w WHERE get_byte(p_outcomes, part::int) = 0
  ON CONFLICT (type, id, name) DO UPDATE
  SET shard = excluded.shard, due_ms = excluded.due_ms, period_ms = excluded.period_ms,
      layout = excluded.layout, method = excluded.method, payload = excluded.payload;
END $$;

-- Gives NULL if the writer has made a later commit.
CREATE PROCEDURE shardbus.commit(
  p_wait_ms bigint, p_cluster bytea, p_writer bigint, p_number bigint, p_retention bigint,
  p_fences shardbus.fence[], p_created shardbus.entity_write[], p_changed shardbus.entity_write[],
  p_unchanged shardbus.entity_write[], p_old_events shardbus.numbered[],
  p_events shardbus.event_write[], p_operations shardbus.operation_write[],
  p_old_outbox shardbus.numbered[], p_outbox shardbus.message_write[],
  p_old_reminders shardbus.named[], p_reminders shardbus.reminder_write[],
  p_dead_letters shardbus.message_write[], p_releases shardbus.fence[], INOUT o_outcomes bytea)
LANGUAGE plpgsql AS $$
DECLARE v_now bigint; v_conflicts bigint[];
BEGIN
  FOR attempt IN 1..8 LOOP
    CALL shardbus.begin_write(p_wait_ms);
    IF attempt > 1 THEN
      v_conflicts := v_conflicts || shardbus.conflicts(p_created || p_changed || p_unchanged);
      SELECT * INTO p_created, p_changed FROM shardbus.regroup(p_created, p_changed);
    END IF;
    v_now := shardbus.now_ms();
    o_outcomes := shardbus.write_entities(p_cluster, p_writer, p_number, v_now, p_fences,
                                          v_conflicts, p_created, p_changed, p_unchanged);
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
    PERFORM shardbus.add_operations(o_outcomes, v_now + p_retention, p_operations);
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
  IF p_releases IS NOT NULL THEN
    PERFORM shardbus.set_expiry(array_agg(f), 0, 0)
    FROM unnest(p_releases) f WHERE get_byte(o_outcomes, part::int) = 0;
  END IF;
  COMMIT;
END $$;
