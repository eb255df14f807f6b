-- The stages of a split, on the first shard and on the source, which may be one. See
-- docs/internals/database-shards.md#splits. Only the node's superuser has the rights to call the functions of splits,
-- with pg_catalog as its search path.

-- Yields the stage. No earlier attempt commits afterwards.
CREATE FUNCTION pg_shards.claim_split(bigint, bigint) RETURNS text LANGUAGE sql AS $$
  INSERT INTO pg_shards.splits VALUES ($1, $2)
  ON CONFLICT (id) DO UPDATE SET attempt = $2 WHERE splits.attempt <= $2 RETURNING stage $$;

CREATE FUNCTION pg_shards.is_claimed(bigint, bigint) RETURNS bool STABLE
RETURN EXISTS (SELECT FROM pg_shards.splits WHERE id = $1 AND attempt = $2);

CREATE FUNCTION pg_shards.hold_split(bigint, bigint, text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  LOCK pg_shards.version;
  UPDATE pg_shards.splits SET stage = $3 WHERE id = $1 AND attempt = $2;
  IF NOT FOUND THEN RAISE 'a later attempt has begun'; END IF;
  PERFORM set_config('asterism.adjusts', 'on', true);
END $$;

CREATE FUNCTION pg_shards.lock_tables() RETURNS void LANGUAGE plpgsql AS $$ DECLARE name regclass; BEGIN
  FOR name IN SELECT relation FROM pg_shards.tables LOOP EXECUTE 'LOCK ' || name; END LOOP;
END $$;

CREATE FUNCTION pg_shards.add_to_map(source int, name text) RETURNS void LANGUAGE sql AS $$
  INSERT INTO pg_shards.map SELECT (SELECT count(*) FROM pg_shards.map), name, 2 * modulus, remainder + modulus
  FROM pg_shards.map WHERE number = source;
  UPDATE pg_shards.map SET modulus = 2 * modulus, is_hiding = true WHERE number = source;
  UPDATE pg_shards.tables SET mirrored = NULL;
  SELECT pg_shards.renew_mirrors();
  UPDATE pg_shards.version SET shards = (SELECT count(*) FROM pg_shards.map), layout = pg_shards.layout(version) $$;

CREATE FUNCTION pg_shards.end_hiding() RETURNS void LANGUAGE sql AS $$
  UPDATE pg_shards.map SET is_hiding = false;
  UPDATE pg_shards.tables SET mirrored = NULL;
  SELECT pg_shards.renew_mirrors() $$;
