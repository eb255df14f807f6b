-- Lists tables, sequences and materialized views as JSON. It follows with_relations.sql.

SELECT coalesce(json_agg(ARRAY[relkind::text, nspname::text, relname::text, pg_table_size(oid)::text,
    has_identity::text, relforcerowsecurity::text] || ARRAY(SELECT attname::text FROM pg_attribute
      WHERE attrelid = oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') ORDER BY oid), '[]')
FROM relations WHERE relispopulated
