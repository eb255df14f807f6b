-- The body of a DO block that creates a disabled subscription. The workers run the database's triggers and functions as
-- the subscription's owner. So that is a role of its own, which is a superuser only within this transaction. An owner
-- could still point the subscription at the server's own socket, which the event trigger forbids.
-- {0} is its name, {1} the connection string as a literal, and {2} its synchronous_commit.

DECLARE object text; BEGIN
  IF EXISTS (SELECT FROM pg_subscription WHERE subname = '{0}') THEN RETURN; END IF;
  EXECUTE format('CREATE SUBSCRIPTION {0} CONNECTION %L PUBLICATION {0}, {0}_inserts WITH (create_slot = false, '
    'enabled = false, disable_on_error, streaming = off, synchronous_commit = {2}%s)', {1},
    CASE WHEN current_setting('server_version_num')::int >= 160000
      THEN ', run_as_owner, password_required = false' END);
  CREATE ROLE "asterism/{0}" LOGIN SUPERUSER BYPASSRLS;
  ALTER SUBSCRIPTION {0} OWNER TO "asterism/{0}";
  ALTER ROLE "asterism/{0}" NOSUPERUSER;
  ALTER ROLE "asterism/{0}" SET default_transaction_read_only = off;
  ALTER ROLE "asterism/{0}" SET lock_timeout = 0;
  ALTER ROLE "asterism/{0}" SET role = none;
  FOR object IN SELECT format('CONNECT ON DATABASE %I', current_database())
      UNION ALL SELECT 'USAGE ON SCHEMA ' || oid::regnamespace FROM pg_namespace WHERE nspname !~ '^pg_'
      UNION ALL SELECT 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE ON ' || srrelid::regclass FROM pg_subscription_rel
      UNION ALL SELECT 'EXECUTE ON ROUTINE ' || oid::regprocedure FROM pg_proc
        WHERE oid >= 16384 AND proacl IS NOT NULL AND NOT prosecdef AND
          prolang IN (SELECT oid FROM pg_language WHERE lanpltrusted) LOOP
    EXECUTE format('GRANT %s TO "asterism/{0}"', object);
  END LOOP;
  CREATE SCHEMA {0};
  CREATE FUNCTION {0}.guard() RETURNS event_trigger LANGUAGE plpgsql SET search_path = pg_catalog AS $$ BEGIN
    IF session_user <> 'asterism/node' THEN
      RAISE insufficient_privilege USING MESSAGE = 'only the cluster changes this subscription';
    END IF;
  END $$;
  CREATE EVENT TRIGGER {0} ON ddl_command_start WHEN TAG IN ('ALTER SUBSCRIPTION', 'DROP SUBSCRIPTION')
    EXECUTE FUNCTION {0}.guard();
  ALTER EVENT TRIGGER {0} ENABLE ALWAYS;
END
