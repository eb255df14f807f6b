-- Returns the statements that remove a shard's constraints and sequence ranges from a restored dump.

SELECT string_agg(statement, E'\n') || E'\n' FROM (
  SELECT format('ALTER TABLE %s DROP CONSTRAINT asterism_shard;', conrelid::regclass) FROM pg_constraint
  WHERE conname = 'asterism_shard' AND conislocal UNION ALL
  SELECT format('ALTER SEQUENCE %s %s;', seqrelid::regclass,
                CASE WHEN top < 2 ^ 53 THEN 'MAXVALUE ' || top ELSE 'NO MAXVALUE' END)
  FROM pg_shards.sequences JOIN pg_sequence ON seqrelid = sequence) statements (statement)
