# Promotes the standby. The group may never get the new timeline, and another promotion would have the same number. The
# worker of a subscription loads libpqwalreceiver before it does anything else. The folder `blocked` comes first in the
# dynamic_library_path, so the empty file there makes every worker fail until allow_subscriptions has run.

mkdir -p "$PGHOST/blocked"
: >"$PGHOST/blocked/libpqwalreceiver"
rm "$PGHOST/origin"
sync "$PGHOST"
exec pg_ctl promote --silent --timeout 30
