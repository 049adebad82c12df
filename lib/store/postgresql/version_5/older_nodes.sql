-- Releases before 0.4.0 do not know `operation_log`, so they must never depend on its rows.

-- Every grant of a lease ends by writing `epochs`, when all earlier commits to it are visible.
CREATE FUNCTION shardbus.settle_for_new_owner() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  PERFORM shardbus.settle_operations();
  RETURN NULL;
END $$;
CREATE TRIGGER settle AFTER INSERT ON shardbus.epochs
FOR EACH STATEMENT EXECUTE FUNCTION shardbus.settle_for_new_owner();

-- A cut-over writes `carried` while commits wait. Its source has logged nothing since the move
-- began, but only a newer tool has also settled the earlier rows.
CREATE FUNCTION shardbus.require_settled() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  IF EXISTS (SELECT FROM shardbus.operation_log WHERE time_ms > 0) AND EXISTS (
    SELECT FROM pg_locks WHERE pid = pg_backend_pid() AND mode = 'ExclusiveLock'
      AND relation = 'shardbus.leases'::regclass) THEN
    RAISE 'recent operation ids are not copied yet; resume the move, or upgrade shardbusctl';
  END IF;
  RETURN NULL;
END $$;
CREATE TRIGGER require_settled BEFORE INSERT ON shardbus.carried
FOR EACH STATEMENT EXECUTE FUNCTION shardbus.require_settled();
