# Succeeds if the folder is whole and has the same $ORIGIN, and leaves it synced and ready for a standby. Gives what
# note_checked has written. A stored mark may lack the inode. The histories of timelines without WAL are removed, so
# that the server asks for the timeline of its last record: see Standby::check_kept_wal().

flock --wait 30 9
rm -rf "$PGHOST"/*.password "$PGHOST/blocked"
boot=$(cat /proc/sys/kernel/random/boot_id)
own="$ORIGIN $(stat -c %i "$PGDATA")"
case $(cat "$PGHOST/origin") in
  "synced $own") ;;
  "$boot $own" | "$boot $ORIGIN")
    initdb --sync-only >&2
    echo "synced $own" >"$PGHOST/origin"
    sync "$PGHOST/origin" ;;
  *) exit 1 ;;
esac
rm -rf "$PGDATA/postmaster.pid" "$PGHOST"/.s.PGSQL.* "$PGDATA"/pg_replslot/* "$PGDATA/promote"
: >"$PGDATA/standby.signal"
cd "$PGDATA/pg_wal"
ls -r | sed '/^[0-9A-F]\{24\}$/Q' | grep 'history$' | xargs -r rm
cat "$PGHOST/checked" || :
