-- An expression whose value changes with the definitions of the relations and types in the array of OIDs {0}.

(SELECT concat(count(*), ' ', sum(mark)) FROM (
  SELECT xmin::text::bigint + hashtext(oid::regclass::text) FROM pg_class WHERE oid = ANY ({0})
  UNION ALL SELECT xmin::text::bigint FROM pg_attribute WHERE attrelid = ANY ({0}) AND attnum > 0
  UNION ALL SELECT xmin::text::bigint FROM pg_inherits WHERE inhparent = ANY ({0})
  UNION ALL SELECT indexrelid::bigint FROM pg_index WHERE indrelid = ANY ({0}) AND indisprimary
  UNION ALL SELECT xmin::text::bigint FROM pg_enum WHERE enumtypid = ANY ({0})) marks (mark))
