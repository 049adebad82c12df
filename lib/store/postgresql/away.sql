-- A database serves no family that has moved to another. A move changes `away` while it holds
-- `leases` in EXCLUSIVE mode, so a writer locks that table or one of its rows before it looks.

CREATE FUNCTION shardbus.refuse_away(p_type bigint, p_shard bigint) RETURNS void
LANGUAGE plpgsql STABLE AS $$
BEGIN
  IF EXISTS (SELECT FROM shardbus.away WHERE (type, root) = (p_type, p_shard % 65536)) THEN
    RAISE USING ERRCODE = 'SB002', MESSAGE = 'the shard has moved to another database';
  END IF;
END $$;

CREATE OR REPLACE PROCEDURE shardbus.remember(
  p_wait_ms bigint, p_changes shardbus.remember_change[]) LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  LOCK TABLE shardbus.leases IN ROW SHARE MODE;
  PERFORM shardbus.refuse_away(type, shard)
  FROM (SELECT DISTINCT type, shard FROM unnest(p_changes)) shards;
  PERFORM shardbus.write_remembered(p_changes);
  COMMIT;
END $$;

CREATE OR REPLACE FUNCTION shardbus.summarize(p_cluster bytea) RETURNS TABLE (
  name bytea, entities bigint, events bigint, operations bigint, outbox bigint, reminders bigint,
  dead_letters bigint, remembered bigint, leases bigint, highest_epoch bigint)
LANGUAGE sql STABLE SET jit = off AS $$
  SELECT shardbus.announce(sum(pg_relation_size(oid)))
  FROM pg_class WHERE relnamespace = 'shardbus'::regnamespace AND relkind = 'r';
  SELECT t.name,
    (SELECT count(*) FROM shardbus.entities e WHERE type = t.type AND (state IS NOT NULL OR (
      SELECT max(revision) FROM shardbus.events WHERE (type, id) = (e.type, e.id)) IS NOT NULL)),
    (SELECT count(*) FROM shardbus.events WHERE type = t.type),
    (SELECT count(*) FROM shardbus.operations WHERE type = t.type),
    (SELECT count(*) FROM shardbus.outbox WHERE type = t.type),
    (SELECT count(*) FROM shardbus.reminders WHERE type = t.type),
    (SELECT count(*) FROM shardbus.dead_letters WHERE type = t.type),
    (SELECT count(*) FROM shardbus.remembered WHERE type = t.type),
    (SELECT count(*) FROM shardbus.leases l WHERE type = t.type AND expires_ms > shardbus.now_ms()
     AND NOT EXISTS (SELECT FROM shardbus.away WHERE (type, root) = (l.type, l.shard % 65536))),
    (SELECT max(epoch) FROM shardbus.leases WHERE type = t.type)
  FROM shardbus.types t WHERE cluster = p_cluster ORDER BY t.name $$;

