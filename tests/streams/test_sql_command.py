"""`asterism sql`: scripts, the prompt, waiting for views, and following."""

import contextlib
import json
import os
import pty
import select
import signal
import subprocess

from cluster import ASTERISM, OTHER_PORT_OFFSET, Cluster, command, wait_until
from views import produce


def sql(cluster, *words, stdin="", code=0):
    where = [] if "--server" in words else ["--data", cluster.data]
    done = subprocess.run([ASTERISM, "sql", *where, *map(str, words)], input=stdin, capture_output=True, text=True, timeout=90)
    assert done.returncode == code, done
    return done


def rows(cluster, query):
    return json.loads(sql(cluster, "--json", "-c", query).stdout)["rows"]


class Running:
    """The command on a terminal, or with its output and errors in one pipe."""

    def __init__(self, process, descriptor):
        self.process, self.descriptor, self.unread = process, descriptor, b""

    def see(self, expected):
        def is_shown():
            if select.select([self.descriptor], [], [], 0)[0]:
                self.unread += os.read(self.descriptor, 65536)
            return expected.encode() in self.unread

        try:
            wait_until(is_shown, 30, expected)
        except BaseException:
            print(self.unread)
            raise
        before, self.unread = self.unread.split(expected.encode(), 1)
        return before.decode()

    def type(self, text, expected):
        os.write(self.descriptor, text.encode())
        return self.see(expected)


@contextlib.contextmanager
def running(cluster, *words, terminal=False, **environment):
    ours, theirs = pty.openpty() if terminal else os.pipe()
    environment = {**os.environ, "TERM": "xterm", "NO_COLOR": "1", **environment}
    with subprocess.Popen([ASTERISM, "sql", "--data", cluster.data, *words], stdin=theirs if terminal else subprocess.DEVNULL,
                          stdout=theirs, stderr=theirs, env=environment) as process:
        try:
            yield Running(process, ours)
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)


def test_a_script_runs_in_turn_and_stops_at_its_first_error(cluster, tmp_path):
    script = ("\ufeffCREATE TABLE notes (n int, note text); -- it's a comment; still\r\n"
              "BEGIN;\r\nINSERT INTO notes VALUES (1, 'a;''b'), (100, $x$;\x1b$x$); /* ; */\r\nCOMMIT;\r\n"
              "SELECT * FROM notes ORDER BY n;\r\nSELECT 'é',\r\n  'é', absent FROM notes;\r\nDROP TABLE notes")
    (tmp_path / "script.sql").write_text(script)
    done = sql(cluster, "-f", tmp_path / "script.sql", code=1)
    assert [line.rstrip() for line in done.stdout.splitlines()] == [
        "CREATE TABLE", "BEGIN", "INSERT 0 2", "COMMIT",
        "   n | note", "-----+-------", "   1 | a;'b", " 100 | ;\\x1b", "(2 rows)"]
    assert done.stderr.splitlines()[:3] == ['ERROR:  column "absent" does not exist (42703)',
                                            "LINE 7:   'é', absent FROM notes;", " " * 15 + "^"]
    assert "no COMMIT" in sql(cluster, stdin="BEGIN; DELETE FROM notes;", code=1).stderr
    assert sql(cluster, stdin="BEGIN; DELETE FROM notes; ROLLBACK;\n\\q\nDROP TABLE notes").stdout.endswith("ROLLBACK\n")
    assert rows(cluster, "SELECT n, NULL FROM notes ORDER BY 1") == [["1", None], ["100", None]]
    assert json.loads(sql(cluster, "--json", "-c", "SELEC", code=1).stdout)["error"]["state"] == "42601"


def test_it_says_what_needs_psql(cluster):
    cut = sql(cluster, "--rows", 2, "-c", "SELECT * FROM generate_series(1, 5)", "-c", "DROP TABLE IF EXISTS absent")
    assert "(2 rows, and more)" in cut.stdout and "use psql" in cut.stderr and "NOTICE:  table" in cut.stderr
    assert "session of its own" in sql(cluster, "-c", "SET application_name = 'a'").stderr
    assert "use psql" in sql(cluster, stdin=f"SELECT '{'x' * (2 << 20)}'", code=1).stderr
    assert "no command \\copy" in sql(cluster, "-c", "\\copy a", code=1).stderr


def test_views_and_relations_are_listed(cluster):
    sql(cluster, "-c", "CREATE TABLE parts (n int); INSERT INTO parts VALUES (0), (2), (3);"
                       "CREATE MATERIALIZED VIEW \"Shares\" AS SELECT 6 / n AS share FROM parts")
    node = cluster.nodes[2]
    listed = sql(cluster, "views", "--server", f"{node['address']}:{node['http']}").stdout.splitlines()
    assert [cell.strip() for cell in listed[2].split("|")][:6] == ["Shares", "running", "2", "0", "1", "0"]
    assert json.loads(sql(cluster, "views", "--json").stdout)["errors"] == 1
    assert "| materialized view | parts" in sql(cluster, "-c", "\\d").stdout
    assert "Definition: SELECT 6 / n" in sql(cluster, "-c", '\\d "Shares"').stdout
    assert "no relation Shares" in sql(cluster, "-c", "\\d Shares", code=1).stderr


def test_it_waits_for_a_view_beyond_the_time_limit(cluster):
    """The view cannot deliver its row while its table is dropped."""
    table = "CREATE TABLE out.ones (n int PRIMARY KEY)"

    def cql(text):
        assert command("cql", "--data", cluster.data, "-e", text).returncode == 0

    cql("CREATE KEYSPACE out WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};" + table)
    sql(cluster, "-c", "CREATE TABLE ones (n int);"
                       "CREATE MATERIALIZED VIEW sent WITH (cql_table = 'out.ones', key = 'n') AS TABLE ones")
    cql("DROP TABLE out.ones")
    sql(cluster, "-c", "INSERT INTO ones VALUES (1)")
    with running(cluster, "--timeout", "1", "-c", "REFRESH MATERIALIZED VIEW sent", terminal=True) as refresh:
        for _ in range(3):  # half a second apart
            refresh.see("waiting for sent: ")
        cql(table)
        refresh.see("\r\x1b[KREFRESH MATERIALIZED VIEW\r\n")
        assert refresh.process.wait(20) == 0


def test_the_prompt(cluster, tmp_path):
    with running(cluster, terminal=True, XDG_STATE_HOME=str(tmp_path)) as prompt:
        prompt.see("sql> ")
        prompt.type("CREATE TABLE typed_rows\n", " ... ")
        prompt.type("(n int);\n", "CREATE TABLE\r\nsql> ")
        prompt.type("SELEC 1;\n", "^\r\nsql> ")
        prompt.type("\\follow SELECT 40 + count(*) FROM typed_r\t\n", "40\r\n")
        sql(cluster, "-c", "INSERT INTO typed_rows VALUES (1)")
        assert "\x1b[5A" in prompt.see("41\r\n")
        prompt.process.send_signal(signal.SIGINT)
        prompt.see("sql> ")
        prompt.type("\\?\n", "\\views")
        prompt.see("sql> ")
        os.write(prompt.descriptor, b"\\q\n")
        assert prompt.process.wait(20) == 0
    assert "CREATE TABLE typed_rows (n int);" in (tmp_path / "asterism" / "sql_history").read_text().replace("\\040", " ")


def test_logins(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as locked:
        asked = "--server", f"{locked.nodes[0]['address']}:{locked.nodes[0]['http']}", "-c", "SELECT current_user"
        assert "--user" in sql(locked, *asked, code=1).stderr
        assert " admin\n" in sql(locked, *asked, "--user", "admin", "--password-file", tmp_path / "password").stdout


def test_following_prints_each_change_and_survives_a_node(cluster):
    """Last, since it kills the node that the command asks first."""
    sql(cluster, "-c", "CREATE TABLE votes (n int); CREATE MATERIALIZED VIEW tally AS SELECT count(*) FROM votes")
    assert sql(cluster, "--follow", "tally", "--for", 3).stdout == " count\n-------\n     0\n(1 row)\n\n"
    assert "does not exist" in sql(cluster, "--follow", "absent", code=1).stderr
    assert "one query" in sql(cluster, "--follow", "DELETE FROM votes", code=1).stderr
    with running(cluster, "--follow", "tally", "--json", "--count", "2") as follower:
        follower.see('[["0"]]')
        cluster.kill(0)
        wait_until(lambda: command("sql", "--data", cluster.data, "-c", "TABLE tally").returncode == 0, 30, "a leader")
        sql(cluster, "-c", "INSERT INTO votes VALUES (1)")
        assert '"rows"' not in follower.see('"rows":[["1"]]')
        assert follower.process.wait(20) == 0


def test_a_long_query_shows_its_splits(cluster):
    assert command("topic", "create", "slow", "--partitions", "3", "--data", cluster.data).returncode == 0
    for partition in range(3):
        produce(cluster, "slow", [{"n": 0 if partition == 0 else 40_000}] * 1000, partition=partition)
    sql(cluster, "-c", "CREATE TABLE slow (n int) WITH (topic = 'slow')")
    # A row of the later partitions takes about a second.
    query = "SELECT count(*) FROM slow WHERE repeat('a', n) LIKE '%' || repeat('a', n / 2) || 'b'"
    with running(cluster, "-c", query, terminal=True) as slow:
        slow.see("1 of 3 splits")
