# Prints a base backup as a tar archive. The server's log has the warnings of wrong checksums too. Here they could fill
# the pipe, which is read last.

export PGOPTIONS="$PGOPTIONS -c client_min_messages=error"
exec pg_basebackup --pgdata - --format tar --wal-method none --checkpoint fast --no-manifest
