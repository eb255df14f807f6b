# Writes the file `origin`. The folder of a server without fsync is whole only until the machine restarts. A copy of the
# folder, which may have been made while the server ran, has another inode.

lasts=synced
$IS_SYNCED || lasts=$(cat /proc/sys/kernel/random/boot_id)
echo "$lasts $ORIGIN $(stat -c %i "$PGDATA")" >"$PGHOST/origin"
sync "$PGHOST/origin" "$PGHOST"
