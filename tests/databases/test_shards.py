"""A database with shards, as its clients see it."""

import asyncio
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import uuid

import asyncpg
import psycopg
import pytest
from psycopg import errors

from cluster import Cluster, command, wait_until
from databases import REPLICA, connect, must, settled, sql, tool
from shards import key_on, on_each_shard, on_shard, refused

pytestmark = pytest.mark.long(seconds=50)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("shards") / "data") as running:
        must(running, "db", "create", "shop", "--shards", "3")
        yield running


@pytest.fixture
def db(cluster):
    with connect(cluster) as connection:
        connection.execute("""DROP SCHEMA public CASCADE; CREATE SCHEMA public;
            CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL DEFAULT 0);
            SELECT create_distributed_table('accounts', 'id');
            INSERT INTO accounts VALUES """ + ", ".join(f"({n})" for n in range(1, 31)))
        yield connection


def value(connection, text, *parameters):
    return connection.execute(text, parameters or None).fetchone()[0]


def counts(cluster, table):
    return [rows[0][0] for rows in on_each_shard(cluster, f"SELECT count(*) FROM {table}")]


def test_primaries_are_on_different_nodes(cluster):
    assert sorted(settled(cluster, name=f"shop_{n}")[0] for n in (1, 2, 3)) == [0, 1, 2]
    assert "shard 2 of the 3 of the database shop" in must(cluster, "db", "status")
    listed = json.loads(must(cluster, "db", "list", "--json"))["databases"]
    assert [each["hidden"] for each in listed if each["name"] == "shop"] == [False] * 3


@pytest.mark.parametrize("kind, keys", [
    ("bigint", [0, -1, 1, -2**63, 2**63 - 1, 2**32, -2**31, *range(-9000, 9000, 997)]),
    ("varchar(60)", ["", "ä'\\\t\n\",", *("abcdefghijklmnopqrstuvwxyz0123456789"[:n] for n in range(1, 30))]),
    ("uuid", [uuid.uuid5(uuid.NAMESPACE_OID, str(n)) for n in range(20)])])
def test_each_way_of_writing_finds_the_shard_that_postgresql_computes(cluster, db, kind, keys):
    db.execute(f"CREATE TABLE t (note text, k {kind}); SELECT create_distributed_table('t', 'k')")
    literal = psycopg.ClientCursor(db)
    for key in [*keys, None]:
        literal.execute("INSERT INTO t VALUES ('literal', %s)", [key])
        db.execute("INSERT INTO t VALUES ('text', %t)", [key])
        db.execute("INSERT INTO t (k) VALUES (%b)", [key])
    for form in ("text", "binary", "csv, HEADER"):
        with db.cursor().copy(f"COPY t TO STDOUT (FORMAT {form})") as copy:
            data = b"".join(copy)
        with db.cursor().copy(f"COPY t FROM STDIN (FORMAT {form})") as copy:
            for at in range(0, len(data), 7):
                copy.write(data[at:at + 7])
    assert [value(db, "SELECT count(*) FROM t WHERE k = %s", key) for key in keys] == [24] * len(keys)
    assert sum(counts(cluster, "t")) == 24 * (len(keys) + 1) and all(counts(cluster, "t"))


def test_no_row_lands_on_a_wrong_shard(cluster, db):
    here, there = key_on(db, 2), key_on(db, 3, skip=50)
    with refused("another shard"):
        db.execute("UPDATE accounts SET id = %s WHERE id = %s", [there, here])
    db.execute("CREATE FUNCTION open(n int) RETURNS void BEGIN ATOMIC INSERT INTO accounts VALUES (n); END")
    with refused("another shard"):
        db.execute(f"SELECT open({there}) FROM accounts WHERE id = {here}")
    with refused("without a key"):
        db.execute(f"SELECT open({there})")
    with on_shard(cluster, 2) as direct, pytest.raises(errors.CheckViolation):
        direct.execute(f"INSERT INTO accounts VALUES ({there})")


def test_transactions_commit_on_all_shards_or_on_none(cluster, db):
    db.execute("CREATE TABLE once (id int, n int, UNIQUE (id, n) DEFERRABLE INITIALLY DEFERRED);"
               "SELECT create_distributed_table('once', 'id')")
    for number in (1, 2, 3):
        with pytest.raises(errors.UniqueViolation), db.transaction():
            db.execute("UPDATE accounts SET balance = 1")
            db.execute("INSERT INTO once VALUES (%(key)s, 1), (%(key)s, 1)", {"key": key_on(db, number)})
    with pytest.raises(errors.UniqueViolation):
        db.execute("INSERT INTO accounts VALUES (101), (102), (103), (104), (105), (1)")
    with pytest.raises(errors.NotNullViolation), db.cursor().copy("COPY accounts FROM STDIN") as copy:
        copy.write("".join(f"{n}\t1\n" for n in range(100, 30000)) + "99\t\\N\n")
    with pytest.raises(errors.DivisionByZero):
        db.execute("UPDATE accounts SET balance = 1 WHERE id = 1; UPDATE accounts SET balance = 2; SELECT 1 / 0")
    assert db.execute("SELECT count(*), sum(balance) FROM accounts").fetchone() == (30, 0)
    assert db.execute("UPDATE accounts SET balance = 1").rowcount == 30
    assert value(db, "SELECT sum(balance) FROM accounts") == 30
    assert counts(cluster, "pg_prepared_xacts") == [0, 0, 0]


def test_savepoints_and_settings_reach_shards_that_join_later(cluster, db):
    first, second, third = (key_on(db, number) for number in (1, 2, 3))
    with connect(cluster, 1, prepare_threshold=None) as other:
        setting = "SELECT current_setting('app.who', true) FROM accounts WHERE id = %s"
        other.execute("SET app.who = 'session'")
        with other.transaction():
            other.execute("UPDATE accounts SET balance = 1 WHERE id = %s", [first])
            other.execute("SELECT set_config('app.who', %s, true)", ["local"])
            with pytest.raises(errors.DivisionByZero), other.transaction():
                other.execute("SET app.who = 'undone'")
                other.execute("UPDATE accounts SET balance = 10 WHERE id = %s", [second])
                other.execute("UPDATE accounts SET balance = 1 / 0 WHERE id = %s", [first])
            assert [value(other, setting, key) for key in (first, second, third)] == ["local"] * 3
            assert value(other, "SELECT sum(balance) FROM accounts") == 1
        assert [value(other, setting, key) for key in (first, second, third)] == ["session"] * 3
        other.execute("DISCARD ALL")
        assert not any(value(other, setting, key) for key in (first, second, third))


def test_prepared_statements_pipelines_and_cursors(db):
    with db.pipeline():
        for n in range(1, 31):
            db.execute("UPDATE accounts SET balance = %s WHERE id = %s", [n, n], prepare=True)
    with pytest.raises(errors.UniqueViolation), db.pipeline():
        for n in (201, 202, 203, 204, 1, 205):
            db.execute("INSERT INTO accounts VALUES (%s)", [n], prepare=True)
    assert db.execute("SELECT count(*), sum(balance) FROM accounts").fetchone() == (30, 465)
    for condition, expected in (("id = 7", [7]), ("id < 6 ORDER BY id", [1, 2, 3, 4, 5])):
        with db.transaction(), db.cursor("named") as cursor:
            cursor.itersize = 2
            assert [row[0] for row in cursor.execute(f"SELECT balance FROM accounts WHERE {condition}")] == expected
    db.execute("ALTER TABLE accounts ADD note text")
    assert db.execute("UPDATE accounts SET balance = %s WHERE id = %s", [0, 1], prepare=True).rowcount == 1


def test_a_held_cursor_keeps_its_rows_through_later_writes(db):
    """Django's iterator() and dumpdata use one."""
    db.execute("INSERT INTO accounts SELECT n, 0 FROM generate_series(31, 5000) n")
    with db.cursor("held", withhold=True, scrollable=True) as cursor:
        cursor.execute("SELECT id FROM accounts WHERE id > %s ORDER BY id", [1])
        assert cursor.fetchmany(2) == [(2,), (3,)]
        with db.transaction():
            db.execute("DELETE FROM accounts WHERE id > 3")
            assert cursor.fetchone() == (4,)
        assert db.execute("SELECT count(*) FROM accounts").fetchone() == (3,)
        cursor.scroll(-1)
        assert [row[0] for row in cursor] == [*range(4, 5001)]
    with pytest.raises(errors.DivisionByZero):
        db.execute("DECLARE held NO SCROLL CURSOR WITH HOLD FOR SELECT 1 / (id - 2) FROM accounts")
    with pytest.raises(errors.InvalidCursorName):
        db.execute("FETCH held")
    with pytest.raises(errors.FeatureNotSupported, match="within a transaction"), db.transaction():
        db.execute("DECLARE held CURSOR WITH HOLD FOR TABLE accounts")


def test_binary_values_and_limited_fetches_of_asyncpg(cluster, db):
    async def work():
        where = cluster.nodes[1]
        connection = await asyncpg.connect(host=where["address"], port=where["postgresql"], user="ada", database="shop")
        await connection.executemany("UPDATE accounts SET balance = $2 WHERE id = $1", [(n, -n) for n in range(1, 31)])
        await connection.copy_records_to_table("accounts", records=[(n, 0) for n in range(31, 5000)])
        assert await connection.fetchval("SELECT balance FROM accounts WHERE id = $1", 7) == -7
        assert await connection.fetchval("SELECT id FROM accounts WHERE id = ANY ($1) ORDER BY balance", [1, 2, 3, 4]) == 4
        assert await connection.fetchval("INSERT INTO accounts VALUES ($1 + 1) RETURNING id", 8000) == 8001
        async with connection.transaction():
            ids = []
            async for row in connection.cursor("SELECT id FROM accounts ORDER BY id", prefetch=700):
                ids.append(row[0] if row[0] > 3 else await connection.fetchval("SELECT count(*) FROM accounts"))
            assert ids == [5000] * 3 + [*range(4, 5000), 8001]
        await connection.close()

    asyncio.run(work())


def test_django_migrates_and_works_on_distributed_tables(cluster, db, tmp_path):
    site = pathlib.Path(__file__).parent / "django_site"
    (tmp_path / "sharded.py").write_text("from settings import *\nDATABASES['default']['NAME'] = 'shop'\n")

    def manage(*arguments):
        where = {"PGHOST": cluster.nodes[2]["address"], "PGPORT": str(cluster.nodes[2]["postgresql"]), "PGUSER": "ada",
                 "PYTHONPATH": str(tmp_path), "PYTHONDONTWRITEBYTECODE": "1"}
        done = subprocess.run([sys.executable, site / "manage.py", *arguments, "--settings", "sharded"], env=where,
                              capture_output=True, text=True, timeout=120)
        assert done.returncode == 0, done.stderr

    manage("migrate")
    db.execute("SELECT create_reference_table('shop_item'), create_distributed_table('shop_order', 'id')")
    manage("shell", "--command", """from django.db.models import Count
from shop.models import Item, Order
item = Item.objects.create(name="tea")
orders = Order.objects.bulk_create([Order(item=item) for _ in range(30)])
assert Item.objects.annotate(orders=Count("order")).get(name="tea").orders == 30
Order.objects.get(id=orders[0].id).delete()
assert sum(1 for _ in Order.objects.filter(id=orders[1].id).iterator()) == 1
assert item.delete()[0] == 30""")
    manage("migrate", "shop", "zero")


@pytest.mark.parametrize("key", ["serial", "bigint GENERATED ALWAYS AS IDENTITY", "uuid DEFAULT gen_random_uuid()"])
def test_generated_keys_and_sequences_are_unique(cluster, db, key):
    db.execute(f"CREATE TABLE t (id {key} PRIMARY KEY, n int, other serial); SELECT create_distributed_table('t', 'id')")
    returned = db.execute("INSERT INTO t (n) VALUES " + ", ".join(["(%s)"] * 40) + " RETURNING n", list(range(40)))
    assert [row[0] for row in returned] == list(range(40))
    db.execute("INSERT INTO t DEFAULT VALUES; INSERT INTO t VALUES (DEFAULT, 1), (DEFAULT, 2)")
    assert db.execute("SELECT count(DISTINCT id), count(DISTINCT other) FROM t").fetchone() == (43, 43)
    assert all(counts(cluster, "t"))
    with refused("lastval"):
        db.execute("SELECT lastval()")


def test_insert_select_divides_its_rows(cluster, db):
    db.execute("""CREATE TABLE t (id int GENERATED ALWAYS AS IDENTITY, code char(3), part float8, flag text, n int);
                  SELECT create_distributed_table('t', 'id'); SET extra_float_digits = 0""")
    fill = "INSERT INTO t (code, part, flag, n) SELECT %s, 1 / 3::float8, n > 0, n + 0.6 FROM generate_series(1, %s::int) n"
    assert db.execute(fill, ["a'\\", 1200]).rowcount == 1200
    groups = "SELECT code, part = 1 / 3::float8, flag, min(n), count(DISTINCT id) FROM t GROUP BY 1, 2, 3"
    assert db.execute(groups).fetchall() == [("a'\\", True, "true", 2, 1200)]
    with pytest.raises(errors.StringDataRightTruncation):
        db.execute(fill, ["long", 1])
    assert db.execute("INSERT INTO t OVERRIDING SYSTEM VALUE SELECT -id, NULL FROM t").rowcount == 1200
    assert db.execute("INSERT INTO accounts SELECT count(*) FROM t GROUP BY code ON CONFLICT DO NOTHING").rowcount == 1
    assert sum(counts(cluster, "t")) == 2400


def test_a_default_isolation_is_not_lowered(db):
    db.execute("SET default_transaction_isolation = serializable")
    with refused("SERIALIZABLE"):
        db.execute("SELECT count(*) FROM accounts")


def test_copies_of_a_reference_table_stay_equal(cluster, db):
    db.execute("""CREATE TABLE lands (id serial PRIMARY KEY, name text, luck float8 DEFAULT random(), at json,
                                      twice int GENERATED ALWAYS AS (2 * id) STORED);
        INSERT INTO lands (name) VALUES ('before'); SELECT create_reference_table('lands');
        CREATE TABLE tags (name text); SELECT create_reference_table('tags');
        ALTER TABLE accounts ADD land int REFERENCES lands ON DELETE SET NULL ON UPDATE CASCADE""")
    db.execute("INSERT INTO lands (name, at) SELECT 'it''s \\' || n, '{ }' FROM generate_series(1, 5000) n")
    with db.cursor().copy("COPY tags FROM STDIN") as copy:
        copy.write("a\na\nb\n\\N\n")
    db.execute("UPDATE accounts SET land = 1 + id % 2; UPDATE lands SET id = -id, luck = random() WHERE id < 4")
    db.execute("DELETE FROM lands WHERE id = -1 OR luck < 0.1 AND id > 0; UPDATE tags SET name = random() WHERE name = 'a'")
    db.execute("DELETE FROM tags WHERE name IS NULL")
    for table in ("lands", "tags"):
        first, *others = on_each_shard(cluster, f"SELECT t::text FROM {table} t ORDER BY 1")
        assert len(first) > 2 and others == [first, first]
    assert value(db, "SELECT count(*) FROM accounts JOIN lands ON land = lands.id") == 15
    with refused("different values"):
        db.execute("ALTER TABLE tags ADD luck float8 DEFAULT random()")
    with refused("by a function"):
        db.execute("DO $$ BEGIN DELETE FROM tags; END $$")
    assert db.execute("SELECT logicalrelid::text, partmethod FROM pg_dist_partition ORDER BY 1").fetchall() == [
        ("accounts", "h"), ("lands", "n"), ("tags", "n")]


def test_a_table_with_rows_is_distributed_and_all_routers_learn_it(cluster, db):
    db.execute("CREATE TABLE t AS SELECT n, n / 7.0::float8 AS part FROM generate_series(1, 20000) n")
    with connect(cluster, 2) as other:
        total = "SELECT count(*), sum(n), max(part) FROM t WHERE n > %s"
        before = other.execute(total, [0], prepare=True).fetchone()
        db.execute("SET extra_float_digits = 0; SELECT create_distributed_table('t', 'n')")
        assert other.execute(total, [0], prepare=True).fetchone() == before
    assert all(6000 < count < 7500 for count in counts(cluster, "t"))


def test_a_trigger_cannot_write_a_local_table_on_another_shard(db):
    db.execute("""CREATE TABLE log (id int);
        CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log VALUES (1); RETURN NULL; END';
        CREATE TRIGGER f AFTER UPDATE ON accounts EXECUTE FUNCTION f()""")
    db.execute("UPDATE accounts SET balance = 1 WHERE id = %s", [key_on(db, 1)])
    with refused("the local table log"):
        db.execute("UPDATE accounts SET balance = 1 WHERE id = %s", [key_on(db, 2)])


def test_a_sequence_stays_unique_when_it_is_altered(db):
    db.execute("CREATE TABLE t (k int, id serial); SELECT create_distributed_table('t', 'k'); ALTER TABLE t ALTER id TYPE bigint")
    for change in ("CACHE 1", "NO MAXVALUE", "AS bigint", "NO MAXVALUE"):
        db.execute(f"ALTER SEQUENCE t_id_seq {change}")
        db.execute("INSERT INTO t (k) SELECT generate_series(1, 30)")
    assert db.execute("SELECT count(DISTINCT id), max(id) > 2 ^ 52 FROM t").fetchone() == (120, True)
    with refused("range"):
        db.execute("ALTER SEQUENCE t_id_seq MAXVALUE 9000000000000000")


@pytest.mark.parametrize("kind", ["1", "create_reference_table('t')", "create_distributed_table('t', 'id')"])
def test_a_widened_sequence_of_the_first_shard_does_not_jump(db, kind):
    db.execute(f"CREATE TABLE t (id int GENERATED BY DEFAULT AS IDENTITY, n int); SELECT {kind}")
    db.execute("INSERT INTO t (n) VALUES (1)")
    db.execute("ALTER TABLE t ALTER id TYPE bigint")
    assert db.execute("INSERT INTO t (n) VALUES (2) RETURNING id").fetchone() == (2,)


def test_a_table_becomes_local_again(cluster, db):
    db.execute("CREATE TABLE same (LIKE accounts INCLUDING ALL); INSERT INTO same SELECT generate_series(1, 30)")
    db.execute("SELECT create_reference_table('same'); ALTER TABLE accounts ADD FOREIGN KEY (id) REFERENCES same")
    with refused("foreign key"):
        db.execute("SELECT undistribute_table('same')")
    db.execute("SELECT undistribute_table('accounts'); SELECT undistribute_table('same')")
    assert counts(cluster, "accounts") == counts(cluster, "same") == [30, 0, 0]
    db.execute("UPDATE same SET balance = (SELECT count(*) FROM accounts)")
    db.execute("ALTER TABLE accounts DROP CONSTRAINT accounts_id_fkey; SELECT create_distributed_table('same', 'id')")
    assert value(db, "SELECT sum(balance) FROM same") == 900 and all(counts(cluster, "same"))


def test_an_export_is_a_plain_database(cluster, db, tmp_path):
    db.execute("""CREATE TABLE lands (code int PRIMARY KEY); SELECT create_reference_table('lands'); CREATE TABLE here (n int);
        CREATE TABLE "Order s" (account int REFERENCES accounts, id serial, land int REFERENCES lands CHECK (land > 0));
        SELECT create_distributed_table('"Order s"', 'account'); INSERT INTO lands VALUES (1); INSERT INTO here VALUES (1);
        INSERT INTO "Order s" (account, land) SELECT generate_series(1, 30), 1""")
    must(cluster, "db", "export", "shop", tmp_path / "shop.sql")
    assert "pg_shards" not in (tmp_path / "shop.sql").read_text()
    must(cluster, "db", "import", tmp_path / "shop.sql", "--as", "whole")
    with connect(cluster, dbname="whole") as whole:
        for table in ("accounts", "lands", "here", '"Order s"'):
            assert sorted(whole.execute(f"TABLE {table}")) == sorted(db.execute(f"TABLE {table}"))
        assert value(whole, """INSERT INTO "Order s" VALUES (1) RETURNING id""") > value(db, 'SELECT max(id) FROM "Order s"')
        assert value(whole, "SELECT count(*) FROM pg_constraint WHERE conname ~ 'asterism'") == 0


def test_definitions_are_atomic_and_reach_all_shards(cluster, db):
    db.execute("UPDATE accounts SET balance = -1 WHERE id = %s", [key_on(db, 3)])
    with pytest.raises(errors.CheckViolation):
        db.execute("CREATE TABLE never (n int); ALTER TABLE accounts ADD CHECK (balance >= 0)")
    db.execute("CREATE INDEX CONCURRENTLY by_balance ON accounts (balance)")
    db.execute("VACUUM ANALYZE")
    db.execute("CREATE TEMP TABLE own (n int); CREATE INDEX ON own (n); INSERT INTO own VALUES (1); DROP TABLE own")
    db.execute("ALTER TABLE accounts RENAME id TO number; ALTER TABLE accounts RENAME TO ledger")
    names = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace ORDER BY 1"
    assert on_each_shard(cluster, names) == [[("accounts_pkey",), ("by_balance",), ("ledger",)]] * 3
    assert value(db, "SELECT count(number) FROM public.ledger") == 30


def test_clients_see_one_id_for_a_type(cluster, db):
    with on_shard(cluster, 2) as direct:
        direct.execute("CREATE TEMP TABLE takes_ids (n int)")
    db.execute("CREATE TYPE mood AS ENUM ('up', 'down'); ALTER TABLE accounts ADD mood mood DEFAULT 'up'")
    known = value(db, "SELECT 'mood'::regtype::oid")
    for key in (key_on(db, number) for number in (1, 2, 3)):
        assert db.execute("SELECT mood FROM accounts WHERE id = %s", [key]).description[0].type_code == known
        done = db.pgconn.exec_params(b"UPDATE accounts SET mood = $1 WHERE id = %d" % key, [b"down"], [known])
        assert done.command_tuples == 1, done.error_message
    db.execute("ALTER TABLE accounts DROP mood; DROP TYPE mood")


@pytest.mark.parametrize("statement", [
    "ALTER TABLE accounts ADD name text UNIQUE",
    "CREATE UNIQUE INDEX CONCURRENTLY ON accounts (balance)",
    "ALTER TABLE accounts ADD name text, ADD EXCLUDE (name WITH =)",
    "ALTER TABLE accounts ADD parent int REFERENCES accounts",
    "CREATE TABLE l (n int PRIMARY KEY); ALTER TABLE accounts ADD n int REFERENCES l",
    "ALTER TABLE accounts DROP id",
    "ALTER TABLE accounts DROP CONSTRAINT asterism_shard",
    "ALTER TABLE accounts ADD number serial",
    "CREATE TABLE t (a int PRIMARY KEY, b int); SELECT create_distributed_table('t', 'b')",
    "CREATE TABLE t (a date); SELECT create_distributed_table('t', 'a')",
    "CREATE TABLE t AS TABLE accounts",
    "CREATE TABLE l (n int); CREATE POLICY p ON accounts USING (id NOT IN (TABLE l))",
    "CREATE VIEW v AS TABLE accounts; TABLE v",
    "CREATE TEMP TABLE accounts (n int)",
    "DO $$ BEGIN CREATE TABLE t (n int); END $$",
    "DO $$ BEGIN UPDATE accounts SET balance = 1; END $$",
    "INSERT INTO accounts SELECT id + 100 FROM accounts RETURNING id",
    "CREATE TEMP TABLE t (n int); TABLE accounts UNION ALL SELECT n, n FROM t",
    "BEGIN; SELECT pg_current_xact_id(); SELECT FROM accounts, pg_class",
    "UPDATE accounts SET balance = (SELECT count(*) FROM accounts)",
    "SELECT * FROM accounts FOR UPDATE",
    "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM accounts",
    "BEGIN; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; UPDATE accounts SET balance = 1",
    "BEGIN; PREPARE TRANSACTION 'x'",
    "DROP DATABASE postgres"])
def test_what_cannot_be_right_is_refused(db, statement):
    with refused():
        db.execute(statement)
    db.execute("ROLLBACK")
    assert db.execute("SELECT count(*), sum(balance) FROM accounts").fetchone() == (30, 0)


def test_a_padded_constant_is_refused_where_the_shards_would_misread_it(db):
    db.execute("ALTER TABLE accounts ADD name varchar DEFAULT 'Eric'")
    with refused("varchar"):
        db.execute("SELECT count(*) FROM accounts WHERE name = 'Eric'::char(8)")


def test_reference_tables_are_written_after_a_switchover(cluster, db):
    db.execute("CREATE TABLE r (n int); SELECT create_reference_table('r'); INSERT INTO r VALUES (1)")
    settled(cluster, name="shop_1")
    must(cluster, "db", "switchover", "--instance", "shop_1")
    sql(cluster, "INSERT INTO r VALUES (2)")
    assert counts(cluster, "r") == [2, 2, 2]


def test_long_statements_have_limits(db):
    assert db.execute("INSERT INTO accounts VALUES " + ", ".join(f"({n})" for n in range(31, 50001))).rowcount == 49970
    with pytest.raises(errors.ProgramLimitExceeded):
        db.execute(f"SELECT '{'x' * (4 << 20)}'")
    with pytest.raises(errors.StatementTooComplex):
        db.execute("SELECT 1" + " + 1" * 500000)
    assert value(db, "SELECT count(*) FROM accounts") == 50000


def test_one_key_has_any_isolation(db):
    db.execute("BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE accounts SET balance = 1 WHERE id = 7")
    assert value(db, "SELECT current_setting('transaction_isolation') FROM accounts WHERE id = 7") == "serializable"
    db.execute("COMMIT")


def test_explain_names_the_shards(db):
    def explained(text):
        return "\n".join(row[0] for row in db.execute("EXPLAIN " + text))

    assert explained(f"SELECT * FROM accounts WHERE id = {key_on(db, 2)}").endswith("Shards: shop_2")
    assert explained("DELETE FROM accounts").endswith("Shards: all")
    two = explained(f"ANALYZE SELECT * FROM accounts WHERE id IN ({key_on(db, 2)}, {key_on(db, 3)})")
    assert "shop_2/" in two and "shop_3/" in two and "shop_1/" not in two
    assert explained("VERBOSE SELECT count(*) FROM accounts").count("Remote SQL: SELECT count(*)") == 3
    assert explained("VERBOSE SELECT * FROM accounts ORDER BY balance LIMIT 2 OFFSET 1").count("NULLS LAST LIMIT 3") == 3


def test_a_deadlock_across_shards_ends_one_transaction(cluster, db):
    keys = [key_on(db, 2), key_on(db, 3)]
    add = "UPDATE accounts SET balance = balance + 1 WHERE id = %s"

    def go_on(connection, key):
        try:
            connection.execute(add, [key])
            return connection.execute("COMMIT").statusmessage
        except errors.DeadlockDetected:
            return "deadlock"

    with connect(cluster, 1) as other, concurrent.futures.ThreadPoolExecutor() as pool:
        for connection, key in zip((db, other), keys):
            connection.execute("BEGIN")
            connection.execute(add, [key])
        assert sorted(pool.map(go_on, (db, other), reversed(keys), timeout=60)) == ["COMMIT", "deadlock"]
        other.execute("ROLLBACK")
    db.execute("ROLLBACK")
    assert value(db, "SELECT sum(balance) FROM accounts") == 2


@pytest.mark.parametrize("condition", ["id = {}", "id + 0 = {}"])
def test_a_cancel_reaches_the_shard(cluster, db, condition):
    key = key_on(db, 3)
    with on_shard(cluster, 3) as holder, holder.transaction(), concurrent.futures.ThreadPoolExecutor() as pool:
        holder.execute("LOCK accounts")
        waiting = pool.submit(db.execute, "SELECT * FROM accounts WHERE " + condition.format(key))
        wait_until(lambda: value(holder, "SELECT count(*) FROM pg_locks WHERE NOT granted"), 30, "the wait")
        db.cancel()
        assert isinstance(waiting.exception(30), errors.QueryCanceled)
    assert value(db, "SELECT count(*) FROM accounts") == 30


def test_reads_across_shards_have_the_role_of_the_session(db):
    db.execute("""CREATE ROLE clerk; GRANT USAGE ON SCHEMA public TO clerk; ALTER TABLE accounts ENABLE ROW LEVEL SECURITY;
                  CREATE POLICY own ON accounts USING (id <= current_setting('app.most')::int)""")
    db.execute("SET ROLE clerk; SET app.most = 12")
    with pytest.raises(errors.InsufficientPrivilege):
        db.execute("SELECT count(*) FROM accounts")
    db.execute("RESET ROLE; GRANT SELECT (id) ON accounts TO clerk; SET ROLE clerk")
    assert value(db, "SELECT count(id) FROM accounts") == 12
    with pytest.raises(errors.InsufficientPrivilege):
        db.execute("SELECT sum(balance) FROM accounts")
    mirror = value(db, "SELECT mirror::regclass::text FROM pg_shards.tables")
    with pytest.raises(psycopg.OperationalError, match="could not connect"):
        db.execute(f"TABLE {mirror}")


def test_notifications_and_standbys(cluster, db):
    heard = []
    db.add_notify_handler(lambda notification: heard.append(notification.payload))
    db.execute("LISTEN news")
    sql(cluster, "UPDATE accounts SET balance = 2; NOTIFY news, 'paid'", node=1)
    wait_until(lambda: db.execute("SELECT") and heard == ["paid"], 30, "the notification")
    with connect(cluster, 2, REPLICA, options="-c asterism.max_lag_ms=0") as reader:
        assert value(reader, "SELECT sum(balance) FROM accounts") == 60
        assert value(reader, "SELECT pg_is_in_recovery() FROM accounts WHERE id = 7")
        with pytest.raises(errors.ReadOnlySqlTransaction):
            reader.execute("DELETE FROM accounts")


def test_psql_lists_only_the_users_tables(cluster, db):
    assert tool(cluster, 0, "psql", "-XAt", "-c", "\\d", "-c", "\\dn", "shop").splitlines() == [
        "public|accounts|table|postgres", "public|postgres"]
    assert "CREATE TABLE public.accounts" in tool(cluster, 0, "pg_dump", "--schema-only", "shop")


def test_commands_take_all_shards_or_refuse(cluster, db, tmp_path):
    for arguments in (["move", "shop", "main"], ["rename", "shop", "store"], ["drop", "shop", "--instance", "shop_2"],
                      ["instance", "drop", "shop_2", "--force"], ["restore", "--to", "1s", "--instance", "shop_1"],
                      ["create", "other", "--instance", "shop_3"], ["create", "none", "--shards", "0"],
                      ["export", "shop", tmp_path / "dump"], ["attach", "shop"]):
        done = command("db", *arguments, "--data", cluster.data, timeout=120)
        assert done.returncode == 1 and "shard" in done.stderr, done
    with pytest.raises(psycopg.Error, match="has shards"):
        sql(cluster, "DROP DATABASE shop (FORCE)", dbname="postgres")
    with pytest.raises(errors.DuplicateDatabase):
        sql(cluster, "CREATE DATABASE shop", dbname="postgres")
    with pytest.raises(psycopg.OperationalError, match="its own WAL"):
        connect(cluster, replication="database")
    must(cluster, "db", "extension", "shop", "pg_buffercache")
    assert counts(cluster, "pg_extension WHERE extname = 'pg_buffercache'") == [1, 1, 1]
    must(cluster, "db", "extension", "shop", "pg_buffercache", "--drop")
    must(cluster, "verify")


def test_drop_removes_the_instances(cluster):
    must(cluster, "db", "drop", "shop")
    assert "shop_" not in must(cluster, "db", "status")
