-- Reads the primary's logical slots with their files. A snapshot is read before its slot's file, since a checkpoint
-- removes it once the slot has advanced. The slots of moves are left out: a move begins again after a failover.

SELECT pg_snapshot_xmax(pg_current_snapshot()),
  (SELECT catalog_xmin FROM pg_replication_slots WHERE slot_name = 'asterism');
SELECT slot_name, ROW(datoid, plugin, two_phase, restart_lsn IS NULL), coalesce(restart_lsn, '0/0'),
  coalesce(confirmed_flush_lsn, '0/0'),
  encode(pg_read_binary_file(
    'pg_logical/snapshots/' || replace(restart_lsn::text, '/', '-') || '.snap', 0, 1 << 22, true), 'hex'),
  encode(pg_read_binary_file('pg_replslot/' || slot_name || '/state', 0, 1024, true), 'hex')
FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary AND slot_name !~ '^asterism_move' ORDER BY 1;
SELECT pg_current_wal_flush_lsn()
