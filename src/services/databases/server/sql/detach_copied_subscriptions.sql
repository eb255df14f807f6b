-- Disables the subscriptions of a restored copy. Acts once for each restore. Without the slot's name, neither ENABLE
-- nor DROP SUBSCRIPTION touches the original's slot.
-- The placeholder identifies the restore.

WITH
  noted AS (INSERT INTO public.known_databases VALUES ('/restore {}') ON CONFLICT DO NOTHING RETURNING name),
  detached AS (
    UPDATE pg_subscription changed SET subenabled = false, subslotname = NULL FROM noted, pg_subscription earlier
    WHERE earlier.oid = changed.oid RETURNING earlier.subname, earlier.subslotname)
SELECT string_agg(format('%s with the slot %L', subname, subslotname), ', ') FROM detached
