-- Lists the logical slots that hold back WAL.

SELECT slot_name, database FROM pg_replication_slots WHERE slot_type = 'logical' AND restart_lsn IS NOT NULL
