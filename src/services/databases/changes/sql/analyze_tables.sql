-- Analyzes the tables that the role owns. A bare ANALYZE would log a warning for each catalog.

DO $$ DECLARE name regclass; BEGIN
  FOR name IN SELECT oid FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p') AND NOT relispartition AND
      pg_has_role(relowner, 'USAGE') LOOP
    EXECUTE 'ANALYZE ' || name;
  END LOOP;
END $$
