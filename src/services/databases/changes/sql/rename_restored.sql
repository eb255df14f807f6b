-- Gives each database the instance's name as a suffix, once: the change's id marks that it was done. The comment on the
-- node's database names one that a move was copying. The primary has disabled the subscriptions already, unless it runs
-- an earlier release. ALTER DATABASE would refuse a database with prepared transactions.
-- {0} is the id of the change, and {1} the name of the instance.

DO $$ DECLARE old record; suffix text; BEGIN
  IF EXISTS (SELECT FROM public.known_databases WHERE name = '/{0}') THEN RETURN; END IF;
  FOR old IN SELECT d.oid, d.datname, shobj_description(own.oid, 'pg_database') AS copied
      FROM pg_database d JOIN pg_database own ON own.datname = current_database()
      WHERE d.datname NOT IN ('template0', 'template1', own.datname) ORDER BY length(d.datname) DESC LOOP
    suffix = CASE WHEN old.datname = old.copied THEN '_incomplete_{1}' ELSE '_{1}' END;
    UPDATE pg_database SET datname =
      CASE WHEN octet_length(old.datname || suffix) < 64 THEN old.datname ELSE 'db' || old.oid END || suffix
    WHERE oid = old.oid;
  END LOOP;
  UPDATE pg_subscription SET subenabled = false;
  DELETE FROM public.known_databases WHERE name <> '/restore {0}';
  INSERT INTO public.known_databases VALUES ('/{0}');
END $$
