-- The functions of a split on the shard that gives up rows.

-- A row that has come (1) or gone (-1), or a truncation (0).
CREATE TABLE pg_shards.split_log (number bigserial PRIMARY KEY, relation text, sign int, image text);

-- Equal rows have equal images, whatever their sessions have set.
CREATE FUNCTION pg_shards.log_change() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
  SET search_path = pg_catalog, pg_temp SET DateStyle = ISO SET IntervalStyle = postgres SET TimeZone = UTC
  SET extra_float_digits = 3 SET bytea_output = hex SET lc_monetary = 'C' SET quote_all_identifiers = off AS $$
DECLARE
  text_of_row text;
BEGIN
  IF TG_ARGV[0] = '1' THEN text_of_row = textin(record_out(NEW)); END IF;
  IF TG_ARGV[0] = '-1' THEN text_of_row = textin(record_out(OLD)); END IF;
  INSERT INTO pg_shards.split_log (relation, sign, image)
  VALUES (TG_RELID::regclass::text, TG_ARGV[0]::int, text_of_row);
  RETURN NULL;
END $$;
CREATE FUNCTION pg_shards.skip_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
REVOKE EXECUTE ON FUNCTION pg_shards.log_change, pg_shards.skip_row FROM PUBLIC;

-- Empty if there is none.
CREATE FUNCTION pg_shards.split_obstacle() RETURNS text STABLE
RETURN (SELECT format('the trigger %I of %s would fire again in the new shard: enable it without ALWAYS or REPLICA',
                      tgname, tgrelid::regclass)
        FROM pg_trigger JOIN pg_shards.tables ON relation = tgrelid
        WHERE tgenabled IN ('A', 'R') AND tgfoid <> 'pg_shards.log_change'::regproc
        UNION ALL
        SELECT format('the foreign key %I of the local table %s would lose the rows that move: distribute the table, '
                      'or drop the key', conname, conrelid::regclass)
        FROM pg_constraint JOIN pg_shards.tables ON relation = confrelid, pg_shards.place
        WHERE number = 0 AND key IS NOT NULL AND conrelid NOT IN (SELECT relation FROM pg_shards.tables) LIMIT 1);

CREATE FUNCTION pg_shards.moving_test(listed pg_shards.tables, prefix text = '') RETURNS text STABLE
RETURN (SELECT coalesce(pg_shards.key_test(listed, 2 * modulus, remainder + modulus, prefix), 'true')
        FROM pg_shards.place);

CREATE FUNCTION pg_shards.begin_capture() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  listed pg_shards.tables;
BEGIN
  FOR listed IN TABLE pg_shards.tables LOOP
    EXECUTE format('CREATE TRIGGER "Asterism splits old" AFTER UPDATE OR DELETE ON %1$s FOR EACH ROW WHEN (%2$s) '
                   'EXECUTE FUNCTION pg_shards.log_change(''-1'');'
                   'CREATE TRIGGER "Asterism splits new" AFTER INSERT OR UPDATE ON %1$s FOR EACH ROW WHEN (%3$s) '
                   'EXECUTE FUNCTION pg_shards.log_change(''1'');'
                   'CREATE TRIGGER "Asterism splits all" AFTER TRUNCATE ON %1$s '
                   'EXECUTE FUNCTION pg_shards.log_change(''0'');'
                   'ALTER TABLE %1$s ENABLE ALWAYS TRIGGER "Asterism splits old", '
                   'ENABLE ALWAYS TRIGGER "Asterism splits new", ENABLE ALWAYS TRIGGER "Asterism splits all"',
                   listed.relation::regclass, pg_shards.moving_test(listed, 'OLD.'),
                   pg_shards.moving_test(listed, 'NEW.'));
    CONTINUE WHEN listed.key IS NULL;
    EXECUTE format('CREATE VIEW pg_shards.%1$I WITH (security_invoker) AS SELECT * FROM %2$s '
                   'WHERE NOT %3$s AND has_schema_privilege(%4$s::oid, ''USAGE''); '
                   'GRANT SELECT ON pg_shards.%1$I TO PUBLIC',
                   pg_shards.kept_name(listed.relation), listed.relation::regclass, pg_shards.moving_test(listed),
                   (SELECT relnamespace FROM pg_class WHERE oid = listed.relation));
  END LOOP;
END $$;

CREATE FUNCTION pg_shards.describe_source() RETURNS json STABLE
RETURN json_build_object('version', (SELECT version FROM pg_shards.version),
  'tables', ARRAY(SELECT json_build_object('name', relation::regclass, 'key', attname) FROM pg_shards.tables
                  LEFT JOIN pg_attribute ON attrelid = relation AND attnum = key),
  'sequences', ARRAY(SELECT json_build_object('name', oid::regclass, 'top', top, 'value', pg_sequence_last_value(oid))
                     FROM pg_class LEFT JOIN pg_shards.sequences ON sequence = oid
                     WHERE relkind = 'S' AND relpersistence <> 't' AND relnamespace <> 'pg_shards'::regnamespace));

CREATE FUNCTION pg_shards.split_copies() RETURNS TABLE (copy_out text, copy_in text) LANGUAGE sql AS $$
  SELECT format('COPY (SELECT %s FROM %s WHERE %s) TO STDOUT', pg_shards.column_list(relation), relation::regclass,
                pg_shards.moving_test(t)),
         format('COPY %s (%s) FROM STDIN', relation::regclass, pg_shards.column_list(relation))
  FROM pg_shards.tables t $$;

CREATE FUNCTION pg_shards.drop_split_triggers() RETURNS void LANGUAGE plpgsql AS $$ DECLARE own record; BEGIN
  FOR own IN SELECT tgname, tgrelid FROM pg_trigger
      WHERE tgfoid IN ('pg_shards.log_change'::regproc, 'pg_shards.skip_row'::regproc) LOOP
    EXECUTE format('DROP TRIGGER %I ON %s', own.tgname, own.tgrelid::regclass);
  END LOOP;
END $$;

CREATE FUNCTION pg_shards.renew_constraint(listed pg_shards.tables, validity text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
  EXECUTE format('ALTER TABLE %s DROP CONSTRAINT asterism_shard, ADD CONSTRAINT asterism_shard CHECK (%s) %s',
                 listed.relation::regclass,
                 (SELECT pg_shards.key_test(listed, modulus, remainder) FROM pg_shards.place), validity);
END $$;

CREATE FUNCTION pg_shards.cut_source(count int) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  listed pg_shards.tables;
BEGIN
  PERFORM pg_shards.drop_split_triggers();
  FOR listed IN SELECT * FROM pg_shards.tables WHERE key IS NOT NULL LOOP
    -- By its name it fires before those of users.
    EXECUTE format('CREATE TRIGGER " Asterism hides" BEFORE UPDATE OR DELETE ON %s FOR EACH ROW WHEN (%s) '
                   'EXECUTE FUNCTION pg_shards.skip_row()', listed.relation::regclass,
                   pg_shards.moving_test(listed, 'OLD.'));
  END LOOP;
  UPDATE pg_shards.place SET modulus = 2 * modulus;
  PERFORM pg_shards.renew_constraint(t, 'NOT VALID') FROM pg_shards.tables t WHERE key IS NOT NULL;
  UPDATE pg_shards.tables SET swept_blocks = 0;
  UPDATE pg_shards.version SET shards = count;
END $$;

-- Deletes the moved rows of the next 8 MiB. False when all are gone. It gives way to the locks of users.
CREATE FUNCTION pg_shards.delete_moved() RETURNS bool LANGUAGE plpgsql
SET session_replication_role = replica SET lock_timeout = '100ms' AS $$
DECLARE
  listed pg_shards.tables;
  next_block bigint;
BEGIN
  SELECT t.* INTO listed FROM pg_shards.tables t JOIN pg_constraint ON conrelid = relation
  WHERE conname = 'asterism_shard' AND NOT convalidated ORDER BY relation LIMIT 1;
  IF NOT FOUND THEN RETURN false; END IF;
  BEGIN
    IF listed.swept_blocks * current_setting('block_size')::int < pg_relation_size(listed.relation) THEN
      next_block = listed.swept_blocks + 1024;
      EXECUTE format('DELETE FROM %s WHERE ctid >= ''(%s,0)'' AND ctid < ''(%s,0)'' AND NOT %s',
                     listed.relation::regclass, listed.swept_blocks, next_block,
                     (SELECT pg_shards.key_test(listed, modulus, remainder) FROM pg_shards.place));
    ELSE
      next_block = 0;
      SET LOCAL lock_timeout = 0;
      EXECUTE format('ALTER TABLE %s VALIDATE CONSTRAINT asterism_shard', listed.relation::regclass);
    END IF;
  EXCEPTION
    WHEN lock_not_available THEN RETURN true;
    -- VACUUM FULL has moved rows into blocks that were swept.
    WHEN check_violation THEN NULL;
  END;
  UPDATE pg_shards.tables SET swept_blocks = next_block WHERE relation = listed.relation;
  RETURN true;
END $$;

CREATE FUNCTION pg_shards.end_capture() RETURNS void LANGUAGE plpgsql AS $$ DECLARE kept regclass; BEGIN
  PERFORM pg_shards.drop_split_triggers();
  FOR kept IN SELECT oid FROM pg_class WHERE relnamespace = 'pg_shards'::regnamespace AND relname ~ '^kept/' LOOP
    EXECUTE 'DROP VIEW ' || kept || ' CASCADE';
  END LOOP;
  TRUNCATE pg_shards.split_log;
END $$;

-- For the target: logins may have created roles since it got them.
CREATE FUNCTION pg_shards.add_users_script() RETURNS text STABLE
RETURN (SELECT format('DO %L', concat('BEGIN ', string_agg(format(
          'BEGIN CREATE USER %I; EXCEPTION WHEN duplicate_object OR unique_violation THEN END;', rolname),
          ' '), ' END'))
        FROM pg_roles WHERE rolcanlogin AND rolname !~ '^asterism/');
