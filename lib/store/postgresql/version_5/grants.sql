-- Users who were granted rights on the older tables and routines need them on these too.
DO $$
DECLARE v_grant record;
BEGIN
  FOR v_grant IN SELECT coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC') AS role, privilege_type
                 FROM pg_class, aclexplode(coalesce(relacl, acldefault('r', relowner)))
                 WHERE oid = 'shardbus.entities'::regclass LOOP
    EXECUTE format('GRANT %s ON shardbus.operation_log, shardbus.pairings TO %s',
                   v_grant.privilege_type, v_grant.role);
    EXECUTE format('GRANT EXECUTE ON FUNCTION shardbus.log_int, shardbus.log_ids, '
                   'shardbus.log_record, shardbus.log_lookup, shardbus.unsettled_operations, '
                   'shardbus.settle_operations TO %s', v_grant.role);
  END LOOP;
END $$;
