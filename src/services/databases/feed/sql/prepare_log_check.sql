-- Prepares the statement check_log. The first row has the snapshot and whether the slot is there, and each further one
-- the version of a table.
-- The placeholder is table_version.sql.

SET jit = off; SET plan_cache_mode = force_generic_plan; SET enable_seqscan = off;
PREPARE check_log (text, text[]) AS SELECT value, has_slot FROM (
  SELECT pg_current_snapshot()::text, 0::bigint,
    EXISTS (SELECT FROM pg_get_replication_slots() WHERE slot_name = $1 AND restart_lsn IS NOT NULL)
  UNION ALL SELECT {}, place, true FROM unnest($2) WITH ORDINALITY tables (oids, place)
) answer (value, place, has_slot) ORDER BY place
