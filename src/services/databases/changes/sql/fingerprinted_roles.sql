-- Branches of fingerprint.sql that need a superuser and version 15 or later.

  UNION ALL SELECT role::text FROM pg_authid role WHERE rolname !~ '^asterism/'
  UNION ALL SELECT membership::text FROM pg_auth_members membership
  UNION ALL SELECT xmin::text FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole::regrole::text !~ '^"asterism/'
  UNION ALL SELECT xmin::text FROM pg_publication_namespace
