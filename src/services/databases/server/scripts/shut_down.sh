# Begins a clean shutdown. The server would wait for the other replication connections, which get no answers any more.

psql -Xqc "SELECT pg_terminate_backend(pid) FROM pg_stat_replication
  WHERE application_name <> 'asterism_synchronous_standby'" >/dev/null
exec pg_ctl stop --silent --mode fast --no-wait
