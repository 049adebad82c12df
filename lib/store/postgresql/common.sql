-- Every write is a procedure that commits before it returns. A function would keep its locks until
-- the client had sent the last byte of the request and read the result, which a paused one never
-- does.

CREATE FUNCTION shardbus.now_ms() RETURNS bigint LANGUAGE sql AS $$
  SELECT floor(date_part('epoch', clock_timestamp()) * 1000)::bigint $$;

-- Overrides the server's defaults for one transaction. Waiting for a lock ends before the client
-- gives up, so that abandoned calls do not pile up on the server.
CREATE PROCEDURE shardbus.begin_write(p_wait_ms bigint) LANGUAGE plpgsql AS $$
DECLARE unused text;
BEGIN
  IF current_setting('transaction_isolation') <> 'read committed' THEN
    COMMIT;
    SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  END IF;
  IF current_setting('synchronous_commit') = 'off' THEN
    SET LOCAL synchronous_commit = on;
  END IF;
  IF current_setting('client_min_messages') = 'error' THEN
    SET LOCAL client_min_messages = warning;  -- an unreplicated commit only warns
  END IF;
  unused := set_config('lock_timeout', p_wait_ms::text, true);
END $$;

-- Tells the client that a long silence will be work on this many bytes. Always true.
CREATE FUNCTION shardbus.announce(p_bytes numeric) RETURNS boolean LANGUAGE plpgsql AS $$
BEGIN
  IF p_bytes > 1e6 THEN
    RAISE INFO USING ERRCODE = 'SB001', MESSAGE = least(p_bytes, 1e12)::bigint::text;
  END IF;
  RETURN true;
END $$;

CREATE PROCEDURE shardbus.add_type(p_wait_ms bigint, p_cluster bytea, p_name bytea)
LANGUAGE plpgsql AS $$
BEGIN
  CALL shardbus.begin_write(p_wait_ms);
  INSERT INTO shardbus.types (cluster, name) VALUES (p_cluster, p_name) ON CONFLICT DO NOTHING;
  COMMIT;
END $$;
