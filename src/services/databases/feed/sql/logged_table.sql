-- The node's superuser decodes the log, so this query decides what a user gets of it. Unlike the description, it runs
-- with a search path that has none of the user's functions.
-- Its first row has the permission, the oids and the version. Then come the quoted columns, the parts, and the steady
-- columns.
-- {table} and {columns} are literals, and {version} is table_version.sql.

SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL jit = off;
WITH RECURSIVE c (id) AS (SELECT {table}::regclass::oid),
parts (id) AS (SELECT id FROM c UNION SELECT relid::oid FROM c, pg_partition_tree(c.id)),
asked (name, place) AS (SELECT * FROM unnest(ARRAY[{columns}]::text[]) WITH ORDINALITY),
present AS (SELECT attnum, place, name FROM asked LEFT JOIN pg_attribute
            ON attrelid = (TABLE c) AND attname = name AND attnum > 0),
nested (id) AS (SELECT atttypid FROM pg_attribute WHERE attrelid = (TABLE c) AND attnum > 0 UNION
  SELECT inside.id FROM nested JOIN pg_type t ON t.oid = nested.id, unnest(
    ARRAY[typbasetype, typelem] || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0) ||
    ARRAY(SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid))) inside (id)),
watched (oids) AS (SELECT ARRAY(TABLE parts UNION SELECT greatest(typrelid, CASE typtype WHEN 'e' THEN id END)
                                FROM nested JOIN pg_type t ON t.oid = id WHERE typtype IN ('c', 'e') ORDER BY 1))
SELECT kind, value, oids, version FROM (
  SELECT 'allowed', (has_any_column_privilege(id, 'SELECT') AND NOT row_security_active(id) AND NOT EXISTS (
           SELECT FROM present WHERE NOT has_column_privilege(id, attnum, 'SELECT')))::text,
         oids::text, {version}, 0::bigint FROM c, watched
  UNION ALL SELECT 'part', format('%I.%I', nspname, relname), '', '', 1
    FROM parts JOIN pg_class p ON p.oid = id JOIN pg_namespace n ON n.oid = relnamespace
  UNION ALL SELECT 'steady', quote_ident(attname), '', '', attnum FROM pg_attribute a WHERE attrelid = (TABLE c)
    AND attnum > 0 AND NOT EXISTS (SELECT FROM pg_attribute
      WHERE attrelid = a.attrelid AND attisdropped AND attnum <= a.attnum)
  UNION ALL SELECT 'column', CASE WHEN attnum > 0 THEN quote_ident(name) ELSE '' END, '', '', 1 + place FROM present
) answer (kind, value, oids, version, place) ORDER BY kind, place -- logged_table
