-- Seals the first layout and creates the event triggers. A shard that joins gets these from its source. A database that
-- is converted has sequences already.

SELECT pg_shards.divide_sequences(), pg_shards.seal();
CREATE EVENT TRIGGER asterism_definitions ON ddl_command_end EXECUTE FUNCTION pg_shards.after_definition();
CREATE EVENT TRIGGER asterism_drops ON sql_drop EXECUTE FUNCTION pg_shards.after_definition();
