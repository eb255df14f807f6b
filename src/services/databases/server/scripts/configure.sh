# Writes the settings $DUTY and $SETTINGS. Replaces what ALTER SYSTEM has set, since that could keep every server from
# starting.

printf %s "$DUTY" >"$PGHOST/duty"
mv "$PGHOST/duty" "$PGHOST/duty.conf"
printf %s "$SETTINGS" >"$PGDATA/settings"
mv "$PGDATA/settings" "$PGDATA/postgresql.auto.conf"
[ ! -e "$PGDATA/postmaster.pid" ] || pg_ctl reload --silent
