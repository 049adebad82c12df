-- A plan is made once for each connection, often while the tables are empty, and must still be good
-- at millions of rows. So the functions reach rows only through subqueries on a key, which the
-- planner cannot reorder, and these settings leave it only the index for those.
DO $$
DECLARE v_function regprocedure;
BEGIN
  FOR v_function IN
    SELECT oid FROM pg_proc WHERE pronamespace = 'shardbus'::regnamespace AND prokind = 'f'
      AND proname NOT IN ('now_ms', 'announce', 'parts_of', 'summarize', 'write_one',
                          'wal_timeline', 'server_run', 'require_run', 'expiry', 'has_ended',
                          'record_commit', 'write_view', 'view_json', 'root_of', 'log_int',
                          'log_ids', 'log_record', 'log_lookup')
      AND NOT prosecdef  -- the triggers of a move, which may belong to another user
  LOOP
    EXECUTE format('ALTER FUNCTION %s SET plan_cache_mode = force_generic_plan SET jit = off '
                   'SET enable_seqscan = off SET enable_bitmapscan = off SET work_mem = 65536',
                   v_function);
  END LOOP;
END $$;
