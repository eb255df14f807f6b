-- The functions of a split on the new shard.

-- Between the sections pre-data and post-data of the source's dump.
CREATE FUNCTION pg_shards.adopt_tables(source json) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  UPDATE pg_shards.version SET version = (source ->> 'version')::bigint;
  INSERT INTO pg_shards.tables (relation, key, key_type, is_moving)
  SELECT name::regclass, attnum, pg_shards.key_type(atttypid), false
  FROM json_to_recordset(source -> 'tables') listed (name text, key text)
  LEFT JOIN pg_attribute ON attrelid = name::regclass AND attname = listed.key;
  PERFORM pg_shards.renew_constraint(t, '') FROM pg_shards.tables t WHERE key IS NOT NULL;
  PERFORM CASE WHEN top IS NOT NULL THEN pg_shards.divide_sequence(name::regclass, top)::text
               ELSE setval(name::regclass, value)::text END
  FROM json_to_recordset(source -> 'sequences') listed (name text, top bigint, value bigint);
END $$;

CREATE FUNCTION pg_shards.end_adoption() RETURNS void LANGUAGE plpgsql SET row_security = on AS $$
DECLARE
  name regclass;
BEGIN
  PERFORM pg_shards.drop_split_triggers(), pg_shards.guard_local_tables();
  FOR name IN SELECT relation FROM pg_shards.tables LOOP EXECUTE 'ANALYZE ' || name; END LOOP;
  -- Only the first shard's are read, but REFRESH CONCURRENTLY needs all to be populated.
  FOR name IN SELECT oid FROM pg_class WHERE relkind = 'm' ORDER BY oid LOOP
    BEGIN
      EXECUTE 'REFRESH MATERIALIZED VIEW ' || name;
    EXCEPTION WHEN OTHERS THEN END;
  END LOOP;
  UPDATE pg_extension SET extowner = datdba FROM pg_database, pg_available_extension_versions v
  WHERE datname = current_database() AND v.name = extname AND trusted;
END $$;

-- Finds the row t by the record gone.row: by its primary key, or else by its image.
CREATE FUNCTION pg_shards.same_row(listed pg_shards.tables) RETURNS text STABLE
RETURN (SELECT concat_ws(' AND ',
                 string_agg(format('t.%1$I = (gone.row).%1$I', attname), ' AND ') FILTER (WHERE is_built_in),
                 CASE WHEN bool_and(is_built_in AND conkey IS NOT NULL) IS NOT TRUE
                      THEN 'ROW(t.*)::text = gone.image' END)
        FROM (SELECT attname, conkey, atttypid < 10000 AS is_built_in FROM pg_attribute
              LEFT JOIN pg_constraint ON conrelid = attrelid AND contype = 'p'
              WHERE attrelid = listed.relation AND attnum = ANY (coalesce(conkey, ARRAY[listed.key]))) columns);

-- The log has whole transactions, so only the sum of a row's signs counts, and not their order.
CREATE FUNCTION pg_shards.apply_log() RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
  changed record;
  sums text;
  lacking bigint;
  applied bigint = count(*) FROM pg_shards.split_log;
BEGIN
  FOR changed IN SELECT name, emptied_at, t AS listed FROM pg_shards.tables t JOIN (
      SELECT relation AS name, max(number) FILTER (WHERE sign = 0) AS emptied_at
      FROM pg_shards.split_log GROUP BY 1) logged ON relation = name::regclass LOOP
    IF changed.emptied_at IS NOT NULL THEN EXECUTE 'DELETE FROM ' || changed.name; END IF;
    sums = format('SELECT image, image::%s AS row, sum(sign) AS count FROM pg_shards.split_log '
                  'WHERE relation = %L AND number > %s GROUP BY image', changed.name, changed.name,
                  coalesce(changed.emptied_at, 0));
    EXECUTE format('WITH gone AS MATERIALIZED (%1$s HAVING sum(sign) < 0), '
                   'found AS (SELECT t.ctid AS place, '
                   '                 row_number() OVER (PARTITION BY gone.image) + gone.count AS spare '
                   '          FROM gone JOIN %2$s t ON %3$s), '
                   'deleted AS (DELETE FROM %2$s WHERE ctid = ANY (ARRAY(SELECT place FROM found WHERE spare <= 0)) '
                   '            RETURNING 1) '
                   'SELECT (SELECT coalesce(-sum(count), 0) FROM gone) - (SELECT count(*) FROM deleted)',
                   sums, changed.name, pg_shards.same_row(changed.listed)) INTO lacking;
    IF lacking <> 0 THEN RAISE 'the copy of % lacks % rows that the shard has changed', changed.name, lacking; END IF;
    EXECUTE format('WITH come AS MATERIALIZED (%s HAVING sum(sign) > 0) INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE '
                   'SELECT %s FROM come, generate_series(1, come.count)', sums, changed.name,
                   pg_shards.column_list(changed.name::regclass),
                   pg_shards.column_list(changed.name::regclass, '(come.row).'));
  END LOOP;
  TRUNCATE pg_shards.split_log;
  RETURN applied;
END $$;
