-- Gives {table: digest}. It runs no function of a user, and the exception frees each table's lock. The sample depends
-- only on the seed and the numbers of the pages, which all servers share.
-- The placeholders are the percentage of sampled pages and the seed.

SET lock_timeout = 100;
SET restrict_nonsystem_relation_kind = 'view, foreign-table';
DO $$ DECLARE relation regclass; digest text; names text[]; digests text[]; BEGIN
  FOR relation IN SELECT oid FROM pg_class WHERE relkind IN ('r', 'm') AND relpersistence = 'p' AND relispopulated
      AND oid >= 16384 LOOP
    BEGIN
      EXECUTE format('SELECT concat(count(*), '' rows, sum '', '
                     'sum(hashtextextended(textin(record_out(t.*)), hashtext(textin(xidout(t.xmin)))))) '
                     'FROM ONLY %s t TABLESAMPLE SYSTEM ({}) REPEATABLE ({})', relation) INTO digest;
      RAISE no_data_found;
    EXCEPTION
      WHEN no_data_found THEN
      WHEN lock_not_available OR undefined_table OR syntax_error THEN CONTINUE;
      WHEN data_corrupted OR undefined_file OR internal_error THEN digest = SQLERRM;
    END;
    names = names || relation::text;
    digests = digests || digest;
  END LOOP;
  PERFORM set_config('asterism.digests', json_object(names, digests)::text, false);
END $$;
SELECT current_setting('asterism.digests')
