-- The common table expressions `relations` and `tables`, for the query that follows. Users' objects have OIDs from
-- 16384 on. CREATE EXTENSION fills an extension's tables. REPLICA IDENTITY FULL finds a row by its primary key, or else
-- by the equality of all columns, which some types lack.

WITH relations AS (
  SELECT c.oid, nspname, relname, relkind, relpersistence, relowner, relispopulated, relforcerowsecurity,
    relreplident <> 'n' AND EXISTS (
      SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate AND indisvalid AND
        CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END) OR
    relreplident = 'f' AND NOT EXISTS (
      SELECT FROM pg_attribute JOIN pg_type t ON t.oid = atttypid WHERE attrelid = c.oid AND
        ARRAY[t.oid, typelem, typbasetype] &&
        '{json, jsonpath, xml, point, line, lseg, box, path, polygon, circle}'::regtype[]::oid[]) AS has_identity
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
  WHERE c.oid >= 16384 AND relkind IN ('r', 'S', 'm') AND relpersistence <> 't' AND NOT EXISTS (
    SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e')),
tables AS (SELECT * FROM relations WHERE relkind = 'r')
