"""Without logins, setup guides work as typed, and no client reaches the server's machine."""

import psycopg
import pytest

from cluster import Cluster, await_check
from databases import REPLICA, connect, must, settled, sql, tool

pytestmark = pytest.mark.long(seconds=45)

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


def test_a_client_is_the_role_that_it_names(tmp_path):
    with Cluster(tmp_path / "data") as cluster:
        sql(cluster, """CREATE TABLE notes (owner text); INSERT INTO notes VALUES ('app0'), ('app1'), ('boss');
                        GRANT SELECT ON notes TO PUBLIC; ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
                        CREATE POLICY own ON notes USING (owner = current_user); CREATE ROLE readers""")
        for number, standby in enumerate(settled(cluster)[1:]):
            app = f"app{number}"
            sql(cluster, f"CREATE USER {app}; ALTER ROLE {app} SET work_mem = '7MB'")
            for port in REPLICA, "postgresql":
                assert sql(cluster, "SELECT array_agg(owner) FROM notes", standby, port, user=app) == [app]
                assert sql(cluster, "SHOW work_mem", standby, port, user=app) == "7MB"
        with pytest.raises(psycopg.errors.InsufficientPrivilege):
            sql(cluster, "DELETE FROM notes", user="app0")
        with pytest.raises(psycopg.OperationalError, match="not permitted to log in"):
            connect(cluster, user="readers")
        sql(cluster, "CREATE TABLE mine ()", user="app0", dbname="created_by_its_login")
        for name in "nobody", "asterism/node", "pg_read_server_files", "x" * 100:
            assert sql(cluster, "SELECT current_user", user=name) == "postgres"


def test_a_role_that_could_run_programs_is_refused(tmp_path):
    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as cluster:
        sql(cluster, """CREATE USER boss SUPERUSER; CREATE USER deputy IN ROLE boss;
                        CREATE USER runner IN ROLE pg_execute_server_program""")
        sql(cluster, RUNS_PROGRAM, user="boss")
    settings = tmp_path / "data/n1/node.toml"
    settings.write_text(settings.read_text().replace("postgresql_superuser = true", "postgresql_superuser = false"))
    with Cluster(tmp_path / "data", 1) as cluster:
        for role in "boss", "deputy", "runner":
            with pytest.raises(psycopg.OperationalError, match="could run programs"):
                connect(cluster, user=role)


def test_roles_of_the_last_release_keep_the_tables_that_they_have_created_as_postgres(tmp_path):
    with Cluster(tmp_path / "data", 1, postgresql_superuser=True) as cluster:
        sql(cluster, "CREATE USER app; CREATE ROLE readers; CREATE TABLE orders AS SELECT 1 AS n")
        # The last release has not written this note.
        sql(cluster, "DELETE FROM known_databases WHERE name = '/roles log in as themselves'", dbname="asterism_node")
    with Cluster(tmp_path / "data", 1) as cluster:
        assert sql(cluster, "SELECT current_user FROM orders", user="app") == "postgres"
        await_check(cluster, 1, "act as postgres, as before the upgrade: app. ")
        sql(cluster, "REASSIGN OWNED BY postgres TO app; REVOKE acts_as_postgres FROM app")
        assert sql(cluster, "SELECT current_user FROM orders", user="app") == "app"
        await_check(cluster, 0, "OK")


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
