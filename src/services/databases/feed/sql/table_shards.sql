-- For each shard its instance, the table's kind, and the condition that leaves out the rows that a split has moved.
-- The placeholder is the table's name as a literal.

SELECT instance, CASE WHEN key IS NOT NULL THEN 'distributed' WHEN relation IS NOT NULL THEN 'reference'
  ELSE 'local' END,
  CASE WHEN is_hiding THEN pg_shards.key_test(t, modulus, remainder, 't.') END
FROM pg_shards.map LEFT JOIN pg_shards.tables t ON relation = pg_catalog.to_regclass({})
ORDER BY number -- table_shards
