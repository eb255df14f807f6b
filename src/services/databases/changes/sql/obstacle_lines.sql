-- Formats rows (cause, subject, remedy) as one line for each cause.
-- The placeholders are with_relations.sql and the query for these rows.

{}
SELECT string_agg(line, E'\n' ORDER BY line) FROM (
  SELECT concat('- ', cause, ': ' || nullif(array_to_string((array_agg(subject ORDER BY subject))[1:10], ', '), ''),
    CASE WHEN count(*) > 10 THEN format(' and %s more', count(*) - 10) END, '. ', remedy, '.') AS line
  FROM ({}) obstacles (cause, subject, remedy) GROUP BY cause, remedy) lines
