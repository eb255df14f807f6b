-- The layout that routers read, and the catalog of Citus that libraries look for.

CREATE FUNCTION pg_shards.types() RETURNS text LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
  SELECT string_agg(t.oid || ' ' || md5(t.oid::regtype::text), E'\n')
  FROM pg_type t JOIN pg_type element ON element.oid = CASE t.typelem WHEN 0 THEN t.oid ELSE t.typelem END
  LEFT JOIN pg_class c ON c.oid = element.typrelid WHERE t.oid >= 16384 AND coalesce(relkind, 'c') = 'c' $$;

CREATE FUNCTION pg_shards.next_identity(relation regclass, key text) RETURNS bigint LANGUAGE sql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
  SELECT nextval(pg_get_serial_sequence(relation::text, key)) WHERE EXISTS (
    SELECT FROM pg_roles WHERE pg_has_role(session_user, oid, 'MEMBER') AND has_any_column_privilege(oid, relation,
        'INSERT')) $$;

-- It locks no table of users, for which all routers would have to wait.
CREATE FUNCTION pg_shards.layout(version bigint) RETURNS json LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp
AS $$
  WITH RECURSIVE spanning (relation) AS (
    SELECT relation FROM pg_shards.tables WHERE key IS NOT NULL UNION
    SELECT ev_class FROM spanning JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = relation
    JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid),
  names AS (SELECT DISTINCT relname FROM pg_class WHERE oid IN (TABLE spanning UNION SELECT relation
      FROM pg_shards.tables)),
  sources AS (SELECT proname, regexp_split_to_array(lower(prosrc), '\W+') || ARRAY(
                SELECT lower(coalesce(used.relname, called.proname)) FROM pg_depend
                LEFT JOIN pg_class used ON refclassid = used.tableoid AND refobjid = used.oid
                LEFT JOIN pg_proc called ON refclassid = called.tableoid AND refobjid = called.oid
                WHERE classid = p.tableoid AND objid = p.oid) AS words
              FROM pg_proc p JOIN pg_language l ON l.oid = prolang
              WHERE p.oid >= 16384 AND lanname NOT IN ('c', 'internal')
                  AND pronamespace::regnamespace::text !~ '^pg_(shards|catalog)'),
  -- The spanning relations, and the functions that name one of those or of these.
  named (word, function) AS (
    SELECT lower(relname) COLLATE "C", NULL::name FROM pg_class WHERE oid IN (TABLE spanning) UNION
    SELECT lower(proname) COLLATE "C", proname FROM named JOIN sources ON word = ANY (words))
  SELECT json_build_object('version', version, 'types', pg_shards.types(),
    'shards', (SELECT json_agg(map ORDER BY number) FROM pg_shards.map),
    'functions', ARRAY(SELECT function FROM named WHERE function IS NOT NULL),
    'tables', ARRAY(SELECT json_strip_nulls(json_build_object(
      'schema', nspname, 'name', relname, 'key', attname, 'type', key_type, 'identity', attidentity,
      'kind', CASE WHEN key IS NOT NULL THEN 'distributed' WHEN t.relation IS NOT NULL THEN 'reference'
                   WHEN c.oid IN (TABLE spanning) THEN 'spanning' END,
      'default', CASE WHEN attidentity <> '' THEN format('pg_shards.next_identity(%s, %L)', c.oid, attname)
                      ELSE coalesce(pg_get_expr(adbin, 0), 'NULL') END,
      'columns', CASE WHEN key IS NOT NULL THEN pg_shards.columns(c.oid, true) END,
      'types', CASE WHEN key IS NOT NULL THEN ARRAY(
        SELECT format_type(CASE typbasetype WHEN 0 THEN y.oid ELSE typbasetype END, -1) FROM pg_attribute a
            JOIN pg_type y ON y.oid = a.atttypid
        WHERE a.attrelid = c.oid AND a.attnum > 0 ORDER BY a.attnum) END,
      'copied', CASE WHEN key IS NOT NULL THEN pg_shards.columns(c.oid, false) END, 'mirror', 'pg_shards_' || n.oid,
      'parts', CASE WHEN key IS NOT NULL THEN ARRAY(
        SELECT instance || '/' || c.oid FROM pg_shards.map ORDER BY number) END))
      FROM names JOIN pg_class c USING (relname) JOIN pg_namespace n ON n.oid = relnamespace
      LEFT JOIN pg_shards.tables t ON t.relation = c.oid LEFT JOIN pg_attribute ON attrelid = c.oid AND attnum = key
      LEFT JOIN pg_attrdef ON adrelid = c.oid AND adnum = key
      WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND nspname !~ '^pg_' AND nspname <> 'information_schema')) $$;

CREATE FUNCTION pg_shards.seal() RETURNS void LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
AS $$ BEGIN
  LOCK pg_shards.version;
  PERFORM pg_shards.check_no_split();
  UPDATE pg_shards.version SET version = version + 1,
                               layout = (SELECT pg_shards.layout(version + 1) FROM pg_shards.place WHERE number = 0);
END $$;

-- Their routers have taken the table for one of another kind.
CREATE FUNCTION pg_shards.cancel_waiters() RETURNS void LANGUAGE sql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
  SELECT pg_cancel_backend(pid) FROM pg_locks WHERE NOT granted AND relation IN (
    SELECT relation FROM pg_shards.tables WHERE registered_by = pg_current_xact_id() UNION
    SELECT relation FROM pg_shards.leaving WHERE left_by = pg_current_xact_id()) $$;

CREATE VIEW pg_catalog.pg_dist_partition AS
  SELECT relation::regclass AS logicalrelid, CASE WHEN key IS NULL THEN 'n' ELSE 'h' END::"char" AS partmethod,
         '{VAR :varno 1 :varattno ' || key || ' :vartype ' || atttypid || '}' AS partkey,
         coalesce(pg_shards.key_type(atttypid)::regtype::oid::int, 0) AS colocationid,
         CASE WHEN key IS NULL THEN 't' ELSE 's' END::"char" AS repmodel, false AS autoconverted
  FROM pg_shards.tables LEFT JOIN pg_attribute ON attrelid = relation AND attnum = key;
GRANT SELECT ON pg_catalog.pg_dist_partition TO PUBLIC;
CREATE FUNCTION pg_catalog.column_to_column_name(table_name regclass, column_var_text text) RETURNS text STABLE
RETURN (SELECT attname FROM pg_attribute
        WHERE attrelid = table_name AND attnum = substring(column_var_text, ':varattno (\d+)')::int);
-- Libraries skip their calls without it. pg_dump leaves out an OID below 16384.
INSERT INTO pg_extension VALUES (16383, 'citus', 10, 'pg_catalog'::regnamespace, false, '11.0-1');
