-- Records the cluster's users, and applies their changes to the roles of their names. Gives the number of roles whose
-- SQL password has ended. A new table names the roles whose passwords were ignored until now, with a fingerprint that
-- no user has. The lock of a client's open ALTER ROLE must not hold up the other sessions.
-- - `promoted_role` is the role that a login has made a superuser because the cluster's user is one.
-- - `is_older` says that the role had a password before the user was added. Only a new password of the user ends that.
-- The placeholder is a literal with a JSON object of names and fingerprints.

SET lock_timeout = '200ms';
SET synchronous_commit = local;
CREATE TABLE IF NOT EXISTS public.cluster_users AS
  SELECT rolname AS name, 'ignored' AS fingerprint FROM pg_authid WHERE num_nonnulls(rolpassword, rolvaliduntil) > 0;
-- Without these columns, each login has made the role a superuser if the user is one, and else none.
DO $$ BEGIN
  PERFORM FROM pg_attribute WHERE attrelid = 'public.cluster_users'::regclass AND attname = 'is_older';
  IF FOUND THEN RETURN; END IF;
  ALTER TABLE public.cluster_users ADD promoted_role oid, ADD is_older bool NOT NULL DEFAULT false;
  UPDATE pg_authid SET rolsuper = false FROM public.cluster_users
  WHERE rolname = name AND rolsuper AND fingerprint LIKE 'user %';
  UPDATE public.cluster_users SET promoted_role = pg_authid.oid FROM pg_authid
  WHERE rolname = name AND rolsuper AND fingerprint LIKE 'superuser %';
END $$;
WITH
  present AS (SELECT key::name AS name, value AS fingerprint FROM json_each_text({})),
  changed AS (
    SELECT name, present.fingerprint, promoted_role,
      coalesce(noted.fingerprint, 'ignored') = 'ignored' AND present.fingerprint IS NOT NULL AS is_added,
      noted.fingerprint LIKE 'superuser %' IS TRUE AS was_superuser,
      present.fingerprint LIKE 'superuser %' IS TRUE AS is_superuser,
      noted.fingerprint IS NULL OR
        is_older AND (split_part(present.fingerprint, ' ', 3) = split_part(noted.fingerprint, ' ', 3)) IS NOT FALSE
        AS keeps_password
    FROM present FULL JOIN public.cluster_users noted USING (name)
    WHERE present.fingerprint IS DISTINCT FROM noted.fingerprint),
  judged AS (
    SELECT changed.*, keeps_password AND rolpassword IS NOT NULL AS is_older,
      NOT keeps_password AND num_nonnulls(rolpassword, rolvaliduntil) > 0 AS ends_password,
      -- An ordinary user whose password now opens the role must not become a superuser by that.
      rolsuper AND NOT is_superuser AND NOT (keeps_password AND rolpassword IS NOT NULL) AND
        (was_superuser OR is_added OR fingerprint IS NOT NULL AND rolpassword IS NOT NULL) AS is_demoted
    FROM changed LEFT JOIN pg_authid ON rolname = name),
  forgotten AS (DELETE FROM public.cluster_users WHERE name IN (SELECT name FROM changed)),
  added AS (
    INSERT INTO public.cluster_users
    SELECT name, fingerprint, CASE WHEN is_superuser OR is_older THEN promoted_role END, is_older
    FROM judged WHERE fingerprint IS NOT NULL),
  applied AS (
    UPDATE pg_authid SET rolsuper = rolsuper AND NOT is_demoted,
      rolpassword = CASE WHEN NOT ends_password THEN rolpassword END,
      rolvaliduntil = CASE WHEN NOT ends_password THEN rolvaliduntil END
    FROM judged WHERE rolname = name AND (ends_password OR is_demoted))
SELECT count(*) FROM judged WHERE ends_password
