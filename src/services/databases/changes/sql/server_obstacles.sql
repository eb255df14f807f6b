-- Rows for obstacle_lines.sql: the settings and rights that prevent logical replication. Two tables are copied at a
-- time, each with a slot and a sender of its own.

SELECT 'wal_level is ' || setting, NULL, 'Set it to logical, and restart the server'
FROM pg_settings WHERE name = 'wal_level' AND setting <> 'logical'
UNION ALL SELECT 'The server is a standby', NULL, 'Name its primary' WHERE pg_is_in_recovery()
UNION ALL SELECT 'Fewer than 3 replication slots are free', NULL, 'Raise max_replication_slots'
WHERE current_setting('max_replication_slots')::int - (SELECT count(*) FROM pg_replication_slots) < 3
UNION ALL SELECT 'Fewer than 3 WAL senders are free', NULL, 'Raise max_wal_senders'
WHERE current_setting('max_wal_senders')::int - (SELECT count(*) FROM pg_stat_replication) < 3
UNION ALL SELECT 'The role may not replicate', NULL, format('Run ALTER ROLE %I REPLICATION', current_user)
WHERE NOT EXISTS (SELECT FROM pg_roles WHERE rolname = current_user AND (rolsuper OR rolreplication) OR
  rolname = 'rds_replication' AND pg_has_role(oid, 'MEMBER'))
UNION ALL SELECT 'The role may not create a publication', NULL, 'Grant it CREATE on the database'
WHERE NOT has_database_privilege((SELECT oid FROM pg_database WHERE datname = current_database()), 'CREATE')
UNION ALL SELECT 'statement_timeout would end the copy of a table', NULL,
  format('Run ALTER ROLE %I SET statement_timeout = 0', current_user)
FROM pg_settings WHERE name = 'statement_timeout' AND reset_val <> '0'
UNION ALL SELECT 'The role does not own', oid::regclass::text, 'Log in as the owner, a member of it, or a superuser'
FROM tables WHERE NOT pg_has_role(relowner, 'USAGE')
UNION ALL SELECT 'The role may not read', oid::regclass::text, 'Grant it SELECT, and USAGE on the schema'
FROM relations
WHERE relkind <> 'm' AND NOT (has_table_privilege(oid, 'SELECT') AND has_schema_privilege(nspname, 'USAGE'))
UNION ALL SELECT 'Row security hides rows of', oid::regclass::text, format('Run ALTER ROLE %I BYPASSRLS', current_user)
FROM tables WHERE row_security_active(oid)
