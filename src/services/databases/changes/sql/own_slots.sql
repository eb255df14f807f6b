-- What follows FROM in a query for the slots of the copy {0}.

pg_replication_slots WHERE slot_name = '{0}' OR
  slot_name LIKE (SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = '{0}')
