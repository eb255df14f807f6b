-- Gives the fields of a RoleState. The primary may not have noted a change of the user yet, or this standby has not
-- replayed that. So the password counts only if note_users.sql would keep it.
-- {name} is a literal with the role's name. {fingerprint} is that of the cluster's user, or empty.

SELECT CASE WHEN counts THEN rolpassword END, counts AND rolvaliduntil < now(), named.oid IS NOT NULL,
  promoted_role = named.oid, is_noted, is_older IS NOT FALSE AND rolpassword IS NOT NULL AND counts
FROM (SELECT) one
  LEFT JOIN pg_authid named ON rolname = {name}
  LEFT JOIN public.cluster_users noted ON noted.name = {name},
  LATERAL (SELECT coalesce(fingerprint, '') = '{fingerprint}' AS is_noted) compared,
  LATERAL (SELECT is_noted OR fingerprint IS NULL OR
    is_older AND split_part('{fingerprint}', ' ', 3) IN ('', split_part(fingerprint, ' ', 3)) AS counts) judged
