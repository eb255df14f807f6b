-- Records the cluster's users, and removes the SQL passwords of those that have changed. A new table names the roles
-- whose passwords were ignored until now, with a fingerprint that no user has. The lock of a client's open ALTER ROLE
-- must not hold up the other sessions.
-- The placeholder is a literal with a JSON object of names and fingerprints.

SET lock_timeout = '200ms';
SET synchronous_commit = local;
CREATE TABLE IF NOT EXISTS public.cluster_users AS
  SELECT rolname AS name, 'ignored' AS fingerprint FROM pg_authid WHERE num_nonnulls(rolpassword, rolvaliduntil) > 0;
WITH
  present AS (SELECT key::name AS name, value AS fingerprint FROM json_each_text({})),
  changed AS (
    SELECT name, present.fingerprint,
      noted.fingerprint LIKE 'superuser %' IS TRUE AND present.fingerprint LIKE 'superuser %' IS NOT TRUE AS is_demoted
    FROM present FULL JOIN public.cluster_users noted USING (name)
    WHERE present.fingerprint IS DISTINCT FROM noted.fingerprint),
  forgotten AS (DELETE FROM public.cluster_users WHERE name IN (SELECT name FROM changed)),
  added AS (INSERT INTO public.cluster_users SELECT name, fingerprint FROM changed WHERE fingerprint IS NOT NULL),
  ended AS (
    UPDATE pg_authid SET rolpassword = NULL, rolvaliduntil = NULL, rolsuper = rolsuper AND NOT is_demoted FROM changed
    WHERE rolname = name AND (num_nonnulls(rolpassword, rolvaliduntil) > 0 OR is_demoted))
SELECT count(*) FROM pg_authid JOIN changed ON rolname = name WHERE num_nonnulls(rolpassword, rolvaliduntil) > 0
