-- Statements of a DO block that create the foreign server for streams. Texts sort by their bytes there, and PostgreSQL
-- relies on the order of what it asks for. Only UTF8 has the first locale.
-- The placeholders are its hosts and its ports as literals, and a statement that gives access to it.

  CREATE SCHEMA IF NOT EXISTS asterism;
  CREATE SCHEMA IF NOT EXISTS asterism_foreign;
  CREATE EXTENSION IF NOT EXISTS postgres_fdw SCHEMA asterism_foreign;
  BEGIN
    CREATE COLLATION IF NOT EXISTS asterism_foreign.bytes (locale = 'C.UTF-8');
  EXCEPTION WHEN invalid_parameter_value THEN
    CREATE COLLATION IF NOT EXISTS asterism_foreign.bytes (locale = 'C');
  END;
  CREATE SERVER IF NOT EXISTS asterism FOREIGN DATA WRAPPER postgres_fdw
    OPTIONS (host '', port '', dbname 'asterism', connect_timeout '3', updatable 'false', truncatable 'false',
             fetch_size '1000');
  ALTER SERVER asterism OPTIONS (SET host {}, SET port {});
  GRANT USAGE ON SCHEMA asterism, asterism_foreign TO PUBLIC;
  DROP USER MAPPING IF EXISTS FOR PUBLIC SERVER asterism;
  {};
