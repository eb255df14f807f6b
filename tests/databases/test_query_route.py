"""POST /databases/query, which the console's box for SQL uses, and the hints between the two ports of SQL."""

import psycopg
import pytest
import requests

import streams
from cluster import Cluster
from databases import must, sql

ADMIN = {"user": "admin", "password": "lovelace-1815", "dbname": "postgres"}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("query")
    (folder / "password").write_text(ADMIN["password"])
    with Cluster(folder / "data", 1, authentication=True, admin_password_file=folder / "password") as running:
        must(running, "user", "add", "ada", "--password-file", folder / "password", "--login-file", folder / "password")
        sql(running, "CREATE TABLE salaries AS SELECT 1 AS n", **ADMIN)
        yield running


def query(cluster, text, user="admin", status=200, **more):
    answer = requests.post(f"http://127.0.0.1:{cluster.nodes[0]['http']}/databases/query", timeout=60,
                           json={"database": "postgres", "sql": text} | more, auth=user and (user, ADMIN["password"]))
    assert answer.status_code == status, answer.text
    return answer.json() if status != 401 else None


def test_it_says_that_an_error_undoes_earlier_statements(cluster):
    notice, = query(cluster, "DELETE FROM salaries; SELECT 1 / 0")["notices"]
    assert "rolled back" in notice["message"]
    assert sql(cluster, "SELECT count(*) FROM salaries", **ADMIN) == 1


def test_it_has_the_rights_and_the_password_of_its_sender(cluster):
    query(cluster, "SELECT 1", None, 401)
    assert query(cluster, "TABLE salaries")["results"] == [
        {"columns": [{"name": "n", "type": "integer"}], "rows": [["1"]], "tag": "SELECT 1", "truncated": False}]
    for text in "TABLE salaries", "RESET ROLE; RESET SESSION AUTHORIZATION; TABLE salaries", "SET ROLE admin":
        assert query(cluster, text, "ada")["error"]["state"] == "42501"
    sql(cluster, "ALTER ROLE ada VALID UNTIL '2001-01-01'", **ADMIN)
    assert "expired" in query(cluster, "SELECT 1", "ada", 503)["error"]


def test_large_slow_and_unfinished_statements_end_with_an_answer(cluster):
    statements = "SELECT generate_series(1, 50000); SELECT repeat('x', 3000000); SELECT NULL"
    many, wide, last = query(cluster, statements, rows=3)["results"]
    assert (many["rows"], many["truncated"], many["tag"]) == ([["1"], ["2"], ["3"]], True, "SELECT 50000")
    assert (wide["rows"], wide["truncated"], last["rows"]) == ([], True, [[None]])
    assert query(cluster, "SELECT pg_sleep(30)", seconds=1)["error"]["state"] == "57014"
    assert "did not end" in query(cluster, "SET statement_timeout = 0; SELECT pg_sleep(30)", status=400, seconds=1)["error"]
    assert "use psql" in query(cluster, "COPY salaries FROM STDIN")["error"]["message"]
    assert "rolled back" in query(cluster, "BEGIN; DELETE FROM salaries")["notices"][0]["message"]
    assert sql(cluster, "SELECT count(*) FROM salaries", **ADMIN) == 1
    assert "does not exist" in query(cluster, "SELECT 1", status=404, database="missing")["error"]


def test_a_table_on_the_wrong_port_gets_a_hint(cluster):
    with streams.connect(cluster, **ADMIN) as connection:
        connection.execute("CREATE TABLE visits (n int)")
        with pytest.raises(psycopg.errors.UndefinedTable, match="HINT: .*PostgreSQL's tables are on port 5432"):
            connection.execute("SELECT * FROM salaries")
    hint = f"HINT: .*connect to port {cluster.nodes[0]['sql']}.* as asterism.visits"
    with pytest.raises(psycopg.errors.UndefinedTable, match=hint):
        sql(cluster, "SELECT * FROM public.visits", **ADMIN)
    with pytest.raises(psycopg.errors.UndefinedTable) as missing:
        sql(cluster, "SELECT * FROM nowhere", **ADMIN)
    assert missing.value.diag.message_hint is None
