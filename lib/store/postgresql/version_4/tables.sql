-- Schema version 4: views. The files of this folder run as one transaction on version 3, while
-- nodes may be using it. So they block none of its tables, and all its routines keep working.
SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
SET LOCAL synchronous_commit = on;

-- Of nodes that start together, the first migrates. The others fail, and then find it done.
SELECT pg_advisory_xact_lock(x'53425553'::int, 0);

-- The JSON is kept as bytes, so a commit does not parse it, and no content can fail a commit.
CREATE TABLE shardbus.view_rows (type int, id bytea, document bytea NOT NULL, PRIMARY KEY (type, id))
  WITH (fillfactor = 60);
DO $$ BEGIN
  EXECUTE 'ALTER TABLE shardbus.view_rows ALTER document SET COMPRESSION lz4';
EXCEPTION WHEN feature_not_supported OR syntax_error THEN
  ALTER TABLE shardbus.view_rows ALTER document SET STORAGE EXTERNAL;
END $$;

INSERT INTO shardbus.migrations VALUES (4);

-- Immutable, so that users can index it: a database never changes its encoding.
CREATE FUNCTION shardbus.view_json(p_document bytea) RETURNS jsonb
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
  RETURN convert_from(p_document, 'UTF8')::jsonb;
END $$;

-- An id's original shard: FNV-1a of its hash tag, computed in two halves of 32 bits.
CREATE FUNCTION shardbus.root_of(p_id bytea, p_layout bytea) RETURNS bigint
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
DECLARE
  v_high bigint := 3421674724; v_low bigint := 2216829733;
  v_count bigint := substring(encode(p_layout, 'escape') FROM '^[0-9]+');
  v_open int := position('{'::bytea IN p_id);
  v_close int := position('}'::bytea IN substr(p_id, v_open + 1));
BEGIN
  IF v_open > 0 AND v_close > 1 THEN p_id := substr(p_id, v_open + 1, v_close - 1); END IF;
  FOR i IN 0 .. length(p_id) - 1 LOOP
    v_low := v_low # get_byte(p_id, i);
    v_high := (v_high * 435 + v_low * 256 + v_low * 435 / 4294967296) % 4294967296;
    v_low := v_low * 435 % 4294967296;
  END LOOP;
  RETURN (v_high % v_count * 4294967296 + v_low) % v_count;
END $$;

-- For users; see lib/docs/frontend/views.md. It hides the copies that a move is making or has left
-- behind.
-- The pattern matches UTF-8 without a zero byte.
CREATE VIEW shardbus.views AS
SELECT convert_from(t.cluster, 'UTF8') AS cluster, convert_from(t.name, 'UTF8') AS type,
  CASE WHEN encode(v.id, 'hex') ~ '^(?:0[^0]|[1-7].|(?:c[^01]|d.|e0[ab].|ed[89].|'
                                  '(?:e[^0d]|f0[9ab].|f[123][89ab].|f48.)[89ab].)[89ab].)*$'
       THEN convert_from(v.id, 'UTF8') END AS id,
  v.id AS raw_id, shardbus.view_json(v.document) AS view
FROM shardbus.view_rows v JOIN shardbus.types t USING (type)
WHERE v.type NOT IN (SELECT type FROM shardbus.away WHERE kept)
   OR (v.type, shardbus.root_of(v.id, t.layout)) NOT IN (SELECT type, root FROM shardbus.away);

-- Users who were granted rights on the older tables need them on these too.
DO $$
DECLARE v_grant record;
BEGIN
  FOR v_grant IN SELECT grantee, privilege_type FROM pg_class, aclexplode(relacl)
                 WHERE oid = 'shardbus.entities'::regclass LOOP
    EXECUTE format('GRANT %s ON shardbus.view_rows, shardbus.views TO %s', v_grant.privilege_type,
                   coalesce(nullif(v_grant.grantee, 0)::regrole::text, 'PUBLIC'));
  END LOOP;
END $$;
