-- Gives the changed subscriptions, and the number of enabled ones. A move begins again after a failover, so its own
-- subscription need not wait for the group.

WITH
  guarded AS (
    SELECT oid, subenabled FROM pg_subscription WHERE pg_get_userbyid(subowner) !~ '^asterism/asterism_move_'),
  changed AS (
    UPDATE pg_subscription SET subsynccommit = 'on' WHERE subsynccommit <> 'on' AND oid IN (SELECT oid FROM guarded)
    RETURNING subname)
SELECT (SELECT string_agg(subname, ', ') FROM changed), (SELECT count(*) FROM guarded WHERE subenabled)
