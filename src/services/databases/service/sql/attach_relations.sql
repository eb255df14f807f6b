-- Statements of a DO block with the record `r`, which create or drop a foreign table and a view for each relation of
-- streams. The barrier lets only comparisons pass: postgres_fdw would send functions and aggregates that streams lack.
-- The placeholders are the arrays of schemas, names and column definitions.

  FOR r IN WITH wanted AS (SELECT (CASE WHEN s = 'public' THEN n
                                        WHEN octet_length(s || n) < 63 THEN s || '.' || n
                                        ELSE left(md5(s || '.' || n), 8) || '.' || n END)::name AS relname, s, n, c
                           FROM unnest({}, {}, {}) AS given (s, n, c)),
                present AS (SELECT relname, obj_description(oid, 'pg_class') AS had FROM pg_class
                            WHERE relnamespace = to_regnamespace('asterism_foreign') AND relkind = 'f')
           SELECT * FROM wanted FULL JOIN present USING (relname) WHERE c IS DISTINCT FROM had LOOP
    IF r.had IS NOT NULL THEN
      EXECUTE format('DROP VIEW IF EXISTS asterism.%1$I; DROP FOREIGN TABLE asterism_foreign.%1$I', r.relname);
    END IF;
    CONTINUE WHEN r.c IS NULL;
    EXECUTE format($each$
      CREATE FOREIGN TABLE asterism_foreign.%1$I (%2$s) SERVER asterism OPTIONS (schema_name %3$L, table_name %4$L);
      COMMENT ON FOREIGN TABLE asterism_foreign.%1$I IS %2$L;
      CREATE VIEW asterism.%1$I WITH (security_barrier, security_invoker) AS TABLE asterism_foreign.%1$I;
      GRANT SELECT ON asterism.%1$I, asterism_foreign.%1$I TO PUBLIC$each$, r.relname, r.c, r.s, r.n);
  END LOOP;
