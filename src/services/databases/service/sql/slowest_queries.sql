-- Lists the statements of clients with the longest mean time.

SELECT datname AS database, calls, round(mean_exec_time::numeric, 3) AS mean_ms,
       round(total_exec_time::numeric, 3) AS total_ms, left(query, 1024) AS query
FROM public.pg_stat_statements JOIN pg_database ON oid = dbid WHERE pg_get_userbyid(userid) <> current_user
ORDER BY mean_exec_time DESC LIMIT 20
