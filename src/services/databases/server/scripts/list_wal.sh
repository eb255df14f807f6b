# Gives the position at which the next server begins its replay, and then the files of pg_wal, each on a line.

cd "$PGDATA"
{ cat backup_label 2>/dev/null || pg_controldata; } |
  sed -n 's/^\(START WAL LOCATION\|Latest checkpoint.s REDO location\): *\([^ ]*\).*/\2/p'
exec ls pg_wal
