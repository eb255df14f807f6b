# Writes the password file $FILE for libpq, or removes it. The next server of this node finds none.

[ -n "$PASSWORD" ] || exec rm -f "$FILE"
printf '*:*:*:*:%s\n' "$PASSWORD" >"$FILE"
