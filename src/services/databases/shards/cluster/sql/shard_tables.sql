-- The schema pg_shards, its tables and its basic functions. psql and pg_dump leave out schemas whose names begin with
-- pg_. In all files of this folder, functions that are SECURITY DEFINER run no code of users.

SET allow_system_table_mods = on;
CREATE SCHEMA pg_shards;
CREATE TABLE pg_shards.place (format int NOT NULL, number int NOT NULL, modulus int NOT NULL, remainder int NOT NULL);
-- Only the first shard has these rows. A shard hides the rows that a split has moved, until they are deleted.
CREATE TABLE pg_shards.map (number int PRIMARY KEY, instance text NOT NULL, modulus int NOT NULL,
                            remainder int NOT NULL, is_hiding bool NOT NULL DEFAULT false);
CREATE TABLE pg_shards.version (version bigint NOT NULL, shards int NOT NULL, layout json);
CREATE TABLE pg_shards.splits (id bigint PRIMARY KEY, attempt bigint NOT NULL, stage text NOT NULL DEFAULT 'idle');
-- A reference table has no key.
CREATE TABLE pg_shards.tables (relation oid PRIMARY KEY, key smallint, key_type text,
                               is_moving bool NOT NULL DEFAULT true, swept_blocks bigint NOT NULL DEFAULT 0,
                               registered_by xid8 NOT NULL DEFAULT pg_current_xact_id(), mirror oid, mirrored text);
-- The tables that the latest transaction to do so has made local.
CREATE TABLE pg_shards.leaving (relation oid, is_distributed bool, is_moving bool NOT NULL DEFAULT true,
                                left_by xid8 NOT NULL DEFAULT pg_current_xact_id());
CREATE TABLE pg_shards.sequences (sequence oid PRIMARY KEY, top bigint NOT NULL, bounds bigint[] NOT NULL);
CREATE TABLE pg_shards.decisions (transaction xid8, nonce bigint);
-- PostgreSQL 15.18 may lose an unlogged sequence in a failover.
CREATE SEQUENCE pg_shards.change_numbers;
CREATE UNLOGGED TABLE pg_shards.changes (number bigint PRIMARY KEY DEFAULT nextval('pg_shards.change_numbers'),
                                         relation oid, change json);
CREATE TABLE pg_shards.bigint_keys (key bigint) PARTITION BY HASH (key);
CREATE TABLE pg_shards.text_keys (key text) PARTITION BY HASH (key);
CREATE TABLE pg_shards.uuid_keys (key uuid) PARTITION BY HASH (key);
GRANT USAGE ON SCHEMA pg_shards TO PUBLIC;
GRANT SELECT ON pg_shards.place, pg_shards.map, pg_shards.version, pg_shards.tables, pg_shards.leaving,
                pg_shards.sequences TO PUBLIC;
CREATE EXTENSION postgres_fdw SCHEMA pg_shards;

CREATE FUNCTION pg_shards.refuse(what text, hint text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  RAISE feature_not_supported USING MESSAGE = what || ' is not supported in a database with shards', HINT = hint;
END $$;

CREATE FUNCTION pg_shards.is_everywhere() RETURNS bool
RETURN current_setting('asterism.everywhere', true) IS NOT DISTINCT FROM 'on';

CREATE FUNCTION pg_shards.check_no_split() RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  IF EXISTS (SELECT FROM pg_shards.splits WHERE stage IN ('capturing', 'cut')) THEN
    RAISE object_in_use USING MESSAGE = 'definitions cannot change while a shard is being split',
                              HINT = 'Wait for its end, or run asterism db cancel.';
  END IF;
END $$;

CREATE FUNCTION pg_shards.columns(relation oid, with_generated bool) RETURNS name[] STABLE
RETURN ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = relation AND attnum > 0 AND NOT attisdropped
             AND (with_generated OR attgenerated = '') ORDER BY attnum);

CREATE FUNCTION pg_shards.column_list(relation oid, prefix text = '') RETURNS text STABLE
RETURN (SELECT string_agg(prefix || quote_ident(name), ', ') FROM unnest(pg_shards.columns(relation, false)) name);

CREATE FUNCTION pg_shards.key_test(listed pg_shards.tables, modulus int, remainder int, prefix text = '')
RETURNS text STABLE
RETURN (SELECT format('pg_catalog.satisfies_hash_partition(%L::regclass, %s, %s, %s%I::%s)',
                      'pg_shards.' || listed.key_type || '_keys', modulus, remainder, prefix, attname, listed.key_type)
        FROM pg_attribute WHERE attrelid = listed.relation AND attnum = listed.key);

-- Of the view with those rows of a table that its shard keeps in a split. It is the same on all shards.
CREATE FUNCTION pg_shards.kept_name(relation regclass) RETURNS text STABLE SET search_path = pg_catalog, pg_temp
RETURN 'kept/' || md5(relation::text);

CREATE FUNCTION pg_shards.literal(value anyelement) RETURNS text LANGUAGE sql STABLE
SET DateStyle = ISO SET IntervalStyle = postgres SET extra_float_digits = 3
AS $$ SELECT pg_catalog.format('%L', value) $$;

-- They add up the shards' counts and sums.
CREATE AGGREGATE pg_shards.count(bigint) (SFUNC = int8pl, STYPE = bigint, INITCOND = 0);
CREATE AGGREGATE pg_shards.sum(bigint) (SFUNC = int8pl, STYPE = bigint);
CREATE AGGREGATE pg_shards.sum(numeric) (SFUNC = numeric_add, STYPE = numeric);
CREATE AGGREGATE pg_shards.sum(float4) (SFUNC = float4pl, STYPE = float4);
CREATE AGGREGATE pg_shards.sum(float8) (SFUNC = float8pl, STYPE = float8);
CREATE AGGREGATE pg_shards.sum(interval) (SFUNC = interval_pl, STYPE = interval);
CREATE AGGREGATE pg_shards.sum(money) (SFUNC = cash_pl, STYPE = money);

CREATE FUNCTION pg_shards.key_type(type oid) RETURNS text
RETURN CASE WHEN type IN (20, 21, 23) THEN 'bigint' WHEN type IN (25, 1043) THEN 'text' WHEN type = 2950
    THEN 'uuid' END;
