# Copies the source's database $DATABASE with owners, grants and settings; with $SCHEMA_ONLY, without its rows. With
# $IN_SECTIONS it creates only the empty database, and keeps the dump for restore_section.
# - Roles that the target lacks are created first, with their passwords and members. A role that it has gets no more
#   members, since that would give them rights in its other databases.
# - pg_dump is that of $SOURCE_MAJOR: a newer major version's may predate what a minor release has added to the source's
#   catalog. With SQL_ASCII it converts nothing, not even the database's name.
# - Extensions that need no superuser go to the database's owner, since pg_dump does not say whose they are.

export PGCLIENTENCODING=UTF8
source="env PGHOST=/proc/self/fd/9 PGPORT=5433"
roles=$PGHOST/roles
errors=$PGHOST/errors
$source psql -XAtq -v ON_ERROR_STOP=1 >"$roles" <<'END'
SELECT format('SELECT %L WHERE %L NOT IN (TABLE old_roles) \gexec', statement, rolname)
FROM pg_roles, LATERAL (
  SELECT 1 AS step, format('CREATE ROLE %I CONNECTION LIMIT %s ', rolname, rolconnlimit) ||
    string_agg(CASE WHEN has THEN '' ELSE 'NO' END || attribute, ' ') AS statement
  FROM (VALUES ('LOGIN', rolcanlogin), ('SUPERUSER', rolsuper), ('CREATEDB', rolcreatedb), ('INHERIT', rolinherit),
               ('CREATEROLE', rolcreaterole), ('BYPASSRLS', rolbypassrls),
               ('REPLICATION', rolreplication)) attributes (attribute, has)
  UNION ALL
  SELECT 2, format('UPDATE pg_authid SET (rolpassword, rolvaliduntil) = (%L, %L) WHERE rolname = %L',
    own.rolpassword, to_json(own.rolvaliduntil) #>> '{}', own.rolname)
  FROM pg_authid own WHERE own.oid = pg_roles.oid
  UNION ALL
  SELECT 2, format('INSERT INTO pg_db_role_setting VALUES (0, %L::regrole, %L)', oid::regrole, rolconfig)
  WHERE rolconfig IS NOT NULL
  UNION ALL
  SELECT 3, format('GRANT %I TO %s', rolname, member::regrole) || coalesce( -- these options came with version 16
    ' WITH ADMIN ' || admin_option || ', INHERIT ' || (to_jsonb(m) ->> 'inherit_option') || ', SET ' ||
    (to_jsonb(m) ->> 'set_option'), CASE WHEN admin_option THEN ' WITH ADMIN OPTION' ELSE '' END)
  FROM pg_auth_members m WHERE roleid = pg_roles.oid) statements
WHERE rolname !~ '^asterism/' ORDER BY step
END
psql -Xq1 -v ON_ERROR_STOP=1 -c 'CREATE TEMP TABLE old_roles AS SELECT rolname FROM pg_roles' -f "$roles"
dump() {
  $source PGDATABASE="$DATABASE" "$SOURCE_PROGRAMS/pg_dump" --format custom --compress 0 --quote-all-identifiers \
    --encoding SQL_ASCII ${SCHEMA_ONLY:+--schema-only} || echo pg_dump has failed >&2
}
restore() {
  [ -n "$IN_SECTIONS" ] || exec pg_restore --create --exit-on-error --dbname "$PGDATABASE"
  cat >"$PGHOST/dump"
  pg_restore --create --list "$PGHOST/dump" | grep -E '^[0-9; ]+(DATABASE|(ACL|COMMENT) - DATABASE) ' >"$PGHOST/list"
  pg_restore --create --exit-on-error --dbname "$PGDATABASE" --use-list "$PGHOST/list" "$PGHOST/dump"
}
if ! { dump | restore; } 2>"$errors" || grep -qx 'pg_dump has failed' "$errors"; then
  grep -v ': warning: ' "$errors" | head -c 400 >&2
  exit 1
fi
PGDATABASE="$DATABASE" psql -Xq -v ON_ERROR_STOP=1 -c ANALYZE -c "UPDATE pg_extension SET extowner = datdba
  FROM pg_database, pg_available_extension_versions WHERE datname = current_database() AND name = extname AND trusted"
