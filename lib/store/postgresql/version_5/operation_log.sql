-- A busy commit writes its slot ids (lib/wire/PROTOCOL.md) as one row of `operation_log`. Nearly all
-- are followed by the next id of their slot within milliseconds, and are never needed again.
-- Settling the log copies only the others to `operations`, whose rows always take precedence.

-- The first four functions are inlined into their callers.
CREATE FUNCTION shardbus.log_int(p_bytes bytea, p_at int) RETURNS int LANGUAGE sql IMMUTABLE AS $$
  SELECT (get_byte(p_bytes, p_at) << 24) | (get_byte(p_bytes, p_at + 1) << 16)
       | (get_byte(p_bytes, p_at + 2) << 8) | get_byte(p_bytes, p_at + 3) $$;

-- Appending nothing fetches a value once, instead of once for each item.
CREATE FUNCTION shardbus.log_ids() RETURNS TABLE (time_ms bigint, entry bigint, item bytea)
LANGUAGE sql STABLE AS $$
  SELECT time_ms, entry, substr(ids, generate_series(1, length(ids), 22), 22)
  FROM (SELECT time_ms, entry, ids || '' AS ids FROM shardbus.operation_log
        WHERE time_ms > 0 OFFSET 0) log $$;

-- Gives no row if the shard's part of the commit was refused.
CREATE FUNCTION shardbus.log_record(p_time bigint, p_outcomes bytea, p_item bytea, p_records bytea)
RETURNS SETOF shardbus.operations LANGUAGE sql IMMUTABLE AS $$
  SELECT shardbus.log_int(head, 4), substr(p_records, place + 33, shardbus.log_int(head, 24)),
         substr(p_item, 1, 18), p_time + shardbus.log_int(head, 8),
         ('x' || encode(substr(head, 17, 8), 'hex'))::bit(64)::bigint, shardbus.log_int(head, 12),
         substr(p_records, place + 33 + shardbus.log_int(head, 24), shardbus.log_int(head, 28))
  FROM (SELECT shardbus.log_int(p_item, 18) AS place,
               substr(p_records, shardbus.log_int(p_item, 18) + 1, 32) AS head OFFSET 0) record
  WHERE get_byte(p_outcomes, shardbus.log_int(head, 0)) = 0 $$;

CREATE FUNCTION shardbus.log_lookup(p_time bigint, p_entry bigint, p_item bytea)
RETURNS SETOF shardbus.operations LANGUAGE sql STABLE AS $$
  SELECT o.* FROM shardbus.operation_log, shardbus.log_record(time_ms, outcomes, p_item, records) o
  WHERE (time_ms, entry) = (p_time, p_entry) OFFSET 0 $$;

-- Those up to a time whose slot has no later id in the log. Several entities may have the same one.
CREATE FUNCTION shardbus.unsettled_operations(p_until bigint) RETURNS SETOF shardbus.operations
LANGUAGE plpgsql STABLE SET enable_sort = off AS $$
DECLARE v_last bytea[];
BEGIN
  SELECT array_agg(slot || substr(int4send(last >> 1), 3)) INTO v_last FROM (
    SELECT substr(item, 1, 16) AS slot,
           max(get_byte(item, 16) * 512 + get_byte(item, 17) * 2 + (time_ms <= p_until)::int) AS last
    FROM shardbus.log_ids() GROUP BY 1) slots
  WHERE last % 2 = 1;
  IF v_last IS NULL THEN RETURN; END IF;
  -- Unlike a join, a subquery under IS TRUE is always hashed.
  RETURN QUERY SELECT o.* FROM shardbus.log_ids() l, shardbus.log_lookup(time_ms, entry, item) o
  WHERE (substr(item, 1, 18) IN (SELECT unnest(v_last))) IS TRUE AND time_ms <= p_until;
END $$;

CREATE FUNCTION shardbus.settle_operations(p_until bigint DEFAULT 9223372036854775807) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE v_bytes bigint := (
  SELECT sum(length(ids)) FROM shardbus.operation_log WHERE time_ms <= p_until);
BEGIN
  IF v_bytes IS NULL THEN RETURN; END IF;
  PERFORM shardbus.announce(16 * v_bytes);
  LOCK TABLE shardbus.leases IN ROW SHARE MODE;  -- like every write, it waits for a cut-over
  PERFORM pg_advisory_xact_lock(x'53425553'::int, 2);
  -- One statement, so that it removes exactly the rows that it has read.
  WITH removed AS (DELETE FROM shardbus.operation_log WHERE time_ms <= p_until)
  INSERT INTO shardbus.operations SELECT * FROM shardbus.unsettled_operations(p_until) o
  WHERE (SELECT true FROM shardbus.types WHERE type = o.type) AND expires_ms > shardbus.now_ms()
  ORDER BY id, type, operation ON CONFLICT DO NOTHING;  -- in the order of commits, against deadlocks
END $$;

-- A last element without a part holds the `ids` and `records` of a row for the log.
CREATE OR REPLACE FUNCTION shardbus.keep_operations(
  p_outcomes bytea, p_now bigint, p_retention bigint, p_added shardbus.kept_operation[])
RETURNS void LANGUAGE plpgsql AS $$
DECLARE v_log shardbus.kept_operation := p_added[cardinality(p_added)];
        v_table oid := 'shardbus.operations'::regclass;
BEGIN
  IF v_log.part IS NULL THEN
    -- The trigger of a move between databases has to see each row. A user's trigger, constraint or
    -- index may refuse one, which must fail this commit and not the settling.
    INSERT INTO shardbus.operation_log
    SELECT p_now, txid_current(), p_outcomes, v_log.operation, v_log.reply
    WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = v_table AND tgenabled <> 'D')
      AND (SELECT relchecks FROM pg_class WHERE oid = v_table) = 0
      AND (SELECT count(*) FROM pg_index WHERE indrelid = v_table) <= 2;
    IF NOT FOUND THEN
      INSERT INTO shardbus.operations
      SELECT o.* FROM generate_series(1, length(v_log.operation), 22) place,
        shardbus.log_record(p_now, p_outcomes, substr(v_log.operation, place, 22), v_log.reply) o
      ON CONFLICT DO NOTHING;
    END IF;
    IF cardinality(p_added) = 1 THEN RETURN; END IF;
  END IF;
  BEGIN
    -- Replacing is rare, and ON CONFLICT searches the index twice for every row.
    INSERT INTO shardbus.operations
    SELECT type, id, operation, p_now + least(keep_ms, p_retention), fingerprint, code, reply
    FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0 ORDER BY id, type, operation;
  EXCEPTION WHEN unique_violation THEN
    INSERT INTO shardbus.operations
    SELECT type, id, operation, p_now + least(keep_ms, p_retention), fingerprint, code, reply
    FROM unnest(p_added) WHERE get_byte(p_outcomes, part::int) = 0 ORDER BY id, type, operation
    ON CONFLICT (type, id, operation) DO UPDATE
    SET expires_ms = excluded.expires_ms, fingerprint = excluded.fingerprint, code = excluded.code,
        reply = excluded.reply;
  END;
END $$;

-- Of two rows for one key, the caller takes the later.
CREATE OR REPLACE FUNCTION shardbus.find_operations(p_keys shardbus.named[])
RETURNS TABLE (operation bytea, fingerprint bigint, code int, reply bytea, part bigint)
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF EXISTS (SELECT FROM unnest(p_keys) WHERE substr(name, 1, 4) = E'\\xff736c31') THEN
    RETURN QUERY WITH found AS MATERIALIZED (
      SELECT o.* FROM shardbus.log_ids(), shardbus.log_lookup(time_ms, entry, item) o
      WHERE (substr(item, 1, 18) IN (SELECT name FROM unnest(p_keys))) IS TRUE)
    SELECT k.name, o.fingerprint, o.code, o.reply, k.part
    FROM found o JOIN unnest(p_keys) k ON (o.type, o.id, o.operation) = (k.type, k.id, k.name);
  END IF;
  RETURN QUERY SELECT k.name, o.fingerprint, o.code, o.reply, k.part FROM unnest(p_keys) k,
  LATERAL (SELECT * FROM shardbus.operations s
           WHERE (s.type, s.id, s.operation) = (k.type, k.id, k.name) LIMIT 1) o;
END $$;

-- The newest rows stay, because the next ids of their slots are still to come.
CREATE OR REPLACE PROCEDURE shardbus.prune(
  p_wait_ms bigint, p_rows bigint, p_writer_retention bigint, INOUT o_removed bigint)
LANGUAGE plpgsql AS $$
DECLARE v_now bigint := shardbus.now_ms();
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  IF (SELECT min(time_ms) FROM shardbus.operation_log) < v_now - 900 THEN
    PERFORM shardbus.settle_operations(v_now - 200);
  END IF;
  o_removed := shardbus.remove_expired(v_now, p_rows, p_writer_retention);
  COMMIT;
END $$;
