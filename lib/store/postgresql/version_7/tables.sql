-- Schema version 7: indexes of views; ../../README.md#indexes has the design. The files of this
-- folder run as one transaction on version 6, while nodes may be using it. All its routines keep
-- working, and a node that may not migrate does without indexes.
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;

-- Of nodes that start together, the first migrates. The others fail, and then find it done.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- ../../index_tables.hpp describes the columns. A dropped index has its last removed key in built_to.
CREATE TABLE shardbus.indexes (
  index_id bigint PRIMARY KEY, type int NOT NULL, revision bigint NOT NULL,
  generation bigint NOT NULL, built_to bytea, dropped boolean NOT NULL) WITH (fillfactor = 20);

CREATE TABLE shardbus.index_rows (
  index_id bigint, change smallint NOT NULL, id bytea, key bytea NOT NULL,
  PRIMARY KEY (id, index_id));
ALTER TABLE shardbus.index_rows ALTER key SET STORAGE MAIN;
-- No key is empty. The condition keeps the planner from using this for a search by id.
CREATE INDEX index_rows_by_key ON shardbus.index_rows (index_id, key) WHERE key > '';

INSERT INTO shardbus.migrations VALUES (7);

-- Whoever changes a view keeps the indexes true, even an older node, a move or a restore. A writer
-- that supplies keys lists their indexes in the setting shardbus.keyed. In every other index, the
-- entry becomes unkeyed. The lock is the one that the builder takes alone.
CREATE FUNCTION shardbus.follow_views() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE v_index record; v_keyed bigint[] := nullif(current_setting('shardbus.keyed', true), '');
BEGIN
  PERFORM pg_advisory_xact_lock_shared(x'53424958'::int, type)
  FROM (SELECT DISTINCT type FROM changed) types;
  IF NOT FOUND THEN RETURN NULL; END IF;
  FOR v_index IN SELECT index_id, type FROM shardbus.indexes
    WHERE (TG_OP = 'DELETE' OR NOT dropped AND array_position(v_keyed, index_id) IS NULL)
      AND (type IN (SELECT type FROM changed)) IS TRUE
  LOOP
    IF TG_OP = 'DELETE' THEN
      DELETE FROM shardbus.index_rows WHERE ctid = ANY (ARRAY(
        SELECT (SELECT ctid FROM shardbus.index_rows WHERE (id, index_id) = (c.id, v_index.index_id))
        FROM changed c WHERE type = v_index.type));
    ELSE
      INSERT INTO shardbus.index_rows
      SELECT v_index.index_id, 4, id, int2send(0::smallint) || int8send(txid_current())
      FROM changed WHERE type = v_index.type
      ON CONFLICT (id, index_id) DO UPDATE SET change = excluded.change, key = excluded.key;
    END IF;
  END LOOP;
  RETURN NULL;
END $$;

-- The first lock makes autovacuum give way, which takes a while, and does not delay commits.
LOCK TABLE shardbus.view_rows IN SHARE UPDATE EXCLUSIVE MODE;
-- Commits queue behind the second, so it waits only briefly for a long writer.
SET LOCAL lock_timeout = 200;
DO $$ BEGIN
  FOR attempt IN 1..20 LOOP
    BEGIN
      LOCK TABLE shardbus.view_rows IN SHARE ROW EXCLUSIVE MODE;
      RETURN;
    EXCEPTION WHEN lock_not_available THEN
      PERFORM pg_sleep(0.4);
    END;
  END LOOP;
END $$;
CREATE TRIGGER index_added AFTER INSERT ON shardbus.view_rows REFERENCING NEW TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION shardbus.follow_views();
CREATE TRIGGER index_changed AFTER UPDATE ON shardbus.view_rows REFERENCING NEW TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION shardbus.follow_views();
CREATE TRIGGER index_removed AFTER DELETE ON shardbus.view_rows REFERENCING OLD TABLE AS changed
FOR EACH STATEMENT EXECUTE FUNCTION shardbus.follow_views();
