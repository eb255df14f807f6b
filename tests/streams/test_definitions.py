"""Schemas, ALTER TABLE, CREATE TABLE AS and their rollback; REPEATABLE READ; and all relations seen from PostgreSQL."""

import concurrent.futures
import contextlib
import json
import time

import pandas
import psycopg
import pytest
import sqlalchemy

import databases
from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from emergency import must, wait_until_all_are_up
from streams import connect, psql, rows, url

pytestmark = pytest.mark.long(seconds=30)


def test_pandas_keeps_the_old_rows_if_replacing_them_fails(cluster):
    engine = sqlalchemy.create_engine(url(cluster, scheme="postgresql+psycopg2"))
    pandas.DataFrame({"n": [1, 2]}).to_sql("replaced", engine, index=False)
    with pytest.raises(Exception, match="too long"), engine.begin() as connection:
        pandas.DataFrame({"n": ["long"]}).to_sql("replaced", connection, if_exists="replace", dtype={"n": sqlalchemy.String(2)})
    assert sorted(pandas.read_sql("replaced", engine).n) == [1, 2]
    engine.dispose()


def test_readers_see_the_old_table_or_the_whole_new_one(cluster):
    def swap():
        with connect(cluster, autocommit=False) as connection:
            for k in range(1, 16):
                connection.execute(f"CREATE TABLE next AS SELECT {k} AS k FROM generate_series(1, 50)")
                connection.execute(f"INSERT INTO next VALUES ({k}); ALTER TABLE swapped RENAME TO old")
                connection.execute("ALTER TABLE next RENAME TO swapped; DROP TABLE old")
                connection.commit()

    psql(cluster, "CREATE TABLE swapped AS SELECT 0 AS k FROM generate_series(1, 51)")
    with concurrent.futures.ThreadPoolExecutor() as pool, connect(cluster, 1) as reader:
        swapping = pool.submit(swap)
        while not swapping.done():
            assert rows(reader, "SELECT count(*), count(DISTINCT k) FROM swapped") == [(51, 1)]
        swapping.result()
        assert rows(reader, "SELECT max(k) FROM swapped") == [(15,)]


def test_no_acknowledged_row_vanishes_with_a_table_that_is_swapped(cluster):
    def insert(node):
        acknowledged = []
        with connect(cluster, node) as connection:
            for n in range(node, 120, 2):
                connection.execute(f"INSERT INTO copied VALUES ({n})")
                acknowledged.append((n,))
                time.sleep(n % 5 / 50)  # so that some swaps meet no write
        return acknowledged

    psql(cluster, "CREATE TABLE copied (n int)")
    with connect(cluster, 2, autocommit=False) as swapper, connect(cluster) as other:
        swapper.execute("CREATE TABLE copy AS TABLE copied; DROP TABLE copied; ALTER TABLE copy RENAME TO copied")
        other.execute("INSERT INTO copied VALUES (-1)")
        with pytest.raises(psycopg.errors.SerializationFailure):
            swapper.commit()
        swaps = 0
        with concurrent.futures.ThreadPoolExecutor() as pool:
            writers = [pool.submit(insert, node) for node in range(2)]
            while swaps == 0 or not all(writer.done() for writer in writers):
                with contextlib.suppress(psycopg.errors.SerializationFailure), swapper.transaction():
                    swapper.execute("ALTER TABLE copied RENAME TO old; CREATE TABLE copied AS TABLE old; DROP TABLE old")
                    swaps += 1
        assert sorted(rows(other, "TABLE copied")) == sorted([(-1,), *writers[0].result(), *writers[1].result()])


@pytest.mark.parametrize("change", ["ALTER TABLE met ADD note text", "DROP TABLE met; CREATE TABLE met (n int)"])
def test_a_commit_fails_if_its_table_was_changed_by_another(cluster, change):
    psql(cluster, "DROP TABLE IF EXISTS met; CREATE TABLE met (n int)")
    with connect(cluster, autocommit=False) as writer:
        writer.execute("INSERT INTO met VALUES (1); CREATE VIEW beside AS SELECT 1")
        psql(cluster, change)
        with pytest.raises(psycopg.errors.SerializationFailure):
            writer.commit()


def test_a_table_can_be_created_with_more_rows_than_a_transaction_has(cluster):
    with connect(cluster) as connection:
        connection.execute("CREATE TABLE many AS SELECT n, repeat(md5(n::text), 100) AS filler FROM generate_series(1, 17000) n")
        assert connection.execute("CREATE TABLE more AS TABLE many").statusmessage == "SELECT 17000"
        assert rows(connection, "SELECT sum(length(filler)) FROM more") == [(17000 * 3200,)]
        with pytest.raises(psycopg.errors.DivisionByZero):
            connection.execute("CREATE TABLE half AS SELECT filler, 1 / (n - 9999) AS q FROM many")
        connection.execute("DROP TABLE many, more; CREATE TABLE half (n int)")


def test_views_go_on_when_their_table_gets_and_loses_columns(cluster):
    with connect(cluster) as connection, connect(cluster, 2) as other:
        connection.execute("""CREATE TABLE grown (a int); INSERT INTO grown VALUES (1), (1), (2);
                              CREATE MATERIALIZED VIEW pairs AS SELECT x.a, y.a AS b FROM grown x, grown y""")
        connection.execute("""ALTER TABLE grown ADD b text DEFAULT 'old'; INSERT INTO grown VALUES (3, 'new');
                              CREATE MATERIALIZED VIEW by_b AS SELECT b, sum(a) FROM grown GROUP BY b""")
        other.execute("UPDATE grown SET b = 'new' WHERE a = 2; ALTER TABLE grown ADD c int; DELETE FROM grown WHERE a = 1")
        connection.execute("INSERT INTO grown (a, c) VALUES (4, 9); ALTER TABLE grown DROP c")
        assert rows(other, "TABLE by_b ORDER BY 1") == [("new", 5), ("old", 4)]
        assert rows(other, "SELECT count(*), sum(b) FROM pairs") == [(9, 27)]
        assert rows(other, "SELECT a, b FROM changes(grown) WHERE a = 4 LIMIT 1") == [(4, "old")]


def test_repeatable_read_keeps_its_snapshot(cluster):
    with connect(cluster, 1) as writer, connect(cluster) as reader:
        writer.execute("CREATE TABLE held (n int); CREATE MATERIALIZED VIEW held_sum AS SELECT sum(n) FROM held")
        writer.execute("INSERT INTO held VALUES (1)")
        reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert rows(reader, "TABLE held") == [(1,)]
        writer.execute("UPDATE held SET n = 2; CREATE TABLE later (n int)")
        assert rows(reader, "SELECT * FROM held, held_sum") == [(1, 1)]
        for text, error in ("TABLE later", "40001"), ("DELETE FROM held", "0A000"):
            reader.execute("SAVEPOINT s")
            with pytest.raises(psycopg.Error) as refused:
                reader.execute(text)
            assert refused.value.sqlstate == error
            reader.execute("ROLLBACK TO s")
        reader.execute("COMMIT")
        assert rows(reader, "TABLE held_sum") == [(2,)]


def test_the_relations_of_a_transaction_whose_node_dies_are_dropped(cluster):
    """The cluster has room for 1,000 relations, and each attempt takes more than half of it."""
    def create_many(connection):
        connection.execute(";".join(f"CREATE VIEW v{k} AS SELECT 1" for k in range(520)))

    def has_room():
        with connect(cluster, 1, autocommit=False) as connection:
            try:
                create_many(connection)
            except psycopg.errors.ProgramLimitExceeded:
                return False
            finally:
                connection.rollback()
        return True

    psql(cluster, "CREATE TABLE kept AS SELECT 1 AS n")
    doomed = connect(cluster, autocommit=False)
    doomed.execute("DROP TABLE kept")
    create_many(doomed)
    cluster.kill(0)
    assert "1" in psql(cluster, "TABLE kept", node=1) and not has_room()
    cluster.start(0)
    wait_until(has_room, 60, "room for relations")
    wait_until_all_are_up(cluster)


def test_a_backup_has_schemas_and_added_columns_and_no_uncommitted_table(tmp_path):
    with Cluster(tmp_path / "first", nodes=1, port_offset=OTHER_PORT_OFFSET) as first, \
            connect(first, autocommit=False) as open_one:
        psql(first, "CREATE SCHEMA a; CREATE SCHEMA empty; CREATE TABLE a.t AS SELECT 1 AS n")
        psql(first, "ALTER TABLE a.t ADD m int DEFAULT 2")
        open_one.execute("CREATE TABLE a.uncommitted AS SELECT 1")
        must(first, "backup", tmp_path / "backup")
        open_one.rollback()
    with Cluster(tmp_path / "second", nodes=1, port_offset=OTHER_PORT_OFFSET) as second, connect(second) as connection:
        must(second, "restore", tmp_path / "backup")
        connection.execute("CREATE TABLE empty.t (n int); CREATE TABLE a.uncommitted (n int)")
        assert rows(connection, "DELETE FROM a.t RETURNING *") == [(1, 2)]


@pytest.mark.needs("databases")
def test_postgresql_reads_views_and_cql_tables(cluster):
    must(cluster, "cql", "-e", """CREATE KEYSPACE firm WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3};
        CREATE TABLE firm.people (id int PRIMARY KEY, name text); INSERT INTO firm.people (id, name) VALUES (1, 'Ada');
        INSERT INTO firm.people (id, name) VALUES (2, 'bob'); INSERT INTO firm.people (id, name) VALUES (3, 'Cy')""")
    psql(cluster, """CREATE TABLE sales (person int, cents int, "it's" text[]);
                     INSERT INTO sales VALUES (1, 1), (2, 20), (3, 300), (3, 1);
                     CREATE MATERIALIZED VIEW sold AS SELECT person, sum(cents) AS cents FROM sales GROUP BY 1""")
    long = "n" * 62
    psql(cluster, f"""CREATE TABLE boxes (xmin int, label varchar(5)); INSERT INTO boxes VALUES (7, 'é');
                      CREATE SCHEMA far; CREATE TABLE far.{long}1 (n int); CREATE TABLE far.{long}2 (n int)""")
    databases.sql(cluster, "CREATE TABLE reports (id int, boss int); INSERT INTO reports VALUES (1, NULL), (2, 1), (3, 2)")
    assert json.loads(must(cluster, "db", "attach", "shop", "--json"))["relations"] >= 3
    teams = """WITH RECURSIVE team AS (SELECT id AS head, id FROM reports
                                       UNION ALL SELECT head, r.id FROM team JOIN reports r ON r.boss = team.id)
               SELECT string_agg(name || ' ' || total, ', ' ORDER BY head)
               FROM (SELECT head, sum(cents) AS total FROM team JOIN asterism.sold ON person = id GROUP BY 1) totals
               JOIN asterism."firm.people" p ON p.id = head"""
    assert databases.sql(cluster, teams) == "Ada 322, bob 321, Cy 301"
    assert databases.sql(cluster, "SELECT bit_or(cents) FROM asterism.sales WHERE gcd(person, 3) = 1") == 21
    assert databases.sql(cluster, "SELECT xmin_ FROM asterism.boxes WHERE upper(label) = 'É' AND label = 'é'::char(3)") == 7
    plan = databases.sql(cluster, "EXPLAIN (VERBOSE, FORMAT json) SELECT cents FROM asterism.sold WHERE person = 3")
    assert "WHERE ((person = 3))" in json.dumps(plan)

    databases.sql(cluster, "CREATE VIEW best AS SELECT max(cents) FROM asterism.sold")
    psql(cluster, "ALTER TABLE sales ADD note text DEFAULT 'paid'")
    must(cluster, "db", "attach", "shop")
    cluster.kill(0)
    databases.sql(cluster, "SELECT 1", node=1)
    assert databases.sql(cluster, "SELECT max || min(note) FROM best, asterism.sales GROUP BY max", node=1) == "301paid"
    assert "depend" in command("db", "detach", "shop", "--data", cluster.data).stderr
    databases.sql(cluster, "DROP VIEW best", node=1)
    must(cluster, "db", "detach", "shop")
    assert databases.sql(cluster, "SELECT count(*) FROM pg_foreign_server", node=1) == 0
    cluster.start(0)
