-- Cancels the statements that fill the disk. Yields the statements and the WAL's end. One that has survived an earlier
-- cancellation loses its session if the disk is critical, or if it runs while the WAL passes `tolerated_end`.

SELECT string_agg(statement, ' '), pg_current_wal_insert_lsn() FROM (
  SELECT pid, pid || '/' || extract(epoch FROM query_start) AS statement, wait_event_type FROM pg_stat_activity
  WHERE state IN ('active', 'fastpath function call') AND wait_event IS DISTINCT FROM 'SyncRep'
    AND backend_type IN ('client backend', 'autovacuum worker', 'logical replication worker')
    AND (usename, application_name) IS DISTINCT FROM (current_user, current_user::text)
    AND (query !~* '\m(drop|truncate)\M' OR query ~* '\m(insert|update|merge|copy|create|select|do|call)\M')
    AND (backend_xid IS NOT NULL OR backend_type = 'autovacuum worker' OR {is_critical} AND (
      {wal_grows} OR EXISTS (SELECT FROM pg_ls_tmpdir() WHERE starts_with(name, 'pgsql_tmp' || pid || '.'))))
  OFFSET 0) growing
WHERE CASE WHEN statement = ANY (string_to_array({earlier}, ' ')) AND ({is_critical} OR
    wait_event_type IS DISTINCT FROM 'Client' AND pg_current_wal_insert_lsn() - '0/0' > {tolerated_end})
  THEN pg_terminate_backend(pid) ELSE pg_cancel_backend(pid) END
