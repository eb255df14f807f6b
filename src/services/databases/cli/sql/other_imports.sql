-- Lists the imports that have a slot or a publication in this database.

SELECT string_agg(name, ' ') FROM (
  SELECT slot_name::text FROM pg_replication_slots WHERE database = current_database()
  UNION SELECT pubname::text FROM pg_publication) names (name)
WHERE name ~ '^asterism_import_[0-9a-f]+$'
