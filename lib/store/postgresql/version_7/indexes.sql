-- The calls of ../../index_tables.hpp.

-- Commits may wait for a step of the builder, so it waits for no disk or standby, and gives up
-- soon. A crash may undo its work, which is then done again. Only one node at a time gets its turn.
CREATE PROCEDURE shardbus.begin_index_write(p_wait_ms bigint, INOUT o_turn boolean)
LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(least(p_wait_ms, 250));
  SET LOCAL synchronous_commit = off;
  o_turn := pg_try_advisory_xact_lock(x'53425553'::int, 3);
END $$;

-- Waits for those who write the type's views, and keeps them waiting; see follow_views.
CREATE FUNCTION shardbus.lock_indexes(p_type int) RETURNS void LANGUAGE sql AS $$
  SELECT pg_advisory_xact_lock(x'53424958'::int, p_type) $$;

CREATE FUNCTION shardbus.list_indexes(p_cluster bytea)
RETURNS TABLE (o_type bytea, o_id bigint, o_revision bigint, o_generation bigint, o_built_to bytea,
               o_dropped boolean, o_unkeyed boolean) LANGUAGE plpgsql STABLE AS $$
BEGIN
  RETURN QUERY SELECT name, index_id, revision, generation, built_to, dropped, (
    SELECT change = 4 FROM shardbus.index_rows WHERE index_id = i.index_id AND key > ''
    ORDER BY key LIMIT 1)
  FROM shardbus.indexes i JOIN shardbus.types USING (type) WHERE cluster = p_cluster
  ORDER BY index_id;
END $$;

CREATE PROCEDURE shardbus.add_index(
  p_wait_ms bigint, p_cluster bytea, p_type bytea, p_index bigint, p_revision bigint,
  INOUT o_added boolean)
LANGUAGE plpgsql AS $$
DECLARE v_type int := (SELECT type FROM shardbus.types WHERE (cluster, name) = (p_cluster, p_type));
BEGIN
  IF v_type IS NULL THEN RETURN; END IF;
  CALL shardbus.begin_index_write(p_wait_ms, o_added);
  IF NOT o_added THEN RETURN; END IF;
  PERFORM shardbus.lock_indexes(v_type);
  -- A repeated restore gives a type another number, and leaves its index behind.
  INSERT INTO shardbus.indexes AS i VALUES (p_index, v_type, p_revision, txid_current(), '', false)
  ON CONFLICT (index_id) DO UPDATE SET type = v_type, dropped = true WHERE i.type <> v_type;
  o_added := FOUND;
  COMMIT;
END $$;

-- A dropped index gets no further entries, so this needs no lock. It starts again after its end,
-- for the entries that commits had locked or have moved.
CREATE FUNCTION shardbus.remove_entries(p_index bigint, p_rows bigint) RETURNS void
LANGUAGE plpgsql AS $$
DECLARE v_last bytea := (SELECT built_to FROM shardbus.indexes WHERE index_id = p_index);
BEGIN
  WITH removed AS (
    DELETE FROM shardbus.index_rows WHERE ctid = ANY (ARRAY(
      SELECT ctid FROM shardbus.index_rows WHERE index_id = p_index AND key > ''
        AND key >= coalesce(v_last, '') ORDER BY key LIMIT p_rows FOR UPDATE SKIP LOCKED))
    RETURNING key)
  SELECT key INTO v_last FROM removed ORDER BY key DESC LIMIT 1;
  UPDATE shardbus.indexes SET built_to = v_last WHERE index_id = p_index;
  IF v_last IS NOT NULL THEN RETURN; END IF;
  PERFORM FROM shardbus.index_rows WHERE index_id = p_index AND key > '' ORDER BY key LIMIT 1;
  IF NOT FOUND THEN DELETE FROM shardbus.indexes WHERE index_id = p_index; END IF;
END $$;

CREATE PROCEDURE shardbus.drop_index(
  p_wait_ms bigint, p_index bigint, p_rows bigint, INOUT o_turn boolean)
LANGUAGE plpgsql AS $$
DECLARE v_type int;
BEGIN
  CALL shardbus.begin_index_write(p_wait_ms, o_turn);
  IF NOT o_turn THEN RETURN; END IF;
  UPDATE shardbus.indexes SET dropped = true, built_to = NULL
  WHERE index_id = p_index AND NOT dropped RETURNING type INTO v_type;
  IF FOUND THEN
    PERFORM shardbus.lock_indexes(v_type);
  ELSE
    PERFORM shardbus.remove_entries(p_index, p_rows);
  END IF;
  COMMIT;
END $$;

CREATE TYPE shardbus.pending_entry AS (id bytea, mark bytea, key bytea);

-- Whether it has replaced any unkeyed entry.
CREATE FUNCTION shardbus.write_entries(p_index bigint, p_type int, p_entries shardbus.pending_entry[])
RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE v_replaced boolean;
BEGIN
  DELETE FROM shardbus.index_rows WHERE ctid = ANY (ARRAY(
    SELECT (SELECT ctid FROM shardbus.index_rows WHERE (id, index_id, key) = (e.id, p_index, e.mark))
    FROM unnest(p_entries) e WHERE mark <> ''));
  v_replaced := FOUND;
  INSERT INTO shardbus.index_rows SELECT p_index, 3, id, key FROM unnest(p_entries) e
  WHERE (SELECT true FROM shardbus.view_rows WHERE (type, id) = (p_type, e.id))
  ON CONFLICT (id, index_id) DO NOTHING;
  RETURN v_replaced;
END $$;

CREATE PROCEDURE shardbus.fill_index(
  p_wait_ms bigint, p_index bigint, p_generation bigint, p_from bytea, p_to bytea,
  p_entries shardbus.pending_entry[], INOUT o_filled boolean)
LANGUAGE plpgsql AS $$
DECLARE v_type int;
BEGIN
  CALL shardbus.begin_index_write(p_wait_ms, o_filled);
  IF NOT o_filled THEN RETURN; END IF;
  UPDATE shardbus.indexes SET built_to = p_to
  WHERE (index_id, generation, dropped) = (p_index, p_generation, false)
    AND built_to IS NOT DISTINCT FROM p_from RETURNING type INTO v_type;
  o_filled := FOUND;
  IF o_filled THEN
    PERFORM shardbus.lock_indexes(v_type);
    o_filled := shardbus.write_entries(p_index, v_type, p_entries);
    o_filled := o_filled OR p_from IS NOT NULL;
  END IF;
  COMMIT;
END $$;

CREATE FUNCTION shardbus.unkeyed_entries(p_index bigint, p_rows bigint, p_bytes bigint)
RETURNS TABLE (o_id bytea, o_document bytea, o_mark bytea) LANGUAGE plpgsql STABLE AS $$
DECLARE v_type int := (SELECT type FROM shardbus.indexes WHERE index_id = p_index);
BEGIN
  FOR o_id, o_document, o_mark IN
    SELECT id, (SELECT document FROM shardbus.view_rows WHERE (type, id) = (v_type, r.id)), key
    FROM shardbus.index_rows r WHERE index_id = p_index AND key > '' AND key < E'\\x01'
    ORDER BY key LIMIT p_rows
  LOOP
    RETURN NEXT;
    p_bytes := p_bytes - coalesce(length(o_document), 0);
    EXIT WHEN p_bytes < 0;
  END LOOP;
END $$;

CREATE TYPE shardbus.key_range AS (low bytea, high bytea, entries bigint);

-- A row without an id ends the result. It has the state, and whether all shards are here.
CREATE FUNCTION shardbus.read_index(
  p_type bigint, p_index bigint, p_descending bigint, p_ranges shardbus.key_range[],
  p_bytes bigint, p_entry_bytes bigint)
RETURNS TABLE (o_id bytea, o_document bytea, o_number int, o_flag boolean)
LANGUAGE plpgsql STABLE AS $$
DECLARE v_type int; v_whole boolean;
BEGIN
  SELECT type, NOT EXISTS (SELECT FROM shardbus.away WHERE type = i.type) INTO v_type, v_whole
  FROM shardbus.indexes i
  WHERE (index_id, type) = (p_index, p_type) AND built_to IS NULL AND NOT dropped;
  IF FOUND THEN
    FOR o_id, o_document, o_number, o_flag IN
      SELECT id, (SELECT document FROM shardbus.view_rows WHERE (type, id) = (v_type, r.id)),
             change, place = entries
      FROM unnest(p_ranges) bounds, LATERAL (
        SELECT id, change, row_number() OVER (ROWS UNBOUNDED PRECEDING) AS place FROM (
          (SELECT id, change FROM shardbus.index_rows WHERE p_descending = 0 AND index_id = p_index
             AND key > '' AND key >= low AND key < high ORDER BY key LIMIT entries)
          UNION ALL
          (SELECT id, change FROM shardbus.index_rows WHERE p_descending = 1 AND index_id = p_index
             AND key > '' AND key >= low AND key < high ORDER BY key DESC LIMIT entries)) found) r
    LOOP
      p_bytes := p_bytes - p_entry_bytes - length(o_document);
      EXIT WHEN p_bytes < 0 OR o_document IS NULL;  -- a view was removed with triggers off
      RETURN NEXT;
    END LOOP;
  END IF;
  o_id := NULL;
  o_document := NULL;
  o_number := CASE WHEN v_type IS NULL OR p_bytes IS NULL THEN 2 WHEN p_bytes < 0 THEN 1 ELSE 0 END;
  o_flag := v_whole;
  RETURN NEXT;
END $$;

-- Users who were granted rights on the older tables and routines need them on these too.
DO $$
DECLARE v_grant record; v_routines text := (
  SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc
  WHERE pronamespace = 'shardbus'::regnamespace
    AND proname ~ '^commit|index|_entries$|^write_keys$');
BEGIN
  FOR v_grant IN SELECT coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') AS role, privilege_type
                 FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
                 WHERE oid = 'shardbus.entities'::regclass LOOP
    EXECUTE format('GRANT %s ON shardbus.indexes, shardbus.index_rows TO %s',
                   v_grant.privilege_type, v_grant.role);
    EXECUTE format('GRANT EXECUTE ON ROUTINE %s TO %s', v_routines, v_grant.role);
  END LOOP;
END $$;
