-- Prepares the statement `writers`, which returns the end of the WAL and the processes that write. Vacuum and a
-- concurrent build of an index write WAL without a transaction id.

PREPARE writers AS
SELECT pg_current_wal_flush_lsn(), string_agg(pid::text, ' ') FROM pg_stat_get_activity(NULL)
WHERE wait_event IS DISTINCT FROM 'SyncRep' AND (backend_xid IS NOT NULL OR coalesce(leader_pid, pid) IN (
  SELECT pid FROM unnest('{VACUUM, CREATE INDEX}'::text[]) command, pg_stat_get_progress_info(command)))
