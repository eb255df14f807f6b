"""PostgreSQL's clients, unmodified: psql, psycopg, asyncpg, node-postgres, and pandas through SQLAlchemy."""

import asyncio
import concurrent.futures
import datetime
import decimal
import os
import pathlib
import json
import subprocess
import uuid

import asyncpg
import pandas
import psycopg
import pytest
import sqlalchemy

from cluster import OTHER_PORT_OFFSET, ROOT, Cluster, command
from npm import install
from streams import connect, psql, rows, url

pytestmark = pytest.mark.long(seconds=20)

CLIENTS = pathlib.Path(__file__).resolve().parent / "clients"
FOLDER = pathlib.Path(os.environ.get("ASTERISM_BUILD", ROOT / "build" / "release")) / "stream_clients"

SAMPLES = {
    "boolean": True, "smallint": -3, "integer": 70_000, "bigint": 2**40, "real": 1.5, "float8": 0.1,
    "numeric": decimal.Decimal("-12.340"), "text": "a\tb\\é\"", "date": datetime.date(2024, 2, 29),
    "timestamp": datetime.datetime(1999, 1, 2, 3, 4, 5, 6), "bytea": b"\0\xff", "uuid": uuid.UUID(int=7),
    "timestamptz": datetime.datetime(2024, 1, 2, tzinfo=datetime.timezone.utc), "interval": datetime.timedelta(1, 2, 3),
}
SAMPLE_COLUMNS = ", ".join(f"a_{kind} {kind}" for kind in SAMPLES)
SAMPLE = tuple(SAMPLES.values())


def test_psql_describes_relations(cluster):
    psql(cluster, "CREATE TABLE books (id int PRIMARY KEY, title varchar(20) NOT NULL DEFAULT 'none', price numeric(6,2))",
         "CREATE VIEW cheap AS SELECT id FROM books WHERE price < 5",
         "CREATE MATERIALIZED VIEW stock AS SELECT count(*) AS n FROM books")

    def shown(line):
        return psql(cluster, line, node=2)

    assert all(line in shown(r"\d") for line in ("public|books|table|", "public|cheap|view|", "public|stock|materialized view|"))
    for line, name in ((r"\dt", "books"), (r"\dt+ public.b*", "books"), (r"\dv", "cheap"), (r"\dm", "stock")):
        assert [each for each in ("books", "cheap", "stock") if f"|{each}|" in shown(line)] == [name]
    for line in (r"\d books", r"\d+ books"):
        assert "title|character varying(20)||not null|'none'" in shown(line) and "price|numeric(6,2)||" in shown(line)
        assert '"books_pkey" PRIMARY KEY, btree (id)' in shown(line)
    assert "WHERE price < 5" in shown(r"\d+ cheap") and "count(*)" in shown(r"\d+ stock")
    assert "public|" in shown(r"\dn") and "public|" in shown(r"\dn+") and "streams|" in shown(r"\l")
    assert "late_rows|bigint" in shown(r"\d asterism_views")
    assert "materialized view|running" in shown("SELECT kind, state FROM asterism_views WHERE name = 'stock'")


def test_psql_copies_files(cluster, tmp_path):
    text = 'id,note\n1,"two\nlines, ""quoted"""\n2,\n3,""\n'
    (tmp_path / "in.csv").write_text(text)
    psql(cluster, "CREATE TABLE notes (id int, note text)")
    assert "COPY 3" in psql(cluster, rf"\copy notes FROM '{tmp_path}/in.csv' CSV HEADER")
    psql(cluster, rf"\copy (SELECT * FROM notes ORDER BY id) TO '{tmp_path}/out.csv' CSV HEADER", node=1)
    assert (tmp_path / "out.csv").read_text() == text
    assert "COPY 1" in psql(cluster, "COPY notes FROM STDIN", stdin="4\t\\N\n\\.\n")


@pytest.mark.parametrize("binary", [False, True])
def test_psycopg_sends_and_gets_all_types(cluster, binary):
    table = f"samples_{binary}"
    with connect(cluster) as connection, connection.cursor(binary=binary) as cursor:
        cursor.execute(f"CREATE TABLE {table} ({SAMPLE_COLUMNS})")
        cursor.execute(f"INSERT INTO {table} VALUES ({', '.join(['%b' if binary else '%t'] * len(SAMPLE))})", SAMPLE)
        options = "(FORMAT binary)" if binary else ""
        with cursor.copy(f"COPY {table} TO STDOUT {options}") as copy:
            data = b"".join(bytes(piece) for piece in copy)
        with cursor.copy(f"COPY {table} FROM STDIN {options}") as copy:
            copy.write(data)
        assert cursor.execute(f"SELECT * FROM {table} WHERE a_smallint = ANY(%s)", [[1, -3]]).fetchall() == [SAMPLE] * 2


def test_psycopg_transactions_and_cursors(cluster):
    with connect(cluster, autocommit=False) as connection, connect(cluster, 1) as other:
        other.execute("CREATE TABLE accounts (id int PRIMARY KEY, cents bigint NOT NULL)")
        connection.cursor().executemany("INSERT INTO accounts VALUES (%s, %s)", [(i, 10) for i in range(3000)])
        with pytest.raises(psycopg.errors.UniqueViolation), connection.transaction():
            connection.execute("UPDATE accounts SET cents = 0")
            connection.execute("INSERT INTO accounts VALUES (7, 7)")
        assert rows(connection, "SELECT sum(cents) FROM accounts") == [(30_000,)]
        assert rows(other, "SELECT count(*) FROM accounts") == [(0,)]
        connection.commit()
        assert rows(other, "SELECT count(*) FROM accounts") == [(3000,)]
        with connection.cursor("named") as cursor:
            assert list(cursor.execute("SELECT id FROM accounts ORDER BY id")) == [(i,) for i in range(3000)]


def test_concurrent_updates_of_one_row_all_succeed(cluster):
    def count_up(number):
        with connect(cluster, number % 3) as connection:
            for _ in range(10):
                connection.execute("INSERT INTO hits VALUES (%s, 1) ON CONFLICT (id) DO UPDATE SET n = hits.n + 1", [1])

    psql(cluster, "CREATE TABLE hits (id int PRIMARY KEY, n int)")
    with concurrent.futures.ThreadPoolExecutor(6) as pool, connect(cluster) as connection:
        list(pool.map(count_up, range(6)))
        assert rows(connection, "SELECT n FROM hits") == [(60,)]


def test_psycopg_follows_a_view_and_cancels(cluster):
    with connect(cluster) as reader, connect(cluster, 1) as writer:
        writer.execute("CREATE TABLE votes (n int); CREATE MATERIALIZED VIEW total AS SELECT count(*) AS n FROM votes")
        feed = reader.cursor().stream("SELECT diff, n FROM changes(total)")
        assert next(feed) == (1, 0)
        writer.execute("INSERT INTO votes VALUES (1), (1)")
        assert {next(feed), next(feed)} == {(-1, 0), (1, 2)}
        reader.cancel()
        with pytest.raises(psycopg.errors.QueryCanceled):
            next(feed)
        assert rows(reader, "SELECT n FROM total") == [(2,)]


def test_asyncpg(cluster):
    async def work():
        async with asyncpg.create_pool(url(cluster), min_size=1, max_size=1) as pool:
            await pool.execute(f"CREATE TABLE measures ({SAMPLE_COLUMNS})")
            places = ", ".join(f"${i + 1}" for i in range(len(SAMPLE)))
            await pool.executemany(f"INSERT INTO measures VALUES ({places})", [SAMPLE] * 2)
            assert await pool.copy_records_to_table("measures", records=[SAMPLE]) == "COPY 1"
            found = await pool.fetch("SELECT * FROM measures WHERE a_integer = ANY($1)", [1, 70_000])
            assert [tuple(row) for row in found] == [SAMPLE] * 3
            async with pool.acquire() as connection, connection.transaction():
                assert len([row async for row in connection.cursor("SELECT a_text FROM measures", prefetch=2)]) == 3
            with pytest.raises(asyncio.TimeoutError):
                await pool.fetch("SELECT * FROM changes(measures)", timeout=0.2)
            assert len(await pool.fetch("SELECT * FROM measures")) == 3
            await pool.execute("DROP TABLE measures; CREATE TABLE measures (n int); INSERT INTO measures VALUES (5)")
            assert await pool.fetchval("SELECT * FROM measures") == 5

    asyncio.run(asyncio.wait_for(work(), 60))


def test_asyncpg_decodes_json_with_a_codec_of_the_program(cluster):
    async def main():
        connection = await asyncpg.connect(url(cluster))
        for name in "json", "jsonb":
            await connection.set_type_codec(name, schema="pg_catalog", encoder=json.dumps, decoder=json.loads)
        assert await connection.fetchval("SELECT $1::jsonb", {"a": [1]}) == {"a": [1]}
        await connection.close()

    asyncio.run(main())


def test_node_postgres(cluster):
    install(CLIENTS, FOLDER)
    done = subprocess.run(["node", "queries.mjs", url(cluster)], cwd=FOLDER, capture_output=True, text=True, timeout=60)
    assert done.stdout == "done\n", done.stderr


@pytest.mark.parametrize("driver", ["psycopg2"] if sqlalchemy.__version__ < "2" else ["psycopg2", "psycopg"])
def test_pandas_through_sqlalchemy(cluster, driver):
    engine = sqlalchemy.create_engine(url(cluster, scheme=f"postgresql+{driver}"))
    table = f"frame_{driver}"
    frame = pandas.DataFrame({"n": [1, 2], "word": ["a", "b"], "share": [0.5, 1.5], "at": pandas.to_datetime(["2024-01-02"] * 2)})
    frame.to_sql(table, engine)
    with pytest.raises(ValueError, match="already exists"):
        frame.to_sql(table, engine)
    frame.to_sql(table, engine, if_exists="replace", index=False)
    frame.to_sql(table, engine, if_exists="append", index=False)
    assert pandas.read_sql(table, engine).sort_values("n").values.tolist()[::2] == frame.values.tolist()
    assert pandas.read_sql(f"SELECT sum(share) AS s FROM {table}", engine).s[0] == 4

    psql(cluster, f"CREATE TABLE keyed_{driver} (a varchar(3), b int, PRIMARY KEY (b, a))")
    inspector = sqlalchemy.inspect(engine)
    assert table in inspector.get_table_names()
    columns = inspector.get_columns(f"keyed_{driver}")
    assert [(c["name"], str(c["type"]), c["nullable"]) for c in columns] == [("a", "VARCHAR(3)", False), ("b", "INTEGER", False)]
    assert inspector.get_pk_constraint(f"keyed_{driver}")["constrained_columns"] == ["b", "a"]
    engine.dispose()


def test_clients_log_in_as_roles_over_tls(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET, authentication=True, tls=True,
                 admin_password_file=tmp_path / "password") as cluster:
        def login(user, password):
            return connect(cluster, user=user, password=password, sslmode="verify-ca", sslrootcert=str(cluster.data / "ca.pem"))

        def statement(text):
            done = command("cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password", "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        statement("CREATE ROLE grace WITH LOGIN = true AND PASSWORD = 'cobol-1959'")
        with pytest.raises(psycopg.OperationalError, match="requires TLS"):
            connect(cluster, user="admin", password="lovelace-1815", sslmode="disable")
        for user in ("grace", "nobody"):
            with pytest.raises(psycopg.OperationalError, match="password authentication failed"):
                login(user, "wrong")
        with login("admin", "lovelace-1815") as admin, login("grace", "cobol-1959") as grace:
            admin.execute("CREATE TABLE salaries (cents int)")
            assert rows(grace, "SELECT current_user, count(*) FROM pg_tables") == [("grace", 0)]
            for refused in ("SELECT * FROM salaries", "INSERT INTO salaries VALUES (1)", "DROP TABLE salaries"):
                with pytest.raises(psycopg.errors.InsufficientPrivilege):
                    grace.execute(refused)
            statement("DROP ROLE grace")
            with pytest.raises(psycopg.DatabaseError, match="not permitted to log in"):
                grace.execute("SELECT 1")
