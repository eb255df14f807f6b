# Prints the statements that create the database of the dump $2, with the pg_restore $1. A plain dump has none.

[ -d "$2" ] || head -c 5 "$2" | grep -Eqa '^(PGDMP|toc\.d)' || exit 0
exec "$1" --create --no-owner --use-list /dev/null --file=- "$2"
