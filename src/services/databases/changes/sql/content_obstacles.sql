-- Rows for obstacle_lines.sql: the contents that logical replication would not copy correctly.

SELECT 'Large objects are not replicated', oid::text, 'Keep their data in columns of the type bytea'
FROM pg_largeobject_metadata
UNION ALL SELECT 'Unlogged tables are not replicated', oid::regclass::text, 'Run ALTER TABLE ... SET LOGGED'
FROM tables WHERE relpersistence = 'u'
UNION ALL SELECT 'Tables without a usable replica identity have had an UPDATE or DELETE', oid::regclass::text,
  'Add a primary key, or run ALTER TABLE ... REPLICA IDENTITY FULL if all columns have an equality, which json lacks'
FROM tables WHERE NOT has_identity AND pg_stat_get_tuples_updated(oid) + pg_stat_get_tuples_deleted(oid) > 0
UNION ALL SELECT 'The replica identity has a generated column, which is not replicated', oid::regclass::text,
  'Run ALTER TABLE ... REPLICA IDENTITY USING INDEX with a unique index of other columns'
FROM tables WHERE EXISTS (
  SELECT FROM pg_class own JOIN pg_index ON indrelid = own.oid JOIN pg_attribute ON attrelid = own.oid
  WHERE own.oid = tables.oid AND attgenerated <> '' AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]) AND
    CASE relreplident WHEN 'i' THEN indisreplident WHEN 'n' THEN false ELSE indisprimary END)
UNION ALL SELECT 'The copy could not repeat a TRUNCATE, because a partitioned table has a foreign key',
  format('%I on %s', conname, conrelid::regclass), 'Drop it, and add it again in the copy'
FROM pg_constraint JOIN pg_class ON pg_class.oid = conrelid WHERE contype = 'f' AND relkind = 'p' AND conparentid = 0
UNION ALL SELECT 'Triggers would fire again in the copy', format('%I on %s', tgname, tgrelid::regclass),
  'Run ALTER TABLE ... ENABLE TRIGGER, without ALWAYS or REPLICA'
FROM pg_trigger WHERE tgenabled IN ('A', 'R') AND tgrelid IN (SELECT oid FROM tables)
UNION ALL SELECT 'Subscriptions write to the database', subname::text, 'Drop them, and create them again in the copy'
FROM pg_subscription WHERE subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())
UNION ALL SELECT 'Rows that were added to tables of extensions are not replicated', config::regclass::text,
  'Delete them, and insert them again in the copy'
FROM pg_extension, unnest(extconfig, extcondition) AS configs (config, condition)
WHERE CASE WHEN config IN (SELECT oid FROM pg_class WHERE relkind = 'r') THEN
  query_to_xml(format('SELECT 1 AS n FROM %s %s LIMIT 1', config::regclass, condition), false, true, '')::text <> '' END
