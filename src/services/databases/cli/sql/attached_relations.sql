-- Asks streams for their relations, each with the column definitions of its foreign table. A varchar is a text, because
-- char(n) compares in another way there. PostgreSQL keeps some names for its own columns.

SELECT nspname, relname,
       string_agg(quote_ident(attname || CASE WHEN attname IN ('tableoid', 'xmin', 'xmax', 'cmin', 'cmax', 'ctid')
                                              THEN '_' ELSE '' END) || ' ' ||
                  CASE WHEN atttypid = 'varchar'::regtype THEN 'text' ELSE format_type(atttypid, atttypmod) END ||
                  ' OPTIONS (column_name ' || quote_literal(attname) || ')' ||
                  CASE attcollation WHEN 0 THEN '' ELSE ' COLLATE asterism_foreign.bytes' END, ', ' ORDER BY attnum)
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace
     JOIN pg_catalog.pg_attribute ON attrelid = c.oid
WHERE relkind <> 'i' AND nspname NOT IN ('pg_catalog', 'information_schema')
GROUP BY nspname, relname
