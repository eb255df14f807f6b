# Unpacks the base backup in its input, for a standby.

flock 9
mkdir "$PGDATA"
tar --extract --gzip --touch --directory "$PGDATA"
: >"$PGDATA/standby.signal"
