-- Says as which role a client without a login acts: `common` for postgres, `own` for the role that it names, or
-- `powerful` if that role could run programs on the node or read its files.
-- The placeholder is a literal with the name.

SELECT CASE
  WHEN named.oid IS NULL OR '/roles log in as themselves' NOT IN (TABLE public.known_databases) OR
    EXISTS (SELECT FROM pg_auth_members WHERE member = named.oid AND roleid = to_regrole('acts_as_postgres'))
  THEN 'common'
  WHEN EXISTS (
    SELECT FROM pg_authid other WHERE pg_has_role(named.oid, other.oid, 'MEMBER') AND (
      other.rolsuper OR other.rolname ~ '^pg_(execute|read|write)_server_' OR
      other.rolcreaterole AND NOT (SELECT rolsuper FROM pg_authid WHERE rolname = 'pg_execute_server_program')))
  THEN 'powerful'
  ELSE 'own' END AS login_role
FROM (SELECT) one LEFT JOIN pg_authid named ON rolname = {} AND rolname !~ '^(pg_|asterism/)'
