"""Views over PostgreSQL take whole transactions from its log, and tables of changes have each change once."""

import datetime
import threading

import psycopg
import pytest

import databases
from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from emergency import must
from feeds import fails, follows, take_messages
from views import Sql, consume

pytestmark = [pytest.mark.long(seconds=80), pytest.mark.needs("keys", "queues", "databases")]
SLOTS = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster") / "data", 1, postgresql_superuser=True) as running:
        yield running


@pytest.fixture
def sql(cluster):
    with Sql(cluster) as connection:
        yield connection


@pytest.fixture(scope="module")
def postgres(cluster):
    with databases.connect(cluster) as connection:
        yield connection


class Meanwhile:
    """Repeats a step in a thread of its own."""

    def __init__(self, step):
        self.step, self.stopping, self.results = step, threading.Event(), []
        self.thread = threading.Thread(target=self.run, daemon=True)

    def run(self):
        while not self.stopping.is_set():
            self.results.append(self.step())

    def __enter__(self):
        self.thread.start()
        wait_until(lambda: self.results, 60, "the first step")
        return self

    def __exit__(self, *_):
        assert self.thread.is_alive()
        self.stopping.set()
        self.thread.join()


def test_a_view_is_filled_and_follows_without_a_part_of_a_transaction(cluster, postgres, sql):
    postgres.execute("""CREATE TABLE debits (id int PRIMARY KEY, n int); CREATE TABLE credits (LIKE debits INCLUDING ALL);
                        INSERT INTO debits SELECT generate_series(1, 9000), 5; INSERT INTO credits TABLE debits""")
    sql("CREATE TABLE debits () WITH (database = 'shop'); CREATE TABLE credits () WITH (database = 'shop')")
    booking = """WITH k AS (SELECT 1 + (random() * 8999)::int AS id), d AS (UPDATE debits SET n = n + 1 WHERE id = (TABLE k))
                 UPDATE credits SET n = n + 1 WHERE id = 9001 - (TABLE k)"""
    with databases.connect(cluster) as writer, Meanwhile(lambda: writer.execute(booking)):
        sql("CREATE MATERIALIZED VIEW owed AS SELECT sum(n) FROM debits")
        sql("CREATE MATERIALIZED VIEW lent AS SELECT sum(n) FROM credits")
        sql("""CREATE MATERIALIZED VIEW gap WITH (queue = 'gap') AS
               SELECT (SELECT sum(n) FROM debits) - (SELECT sum(n) FROM credits) AS gap""")
        # It reads a copy of a view of another flow, which begins at another position.
        sql("CREATE MATERIALIZED VIEW far WITH (queue = 'far') AS SELECT (TABLE owed) - (TABLE lent) AS gap")
        for _ in range(100):
            assert sql("TABLE gap UNION ALL TABLE far") == [(0,), (0,)]
    assert sql.current("owed") == postgres.execute("SELECT sum(n) FROM debits").fetchall()
    assert take_messages(cluster, "gap") == take_messages(cluster, "far") == [{"gap": 0}]
    assert len(postgres.execute(SLOTS).fetchall()) == 1
    sql("DROP TABLE debits, credits CASCADE")


def test_a_transaction_of_many_steps_appears_at_once(cluster, postgres, sql):
    postgres.execute("CREATE TABLE bulk (id int PRIMARY KEY, pad text)")
    sql("""CREATE TABLE bulk () WITH (database = 'shop');
           CREATE TABLE bulk_changes () WITH (database = 'shop', table = 'bulk', changes = true);
           CREATE MATERIALIZED VIEW loaded WITH (queue = 'loaded') AS SELECT count(*), sum(length(pad)) FROM bulk;
           CREATE MATERIALIZED VIEW commits AS
             SELECT count(*), count(DISTINCT _commit_position) p, count(DISTINCT _commit_time) t, max(_change)
             FROM bulk_changes""")
    with Sql(cluster) as reader, Meanwhile(lambda: reader("SELECT l.count, c.count FROM loaded l, commits c")[0]) as seen:
        postgres.execute("INSERT INTO bulk SELECT generate_series(1, 12000), repeat('x', 1000)")
        assert sql.current("commits") == [(12000, 1, 1, 12000)]
        assert sql.current("loaded") == [(12000, 12_000_000)]
    assert {count for counts in seen.results for count in counts} <= {0, 12000}
    assert [message["count"] for message in take_messages(cluster, "loaded")] == [0, 12000]
    sql("DROP TABLE bulk, bulk_changes CASCADE")


def test_large_values_that_the_log_leaves_out_are_kept(postgres, sql):
    postgres.execute("""CREATE TABLE pages (id int PRIMARY KEY, n numeric, body text, code char(4), owner regclass);
                        ALTER TABLE pages ALTER body SET STORAGE EXTERNAL""")
    sql("CREATE TABLE pages () WITH (database = 'shop')")
    query = "SELECT id, n, md5(body), code || '.' AS code FROM pages"
    sql(f"CREATE MATERIALIZED VIEW digests AS {query}")
    for change in ["INSERT INTO pages VALUES (1, 1, repeat('it''s', 5000), 'a', 'pages')", "UPDATE pages SET n = 2",
                   "UPDATE pages SET id = 2", "UPDATE pages SET n = 'infinity'; UPDATE pages SET n = 3",
                   "ALTER TABLE pages REPLICA IDENTITY FULL", "UPDATE pages SET id = 3, code = NULL"]:
        postgres.execute(change)
        assert sql.current("digests") == postgres.execute(query).fetchall(), change
    sql("DROP MATERIALIZED VIEW digests")
    sql("CREATE MATERIALIZED VIEW owners AS SELECT id, owner FROM pages")
    postgres.execute("INSERT INTO pages VALUES (4, 1, repeat('x', 17 << 20), 'b', 'pages')")
    follows(sql, "owners", [(3, "pages"), (4, "pages")])
    sql("DROP TABLE pages CASCADE")


def test_a_sink_gets_no_commit_before_the_rewrite_that_precedes_it(cluster, postgres, sql):
    postgres.execute("CREATE TABLE prices (id int PRIMARY KEY, cents int); INSERT INTO prices VALUES (0, 1)")
    sql("""CREATE TABLE prices () WITH (database = 'shop');
           CREATE MATERIALIZED VIEW units WITH (queue = 'units') AS SELECT min(cents), max(cents) FROM prices""")
    for n in range(2, 6):
        postgres.execute(f"ALTER TABLE prices ALTER cents TYPE int USING {n}; INSERT INTO prices VALUES ({n}, {n})")
        follows(sql, "units", [(n, n)])
    sql("REFRESH MATERIALIZED VIEW units")
    assert all(state["min"] == state["max"] for state in take_messages(cluster, "units"))
    sql("DROP TABLE prices CASCADE")


def test_a_table_of_changes_has_each_one_in_order(cluster, postgres, sql):
    postgres.execute("""CREATE TABLE notes (id int, text text, large text); ALTER TABLE notes ALTER large SET STORAGE EXTERNAL;
                        INSERT INTO notes VALUES (0, 'before the view')""")
    sql("CREATE TABLE notes () WITH (database = 'shop', changes = true)")
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="only a materialized view"):
        sql("TABLE notes")
    sql("""CREATE MATERIALIZED VIEW audit WITH (queue = 'audit') AS SELECT _op, id, text, _before, _unchanged FROM notes;
           CREATE MATERIALIZED VIEW keyed WITH (topic = 'notes', key = 'id') AS SELECT id, text FROM notes WHERE id = 1;
           CREATE MATERIALIZED VIEW times AS SELECT _commit_position, _change, _commit_time FROM notes""")
    began = datetime.datetime.now(datetime.timezone.utc)
    postgres.execute("""INSERT INTO notes VALUES (1, 'z', repeat('x', 5000)); UPDATE notes SET text = 'a' WHERE id = 1;
                        UPDATE notes SET text = 'z', large = NULL WHERE id = 1; DELETE FROM notes WHERE id = 0""")
    postgres.execute("ALTER TABLE notes REPLICA IDENTITY FULL; UPDATE notes SET text = NULL; DELETE FROM notes")
    postgres.execute("BEGIN; INSERT INTO notes VALUES (2); ROLLBACK")
    postgres.execute("TRUNCATE notes")
    sql("REFRESH MATERIALIZED VIEW audit; REFRESH MATERIALIZED VIEW keyed")
    assert [tuple(message.values()) for message in take_messages(cluster, "audit")] == [
        ("insert", 1, "z", None, None), ("update", 1, "a", None, ["large"]), ("update", 1, "z", None, None),
        ("delete", None, None, {}, None), ("update", 1, None, {"id": 1, "text": "z"}, None),
        ("delete", 1, None, {"id": 1}, None), ("truncate", None, None, None, None)]
    assert [row["text"] for _, row in consume(cluster, "notes")] == ["z", "a", "z", None, None]
    times = sql.current("times", "1, 2")
    assert [change for _, change, _ in times] == [1, 2, 3, 4, 1, 2, 1]
    assert all(began <= time <= datetime.datetime.now(datetime.timezone.utc) for _, _, time in times)
    sql("DROP TABLE notes CASCADE")


def test_changes_wait_in_the_log_while_their_view_has_a_fault(cluster, postgres, sql):
    postgres.execute("CREATE TABLE mails (n int)")
    sql("""CREATE TABLE mails () WITH (database = 'shop', changes = true);
           CREATE MATERIALIZED VIEW mails_out WITH (queue = 'mails') AS TABLE mails""")
    postgres.execute("CREATE TABLE heir () INHERITS (mails)")
    postgres.execute("INSERT INTO mails VALUES (1)")
    fails(sql, "mails_out", "inherit")
    assert "view mails_out does not follow" in command("status", "--data", cluster.data).stdout
    postgres.execute("INSERT INTO mails VALUES (2); DROP TABLE heir")
    follows(sql, "mails_out", [(1,), (2,)])
    sql("REFRESH MATERIALIZED VIEW mails_out")
    assert take_messages(cluster, "mails") == [{"n": 1}, {"n": 2}]
    sql("DROP TABLE mails CASCADE")


@pytest.mark.parametrize("name, meanwhile, doubted", [
    ("renamed", "ALTER TABLE {0}_1 RENAME TO {0}_one; INSERT INTO {0} VALUES (1, 'b')", None),
    ("dropped", "INSERT INTO {0} VALUES (1, 'b'); DROP TABLE {0}_1", None),
    ("detached", "ALTER TABLE {0} DETACH PARTITION {0}_1; INSERT INTO {0}_1 VALUES (1, 'b')", "detached_1"),
    ("passing", """INSERT INTO {0} VALUES (1, 'b'); CREATE TABLE {0}_3 PARTITION OF {0} FOR VALUES IN (3);
                   INSERT INTO {0} VALUES (3, 'c'); DROP TABLE {0}_3""", "passing_3")])
def test_unread_changes_of_a_partition_that_goes_are_delivered_or_told(postgres, sql, name, meanwhile, doubted):
    postgres.execute(f"""CREATE TABLE {name} (day int, kind text) PARTITION BY LIST (day); CREATE TABLE {name}_twin (LIKE {name});
                         CREATE TABLE {name}_1 PARTITION OF {name} FOR VALUES IN (1);
                         CREATE TABLE {name}_2 PARTITION OF {name} FOR VALUES IN (2)""")
    sql(f"""CREATE TABLE {name} () WITH (database = 'shop', changes = true);
            CREATE MATERIALIZED VIEW {name}_out AS TABLE {name}""")
    # One transaction, so the view reads nothing of it before the partition has gone.
    postgres.execute(f"INSERT INTO {name} VALUES (1, 'a'), (2, 'z'); INSERT INTO {name}_twin VALUES (1, 'twin');" +
                     meanwhile.format(name))
    delivered = [] if name == "detached" else [(1, "a"), (1, "b")]
    assert sql.current(f"{name}_out", "1, 2") == [*delivered, (2, "z")]
    problem, = sql.status(f"{name}_out", "problem")
    assert f"whether public.{doubted} was its partition" in problem if doubted else problem is None
    sql(f"DROP TABLE {name} CASCADE")


def test_a_former_partitions_name_is_kept_only_while_its_changes_may_come(postgres, sql):
    postgres.execute("""CREATE TABLE logins (day int) PARTITION BY LIST (day);
                        CREATE TABLE logins_1 PARTITION OF logins FOR VALUES IN (1)""")
    sql("CREATE TABLE logins () WITH (database = 'shop', changes = true); CREATE MATERIALIZED VIEW days AS TABLE logins")
    postgres.execute("ALTER TABLE logins RENAME TO away")
    postgres.execute("INSERT INTO logins_1 VALUES (1); DROP TABLE logins_1")
    fails(sql, "days", "logins")
    postgres.execute("ALTER TABLE away RENAME TO logins")
    follows(sql, "days", [(1,)])
    sql("REFRESH MATERIALIZED VIEW days")
    postgres.execute("CREATE TABLE logins_1 (day int); INSERT INTO logins_1 VALUES (2)")
    assert sql.current("days") == [(1,)] and sql.status("days", "problem") == (None,)
    sql("DROP TABLE logins CASCADE")


def warnings_about(cluster, view):
    return [line for line in command("status", "--data", cluster.data).stdout.splitlines() if f"view {view} " in line]


@pytest.mark.parametrize("name, away, back, told", [
    ("named", "RENAME TO other", "other RENAME TO named", "whether public.other was its name"),
    ("unlogged", "SET UNLOGGED", "unlogged SET LOGGED", "was unlogged")])
def test_changes_that_the_log_hides_are_told_until_that_is_acknowledged(cluster, postgres, sql, name, away, back, told):
    postgres.execute(f"CREATE TABLE {name} (n int)")
    sql(f"""CREATE TABLE {name}_changes () WITH (database = 'shop', table = '{name}', changes = true);
            CREATE MATERIALIZED VIEW {name}_out AS TABLE {name}_changes""")
    postgres.execute(f"ALTER TABLE {name} {away}; INSERT INTO {back.split()[0]} VALUES (1)")
    fails(sql, f"{name}_out", name)
    postgres.execute(f"ALTER TABLE {back}; INSERT INTO {name} VALUES (2)")
    follows(sql, f"{name}_out", [(2,)])
    assert told in warnings_about(cluster, f"{name}_out")[0]
    sql(f"CALL acknowledge({name}_out); REFRESH MATERIALIZED VIEW {name}_out")
    assert not warnings_about(cluster, f"{name}_out") and sql.status(f"{name}_out", "problem") == (None,)
    sql(f"DROP TABLE {name}_changes CASCADE")


def test_unread_changes_keep_the_values_of_a_renamed_column(cluster, postgres, sql):
    postgres.execute("CREATE TABLE tags (a text, gone int, b text); ALTER TABLE tags DROP gone")
    sql("""CREATE TABLE tags () WITH (database = 'shop', changes = true);
           CREATE MATERIALIZED VIEW firsts AS SELECT a FROM tags; CREATE MATERIALIZED VIEW seconds AS SELECT b FROM tags""")
    postgres.execute("""ALTER TABLE tags RENAME a TO c; ALTER TABLE tags RENAME b TO d; INSERT INTO tags VALUES ('x', 'y');
                        ALTER TABLE tags RENAME c TO a; ALTER TABLE tags RENAME d TO b""")
    assert sql.current("firsts") == [("x",)]
    # Behind a dropped column, a place does not tell which column it was.
    assert sql.current("seconds") == [] and "another name" in str(sql("SELECT * FROM errors(seconds)"))
    assert "left out changes" in warnings_about(cluster, "seconds")[0]
    sql("DROP TABLE tags CASCADE")


def test_views_wait_for_a_retyped_column_and_are_replaced_without_a_loss(cluster, postgres, sql):
    postgres.execute("CREATE TABLE fares (id int PRIMARY KEY, amount int); INSERT INTO fares VALUES (1, 10)")
    declare = "CREATE TABLE {} () WITH (database = 'shop', table = 'fares', changes = {})"
    sql(f"""{declare.format("fares", "false")}; {declare.format("fare_changes", "true")};
            CREATE MATERIALIZED VIEW listed AS TABLE fares;
            CREATE MATERIALIZED VIEW offers WITH (queue = 'offers') AS TABLE fare_changes""")
    postgres.execute("""ALTER TABLE fares ALTER id TYPE bigint, ALTER amount TYPE numeric(9, 2);
                        INSERT INTO fares VALUES (3000000000, 30)""")
    for view in "listed", "offers":
        fails(sql, view, "numeric in its source now")
    assert sql("TABLE listed") == [(1, 10)]
    sql(f"""{declare.format("fares2", "false")};
            CREATE TABLE fare_changes2 () WITH (database = 'shop', table = 'PUBLIC."fares"', changes = true);
            CREATE OR REPLACE MATERIALIZED VIEW listed AS SELECT id, amount::int FROM fares2;
            CREATE OR REPLACE MATERIALIZED VIEW offers WITH (queue = 'offers') AS SELECT id, amount::int FROM fare_changes2""")
    follows(sql, "listed", [(1, 10), (3_000_000_000, 30)])
    follows(sql, "offers", [(3_000_000_000, 30)])
    sql("REFRESH MATERIALIZED VIEW offers")
    assert take_messages(cluster, "offers") == [{"id": 3_000_000_000, "amount": 30}]
    sql("DROP TABLE fares, fare_changes, fares2, fare_changes2 CASCADE")


def test_a_partition_is_truncated_by_another_word_and_a_stuck_sink_shows_in_status(cluster, postgres, sql):
    postgres.execute("""CREATE TABLE visits (day int) PARTITION BY LIST (day); CREATE TABLE visits_1 PARTITION OF visits DEFAULT;
                        CREATE TABLE visit_log (what text CONSTRAINT no_inserts CHECK (what <> 'insert'))""")
    sql("""CREATE TABLE visits () WITH (database = 'shop', changes = true);
           CREATE MATERIALIZED VIEW logged WITH (database = 'shop', table = 'visit_log') AS SELECT _op AS what FROM visits""")
    postgres.execute("TRUNCATE visits_1; TRUNCATE visits; INSERT INTO visits VALUES (1)")
    assert "no_inserts" in wait_until(lambda: warnings_about(cluster, "logged"), 30, "a warning")[0]
    postgres.execute("ALTER TABLE visit_log DROP CONSTRAINT no_inserts")
    sql("REFRESH MATERIALIZED VIEW logged")
    assert sorted(postgres.execute("TABLE visit_log")) == [("insert",), ("truncate",), ("truncate_partition",)]
    sql("DROP TABLE visits CASCADE")


def test_the_clock_of_a_view_waits_for_its_source(cluster, postgres, sql):
    postgres.execute("CREATE TABLE bills (id int PRIMARY KEY, due timestamptz, paid bool)")
    sql("""CREATE TABLE bills () WITH (database = 'shop');
           CREATE MATERIALIZED VIEW late WITH (queue = 'late') AS SELECT id FROM bills WHERE NOT paid AND due < now()""")
    postgres.execute("INSERT INTO bills SELECT generate_series(1, 2), now() + '3 s', false")
    sql("REFRESH MATERIALIZED VIEW late")
    with databases.connect(cluster, dbname="postgres") as admin:
        admin.execute("ALTER DATABASE shop ALLOW_CONNECTIONS false")
        admin.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'asterism view%'")
        assert postgres.execute("UPDATE bills SET paid = true WHERE id = 1 RETURNING now() < due").fetchone() == (True,)
        wait_until(lambda: postgres.execute("SELECT now() > max(due) + '1 s' FROM bills").fetchone()[0], 30, "the due time")
        assert sql("TABLE late") == []
        assert any("does not follow its sources now" in notice for notice in sql.notices)
        assert sql.status("late", "state") == ("waiting",)
        admin.execute("ALTER DATABASE shop ALLOW_CONNECTIONS true")
    assert sql.current("late") == [(2,)]
    assert take_messages(cluster, "late") == [{"id": 2}]
    postgres.execute("INSERT INTO bills VALUES (3, now() + '1 s', false)")
    follows(sql, "late", [(2,), (3,)])
    sql("DROP TABLE bills CASCADE")


def test_after_a_lost_slot_rows_are_compared_and_missed_changes_are_told(cluster, postgres, sql):
    postgres.execute("CREATE TABLE parts (id int PRIMARY KEY); INSERT INTO parts VALUES (1), (2)")
    sql("""CREATE TABLE parts () WITH (database = 'shop');
           CREATE TABLE part_changes () WITH (database = 'shop', table = 'parts', changes = true);
           CREATE MATERIALIZED VIEW stocked WITH (queue = 'stocked') AS TABLE parts;
           CREATE MATERIALIZED VIEW moves AS SELECT _op, id FROM part_changes""")
    wait_until(lambda: postgres.execute(f"""
        WITH gone AS (SELECT pg_drop_replication_slot(slot_name) FROM ({SLOTS} AND NOT active) s)
        INSERT INTO parts SELECT 3 FROM gone RETURNING id""").fetchall(), 30, "the slot to be dropped")
    follows(sql, "stocked", [(1,), (2,), (3,)])
    wait_until(lambda: "has missed changes of part_changes" in (sql.status("moves", "problem")[0] or ""), 30, "the report")
    postgres.execute("DELETE FROM parts WHERE id = 1")
    assert sql.current("moves") == [("delete", 1)]
    assert any("is incomplete" in notice for notice in sql.notices)
    sql("REFRESH MATERIALIZED VIEW stocked")
    assert take_messages(cluster, "stocked") == [{"id": 1}, {"id": 2}, {"id": 3}]
    sql("DROP TABLE parts, part_changes CASCADE")


def test_the_log_is_given_up_as_it_is_read_and_when_no_view_is_left(cluster, postgres, sql):
    postgres.execute("CREATE TABLE quiet (id int PRIMARY KEY); CREATE TABLE busy (n int)")
    sql("CREATE TABLE quiet () WITH (database = 'shop'); CREATE MATERIALIZED VIEW calm AS TABLE quiet")
    end, = postgres.execute("INSERT INTO busy VALUES (1) RETURNING pg_current_wal_insert_lsn()").fetchone()
    wait_until(lambda: postgres.execute(f"{SLOTS} AND confirmed_flush_lsn > %s", [end]).fetchall(), 60, "the slot to advance")
    sql("DROP TABLE quiet CASCADE")
    sql("CREATE TABLE quiet () WITH (database = 'shop', transactions = false); CREATE MATERIALIZED VIEW calm AS TABLE quiet")
    wait_until(lambda: not postgres.execute(SLOTS).fetchall(), 60, "the slot to go")
    postgres.execute("INSERT INTO quiet VALUES (1)")
    follows(sql, "calm", [(1,)])


def test_the_log_gives_a_view_only_what_its_owner_may_read(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as locked:
        must(locked, "cql", "-e", """CREATE ROLE ada WITH PASSWORD = 'analytical' AND LOGIN = true;
                                     GRANT CREATE ON ALL RELATIONS TO ada""",
             "--user", "admin", "--password-file", tmp_path / "password")
        with (Sql(locked, user="ada", password="analytical") as ada,
              databases.connect(locked, dbname="postgres", user="admin", password="lovelace-1815") as admin):
            admin.execute("CREATE TABLE wages (id int PRIMARY KEY, cents int)")
            ada("CREATE TABLE wages () WITH (database = 'postgres', changes = true)")
            admin.execute("GRANT SELECT (id) ON wages TO ada")
            for column in "cents", "_before":
                with pytest.raises(psycopg.Error, match="permission denied"):
                    ada(f"CREATE MATERIALIZED VIEW refused AS SELECT {column} FROM wages")
            ada("CREATE MATERIALIZED VIEW hired AS SELECT id FROM wages")
            admin.execute("INSERT INTO wages VALUES (1, 5)")
            follows(ada, "hired", [(1,)])
            admin.execute("REVOKE SELECT (id) ON wages FROM ada; INSERT INTO wages VALUES (2, 5)")
            fails(ada, "hired", "permission denied")
            assert ada("TABLE hired") == [(1,)]


def test_a_change_looks_up_the_rows_that_its_transaction_has_left(cluster, postgres, sql):
    postgres.execute("""CREATE TABLE tariffs (id int PRIMARY KEY, cents int); INSERT INTO tariffs VALUES (1, 0);
                        CREATE TABLE calls (n int, tariff int)""")
    sql("""CREATE TABLE tariffs () WITH (database = 'shop'); CREATE TABLE calls () WITH (database = 'shop', changes = true);
           CREATE MATERIALIZED VIEW charged WITH (queue = 'charged') AS
             SELECT n, cents FROM calls LEFT JOIN lookup(tariffs) t ON t.id = tariff""")
    for n in range(200):
        postgres.execute(f"INSERT INTO calls VALUES ({n}, 1); UPDATE tariffs SET cents = {n}")
    postgres.execute("INSERT INTO calls VALUES (200, 2)")
    postgres.execute("""INSERT INTO calls SELECT generate_series(201, 3000), 2; UPDATE tariffs SET cents = -1;
                        INSERT INTO tariffs VALUES (2, 7)""")
    sql("REFRESH MATERIALIZED VIEW charged")
    postgres.execute("DELETE FROM tariffs")
    wanted = [(n, n) for n in range(200)] + [(200, None)] + [(n, 7) for n in range(201, 3001)]
    assert sql.current("charged") == wanted
    assert [tuple(message.values()) for message in take_messages(cluster, "charged")] == wanted
    sql("DROP TABLE tariffs, calls CASCADE")


@pytest.mark.parametrize("kind", ["plain", "database", "view"])
def test_events_wait_until_the_rows_that_they_look_up_are_there(postgres, sql, kind):
    postgres.execute(f"CREATE TABLE {kind}_rows (id int PRIMARY KEY, name text)")
    sql(f"CREATE TABLE {kind}_rows (id int, name text)" + ("" if kind == "plain" else " WITH (database = 'shop')"))
    writer = sql if kind == "plain" else postgres.execute
    writer(f"INSERT INTO {kind}_rows SELECT generate_series(1, 5000), 'old'")
    sql(f"CREATE MATERIALIZED VIEW {kind}_view AS TABLE {kind}_rows; CREATE TABLE taps (id int) WITH (topic = '{kind}_taps')")
    sql("INSERT INTO taps SELECT generate_series(1, 5001)")
    query = f"SELECT name, count(*) FROM taps JOIN lookup({kind}_{'view' if kind == 'view' else 'rows'}) r USING (id) GROUP BY 1"
    sql(f"CREATE MATERIALIZED VIEW named AS {query}")
    assert sql("TABLE named") == [("old", 5000)]
    writer(f"UPDATE {kind}_rows SET name = 'new'")
    sql("REFRESH MATERIALIZED VIEW named")
    sql("INSERT INTO taps VALUES (1)")
    assert sql.current("named") == [("new", 1), ("old", 5000)]
    assert sql(query) == [("new", 5001)]
    for refused in f"{kind}_rows a JOIN lookup({kind}_view) b", "taps a JOIN lookup(taps) b", "taps a FULL JOIN lookup(named) b":
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="lookup"):
            sql(f"CREATE MATERIALIZED VIEW refused AS SELECT 1 FROM {refused} ON true")
    sql(f"DROP TABLE taps, {kind}_rows CASCADE")
