-- Lists the databases of users.

SELECT datname AS name, pg_get_userbyid(datdba) AS owner, pg_database_size(oid) AS bytes,
       pg_stat_get_db_numbackends(oid) AS sessions
FROM pg_database WHERE datname NOT IN ('template0', 'template1', current_database()) ORDER BY datname
