# Deletes the server's files. All processes of a server inherit its lock, so this waits for the last one of an earlier
# server.

flock --verbose --wait 30 9
[ ! -e "$PGHOST/origin" ] || { rm "$PGHOST/origin" && sync "$PGHOST"; }
find "$PGHOST/" -mindepth 1 -delete
