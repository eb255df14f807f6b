-- Returns the options with which pg_dump dumps only the rows of distributed tables.

SELECT to_json(ARRAY(
  SELECT '--table=' || relation::regclass FROM pg_shards.tables WHERE key IS NOT NULL UNION ALL
  SELECT '--exclude-table-data=' || oid::regclass FROM pg_class WHERE relkind = 'S' AND relpersistence <> 't'))
