-- The body of a DO block that fills materialized views. A view that reads another, which is not filled yet, waits for
-- the next round.
-- The placeholder lists their names as literals.

DECLARE waiting text[] = ARRAY[{}]::text[]; before int; name text; BEGIN
  WHILE cardinality(waiting) > 0 LOOP
    before = cardinality(waiting);
    FOREACH name IN ARRAY waiting LOOP
      BEGIN
        EXECUTE 'REFRESH MATERIALIZED VIEW ' || name;
        waiting = array_remove(waiting, name);
      EXCEPTION WHEN object_not_in_prerequisite_state THEN END;
    END LOOP;
    IF cardinality(waiting) = before THEN EXECUTE 'REFRESH MATERIALIZED VIEW ' || waiting[1]; END IF;
  END LOOP;
END
