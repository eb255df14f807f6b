-- Returns a text that changes with each definition in the database. A row's xmin changes with each update. TRUNCATE and
-- VACUUM also update pg_class and pg_index, so of those the columns count.
-- The placeholder takes further branches of the union.

WITH spaces AS (SELECT oid FROM pg_namespace WHERE nspname !~ '^pg_(toast|temp_)'),
relations AS (SELECT oid FROM pg_class WHERE oid >= 16384 AND relnamespace IN (TABLE spaces)),
publications AS (SELECT oid FROM pg_publication WHERE pubname !~ '^asterism_(import|move)_'),
own AS (SELECT * FROM pg_database WHERE datname = current_database())
SELECT concat(count(*), ' ', sum(hashtextextended(part, 0))) FROM (
  SELECT (oid, relname, relnamespace, relowner, relacl, reloptions, relpersistence, relreplident, relrowsecurity,
    relforcerowsecurity, relam, reloftype, (SELECT reloptions FROM pg_class WHERE oid = c.reltoastrelid))::text
    FROM pg_class c WHERE oid IN (TABLE relations)
  UNION ALL SELECT (indexrelid, indisvalid, indisreplident, indisclustered)::text
    FROM pg_index WHERE indrelid IN (TABLE relations)
  UNION ALL SELECT (oid, datdba, datacl, datconnlimit, datistemplate, shobj_description(oid, 'pg_database'))::text
    FROM own
  UNION ALL SELECT mapping::text FROM pg_user_mappings mapping
  {}) parts (part)
