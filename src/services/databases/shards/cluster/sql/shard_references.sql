-- Captures the changes of reference tables on one shard, and repeats them on the others.

CREATE FUNCTION pg_shards.capture() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET DateStyle = ISO SET IntervalStyle = postgres SET extra_float_digits = 3 AS $$ BEGIN
  IF current_setting('asterism.copies', true) = 'repeat' OR pg_shards.is_everywhere() THEN RETURN NULL; END IF;
  IF current_setting('asterism.copies', true) IS DISTINCT FROM 'capture' OR TG_OP = 'TRUNCATE' THEN
    PERFORM pg_shards.refuse(format('writing the reference table %s by a function, a trigger or a view', TG_TABLE_NAME),
                             'Write it by a statement that names it.');
  END IF;
  INSERT INTO pg_shards.changes (relation, change) VALUES (TG_RELID, json_build_array(TG_RELID::regclass::text,
    CASE WHEN TG_OP <> 'INSERT' THEN textin(record_out(OLD)) END, CASE WHEN TG_OP <> 'DELETE'
        THEN textin(record_out(NEW)) END));
  RETURN NULL;
END $$;

-- A writer holds this lock on each shard until it has committed there, so all shards get the changes in one order.
CREATE FUNCTION pg_shards.lock_references() RETURNS void RETURN pg_advisory_xact_lock(1634956389, 1919251046);

CREATE FUNCTION pg_shards.capture_changes() RETURNS void
BEGIN ATOMIC SELECT set_config('asterism.copies', 'capture', true); SELECT pg_shards.lock_references(); END;

CREATE FUNCTION pg_shards.take_changes() RETURNS json LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  taken json;
  may_read bool;
BEGIN
  PERFORM set_config('asterism.copies', '', true);
  WITH first AS (SELECT number,
      sum(octet_length(change::text)) OVER (ORDER BY number) - octet_length(change::text) AS earlier
                 FROM pg_shards.changes ORDER BY number LIMIT 2000),
  gone AS (DELETE FROM pg_shards.changes
      WHERE number = ANY (ARRAY(SELECT number FROM first WHERE earlier < 1000000)) RETURNING *)
  SELECT json_agg(change ORDER BY number), bool_and(has_table_privilege(session_user, relation, 'SELECT'))
      INTO taken, may_read FROM gone;
  IF NOT may_read THEN
    RAISE insufficient_privilege
        USING MESSAGE = 'permission denied: writing a reference table needs the right to read it';
  END IF;
  RETURN taken;
END $$;

CREATE FUNCTION pg_shards.repeat_changes(changes json) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
  run record;
  same_row text;
  assignments text;
BEGIN
  PERFORM pg_shards.lock_references(), set_config('asterism.copies', 'repeat', true);
  -- Rows that were inserted together may refer to one another.
  FOR run IN SELECT name::regclass AS relation, min(old) AS old, array_agg(new ORDER BY number) AS new FROM (
      SELECT *, count(*) FILTER (WHERE begins) OVER (ORDER BY number) AS run_number FROM (
        SELECT number, each ->> 0 AS name, each ->> 1 AS old, each ->> 2 AS new, each ->> 1 IS NOT NULL OR
               lag(each ->> 1 IS NOT NULL, 1, true) OVER (ORDER BY number)
                   OR lag(each ->> 0) OVER (ORDER BY number) <> each ->> 0 AS begins
        FROM json_array_elements(changes) WITH ORDINALITY listed (each, number)) marked) numbered
      GROUP BY run_number, name ORDER BY run_number LOOP
    IF run.old IS NULL THEN
      EXECUTE format('INSERT INTO %1$s (%2$s) OVERRIDING SYSTEM VALUE SELECT %2$s FROM unnest($1::%1$s[])',
                     run.relation, pg_shards.column_list(run.relation)) USING run.new;
      CONTINUE;
    END IF;
    SELECT string_agg(format('%1$I = ($1::%2$s).%1$I', attname, run.relation), ' AND ') INTO same_row
    FROM pg_constraint JOIN pg_attribute ON attrelid = conrelid AND attnum = ANY (conkey)
    WHERE conrelid = run.relation AND contype = 'p' AND NOT condeferrable;
    same_row = coalesce(same_row,
        format('ctid = (SELECT ctid FROM %1$s copy WHERE ROW(copy.*)::text = $1::%1$s::text LIMIT 1)', run.relation));
    IF run.new[1] IS NULL THEN
      EXECUTE format('DELETE FROM %s WHERE %s', run.relation, same_row) USING run.old;
      CONTINUE;
    END IF;
    EXECUTE (SELECT format('SELECT concat_ws('', '', VARIADIC ARRAY[%s])', string_agg(format(
        'CASE WHEN ROW(($1::%2$s).%1$I)::text <> ROW(($2::%2$s).%1$I)::text THEN %3$L END', name, run.relation,
        format('%1$I = ($2::%2$s).%1$I', name, run.relation)), ', '))
            FROM unnest(pg_shards.columns(run.relation, false)) name)
    INTO assignments USING run.old, run.new[1];
    CONTINUE WHEN assignments = '';
    EXECUTE format('UPDATE %s SET %s WHERE %s', run.relation, assignments, same_row) USING run.old, run.new[1];
  END LOOP;
  PERFORM set_config('asterism.copies', '', true);
END $$;
ALTER FUNCTION pg_shards.repeat_changes SET extra_float_digits = 3;

CREATE FUNCTION pg_shards.digest_altered() RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  altered regclass;
  digest numeric;
  digests text = '';
BEGIN
  FOR altered IN SELECT relation FROM pg_shards.tables JOIN pg_locks USING (relation)
      WHERE key IS NULL AND pid = pg_backend_pid() AND mode = 'AccessExclusiveLock'
          ORDER BY relation::regclass::text LOOP
    EXECUTE format('SELECT sum(hashtextextended(ROW(t.*)::text, 0)) FROM %s t', altered) INTO digest;
    digests = concat(digests, ' ', digest);
  END LOOP;
  RETURN digests;
END $$;
