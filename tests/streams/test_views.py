"""Views over topics, files and tables on three nodes: their sources, their outputs, and their ways out of failures."""

import collections
import concurrent.futures
import datetime
import json
import os
import subprocess

import confluent_kafka.admin
import psycopg
import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from emergency import Topic, must
from kafka_clients import bootstrap
from views import Sql, consume, produce, producer

pytestmark = [pytest.mark.quick(seconds=30), pytest.mark.needs("streams")]

JUNE = datetime.datetime(2026, 6, 1)


@pytest.fixture
def sql(cluster):
    with Sql(cluster) as connection:
        yield connection


def put(cluster, tmp_path, path, content):
    (tmp_path / "upload").write_bytes(content)
    must(cluster, "fs", "put", "-f", tmp_path / "upload", path)


def test_a_view_replays_its_topic_and_follows_it_on_every_node(cluster, sql):
    must(cluster, "topic", "create", "claps", "--partitions", 3)
    produce(cluster, "claps", ({"post": f"p{i % 3}", "at": f"2026-06-0{1 + i % 2} 10:00", "n": i} for i in range(6)))
    sql("CREATE TABLE claps (post text, at timestamp, n int) WITH (topic = 'claps')")
    sql("CREATE MATERIALIZED VIEW by_day AS SELECT post, date_trunc('day', at) AS day, sum(n) AS claps FROM claps GROUP BY 1, 2")
    with Sql(cluster, 2) as other:
        assert other("SELECT * FROM by_day ORDER BY claps DESC LIMIT 1") == [("p2", JUNE.replace(day=2), 5)]
        produce(cluster, "claps", [{"post": "p0", "at": "2026-06-01T23:00:00", "n": 100}])
        wait_until(lambda: other("SELECT claps FROM by_day WHERE post = 'p0' AND day = %s", JUNE) == [(100,)], 10, "the record")
    assert sql("SELECT count(*), max(_partition) < 3 FROM claps") == [(7, True)]
    assert sql.status("by_day", "state, rows, records, lag") == ("running", 6, 7, 0)

    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": bootstrap(cluster)})
    admin.create_partitions([confluent_kafka.admin.NewPartitions("claps", 5)])["claps"].result(20)
    produce(cluster, "claps", [{"post": "new", "n": 1}], partition=4)
    assert sql.current("by_day")[0] == ("new", None, 1)


def test_bad_records_and_failing_rows_are_kept_as_errors(cluster, sql):
    sql("CREATE TABLE mixed (n int) WITH (topic = 'mixed')")
    sql("CREATE MATERIALIZED VIEW shares AS SELECT 60 / n AS share FROM mixed")
    produce(cluster, "mixed", [{"n": 2}, b"\xff{", {"n": "many"}, {"n": 0}, None, {"n": 3}], partition=0)
    assert sql.current("shares") == [(20,), (30,)] and "because of errors: 4" in sql.notices[0]
    errors = sql("SELECT * FROM errors(shares)")
    assert ("22012", "division by zero") in [error[:2] for error in errors]
    assert any("offset 2" in message and record == '{"n": "many"}' for _, message, record in errors)
    assert sql("SELECT sum(n) FROM mixed") == [(5,)] and "left out: 3" in sql.notices[0]
    assert sql("SELECT count(*) FROM errors(mixed)") == [(3,)]


def test_upserts_replace_and_tombstones_delete(cluster, sql):
    sql("CREATE TABLE users (id text, city text) WITH (topic = 'users', upsert = true)")
    sql("CREATE MATERIALIZED VIEW cities AS SELECT city, count(*) FROM users GROUP BY 1")
    moves = [("ada", "Rome"), ("bob", "Rome"), ("ada", "Oslo"), ("eve", "Bern")]
    produce(cluster, "users", [{"id": name, "city": city} for name, city in moves], key=lambda user: user["id"])
    assert sql.current("cities") == [("Bern", 1), ("Oslo", 1), ("Rome", 1)]
    produce(cluster, "users", [None], key=lambda _: "bob")
    assert sql.current("cities") == [("Bern", 1), ("Oslo", 1)]
    assert sql("SELECT _key, city FROM users ORDER BY 1") == [("ada", "Oslo"), ("eve", "Bern")]


def test_windows_leave_out_and_count_late_rows(cluster, sql):
    sql("CREATE TABLE taps (at timestamp) WITH (topic = 'taps', event_time = 'at', lateness = '5 s')")
    sql("CREATE MATERIALIZED VIEW tumbling AS SELECT extract(second FROM window_start)::int AS start, count(*) "
        "FROM tumble(taps, at, interval '10 s') GROUP BY 1")
    sql("CREATE MATERIALIZED VIEW hopping AS SELECT extract(second FROM window_end)::int AS until, count(*) "
        "FROM hop(taps, at, interval '10 s', interval '20 s') GROUP BY 1")
    produce(cluster, "taps", [{"at": f"2020-01-01 00:00:{second:02}"} for second in (1, 12, 8, 3, 21)], partition=0)
    assert sql.current("tumbling") == [(0, 2), (10, 1), (20, 1)]
    assert sql.current("hopping") == [(10, 2), (20, 3), (30, 2), (40, 1)]
    assert sql.status("tumbling", "late_rows") == (1,) and sql("SELECT count(*) FROM taps") == [(4,)]


@pytest.mark.needs("jobs")
def test_a_view_unites_the_output_of_a_job_with_a_topic(cluster, sql, tmp_path):
    def run_job(lines):
        put(cluster, tmp_path, "/old.csv", lines)
        command("fs", "rm", "-r", "/sums", "--data", cluster.data)
        must(cluster, "job", "run", "sum", "-key", 1, "-value", 2, "-separator", ",", "-input", "/old.csv", "-output", "/sums")

    run_job(b"a,1\nb,2\na,3\n")
    sql("CREATE TABLE batch (post text, n bigint) WITH (file = '/sums', format = 'tsv')")
    sql("CREATE TABLE recent (post text, n bigint) WITH (topic = 'recent')")
    sql("CREATE MATERIALIZED VIEW lambda AS SELECT post, sum(n)::int FROM (TABLE batch UNION ALL TABLE recent) a GROUP BY 1")
    sql("CREATE MATERIALIZED VIEW most AS SELECT max(sum) FROM lambda")
    produce(cluster, "recent", [{"post": "b", "n": 10}])
    assert sql.current("lambda") == [("a", 4), ("b", 12)]
    run_job(b"a,50\n")
    assert sql("SELECT * FROM batch") == [("a", 50)] and sql("SELECT * FROM most") == [(12,)]
    assert sql.current("most") == [(50,)] and sql.current("lambda") == [("a", 50), ("b", 10)]


def test_files_are_read_as_people_save_them(cluster, sql, tmp_path):
    lines = "".join(f'{i};"two\r\nlines ""{i}""";x\r\n' for i in range(30_000))
    put(cluster, tmp_path, "/sheet.csv", f"\ufeffID; Note;unused\r\n{lines}\r\n7;;\r\nseven;;\r\n8".encode())
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="does not name the column note; check"):
        sql("CREATE TABLE sheet (note text, id int) WITH (file = '/sheet.csv', delimiter = ',')")
    sql("CREATE TABLE sheet (note text, id int) WITH (file = '/sheet.csv')")
    sql("CREATE MATERIALIZED VIEW notes AS SELECT count(*), count(note) AS notes, max(note) FROM sheet")
    assert sql("TABLE notes") == [(30_001, 30_000, 'two\r\nlines "9999"')]
    assert sql("TABLE notes") == sql("SELECT count(*), count(note), max(note) FROM sheet")
    assert sql("SELECT count(*) FROM errors(notes)") == [(2,)]
    put(cluster, tmp_path, "/events.jsonl", b'{"n": 1}\r\n\n{"n": 2}')
    sql("CREATE TABLE events (n int) WITH (file = '/events.jsonl')")
    assert sql("SELECT * FROM events") == [(1,), (2,)]


def test_changes_go_to_topics_and_tables(cluster, sql):
    must(cluster, "topic", "create", "totals", "--partitions", 2)
    must(cluster, "cql", "-e", "CREATE KEYSPACE out WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};"
         "CREATE TABLE out.totals (item text, day timestamp, total bigint, PRIMARY KEY (item, day))")
    sql("CREATE TABLE sales (item text, day timestamp, n int)")
    query = "SELECT item, day, sum(n) AS total FROM sales GROUP BY 1, 2"
    outputs = {"keyed": "topic = 'totals', key = 'item, day'", "diffs": "topic = 'diffs'",
               "in_table": "cql_table = 'out.totals', key = 'item, day'"}
    for name, options in outputs.items():
        sql(f"CREATE MATERIALIZED VIEW {name} WITH ({options}) AS {query}")
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="must exist"):
        sql(f"CREATE MATERIALIZED VIEW lost WITH (cql_table = 'out.absent', key = 'item') AS {query}")
    sql("INSERT INTO sales VALUES ('tea', %s, 1), ('it''s', %s, 2)", JUNE, JUNE)
    sql("INSERT INTO sales VALUES ('none', NULL, 9)")
    sql("DELETE FROM sales WHERE n = 9")
    sql("UPDATE sales SET n = 5 WHERE item = 'tea'")
    sql("DELETE FROM sales WHERE n = 2")
    assert [sql.current(name) for name in outputs] == [[("tea", JUNE, 5)]] * 3

    by_item = collections.defaultdict(list)
    for key, value in consume(cluster, "totals"):
        by_item[key["item"]].append(value and value["total"])
    assert by_item == {"tea": [1, 5], "it's": [2, None], "none": [9, None]}
    assert sorted(row["total"] * row["_diff"] for _, row in consume(cluster, "diffs")) == [-9, -2, -1, 1, 2, 5, 9]
    assert "has refused: 2" in sql.status("in_table", "problem")[0]
    shown = must(cluster, "cql", "--json", "-e", "SELECT item, total FROM out.totals")
    assert [json.loads(line) for line in shown.splitlines()] == [{"item": "tea", "total": 5}]


def test_a_feed_has_the_rows_and_then_each_step(cluster, sql):
    sql("CREATE TABLE votes (n int)")
    sql("CREATE MATERIALIZED VIEW tally AS SELECT count(*) FROM votes")
    with Sql(cluster, 1) as reader:
        feed = reader.connection.cursor().stream("SELECT step, diff, count FROM changes(tally)")
        first = next(feed)
        sql("INSERT INTO votes VALUES (1), (1)")
        second, third = sorted([next(feed), next(feed)])
        assert [first[1:], second[1:], third[1:]] == [(1, 0), (-1, 0), (1, 2)] and first[0] < second[0] == third[0]
        sql("DROP TABLE votes CASCADE")
        with pytest.raises(psycopg.errors.SerializationFailure, match="dropped"):
            next(feed)


@pytest.mark.parametrize("key", ["PRIMARY KEY", ""])
def test_an_update_that_leaves_a_row_the_same_conflicts_with_its_change(cluster, sql, key):
    sql(f"CREATE TABLE plans (id int {key}, active boolean); INSERT INTO plans VALUES (1, false), (2, false)")
    with Sql(cluster, 1) as other:
        sql("BEGIN; UPDATE plans SET active = (id = 1)")
        other("BEGIN; UPDATE plans SET active = (id = 2)")
        sql("COMMIT")
        with pytest.raises(psycopg.errors.SerializationFailure):
            other("COMMIT")
    assert sql("SELECT * FROM plans ORDER BY id") == [(1, True), (2, False)]
    sql("DROP TABLE plans")


def test_an_unknown_time_zone_is_refused_in_a_view_and_warned_of_at_the_start(cluster, sql):
    sql("CREATE TABLE meetings (at timestamptz)")
    for value in "at AT TIME ZONE 'Europe/Atlantis'", "date_trunc('dai', at)", "at::text ~ '('", "to_char(at, 'DD RM')":
        with pytest.raises((psycopg.errors.FeatureNotSupported, psycopg.DataError)):
            sql(f"CREATE MATERIALIZED VIEW local AS SELECT {value} FROM meetings")
    sql("CREATE MATERIALIZED VIEW local AS SELECT at AT TIME ZONE '+02' FROM meetings")
    sql("DROP TABLE meetings CASCADE")
    node = cluster.nodes[0]
    for zone, shown in ("europe/berlin", "Europe/Berlin"), ("Europe/Atlantis", "UTC"), ("Etc/UTC", "UTC"):
        done = subprocess.run(["psql", "-XAt", "-h", node["address"], "-p", str(node["sql"]), "-c", "SHOW timezone"],
                              env={**os.environ, "PGTZ": zone}, capture_output=True, text=True, timeout=30, check=True)
        assert done.stdout == shown + "\n" and ("this session uses UTC" in done.stderr) == ("Atlantis" in zone)


def test_independent_views_spread_and_can_be_joined(cluster, sql):
    for number in range(6):
        sql(f"CREATE TABLE in{number} (n int) WITH (topic = 'in{number}')")
        sql(f"CREATE MATERIALIZED VIEW sum{number} AS SELECT sum(n) FROM in{number}")
        produce(cluster, f"in{number}", [{"n": number}])
    places = sql("SELECT flow, node FROM asterism_views WHERE name LIKE 'sum_'")
    assert len({flow for flow, _ in places}) == 6 and len({node for _, node in places}) > 1
    sql("CREATE MATERIALIZED VIEW product AS SELECT a.sum * b.sum AS n FROM sum2 a, sum5 b")
    produce(cluster, "in5", [{"n": 1}])
    assert sql.current("product") == [(12,)]


def test_a_view_that_has_missed_records_says_so_and_can_be_filled_again(cluster, sql):
    sql("CREATE TABLE doomed (n int) WITH (topic = 'doomed')")
    sql("CREATE MATERIALIZED VIEW counted AS SELECT count(*) FROM doomed")
    sql("CREATE MATERIALIZED VIEW doubled AS SELECT 2 * count AS n FROM counted")
    produce(cluster, "doomed", [{"n": 1}] * 3)
    assert sql.current("doubled") == [(6,)]
    must(cluster, "topic", "delete", "doomed")
    wait_until(lambda: sql.status("doubled", "state") == ("failed",), 10, "the views to fail")
    with pytest.raises(psycopg.errors.UndefinedObject, match="no topic doomed"):
        sql("REFRESH MATERIALIZED VIEW counted")
    assert sql("TABLE counted") == [(3,)] and "topic doomed was deleted" in sql.notices[0]
    produce(cluster, "doomed", [{"n": 1}])
    sql("REFRESH MATERIALIZED VIEW counted")
    assert "is filled again without" in sql.notices[0] and "topic doomed was deleted" in sql.notices[0]
    assert sql.current("doubled") == [(2,)] and not sql.notices


def sum_of_hundred(cluster, sql, name):
    """A topic whose table has the same name, and a view that has read 100 ones of it."""
    topic = Topic(cluster, name)
    produce(cluster, name, [{"n": 1}] * 100)
    sql(f"CREATE TABLE {name} (n int) WITH (topic = '{name}')")
    sql(f"CREATE MATERIALIZED VIEW {name}_sum AS SELECT sum(n) FROM {name}")
    return topic


def test_a_view_starts_from_the_stored_rows_of_views_in_other_flows(cluster, sql):
    topic = sum_of_hundred(cluster, sql, "pence")
    sql("CREATE MATERIALIZED VIEW spread WITH (topic = 'spread') AS "
        "SELECT _offset, repeat('x', 9000), (TABLE pence_sum) FROM pence")
    topic.delete_before(90)
    sql("CREATE TABLE factor (n int); INSERT INTO factor VALUES (1)")
    sql("CREATE MATERIALIZED VIEW recent_pence AS SELECT count(*) FROM pence, factor")
    queries = {"scaled": "SELECT sum * n FROM pence_sum, factor",
               "spread_count": "SELECT count(*), max(sum) FROM spread, factor"}
    with Sql(cluster, 1) as reader, concurrent.futures.ThreadPoolExecutor() as pool:
        feed = reader.connection.cursor().stream("SELECT n FROM changes(factor) WHERE diff > 0 LIMIT 2")
        assert next(feed) == (1,)

        def create(node, name):
            with Sql(cluster, node) as creator:
                creator(f"CREATE MATERIALIZED VIEW {name} AS {queries[name]}")

        list(pool.map(create, (0, 2), queries))
        assert sql("TABLE scaled") == [(100,)] and sql("TABLE spread_count") == [(100, 100)]
        sql("UPDATE factor SET n = 2")
        assert list(feed) == [(2,)]
    produce(cluster, "pence", [{"n": 5}])
    assert [sql.current(name) for name in (*queries, "recent_pence")] == [[(210,)], [(101, 105)], [(11,)]]
    sql("REFRESH MATERIALIZED VIEW spread")
    assert sum(row["_diff"] for _, row in consume(cluster, "spread")) == 101
    assert sql("SELECT name FROM asterism_views WHERE name LIKE '%%copy%%'") == []
    sql("DROP TABLE pence, factor CASCADE")


def test_the_rows_of_a_view_that_only_appends_are_looked_up_copied_and_restored(tmp_path):
    # Some numbers are in several waves, and the last rows are too few for a block.
    waves = [range(0, 12_000, 2), range(6000, 9000, 3), [5, 6000, 20_000]]
    rows = sorted((number, "x" * 100) for wave in waves for number in wave)

    def check(sql):
        assert sql("SELECT * FROM entries ORDER BY 1") == rows
        counts = [sql("SELECT count(*) FROM entries WHERE n = %s", number) for number in (0, 5, 7, 6000, 6006, 11_998, 20_000)]
        assert counts == [[(count,)] for count in (1, 1, 0, 3, 2, 1, 1)]

    with Cluster(tmp_path / "first", 1, OTHER_PORT_OFFSET) as first, Sql(first) as sql:
        sql("CREATE TABLE factor (f int); INSERT INTO factor VALUES (2)")
        sql("CREATE TABLE journal (n int, pad text) WITH (topic = 'journal'); CREATE MATERIALIZED VIEW entries AS TABLE journal")
        for wave in waves:
            produce(first, "journal", ({"n": number, "pad": "x" * 100} for number in wave))
            sql("REFRESH MATERIALIZED VIEW entries")
        check(sql)
        sql("CREATE MATERIALIZED VIEW doubled AS SELECT sum(n * f) FROM entries, factor")
        assert sql("TABLE doubled") == [(2 * sum(number for number, _ in rows),)]
        must(first, "backup", tmp_path / "saved")
    with Cluster(tmp_path / "second", 1, OTHER_PORT_OFFSET) as second, Sql(second) as sql:
        must(second, "restore", tmp_path / "saved")
        check(sql)


def test_a_refill_that_would_lose_history_is_refused_unless_the_view_has_failed(cluster, sql, tmp_path):
    topic = sum_of_hundred(cluster, sql, "coins")
    put(cluster, tmp_path, "/rate.csv", b"rate\n1\n")
    sql("CREATE TABLE rate (rate int) WITH (file = '/rate.csv')")
    sql("CREATE MATERIALIZED VIEW direct AS SELECT sum(n * rate) FROM coins, rate")
    sql("CREATE MATERIALIZED VIEW layered AS SELECT sum * rate FROM coins_sum, rate")
    sql("CREATE MATERIALIZED VIEW fragile AS SELECT DISTINCT repeat('x', n * rate) FROM coins, rate")
    topic.delete_before(90)
    sql("CREATE MATERIALIZED VIEW young AS SELECT sum(n * rate) FROM coins, rate")
    put(cluster, tmp_path, "/rate.csv", b"rate\n2\n")
    with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="lose offsets 0 to 89 of partition 0 of topic coins"):
        sql("REFRESH MATERIALIZED VIEW direct")
    assert sql("TABLE direct") == [(100,)] and sql.current("layered") == [(200,)] and sql.current("young") == [(20,)]

    produce(cluster, "coins", [{"n": 3_000_000}])
    wait_until(lambda: sql.status("fragile", "state") == ("failed",), 10, "the view to fail")
    topic.delete_before(101)
    sql("REFRESH MATERIALIZED VIEW fragile")
    assert "without offsets 0 to 100 of partition 0 of topic coins" in sql.notices[0] and sql("TABLE fragile") == []


def test_one_row_that_joins_many_is_read_whole_or_not_at_all(cluster, sql):
    sql("CREATE TABLE many (k int, pad text); CREATE TABLE one (k int)")
    sql("INSERT INTO many SELECT 1, n || repeat('x', 200) FROM generate_series(1, 50000) n")
    sql("CREATE MATERIALIZED VIEW joined AS SELECT pad FROM many JOIN one USING (k)")
    with Sql(cluster, 1) as writer:
        writer.connection.pgconn.send_query(b"INSERT INTO one VALUES (1)")
        seen = set()
        wait_until(lambda: seen.update(sql("SELECT count(*) FROM joined")[0]) or 50_000 in seen, 60, "the rows")
    assert seen <= {0, 50_000}
    sql("DROP TABLE many, one CASCADE")


def test_records_of_open_and_aborted_transactions_do_not_count(cluster, sql):
    sql("CREATE TABLE pending (n int) WITH (topic = 'pending')")
    sql("CREATE MATERIALIZED VIEW settled AS SELECT n FROM pending")
    client = producer(cluster, **{"transactional.id": "views"})
    client.init_transactions(30)
    for n, end in (1, client.abort_transaction), (2, client.commit_transaction):
        client.begin_transaction()
        client.produce("pending", json.dumps({"n": n}))
        assert client.flush(20) == 0 and sql.current("settled") == []
        end(30)
    wait_until(lambda: sql("TABLE settled") == [(2,)], 10, "the committed record")


def test_a_row_that_is_too_large_for_its_topic_is_an_error_and_the_rest_is_written(cluster, sql):
    sql("CREATE TABLE sizes (n int); SET statement_timeout = '20s'")
    sql("CREATE MATERIALIZED VIEW padded WITH (topic = 'padded') AS SELECT n, repeat('x', n) FROM sizes")
    for rows in "(1)", "(1500000), (2), (1600000)", "(3)":
        sql(f"INSERT INTO sizes VALUES {rows}")
    assert len(sql.current("padded")) == 5 and "because of errors: 2" in sql.notices[0]
    assert sorted(row["n"] for _, row in consume(cluster, "padded")) == [1, 2, 3]
    (state, message, record), _ = sql("SELECT * FROM errors(padded) ORDER BY 2")
    assert state == "54000" and "max.message.bytes" in message and record.startswith('{"n":1500000,')
    assert sql.status("padded", "state, unsent_records") == ("running", 0)
    sql("DROP TABLE sizes CASCADE")


def test_a_cancelled_statement_has_changed_no_relation(cluster, sql):
    def exists(name):
        return sql("SELECT count(*) FROM pg_class WHERE relname = %s", name) == [(1,)]

    def succeeds(statement):
        try:
            hasty(statement)
        except psycopg.errors.QueryCanceled:
            sql("CREATE TABLE behind_it (n int); DROP TABLE behind_it")
            return False
        return True

    with Sql(cluster) as hasty:
        for limit_ms in range(1, 9):
            hasty(f"SET statement_timeout = {limit_ms}")
            assert succeeds("CREATE TABLE hasty (n int)") == exists("hasty")
            sql("CREATE TABLE IF NOT EXISTS hasty (n int)")
            assert succeeds("DROP TABLE hasty") != exists("hasty")
            sql("DROP TABLE IF EXISTS hasty")


def test_a_backup_has_the_views_with_what_their_topics_have_deleted(tmp_path):
    with Cluster(tmp_path / "first", 1, OTHER_PORT_OFFSET) as first, Sql(first) as sql:
        sql("CREATE TABLE log (n int) WITH (topic = 'log'); CREATE TABLE rates (n int PRIMARY KEY, rate numeric DEFAULT 1.50)")
        sql("INSERT INTO rates VALUES (1)")
        sql("CREATE MATERIALIZED VIEW paid WITH (topic = 'paid') AS SELECT sum(rate)::text FROM log JOIN rates USING (n)")
        produce(first, "log", [{"n": 1}] * 2)
        assert sql.current("paid") == [("3.00",)]
        must(first, "backup", tmp_path / "saved")
    with Cluster(tmp_path / "second", 3, OTHER_PORT_OFFSET) as second, Sql(second) as sql:
        must(second, "restore", tmp_path / "saved")
        produce(second, "log", [{"n": 1}])
        assert sql.current("paid") == [("4.50",)] and sql.status("paid", "records") == (3,)
        assert {"sum": "4.50", "_diff": 1} in [row for _, row in consume(second, "paid")]
        assert "already has" in command("restore", tmp_path / "saved", "--data", second.data).stderr
        sql("CREATE TABLE later (n int); INSERT INTO later VALUES (7); CREATE VIEW later_rates AS TABLE rates")
        replaced = command("restore", tmp_path / "saved", "--replace", "--data", second.data)
        assert replaced.returncode == 0 and "the view later_rates is dropped" in replaced.stderr
        assert sql.current("paid") == [("3.00",)] and sql("TABLE later") == [(7,)]
        assert sql("SELECT name FROM asterism_views ORDER BY 1") == [("later",), ("paid",), ("rates",)]
        must(second, "verify")


def test_relations_and_topics_are_guarded_by_roles(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as locked:
        def grant(text):
            must(locked, "cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password")

        def is_denied(text):
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                ada(text)
            return True

        grant("CREATE ROLE ada WITH PASSWORD = 'analytical' AND LOGIN = true")
        with Sql(locked, user="admin", password="lovelace-1815") as admin, Sql(locked, user="ada", password="analytical") as ada:
            admin("CREATE TABLE wages (n int) WITH (topic = 'wages'); CREATE TABLE notes (n int)")
            admin("CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM wages")
            assert all(map(is_denied, ["TABLE total", "TABLE wages", "SELECT * FROM changes(total)", "DROP TABLE notes",
                                       "SELECT * FROM errors(total)", "INSERT INTO notes VALUES (1)",
                                       "CREATE TABLE own (n int)"]))
            grant("GRANT SELECT ON RELATION total TO ada; GRANT CREATE ON ALL RELATIONS TO ada")
            assert ada("TABLE total") == [(0,)] and ada("SELECT name FROM asterism_views") == [("total",)]
            assert all(map(is_denied, ["CREATE VIEW spy AS TABLE wages", "CREATE TABLE spy (n int) WITH (topic = 'wages')",
                                       "CREATE MATERIALIZED VIEW spy WITH (topic = 'leak') AS TABLE total"]))
            ada("CREATE MATERIALIZED VIEW own AS TABLE total; CREATE VIEW over_own AS TABLE own")
            assert ada("TABLE over_own") == [(0,)]

            def is_cut_off(statement):
                grant("GRANT SELECT ON RELATION notes TO ada")
                with pytest.raises(psycopg.errors.InsufficientPrivilege):
                    with ada.connection.cursor().copy("COPY (SELECT n FROM changes(notes)) TO STDOUT") as feed:
                        assert bytes(feed.read()) == b"1\n"
                        grant(statement)
                        feed.read()
                return True

            admin("INSERT INTO notes VALUES (1)")
            ada("SET statement_timeout = '10s'; DECLARE open CURSOR FOR TABLE total")
            grant("REVOKE SELECT ON RELATION total FROM ada")
            assert all(map(is_denied, ["FETCH ALL open", "TABLE own", "TABLE over_own", "CREATE VIEW later AS TABLE own"]))
            ada("DROP MATERIALIZED VIEW own CASCADE")
            assert is_cut_off("REVOKE SELECT ON RELATION notes FROM ada") and is_cut_off("DROP ROLE ada")
