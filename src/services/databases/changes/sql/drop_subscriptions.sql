-- Drops the subscriptions of imports and moves, with their roles. Without a slot's name, DROP SUBSCRIPTION does not
-- need the source.
-- The placeholder is find_subscription.sql.

DO $do$ DECLARE name text; BEGIN
  FOR name IN {} LOOP
    EXECUTE format('ALTER SUBSCRIPTION %1$s DISABLE; ALTER SUBSCRIPTION %1$s SET (slot_name = NONE); '
      'DROP SUBSCRIPTION %1$s; DROP SCHEMA %1$s CASCADE; DROP OWNED BY "asterism/%1$s" CASCADE', name);
    BEGIN
      EXECUTE format('DROP ROLE "asterism/%s"', name);
    EXCEPTION WHEN dependent_objects_still_exist THEN
      EXECUTE format('ALTER ROLE "asterism/%s" NOLOGIN NOBYPASSRLS', name);
    END;
  END LOOP;
END $do$
