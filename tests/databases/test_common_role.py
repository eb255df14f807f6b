"""Without logins, setup guides work as typed, and no client reaches the server's machine."""

import psycopg
import pytest

from cluster import Cluster
from databases import connect, must, sql, tool

pytestmark = pytest.mark.long(seconds=30)

GUIDE = """
CREATE USER chat PASSWORD 'any';
CREATE DATABASE chat OWNER chat;
DO $$ BEGIN CREATE ROLE forge LOGIN; END $$;
CREATE DATABASE forge OWNER forge;
BEGIN; CREATE ROLE readers; COMMIT;
CREATE SCHEMA AUTHORIZATION readers;
"""
RUNS_PROGRAM = "COPY (SELECT) TO PROGRAM 'cat >/dev/null'"


def test_guides_and_tools_for_all_databases(tmp_path):
    with Cluster(tmp_path / "data", 1) as cluster:
        tool(cluster, 0, "psql", "-v", "ON_ERROR_STOP=1", "postgres", given=GUIDE)
        sql(cluster, "CREATE TABLE rooms (); ALTER TABLE rooms OWNER TO chat", user="chat", dbname="chat")
        sql(cluster, "CREATE DATABASE other", dbname="template1")
        assert "ALTER TABLE public.rooms OWNER TO chat" in tool(cluster, 0, "pg_dumpall", "--no-role-passwords")
        tool(cluster, 0, "vacuumdb", "--all")

        must(cluster, "db", "instance", "create", "second")
        must(cluster, "db", "move", "chat", "second")
        sql(cluster, "DROP TABLE rooms; CREATE ROLE later", dbname="chat")

        sql(cluster, "ALTER ROLE postgres NOLOGIN NOCREATEROLE")
        sql(cluster, "CREATE ROLE manager CREATEROLE")
        for role in "pg_execute_server_program", "pg_read_server_files", "pg_write_server_files", '"asterism/node"':
            for refused in (f"GRANT {role} TO postgres", f"CREATE ROLE inner_role IN ROLE {role}", f"SET ROLE {role}",
                            f"SET ROLE manager; GRANT {role} TO manager"):
                with pytest.raises(psycopg.errors.InsufficientPrivilege):
                    sql(cluster, refused)
        for refused in RUNS_PROGRAM, "CREATE ROLE boss SUPERUSER", "GRANT pg_write_all_data TO postgres; DELETE FROM pg_authid":
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                sql(cluster, refused)


@pytest.mark.parametrize("options", [{}, {"postgresql_superuser": True}])
def test_logins_end_these_rights(tmp_path, options):
    with Cluster(tmp_path / "data", 1, **options) as cluster:
        tool(cluster, 0, "psql", "-v", "ON_ERROR_STOP=1", "postgres", given=GUIDE + (RUNS_PROGRAM if options else ""))
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, authentication=True, admin_password_file=tmp_path / "password") as cluster:
        admin = {"user": "admin", "password": "lovelace-1815", "dbname": "postgres"}
        strong = "SELECT array_agg(rolname::text ORDER BY rolname) FROM pg_roles WHERE rolsuper OR rolcreaterole"
        assert sql(cluster, strong, **admin) == ["admin", "asterism/node"]
        with pytest.raises(psycopg.OperationalError, match="authentication failed"):
            connect(cluster, user="chat", password="any", dbname="chat")
        sql(cluster, "GRANT postgres TO chat; ALTER ROLE chat PASSWORD 'new'", **admin)
        assert sql(cluster, "SELECT NOT pg_has_role('forge', 'MEMBER')", user="chat", password="new", dbname="template1")
        with pytest.raises(psycopg.OperationalError, match="permission denied"):
            connect(cluster, user="chat", password="new", dbname="asterism_node")
