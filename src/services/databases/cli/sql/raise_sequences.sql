-- Returns the statements that raise each sequence to the last value that this shard has drawn.

SELECT string_agg(format(
    E'DO %L;\n', format('BEGIN PERFORM pg_catalog.setval(%1$L, greatest(last_value, %2$s)) FROM %1$s; END',
                        name, value)), '')
  FROM (SELECT seqrelid::regclass AS name, pg_sequence_last_value(seqrelid) AS value
        FROM pg_shards.sequences JOIN pg_sequence ON seqrelid = sequence OFFSET 0) drawn WHERE value IS NOT NULL
