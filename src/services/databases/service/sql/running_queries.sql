-- Lists the sessions of clients that are not idle, the oldest first.

SELECT pid, datname AS database, usename AS user, state, coalesce(wait_event, '') AS wait, query,
       round(extract(epoch FROM now() - coalesce(xact_start, query_start)), 3) AS seconds
FROM pg_stat_activity WHERE backend_type = 'client backend' AND state <> 'idle' AND usename <> current_user
ORDER BY seconds DESC LIMIT 50
