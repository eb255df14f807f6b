-- The checks and adjustments that follow each definition.

-- The actions of foreign keys find no rows here, and need none.
CREATE FUNCTION pg_shards.guard_local() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF pg_shards.is_everywhere() OR current_setting('asterism.copies', true) = 'repeat' THEN RETURN NULL; END IF;
  IF TG_OP <> 'INSERT' AND EXISTS (SELECT FROM pg_constraint JOIN pg_shards.tables ON relation = confrelid
                                   WHERE conrelid = TG_RELID AND key IS NOT NULL) THEN RETURN NULL; END IF;
  PERFORM pg_shards.refuse(format('writing the local table %s by a function or a trigger on another shard',
                                  TG_TABLE_NAME), 'Distribute it by the same key.');
END $$;

-- Only the first shard has the rows of a local table.
CREATE FUNCTION pg_shards.guard_local_tables() RETURNS void LANGUAGE plpgsql AS $$ DECLARE name regclass; BEGIN
  FOR name IN SELECT c.oid FROM pg_class c, pg_shards.place
      WHERE number > 0 AND c.oid >= 16384 AND relkind IN ('r', 'p') AND relnamespace::regnamespace::text !~ '^pg_'
        AND c.oid NOT IN (SELECT relation FROM pg_shards.tables)
        AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND tgname = 'Asterism guards') LOOP
    EXECUTE format('CREATE TRIGGER "Asterism guards" BEFORE INSERT OR UPDATE OR DELETE ON %s '
                   'EXECUTE FUNCTION pg_shards.guard_local()', name);
  END LOOP;
END $$;

CREATE FUNCTION pg_shards.check_tables() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  wrong record;
BEGIN
  FOR wrong IN
    SELECT format('the unique index or constraint %s without the distribution key', indexrelid::regclass) AS what,
           'Add the key to its columns.' AS hint
    FROM pg_shards.tables JOIN pg_index ON indrelid = relation
        WHERE indisunique AND key <> ALL ((indkey::int2[])[0:indnkeyatts - 1])
    UNION ALL
    SELECT format('the exclusion constraint %s without the distribution key', conname), 'Add the key WITH =.'
    FROM pg_shards.tables JOIN pg_constraint ON conrelid = relation
        WHERE contype = 'x' AND key IS NOT NULL AND NOT EXISTS (
      SELECT FROM unnest(conkey, conexclop) pair (attnum, operator) JOIN pg_operator o ON o.oid = operator
          WHERE attnum = key AND oprname = '=')
    UNION ALL
    SELECT format('the foreign key %s of %s', conname, conrelid::regclass),
           'It must lead to a reference table, or pair the keys of two distributed tables. '
           'Distribute the table that it leads to first.'
    FROM pg_shards.tables child JOIN pg_constraint ON conrelid = child.relation
        LEFT JOIN pg_shards.tables parent ON parent.relation = confrelid
    WHERE contype = 'f' AND (parent.relation IS NULL OR parent.key IS NOT NULL AND NOT EXISTS (
      SELECT FROM unnest(conkey, confkey) pair (own, other) WHERE own = child.key AND other = parent.key))
    UNION ALL
    SELECT format('changing or dropping the distribution key of %s, or its constraint asterism_shard,',
        relation::regclass), 'Copy the rows to a new table.'
    FROM pg_shards.tables JOIN pg_attribute ON attrelid = relation AND attnum = key
        LEFT JOIN pg_collation c ON c.oid = attcollation
    WHERE pg_shards.key_type(atttypid) IS DISTINCT FROM key_type OR NOT collisdeterministic OR
          NOT is_moving AND NOT EXISTS (SELECT FROM pg_constraint
              WHERE conrelid = relation AND conname = 'asterism_shard')
    UNION ALL
    SELECT format('the policy %s of %s, which reads the local table %s,', polname, polrelid::regclass, c.oid::regclass),
           'The other shards would find that table empty. Distribute it first, or make it a reference table.'
    FROM pg_shards.tables JOIN pg_policy p ON polrelid = relation
    JOIN pg_depend ON classid = p.tableoid AND objid = p.oid
    JOIN pg_class c ON refclassid = c.tableoid AND refobjid = c.oid
    WHERE c.oid >= 16384 AND relkind IN ('r', 'p', 'm') AND c.oid NOT IN (SELECT relation FROM pg_shards.tables)
    UNION ALL
    SELECT format('inheritance or a rule of %s', relation::regclass), 'Such tables stay local.'
    FROM pg_shards.tables WHERE EXISTS (SELECT FROM pg_inherits WHERE relation IN (inhrelid, inhparent)) OR
                                EXISTS (SELECT FROM pg_rewrite WHERE ev_class = relation)
    UNION ALL
    SELECT format('row security, or a change of the triggers, of the reference table %s', relation::regclass),
        'Keep the table local.'
    FROM pg_shards.tables JOIN pg_class c ON c.oid = relation, LATERAL (
      SELECT count(*) FILTER (WHERE tgfoid = 'pg_shards.capture'::regproc AND tgenabled = 'O') AS own,
             count(*) FILTER (WHERE tgfoid <> 'pg_shards.capture'::regproc) AS others
      FROM pg_trigger WHERE tgrelid = relation AND NOT tgisinternal) triggers
    WHERE key IS NULL AND (relrowsecurity OR others > 0 OR own <> 2 AND NOT is_moving)
  LOOP
    PERFORM pg_shards.refuse(wrong.what, wrong.hint);
  END LOOP;
END $$;

-- The first shard keeps the lower half of a sequence's values, and each other one gets a 64th.
-- JavaScript can count to 2^53.
CREATE FUNCTION pg_shards.divide_sequence(divided regclass, new_top bigint) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  own int = number FROM pg_shards.place;
  old_top bigint = top FROM pg_shards.sequences WHERE sequence = divided;
  lowest bigint = new_top / 2 + (own - 1) * (new_top / 64);
  -- The first shard alone draws for local tables, reference tables and keys.
  is_drawn_by_first bool = EXISTS (
    SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = divided AND deptype IN ('a', 'i')
      AND NOT EXISTS (SELECT FROM pg_shards.tables WHERE relation = refobjid AND key <> refobjsubid));
BEGIN
  IF new_top <> old_top AND new_top / 2 - 1 <= old_top THEN
    PERFORM pg_shards.refuse(format('this change of the range of %s', divided), 'Make it more than twice as large.');
  END IF;
  IF own > 0 THEN
    EXECUTE format('ALTER SEQUENCE %s MINVALUE %2$s START %2$s MAXVALUE %3$s %4$s', divided, lowest,
                   lowest + new_top / 64 - 1, CASE WHEN new_top IS DISTINCT FROM old_top THEN 'RESTART' END);
  ELSE
    -- The other shards have given out values up to the old top.
    EXECUTE format('ALTER SEQUENCE %s MAXVALUE %s %s', divided, new_top / 2 - 1,
                   CASE WHEN new_top > old_top AND NOT is_drawn_by_first THEN 'RESTART ' || old_top + 1 END);
  END IF;
  DELETE FROM pg_shards.sequences WHERE sequence = divided;
  INSERT INTO pg_shards.sequences SELECT divided, new_top, ARRAY[seqmin, seqmax, seqtypid::bigint] FROM pg_sequence
  WHERE seqrelid = divided;
END $$;

CREATE FUNCTION pg_shards.divide_sequences() RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  new record;
  own int = number FROM pg_shards.place;
BEGIN
  DELETE FROM pg_shards.sequences WHERE NOT EXISTS (SELECT FROM pg_sequence WHERE seqrelid = sequence);
  -- ALTER SEQUENCE has changed a bound or the type. A wider type keeps a maximum that is not its old one's.
  PERFORM pg_shards.divide_sequence(sequence, CASE
    WHEN seqmax <> bounds[2] THEN least(seqmax, greatest(top, 2::bigint << 52))
    WHEN seqtypid <> bounds[3] THEN CASE seqtypid WHEN 20 THEN 2::bigint << 52 WHEN 23 THEN 2147483647 ELSE 32767 END
    ELSE top END)
  FROM pg_shards.sequences JOIN pg_sequence ON seqrelid = sequence
  WHERE bounds <> ARRAY[seqmin, seqmax, seqtypid::bigint];
  -- A database that was exported from shards has large values.
  FOR new IN SELECT seqrelid::regclass AS sequence,
      least(seqmax,
            2::bigint << CASE WHEN pg_sequence_last_value(seqrelid) >= 2::bigint << 51 THEN 61 ELSE 52 END) AS top
      FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid
      WHERE seqrelid NOT IN (SELECT sequence FROM pg_shards.sequences) AND relpersistence <> 't'
      AND relnamespace <> 'pg_shards'::regnamespace AND seqincrement > 0 AND NOT seqcycle AND seqmax >= 32767
          AND seqstart < least(seqmax, 2 ^ 53) / 2 LOOP
    IF own > 0 AND pg_sequence_last_value(new.sequence) IS NOT NULL AND EXISTS (
        SELECT FROM pg_depend JOIN pg_shards.tables ON relation = refobjid
            WHERE objid = new.sequence AND key IS NOT NULL) THEN
      PERFORM pg_shards.refuse('adding a serial column to a distributed table with rows',
          'Create the sequence first, and name it in the default.');
    END IF;
    IF pg_sequence_last_value(new.sequence) >= new.top / 2 THEN
      PERFORM pg_shards.refuse(format('the sequence %s, which has used half of its range,', new.sequence),
                               'Change it and its column to bigint.');
    END IF;
    PERFORM pg_shards.divide_sequence(new.sequence, new.top);
  END LOOP;
END $$;

-- The first shard has a partitioned table of foreign tables for each distributed one.
CREATE FUNCTION pg_shards.renew_mirrors() RETURNS void LANGUAGE plpgsql
SET allow_system_table_mods = on SET client_min_messages = error AS $$
DECLARE
  stale record;
  shard pg_shards.map;
BEGIN
  -- The node tells the shard by the name of the database, and the session by the name of the application.
  FOR shard IN SELECT * FROM pg_shards.map WHERE instance NOT IN (SELECT srvname FROM pg_foreign_server) LOOP
    EXECUTE format('CREATE SERVER %I FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host ''/proc/self/fd/9'', '
                   'port ''5434'', dbname %L, updatable ''false'', truncatable ''false'', fetch_size ''2000'')',
                   shard.instance, shard.number);
    EXECUTE format('CREATE USER MAPPING FOR PUBLIC SERVER %I OPTIONS (password_required ''false'')', shard.instance);
  END LOOP;
  FOR stale IN SELECT * FROM (
      SELECT relation, mirror, mirrored, nspname, relname, 'pg_shards_' || relnamespace AS schema, (
        SELECT format('(%s) PARTITION BY HASH (%I)',
            string_agg(format('%I %s', attname, format_type(atttypid, atttypmod)) ||
          CASE attcollation WHEN 0 THEN '' ELSE ' COLLATE ' || attcollation::regcollation END ||
          CASE WHEN attnum = ANY (conkey) THEN ' NOT NULL' ELSE '' END, ', ' ORDER BY attnum),
          min(attname) FILTER (WHERE attnum = key)) FROM pg_attribute
              WHERE attrelid = relation AND attnum > 0 AND NOT attisdropped
        HAVING count(*) > 0) AS shape,
        (SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute
            WHERE attrelid = relation AND attnum = ANY (conkey)) AS primary_key
      FROM pg_shards.tables LEFT JOIN pg_class c ON c.oid = relation LEFT JOIN pg_namespace n ON n.oid = relnamespace
      LEFT JOIN pg_constraint ON conrelid = relation AND contype = 'p' AND NOT condeferrable
          WHERE key IS NOT NULL) wanted
      WHERE mirrored IS DISTINCT FROM concat(nspname, '.', relname, shape) LOOP
    IF EXISTS (SELECT FROM pg_class WHERE oid = stale.mirror) THEN
      EXECUTE format('DROP TABLE %s CASCADE', stale.mirror::regclass);
    END IF;
    CONTINUE WHEN stale.relname IS NULL;
    IF to_regnamespace(stale.schema) IS NULL THEN
      EXECUTE format('CREATE SCHEMA %1$s; GRANT USAGE ON SCHEMA %1$s TO PUBLIC', stale.schema);
    END IF;
    EXECUTE format('CREATE TABLE %1$s.%2$I %3$s; GRANT SELECT ON %1$s.%2$I TO PUBLIC', stale.schema, stale.relname,
        stale.shape);
    FOR shard IN TABLE pg_shards.map LOOP
      EXECUTE format('CREATE FOREIGN TABLE %1$s.%3$I PARTITION OF %1$s.%2$I '
                     'FOR VALUES WITH (MODULUS %4$s, REMAINDER %5$s) SERVER %6$I '
                     'OPTIONS (schema_name %7$L, table_name %8$L); GRANT SELECT ON %1$s.%3$I TO PUBLIC', stale.schema,
                     stale.relname, shard.instance || '/' || stale.relation, shard.modulus, shard.remainder,
                     shard.instance, CASE WHEN shard.is_hiding THEN 'pg_shards' ELSE stale.nspname END,
                     CASE WHEN shard.is_hiding THEN pg_shards.kept_name(stale.relation) ELSE stale.relname END);
    END LOOP;
    -- It has no index. With it, GROUP BY of the primary key lets a query name the other columns.
    IF stale.primary_key IS NOT NULL THEN
      EXECUTE format('ALTER TABLE ONLY %s.%I ADD CONSTRAINT %I PRIMARY KEY (%s)', stale.schema, stale.relname,
          'key/' || stale.relation, stale.primary_key);
    END IF;
    UPDATE pg_shards.tables SET mirror = format('%s.%I', stale.schema, stale.relname)::regclass,
                                mirrored = concat(stale.nspname, '.', stale.relname, stale.shape)
                                    WHERE relation = stale.relation;
  END LOOP;
END $$;

CREATE FUNCTION pg_shards.after_definition() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  is_lasting bool;
  stray record;
BEGIN
  IF current_setting('asterism.adjusts', true) = 'on' THEN RETURN; END IF;
  IF TG_EVENT = 'sql_drop' THEN
    is_lasting = EXISTS (SELECT FROM pg_event_trigger_dropped_objects()
        WHERE original AND NOT is_temporary AND address_names[1] <> 'pg_temp');
  ELSE
    is_lasting = EXISTS (SELECT FROM pg_event_trigger_ddl_commands() WHERE schema_name IS DISTINCT FROM 'pg_temp');
  END IF;
  IF is_lasting AND NOT pg_shards.is_everywhere() AND session_user <> current_user THEN
    PERFORM pg_shards.refuse(TG_TAG || ' on one shard, as within a function or a DO block,',
        'Send it as a statement of its own.');
  END IF;
  IF TG_EVENT = 'sql_drop' OR NOT pg_shards.is_everywhere() THEN RETURN; END IF;
  PERFORM pg_shards.check_no_split();
  PERFORM set_config('asterism.adjusts', 'on', true);
  -- A table keeps the constraint when it becomes local, and LIKE copies it.
  FOR stray IN SELECT conrelid::regclass AS relation, conname FROM pg_constraint WHERE conislocal AND
      conname = 'asterism_shard' AND conrelid NOT IN (SELECT relation FROM pg_shards.tables) LOOP
    EXECUTE format('ALTER TABLE %s DROP CONSTRAINT %I', stray.relation, stray.conname);
  END LOOP;
  PERFORM pg_shards.check_tables(), pg_shards.divide_sequences(), pg_shards.guard_local_tables();
  IF (SELECT number = 0 FROM pg_shards.place) THEN PERFORM pg_shards.renew_mirrors(); END IF;
  DELETE FROM pg_shards.tables WHERE NOT EXISTS (SELECT FROM pg_class WHERE oid = relation);
  PERFORM set_config('asterism.adjusts', '', true);
END $$;
