-- Makes tables distributed, reference tables, or local again.

CREATE FUNCTION pg_shards.register(relation regclass, key smallint) RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  IF NOT pg_has_role(session_user, (SELECT relowner FROM pg_class WHERE oid = relation), 'MEMBER') THEN
    RAISE insufficient_privilege USING MESSAGE = format('must be owner of table %s', relation);
  END IF;
  INSERT INTO pg_shards.tables (relation, key, key_type)
  VALUES (relation, key, (SELECT pg_shards.key_type(atttypid) FROM pg_attribute
      WHERE attrelid = relation AND attnum = key));
END $$;

CREATE FUNCTION pg_shards.distribute(distributed regclass, key smallint) RETURNS void LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $$
DECLARE
  has_rows bool;
BEGIN
  IF NOT pg_shards.is_everywhere() THEN
    PERFORM pg_shards.refuse('distributing a table within a function', 'Call it in a SELECT of its own.');
  END IF;
  IF (SELECT relkind <> 'r' OR relpersistence = 't' OR relnamespace::regnamespace::text ~ '^pg_' FROM pg_class
      WHERE oid = distributed) THEN
    PERFORM pg_shards.refuse(format('distributing %s, which is no ordinary table,', distributed),
        'Partitioned tables stay local.');
  END IF;
  EXECUTE format('LOCK %s', distributed);
  IF EXISTS (SELECT FROM pg_shards.tables WHERE relation = distributed) THEN
    RAISE invalid_table_definition USING MESSAGE = format('table %s is already distributed', distributed);
  END IF;
  PERFORM pg_shards.register(distributed, key);
  EXECUTE format('DROP TRIGGER IF EXISTS "Asterism guards" ON %s', distributed);
  EXECUTE format('SELECT EXISTS (TABLE %s)', distributed) INTO has_rows;
  IF row_security_active(distributed) OR has_rows AND (SELECT shards > 1 FROM pg_shards.version) AND (
      EXISTS (SELECT FROM pg_trigger WHERE tgrelid = distributed AND NOT tgisinternal AND tgenabled <> 'D') OR
      key IS NOT NULL AND EXISTS (SELECT FROM pg_constraint WHERE confrelid = distributed)) THEN
    PERFORM pg_shards.refuse(
        format('moving the rows of %s, which has triggers or row security, or is named by a foreign key,', distributed),
        'Disable or drop those, distribute the table, and add them again.');
  END IF;
  -- CREATE TABLE AS has filled it on each shard.
  IF has_rows AND (SELECT number > 0 FROM pg_shards.place) THEN
    EXECUTE format('DELETE FROM %s', distributed);
  END IF;
END $$;

CREATE FUNCTION pg_catalog.create_reference_table(table_name regclass) RETURNS void STRICT
RETURN pg_shards.distribute(table_name, NULL);

CREATE FUNCTION pg_catalog.create_distributed_table(table_name regclass, distribution_column text,
    distribution_type text = 'hash',
  colocate_with text = 'default') RETURNS void STRICT LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  key pg_attribute;
BEGIN
  SELECT * INTO key FROM pg_attribute WHERE attrelid = table_name AND attname = distribution_column AND attnum > 0;
  IF NOT FOUND THEN
    RAISE undefined_column USING MESSAGE = format('column "%s" of relation %s does not exist', distribution_column,
        table_name);
  END IF;
  IF distribution_type <> 'hash' OR pg_shards.key_type(key.atttypid) IS NULL OR key.attgenerated <> '' THEN
    PERFORM pg_shards.refuse('this distribution key',
        'Distribute by the hash of a column of an integer type, text, varchar or uuid that is not generated.');
  END IF;
  PERFORM pg_shards.distribute(table_name, key.attnum);
END $$;

CREATE FUNCTION pg_shards.unregister(leaving regclass) RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $$
DECLARE
  listed pg_shards.tables;
BEGIN
  IF NOT pg_has_role(session_user, (SELECT relowner FROM pg_class WHERE oid = leaving), 'MEMBER') THEN
    RAISE insufficient_privilege USING MESSAGE = format('must be owner of table %s', leaving);
  END IF;
  DELETE FROM pg_shards.tables WHERE relation = leaving RETURNING * INTO listed;
  IF NOT FOUND THEN
    RAISE invalid_table_definition USING MESSAGE = format('table %s is not distributed', leaving);
  END IF;
  DELETE FROM pg_shards.leaving WHERE left_by <> pg_current_xact_id();
  INSERT INTO pg_shards.leaving VALUES (leaving, listed.key IS NOT NULL);
  IF listed.mirror IS NOT NULL THEN EXECUTE format('DROP TABLE %s CASCADE', listed.mirror::regclass); END IF;
END $$;

CREATE FUNCTION pg_catalog.undistribute_table(table_name regclass) RETURNS void STRICT LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp SET client_min_messages = warning AS $$ BEGIN
  IF NOT pg_shards.is_everywhere() THEN
    PERFORM pg_shards.refuse('undistribute_table() within a function', 'Call it in a SELECT of its own.');
  END IF;
  EXECUTE format('LOCK %s', table_name);
  PERFORM pg_shards.unregister(table_name);
  -- The event trigger drops the constraint, and checks the foreign keys.
  EXECUTE format('DROP TRIGGER IF EXISTS "Asterism copies" ON %1$s; '
                 'DROP TRIGGER IF EXISTS "Asterism truncates" ON %1$s', table_name);
  IF row_security_active(table_name) OR
     EXISTS (SELECT FROM pg_trigger WHERE tgrelid = table_name AND NOT tgisinternal AND tgenabled <> 'D'
             AND tgname <> 'Asterism guards') THEN
    PERFORM pg_shards.refuse(format('moving the rows of %s, which has triggers or row security,', table_name),
                             'Disable those, call the function, and enable them again.');
  END IF;
END $$;

CREATE FUNCTION pg_shards.moves() RETURNS TABLE (source int, target int, copy_out text, copy_in text) LANGUAGE sql
SET search_path = pg_catalog, pg_temp AS $$
  SELECT number, 0, format('COPY %s (%s) TO STDOUT', relation::regclass, pg_shards.column_list(relation)),
         format('COPY %s (%s) FROM STDIN', relation::regclass, pg_shards.column_list(relation))
  FROM pg_shards.leaving, pg_shards.map WHERE number > 0 AND is_moving AND is_distributed UNION ALL (
  SELECT 0, number, format('COPY (SELECT %s FROM %s WHERE %s) TO STDOUT', pg_shards.column_list(relation),
                        relation::regclass, coalesce(pg_shards.key_test(t, modulus, remainder), 'true')),
         format('COPY %s (%s) FROM STDIN', relation::regclass, pg_shards.column_list(relation))
  FROM pg_shards.tables t, pg_shards.map
  WHERE number > 0 AND is_moving AND registered_by = pg_current_xact_id() AND pg_relation_size(relation) > 0
      ORDER BY t.cmin::text::bigint, number) $$;

CREATE FUNCTION pg_shards.note_moved(moved oid) RETURNS void SECURITY DEFINER
BEGIN ATOMIC
  UPDATE pg_shards.tables SET is_moving = false WHERE relation = moved AND is_moving;
  UPDATE pg_shards.leaving SET is_moving = false WHERE relation = moved AND is_moving;
END;

CREATE FUNCTION pg_shards.end_moves() RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  moved pg_shards.tables;
  own pg_shards.place = place FROM pg_shards.place;
  is_own text;
  leaving regclass;
BEGIN
  FOR leaving IN SELECT relation FROM pg_shards.leaving WHERE is_moving LOOP
    IF own.number > 0 THEN EXECUTE format('DELETE FROM %s', leaving); END IF;
    PERFORM pg_shards.note_moved(leaving);
  END LOOP;
  FOR moved IN SELECT * FROM pg_shards.tables WHERE is_moving AND registered_by = pg_current_xact_id() LOOP
    IF moved.key IS NULL THEN
      -- By its name it fires before those of foreign keys.
      EXECUTE format('CREATE TRIGGER "Asterism copies" AFTER INSERT OR UPDATE OR DELETE ON %s '
                     'FOR EACH ROW EXECUTE FUNCTION pg_shards.capture()', moved.relation::regclass);
      EXECUTE format('CREATE TRIGGER "Asterism truncates" BEFORE TRUNCATE ON %s EXECUTE FUNCTION pg_shards.capture()',
          moved.relation::regclass);
    ELSE
      is_own = pg_shards.key_test(moved, own.modulus, own.remainder);
      IF own.number = 0 AND own.modulus > 1 AND pg_relation_size(moved.relation) > 0 THEN
        EXECUTE format('DELETE FROM %s WHERE NOT %s', moved.relation::regclass, is_own);
      END IF;
      SET CONSTRAINTS ALL IMMEDIATE;
      EXECUTE format('ALTER TABLE %s ADD CONSTRAINT asterism_shard CHECK (%s)', moved.relation::regclass, is_own);
    END IF;
    PERFORM pg_shards.note_moved(moved.relation);
  END LOOP;
END $$;
