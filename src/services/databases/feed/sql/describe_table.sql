-- Describes a table as JSON. Logical decoding tells the key of each change only for the tables without an obstacle.
-- `layers` leads from each column through its domains to its base type, and from an array on to that of its elements.
-- `nested` has all types within the columns, whose changes alter the columns' texts. `holders` has the relations that a
-- statement about the table reaches.
-- The placeholders are the table's name as a literal, and describe_columns.sql or nothing.

WITH RECURSIVE c AS (SELECT c.*, nspname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
                     WHERE c.oid = to_regclass({})),
parts AS (SELECT p.*, p.xmin AS changed, n.nspname FROM c, pg_class p JOIN pg_namespace n ON n.oid = p.relnamespace
          WHERE p.oid = ANY (c.oid || ARRAY(SELECT relid::oid FROM pg_partition_tree(c.oid)))),
holders (id) AS (SELECT oid FROM c UNION SELECT below.id FROM holders, LATERAL (
  SELECT inhrelid FROM pg_inherits WHERE inhparent = holders.id UNION ALL
  SELECT refobjid FROM pg_rewrite r JOIN pg_depend ON classid = 'pg_rewrite'::regclass AND objid = r.oid
  WHERE ev_class = holders.id AND refclassid = 'pg_class'::regclass) below (id)),
pk AS (SELECT i.* FROM pg_index i, c WHERE indrelid = c.oid AND indisprimary),
attributes AS (SELECT attnum, attname, atttypid, atttypmod, attcollation, a.xmin AS changed
               FROM c JOIN pg_attribute a ON attrelid = c.oid WHERE attnum > 0 AND NOT attisdropped),
layers (attnum, id, modifier, arrays, depth) AS (
  SELECT attnum, atttypid, atttypmod, 0, 0 FROM attributes UNION ALL
  SELECT attnum, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod),
         arrays + (typtype <> 'd')::int, depth + 1
  FROM layers JOIN pg_type t ON t.oid = id WHERE typtype = 'd' OR typinput = 'array_in'::regproc),
nested (id) AS (SELECT atttypid FROM attributes UNION SELECT inside.id FROM nested, LATERAL (
  SELECT unnest(ARRAY[typbasetype, typelem] || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid))
  FROM pg_type WHERE oid = nested.id) inside (id)),
locale AS (SELECT datcollate, datctype, to_jsonb(d) ->> 'datlocprovider' IS DISTINCT FROM 'i' AS is_libc
           FROM pg_database d WHERE datname = current_database()),
columns AS (
  SELECT a.*, base.id AS base, leaf.modifier, leaf.arrays, t.typtype, collisdeterministic,
         array_position((indkey::int2[])[0:indnkeyatts - 1], a.attnum) AS key_place,
         CASE WHEN t.typnamespace = 'pg_catalog'::regnamespace THEN t.typname::text
              WHEN t.typname = 'citext' AND t.typtype = 'b' AND is_libc AND datctype NOT IN ('C', 'POSIX') THEN 'citext'
              ELSE concat(t.typnamespace::regnamespace, '.', t.typname) END AS type,
         CASE WHEN collprovider = 'c' THEN collcollate::text WHEN collprovider = 'd' AND is_libc THEN datcollate::text
              WHEN collprovider IS NULL THEN 'C' END AS locale
  FROM attributes a CROSS JOIN locale LEFT JOIN pk ON true LEFT JOIN pg_collation o ON o.oid = attcollation
  JOIN (SELECT DISTINCT ON (attnum) * FROM layers WHERE arrays = 0 ORDER BY attnum, depth DESC) base USING (attnum)
  JOIN (SELECT DISTINCT ON (attnum) * FROM layers ORDER BY attnum, depth DESC) leaf USING (attnum)
  JOIN pg_type t ON t.oid = leaf.id)
  SELECT json_build_object(
  'table', format('%I.%I', nspname, relname), 'schema', quote_ident(nspname),
  'parts', ARRAY(SELECT format('%I.%I', nspname, relname) FROM parts),
  {}
  'version', md5(concat(ARRAY(SELECT oid || ' ' || changed FROM parts ORDER BY oid),
                        ARRAY(SELECT changed::text FROM attributes ORDER BY attnum), (SELECT indexrelid FROM pk),
                        (SELECT sum(xmin::text::bigint) FROM pg_enum),
                        (SELECT sum(f.xmin::text::bigint) FROM nested JOIN pg_type t ON t.oid = id
                         JOIN pg_attribute f ON attrelid = typrelid))),
  'obstacle', CASE
    WHEN EXISTS (SELECT FROM parts WHERE relkind NOT IN ('r', 'p') OR relpersistence <> 'p') THEN 'is no logged table'
    WHEN relkind = 'r' AND EXISTS (SELECT FROM pg_inherits WHERE inhparent = c.oid)
      THEN 'has tables that inherit from it'
    WHEN row_security_active(c.oid) THEN 'has row security'
    WHEN current_setting('server_encoding') <> 'UTF8' THEN 'is in a database whose encoding is not UTF8'
    ELSE '' END,
  'key_obstacle', CASE
    WHEN NOT EXISTS (SELECT FROM pk WHERE indimmediate) THEN 'needs a primary key that is not deferrable'
    WHEN EXISTS (SELECT FROM parts WHERE relreplident NOT IN ('d', 'f')) THEN 'needs REPLICA IDENTITY DEFAULT or FULL'
    ELSE '' END)
FROM c -- describe_table
