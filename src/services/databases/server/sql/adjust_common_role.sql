-- Adjusts the rights of the role postgres to whether the cluster has logins. A client's open transaction must not hold
-- up the logins.
-- {0} says whether it has, and {1} whether postgres is to be a superuser.

SET LOCAL lock_timeout = '200ms';
DO $$ DECLARE
  has_logins bool = {0};
  is_superuser bool = {1};
  server_roles name[] = '{{pg_execute_server_program, pg_read_server_files, pg_write_server_files}}';
  creates_roles bool = rolsuper FROM pg_authid WHERE rolname = server_roles[1];
  other regrole;
BEGIN
  INSERT INTO public.known_databases VALUES ('/template1 is open') ON CONFLICT DO NOTHING;
  IF FOUND AND 'template1' IN (SELECT datname FROM pg_database) THEN
    GRANT CONNECT ON DATABASE template1 TO PUBLIC;
  END IF;
  -- Until this note, the clients of all roles have acted as postgres, which owns what they have created.
  INSERT INTO public.known_databases VALUES ('/roles log in as themselves') ON CONFLICT DO NOTHING;
  IF FOUND AND NOT has_logins THEN
    FOR other IN SELECT oid FROM pg_authid
        WHERE rolname NOT IN ('postgres', 'acts_as_postgres', current_user) AND rolname !~ '^(pg_|asterism/)' LOOP
      IF to_regrole('acts_as_postgres') IS NULL THEN CREATE ROLE acts_as_postgres; END IF;
      EXECUTE format('GRANT acts_as_postgres TO %s', other);
    END LOOP;
  END IF;
  IF to_regrole('postgres') IS NULL THEN RETURN; END IF;

  IF has_logins THEN
    UPDATE pg_authid SET rolsuper = false WHERE rolname = 'postgres' AND rolsuper AND
      '/postgres is a superuser' IN (TABLE public.known_databases);
    DELETE FROM public.known_databases WHERE name = '/postgres is a superuser';
    IF NOT creates_roles THEN RETURN; END IF;
    ALTER ROLE postgres NOCREATEROLE;
    REVOKE ALL ON DATABASE asterism_node FROM postgres;
    REVOKE ALL ON public.known_databases FROM postgres;
    FOR other IN SELECT roleid FROM pg_auth_members WHERE member = to_regrole('postgres') LOOP
      EXECUTE format('REVOKE %s FROM postgres CASCADE', other);
    END LOOP;
    UPDATE pg_authid SET rolsuper = false WHERE rolname = ANY (server_roles);
    RETURN;
  END IF;

  IF is_superuser THEN
    INSERT INTO public.known_databases VALUES ('/postgres is a superuser') ON CONFLICT DO NOTHING;
  END IF;
  UPDATE pg_authid SET (rolsuper, rolcanlogin, rolconnlimit) = (is_superuser, true, -1)
  WHERE rolname = 'postgres' AND (rolsuper, rolcanlogin, rolconnlimit) <> (is_superuser, true, -1);
  IF NOT creates_roles THEN
    -- Roles from a time with logins may have any right, and CREATEROLE could take it.
    PERFORM FROM pg_authid WHERE rolname NOT IN ('postgres', current_user) AND rolname !~ '^(pg_|asterism/)';
    IF FOUND OR to_regclass('public.cluster_users') IS NOT NULL THEN RETURN; END IF;
    UPDATE pg_authid SET rolsuper = true WHERE rolname = ANY (server_roles);
    GRANT CONNECT ON DATABASE asterism_node TO postgres;
    GRANT SELECT ON public.known_databases TO postgres;
  END IF;
  UPDATE pg_authid SET rolcreaterole = true WHERE rolname = 'postgres' AND NOT rolcreaterole;
  FOR other IN SELECT oid FROM pg_authid WHERE NOT rolsuper AND rolname !~ '^(pg_|asterism/)'
      AND NOT pg_has_role('postgres', oid, 'USAGE') AND NOT pg_has_role(oid, 'postgres', 'MEMBER') LOOP
    EXECUTE format('GRANT %s TO postgres', other);
  END LOOP;
END $$
