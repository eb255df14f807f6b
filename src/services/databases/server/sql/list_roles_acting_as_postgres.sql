-- Names some of the roles that may log in, and whose clients act as postgres instead.

SELECT string_agg(quote_ident(rolname), ', ') FROM (
  SELECT rolname FROM pg_authid JOIN pg_auth_members ON member = pg_authid.oid
  WHERE roleid = to_regrole('acts_as_postgres') AND rolcanlogin AND rolname <> 'postgres' ORDER BY 1 LIMIT 10) acting
