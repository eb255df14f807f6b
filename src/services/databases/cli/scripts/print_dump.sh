# Prints the dump $2 as a script, with the pg_restore $1. gzip passes on what is not compressed.

if [ -d "$2" ] || head -c 5 "$2" | grep -Eqa '^(PGDMP|toc\.d)'; then exec "$1" --no-owner --file=- "$2"; fi
exec gzip --decompress --force --stdout "$2"
