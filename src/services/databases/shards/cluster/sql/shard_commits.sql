-- The decisions of transactions across shards.

CREATE FUNCTION pg_shards.check_isolation(setting text) RETURNS void LANGUAGE plpgsql AS $$ BEGIN
  IF pg_catalog.current_setting(setting) IN ('repeatable read', 'serializable') THEN
    PERFORM pg_shards.refuse('REPEATABLE READ or SERIALIZABLE across shards',
                             'Use READ COMMITTED, or keep the transaction to one value of the key.');
  END IF;
END $$;

CREATE FUNCTION pg_shards.decide(nonce bigint) RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  INSERT INTO pg_shards.decisions VALUES (pg_current_xact_id(), decide.nonce);
END $$;

-- For an export. No transaction across shards is decided until the caller's ends.
CREATE FUNCTION pg_shards.hold_decisions() RETURNS void LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$ BEGIN
  IF NOT pg_has_role(session_user, (SELECT datdba FROM pg_database WHERE datname = current_database()), 'MEMBER') THEN
    RAISE insufficient_privilege USING MESSAGE = 'only its owner exports a database with shards';
  END IF;
  IF EXISTS (SELECT FROM pg_shards.splits WHERE stage IN ('capturing', 'cut')) THEN
    RAISE object_in_use USING MESSAGE = 'a shard is being split: see asterism db status';
  END IF;
  LOCK pg_shards.decisions IN SHARE MODE;
END $$;

CREATE FUNCTION pg_shards.has_decided(nonces bigint[]) RETURNS bool STABLE SECURITY DEFINER
RETURN EXISTS (SELECT FROM pg_shards.decisions WHERE nonce = ANY (nonces));

-- NULL while the transaction runs. Its id is in the future if a failover has dropped it.
CREATE FUNCTION pg_shards.outcome(transaction xid8, nonce bigint) RETURNS text
RETURN CASE WHEN EXISTS (SELECT FROM pg_shards.decisions d
    WHERE d.transaction = outcome.transaction AND d.nonce = outcome.nonce)
              THEN 'COMMIT'
            WHEN pg_visible_in_snapshot(transaction, pg_current_snapshot()) OR transaction >= pg_current_xact_id()
                THEN 'ROLLBACK' END;
