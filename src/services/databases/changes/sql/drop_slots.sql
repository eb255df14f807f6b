-- Drops the slots of a copy, and returns how many are left.
-- {0} is the name of the copy, and {1} is own_slots.sql.

DO $$ DECLARE slot record; BEGIN
  PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = '{0}' AND pid <> pg_backend_pid();
  FOR slot IN SELECT slot_name FROM {1} LOOP
    BEGIN
      PERFORM pg_drop_replication_slot(slot.slot_name);
    EXCEPTION WHEN object_in_use OR undefined_object THEN END;
  END LOOP;
END $$;
SELECT count(*) FROM {1}
