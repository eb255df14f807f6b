-- Returns the names and the total size of the databases that accept connections.

SELECT json_build_object('names', json_agg(datname), 'bytes', sum(pg_database_size(oid)))
FROM pg_database WHERE datallowconn AND datconnlimit <> -2 AND NOT datistemplate
