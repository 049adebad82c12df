-- Logical replication into this database. An ordinary trigger fires only for local changes, and a
-- replica trigger only for replicated ones.

-- The former primary may still have commits that it never confirmed, which would overwrite newer
-- rows here. The arguments are the subscription, and the time of the acceptance.
CREATE FUNCTION shardbus.refuse_former_primary() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE v_row record := coalesce(NEW, OLD); v_cluster bytea;
BEGIN
  -- A copy of this database has the trigger too, but its subscription is younger than that.
  IF NOT EXISTS (SELECT FROM pg_subscription_rel JOIN pg_trigger t ON tgrelid = srrelid
                 WHERE srrelid = TG_RELID AND tgname = TG_NAME
                   AND srsubid = TG_ARGV[0]::oid AND srsubid < t.oid) THEN
    RETURN NULL;
  END IF;
  IF TG_TABLE_NAME = 'writers' THEN
    IF TG_OP = 'DELETE' THEN
      RETURN NULL;  -- every cluster prunes those of all
    END IF;
    v_cluster := v_row.cluster;
  ELSE
    v_cluster := (SELECT cluster FROM shardbus.types WHERE type = v_row.type);
  END IF;
  -- Of several clusters, one may still be waiting for its commits. It has no new epoch here yet.
  IF EXISTS (SELECT FROM shardbus.types WHERE cluster <> v_cluster) AND NOT EXISTS (
      SELECT FROM shardbus.types JOIN shardbus.leases USING (type)
      WHERE cluster = v_cluster AND epoch >= TG_ARGV[1]::bigint) THEN
    RETURN NULL;
  END IF;
  RAISE 'shardbus now uses this database instead of its publisher; drop the subscription';
END $$;

-- Runs when nodes or an operator accept this database. Whatever changes an entity also changes one
-- of these tables, and creating a trigger waits for the transactions that already have.
CREATE FUNCTION shardbus.end_subscription() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE v_fed record;
BEGIN
  FOR v_fed IN SELECT srrelid::regclass AS name, max(srsubid) AS subscription FROM pg_subscription_rel
               WHERE srrelid = ANY ('{shardbus.leases, shardbus.writers, shardbus.remembered}'::regclass[])
               GROUP BY srrelid ORDER BY srrelid LOOP
    EXECUTE format('DROP TRIGGER IF EXISTS refuse_former_primary ON %1$s;
      CREATE TRIGGER refuse_former_primary AFTER INSERT OR UPDATE OR DELETE ON %1$s
      FOR EACH ROW EXECUTE FUNCTION shardbus.refuse_former_primary(%2$L, %3$L);
      ALTER TABLE %1$s ENABLE REPLICA TRIGGER refuse_former_primary',
      v_fed.name, v_fed.subscription, shardbus.now_ms());
  END LOOP;
  RETURN NULL;
END $$;

CREATE TRIGGER end_subscription AFTER INSERT OR UPDATE OF accepted_s ON shardbus.history
FOR EACH ROW EXECUTE FUNCTION shardbus.end_subscription();

-- A subscriber is migrated first, so it has these rows before its publisher sends them.
CREATE FUNCTION shardbus.skip_known_migration() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF EXISTS (SELECT FROM shardbus.migrations WHERE version = NEW.version) THEN
    RETURN NULL;
  END IF;
  RETURN NEW;
END $$;

CREATE TRIGGER skip_known_migration BEFORE INSERT ON shardbus.migrations
FOR EACH ROW EXECUTE FUNCTION shardbus.skip_known_migration();
ALTER TABLE shardbus.migrations ENABLE REPLICA TRIGGER skip_known_migration;
