"""CQL tables, keys, queues and PostgreSQL's tables as SQL's sources and sinks."""

import collections
import datetime
import decimal
import json
import random
import re
import uuid

import psycopg
import pytest
import requests

import cql
import databases
import keys
import queues
from cluster import OTHER_PORT_OFFSET, Cluster, wait_until
from emergency import must
from feeds import fails, follows, hashes, take_messages
from views import Sql, consume, produce

pytestmark = [pytest.mark.long(seconds=80), pytest.mark.needs("keys", "queues", "databases")]


@pytest.fixture(scope="module")
def tables(cluster):
    with cql.connect(cluster, timeout=30) as driver:
        session = driver.connect()
        cql.keyspace(session, "shop")
        yield session


@pytest.fixture
def sql(cluster):
    with Sql(cluster, 1) as connection:
        yield connection


@pytest.fixture(scope="module")
def postgres(cluster):
    with databases.connect(cluster) as connection:
        yield connection


def coordinated_reads(cluster, node):
    page = requests.get(f"http://{cluster.nodes[node]['address']}:{cluster.nodes[node]['http']}/metrics", timeout=30).text
    return int(re.search(r"^asterism_coordinator_reads_total (\d+)", page, re.M)[1])


def test_a_cql_table_needs_no_declaration_and_keeps_its_values(tables, sql):
    tables.execute("CREATE TYPE shop.place (street text, number int)")
    tables.execute("""CREATE TABLE shop.kinds (id uuid PRIMARY KEY, a tinyint, b bigint, c varint, d decimal, e double, f boolean,
                      g blob, h timestamp, i date, j time, k duration, l inet, m set<int>, n map<text, int>, o frozen<place>,
                      "Mixed" text)""")
    name = uuid.uuid4()
    tables.execute(f"""INSERT INTO shop.kinds (id, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, "Mixed") VALUES ({name}, -7,
                       9223372036854775807, 123456789012345678901234567890, 1.50, -Infinity, true, 0x00ff,
                       '2026-03-14 09:30:00.123+0000', '2026-03-14', '09:30:00', 2d3h, '::1', {{3, 1}}, {{'é': 1}},
                       {{street: 'it''s', number: 4}}, '')""")
    assert sql("TABLE shop.kinds") == [(
        name, "", -7, 2**63 - 1, 123456789012345678901234567890, decimal.Decimal("1.50"), float("-inf"), True, b"\0\xff",
        datetime.datetime(2026, 3, 14, 9, 30, 0, 123000, datetime.timezone.utc), datetime.date(2026, 3, 14),
        "09:30:00.000000000", datetime.timedelta(days=2, hours=3), "::1", [1, 3], {"é": 1}, {"street": "it's", "number": 4})]
    with pytest.raises(psycopg.errors.UndefinedTable):
        sql("TABLE shop.absent")


def test_a_condition_on_a_key_costs_one_read(cluster, tables, sql):
    tables.execute("CREATE TABLE shop.readings (sensor text, at timestamp, n int, PRIMARY KEY (sensor, at))")
    insert = tables.prepare("INSERT INTO shop.readings (sensor, at, n) VALUES (?, ?, ?)")
    cql.execute_concurrent_with_args(tables, insert, [(f"s{n % 3}", n * 1000, n) for n in range(7000)])
    assert sql("SELECT count(*), sum(n) FROM shop.readings") == [(7000, sum(range(7000)))]
    assert sql("SELECT count(*) FROM shop.readings WHERE sensor = 's1'") == [(2333,)]
    before = coordinated_reads(cluster, 1)
    assert sql("SELECT n FROM shop.readings WHERE sensor = %s AND at = '1970-01-01 00:00:04+00'", "s1") == [(4,)]
    assert coordinated_reads(cluster, 1) == before + 1


def test_a_view_follows_every_kind_of_write_to_a_cql_table(tables, sql):
    tables.execute("CREATE TABLE shop.posts (blog int, post int, owner text STATIC, likes int, PRIMARY KEY (blog, post))")
    sql("CREATE MATERIALIZED VIEW posts AS TABLE shop.posts")
    choose = random.Random(5)
    for _ in range(12):
        for _ in range(12):
            blog, post, n = choose.randrange(3), choose.randrange(6), choose.randrange(100)
            tables.execute(choose.choice([
                *[f"INSERT INTO shop.posts (blog, post, likes) VALUES ({blog}, {post}, {n})"] * 3,
                f"UPDATE shop.posts SET owner = 'o{n}' WHERE blog = {blog}",
                f"UPDATE shop.posts SET likes = {n} WHERE blog = {blog} AND post = {post} IF EXISTS",
                f"DELETE FROM shop.posts WHERE blog = {blog} AND post = {post}",
                f"DELETE FROM shop.posts WHERE blog = {blog} AND post > {post - 3} AND post <= {post}",
                f"DELETE FROM shop.posts WHERE blog = {blog}",
                f"DELETE owner FROM shop.posts WHERE blog = {blog}"]))
        wanted = [tuple(row) for row in tables.execute("SELECT blog, post, owner, likes FROM shop.posts")]
        follows(sql, "posts", wanted)
        assert sorted(sql("TABLE shop.posts"), key=repr) == sorted(wanted, key=repr)


def test_rows_and_cells_leave_a_view_when_they_expire(tables, sql):
    tables.execute("CREATE TABLE shop.sessions (id int PRIMARY KEY, secret text)")
    sql("CREATE MATERIALIZED VIEW sessions AS TABLE shop.sessions")
    tables.execute("INSERT INTO shop.sessions (id, secret) VALUES (1, 'stays')")
    tables.execute("INSERT INTO shop.sessions (id) VALUES (2)")
    tables.execute("UPDATE shop.sessions USING TTL 2 SET secret = 'goes' WHERE id = 2")
    tables.execute("INSERT INTO shop.sessions (id, secret) VALUES (3, 'goes') USING TTL 3")
    wait_until(lambda: sql.status("sessions", "records")[0] >= 3, 30, "the rows")
    follows(sql, "sessions", [(1, "stays"), (2, None)])


def test_a_cql_table_that_is_altered_truncated_or_dropped(tables, sql):
    create = "CREATE TABLE shop.items (id int PRIMARY KEY, name text, price {})"
    tables.execute(create.format("int"))
    tables.execute("INSERT INTO shop.items (id, name, price) VALUES (1, 'tea', 3)")
    sql("CREATE MATERIALIZED VIEW names AS SELECT name FROM shop.items")
    sql("CREATE MATERIALIZED VIEW prices AS SELECT price FROM shop.items")
    sql("CREATE MATERIALIZED VIEW dearest AS SELECT max(price) FROM prices")
    tables.execute("ALTER TABLE shop.items ADD stock int")
    tables.execute("INSERT INTO shop.items (id, name, price, stock) VALUES (2, 'jam', 5, 1)")
    follows(sql, "prices", [(3,), (5,)])
    tables.execute("ALTER TABLE shop.items DROP price")
    fails(sql, "dearest", "no longer has the column price")
    tables.execute("TRUNCATE shop.items")
    follows(sql, "names", [])
    tables.execute("DROP TABLE shop.items")
    fails(sql, "names", "does not exist")
    tables.execute(create.format("text"))
    tables.execute("INSERT INTO shop.items (id, name, price) VALUES (1, 'oil', 'much')")
    follows(sql, "names", [("oil",)])
    fails(sql, "prices", "has another type")
    with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="has another type"):
        sql("REFRESH MATERIALIZED VIEW prices")
    sql("DROP MATERIALIZED VIEW names, prices CASCADE")


def test_cdc_fills_a_topic_until_it_is_turned_off(cluster, tables, sql):
    tables.execute("CREATE TABLE shop.users (id int PRIMARY KEY, name text)")
    tables.execute("INSERT INTO shop.users (id, name) VALUES (1, 'ada')")
    tables.execute("ALTER TABLE shop.users WITH cdc = true")
    wait_until(lambda: ("cdc.shop.users", "running") in sql("SELECT name, state FROM asterism_views"), 60, "the view")
    tables.execute("ALTER TABLE shop.users ADD age int")
    tables.execute("INSERT INTO shop.users (id, name, age) VALUES (2, 'grace', 85)")
    tables.execute("DELETE FROM shop.users WHERE id = 1")
    wanted = {1: None, 2: {"id": 2, "age": 85, "name": "grace"}}
    wait_until(lambda: {key["id"]: row for key, row in consume(cluster, "cdc.shop.users")} == wanted, 60, "the changes")
    assert "cdc_feed" not in tables.execute("DESCRIBE TABLE shop.users").one().create_statement
    tables.execute("ALTER TABLE shop.users WITH cdc = false")
    wait_until(lambda: ("cdc.shop.users",) not in sql("SELECT name FROM asterism_views"), 60, "the view to go")


def test_hashes_documents_and_strings_are_rows(cluster, sql):
    client = keys.connect(cluster)
    client.hset("cart:1", mapping={"Owner": "ada", "items": 2, "other": "x"})
    client.set("cart:2", '{"owner": "grace", "items": 5}')
    client.execute_command("JSON.SET", "cart:3", "$", '{"items": 7}')
    client.hset("cart:4", "items", "many")
    client.rpush("cart:5", "a list")
    client.set("visits:home", 41)
    sql("CREATE TABLE carts (owner text, items int) WITH (keys = 'cart:*'); CREATE TABLE visits (n int) WITH (keys = 'visits:*')")
    assert sql("SELECT _key, n + 1 FROM visits") == [("visits:home", 42)]
    assert sql("SELECT owner FROM carts WHERE _key = 'cart:1'") == [("ada",)]
    assert sql("SELECT * FROM carts WHERE _key = 'visits:home'") == []
    sql("CREATE MATERIALIZED VIEW filled AS SELECT _key, owner, items FROM carts")
    rows = [("cart:1", "ada", 2), ("cart:2", "grace", 5), ("cart:3", None, 7)]
    assert sql("TABLE filled") == rows
    assert [("cart:4" in text, "cart:5" in text) for _, text, _ in sql("SELECT * FROM errors(filled) ORDER BY 2")] == [
        (True, False), (False, True)]
    client.hset("cart:4", "items", 1)
    client.rename("cart:1", "basket:1")
    client.delete("cart:5")
    client.pexpire("cart:2", 200)
    follows(sql, "filled", [rows[2], ("cart:4", None, 1)])
    assert sql.status("filled", "errors") == (0,)
    client.swapdb(0, 1)
    follows(sql, "filled", [])
    client.swapdb(0, 1)
    follows(sql, "filled", [rows[2], ("cart:4", None, 1)])
    client.flushall()
    follows(sql, "filled", [])


def test_more_changes_than_a_feed_keeps_are_found_by_a_comparison(cluster, sql):
    client, many = keys.connect(cluster), "for i = 1, 30000 do redis.call({}, 'many:' .. string.rep('x', 200) .. i{}) end"
    sql("CREATE TABLE many (n int) WITH (keys = 'many:*', keys_database = 0)")
    sql("CREATE MATERIALIZED VIEW how_many AS SELECT count(*), sum(n) FROM many")
    client.eval(many.format("'set'", ", i"), 0)
    follows(sql, "how_many", [(30000, sum(range(30001)))])
    client.eval(many.format("'del'", ""), 0)
    follows(sql, "how_many", [(0, None)])


def test_a_query_reads_a_queue_and_what_the_cluster_holds(cluster, sql):
    channel = queues.confirming(cluster)
    channel.queue_declare("work", durable=True)
    for n in range(3):
        channel.basic_publish("", "work", json.dumps({"n": n}))
    sql("CREATE TABLE work (n int) WITH (queue = 'work')")
    assert sql("SELECT n, _body FROM work") == [(n, json.dumps({"n": n})) for n in range(3)]
    assert sql("SELECT ready FROM asterism_queues WHERE name = 'work'") == [(3,)]
    assert sql("SELECT name FROM asterism_nodes WHERE is_up") == [("n1",), ("n2",), ("n3",)]
    assert sql("SELECT count(*) > 0 FROM asterism_groups JOIN asterism_nodes ON leader = name") == [(True,)]
    must(cluster, "topic", "create", "listed", "--partitions", 2)
    assert sql("SELECT partitions, replicas FROM asterism_topics WHERE name = 'listed'") == [(2, 3)]
    for source in "work", "asterism_nodes":
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="for queries only"):
            sql(f"CREATE MATERIALIZED VIEW refused AS TABLE {source}")


def test_a_view_follows_the_transactions_of_postgresql(cluster, postgres, sql):
    postgres.execute("""CREATE TABLE "Lines" (region text, id int, note text, paid bool, PRIMARY KEY (region, id))
                        PARTITION BY LIST (region);
                        CREATE TABLE north PARTITION OF "Lines" FOR VALUES IN ('north');
                        CREATE TABLE others PARTITION OF "Lines" DEFAULT;
                        INSERT INTO "Lines" SELECT 'north', n, repeat('x', n % 7), false FROM generate_series(1, 5000) n""")
    sql("""CREATE TABLE lines () WITH (database = 'shop', table = '"Lines"')""")
    assert sql("SELECT note FROM lines WHERE region = 'north' AND id = 3") == [("xxx",)]
    sql("CREATE MATERIALIZED VIEW sums AS SELECT region, paid, count(*), sum(id), sum(length(note)) AS size "
        "FROM lines GROUP BY 1, 2")
    query = """SELECT region, paid, count(*), sum(id), sum(length(note)) FROM "Lines" GROUP BY 1, 2"""
    with databases.connect(cluster, 2, autocommit=False) as slow:
        slow.execute("""INSERT INTO "Lines" VALUES ('late', 1, 'it''s', true)""")
        for change in ["""UPDATE "Lines" SET paid = true WHERE id % 3 = 0""",
                       """UPDATE "Lines" SET region = 'it''s id[integer]:1', id = -id WHERE id % 10 = 0""",
                       """BEGIN; DELETE FROM "Lines"; ROLLBACK""",
                       """UPDATE "Lines" SET note = repeat(md5(id::text), 50000) WHERE id = 1""",
                       """DELETE FROM "Lines" WHERE id > 4000"""]:
            postgres.execute(change)
            follows(sql, "sums", postgres.execute(query).fetchall())
    follows(sql, "sums", postgres.execute(query).fetchall())
    for change in ['ALTER TABLE "Lines" DETACH PARTITION north', """ALTER TABLE "Lines" ALTER note TYPE text USING 'ab'""",
                   'TRUNCATE "Lines"']:
        postgres.execute(change)
        follows(sql, "sums", postgres.execute(query).fetchall())
    postgres.execute('ALTER TABLE "Lines" DROP paid')
    fails(sql, "sums", "no longer has the column paid")
    postgres.execute('DROP TABLE "Lines"')
    fails(sql, "sums", "has no table")
    postgres.execute("""CREATE TABLE "Lines" (id uuid PRIMARY KEY, region text, note text, paid bool)""")
    postgres.execute("""INSERT INTO "Lines" VALUES (gen_random_uuid(), 'west', '', true)""")
    fails(sql, "sums", "is uuid in its source now")
    sql("DROP TABLE lines CASCADE")
    wait_until(lambda: not postgres.execute("TABLE pg_replication_slots").fetchall()[1:], 30, "the slot to go")


def test_a_view_follows_changes_of_postgresqls_types(postgres, sql):
    postgres.execute("""CREATE TYPE mood AS ENUM ('ok'); CREATE DOMAIN number AS int; CREATE TYPE pair AS (a int);
                        CREATE TABLE typed (mood mood, id number, code char(5), pair pair, day date,
                                            PRIMARY KEY (mood, id, code));
                        INSERT INTO typed VALUES ('ok', 1, 'ab', '(1)', '2026-03-14'), ('ok', -1, 'ab', '(2)', '2026-03-14')""")
    sql("""CREATE TABLE typed () WITH (database = 'shop');
           CREATE MATERIALIZED VIEW typed_rows AS SELECT mood, id, code, pair FROM typed WHERE day IS NOT NULL""")
    for change in ["ALTER TYPE mood RENAME VALUE 'ok' TO 'fine'", "ALTER TYPE pair ADD ATTRIBUTE b int",
                   "DELETE FROM typed WHERE id < 0; ALTER DOMAIN number ADD CHECK (VALUE > 0)"]:
        postgres.execute(change)
        follows(sql, "typed_rows", postgres.execute("SELECT mood::text, id::int, code::text, pair::text FROM typed").fetchall())
    postgres.execute("ALTER TABLE typed ALTER day TYPE timestamp")
    fails(sql, "typed_rows", "would cut off")
    sql("DROP TABLE typed CASCADE")


@pytest.fixture(scope="module")
def citext(postgres):
    """The name of the type, whose operators are outside the search path."""
    postgres.execute("CREATE SCHEMA extensions; CREATE EXTENSION citext SCHEMA extensions")
    return "extensions.citext"


@pytest.mark.parametrize("key", ["mail", "team, mail", "mail, team"])
def test_all_pages_of_a_key_of_an_extensions_type_are_read(postgres, sql, citext, key):
    postgres.execute(f"""DROP TABLE IF EXISTS members; CREATE TABLE members (team int, mail {citext}, PRIMARY KEY ({key}));
                         INSERT INTO members SELECT n / 4500, CASE n % 3 WHEN 0 THEN 'U' ELSE 'u' END || lpad(n::text, 6, '0')
                         FROM generate_series(1, 5000) n""")
    sql("CREATE TABLE members () WITH (database = 'shop'); CREATE MATERIALIZED VIEW heads AS SELECT count(*) FROM members")
    counted = sql("TABLE heads")
    sql("DROP TABLE members CASCADE")
    assert counted == [(5000,)]


def test_a_column_has_the_type_below_all_its_domains(postgres, sql):
    postgres.execute("""CREATE DOMAIN amount AS int; CREATE DOMAIN price AS amount; CREATE TYPE public.date AS ENUM ('first');
                        CREATE TABLE priced (p price PRIMARY KEY, d public.date);
                        INSERT INTO priced VALUES (9, 'first'), (10, 'first')""")
    sql("CREATE TABLE priced () WITH (database = 'shop')")
    assert sql("SELECT d, max(p) FROM priced GROUP BY d") == [("first", 10)]


def test_a_type_that_is_read_as_text_compares_as_in_its_source_or_not_at_all(postgres, sql, citext):
    postgres.execute(f"""CREATE TYPE size AS ENUM ('small', 'large');
                         CREATE TABLE shirts (id int PRIMARY KEY, size size, buyer {citext}, cost money, code char(3),
                                              name text COLLATE "en-x-icu", note text);
                         INSERT INTO shirts VALUES (1, 'small', 'Ada', 9, 'a', 'b', '9'),
                                                   (2, 'large', 'ada', 10, 'b', 'C', '10')""")
    sql("""CREATE TABLE shirts () WITH (database = 'shop'); CREATE VIEW named AS TABLE shirts;
           CREATE MATERIALIZED VIEW kept AS TABLE named; CREATE MATERIALIZED VIEW last_note AS SELECT max(note) FROM shirts""")
    for relation in "shirts", "named", "kept":
        for query in ["SELECT id FROM {} ORDER BY size", "SELECT max(cost) FROM {}", "SELECT DISTINCT buyer FROM {}",
                      "SELECT id FROM {} WHERE buyer LIKE 'a%'", "SELECT id FROM {} WHERE cost = '9'",
                      "SELECT id FROM {} ORDER BY lower(name)::text", "SELECT id FROM {} WHERE code = 'a '",
                      "SELECT rank() OVER (ORDER BY coalesce(size, 'small')) FROM {}",
                      "SELECT 1 FROM {0} a JOIN {0} b USING (buyer)", "SELECT buyer FROM {} UNION SELECT 'x'"]:
            with pytest.raises(psycopg.errors.FeatureNotSupported, match="in its source"):
                sql(query.format(relation))
        for query in ["SELECT id FROM {} ORDER BY size::text", "SELECT id FROM {} WHERE size = 'large'",
                      "SELECT count(DISTINCT cost), count(DISTINCT lower(buyer::text)) FROM {}",
                      'SELECT id FROM {} ORDER BY name COLLATE "C"', "SELECT id FROM {} WHERE code LIKE 'a%' AND code < 'b'",
                      "SELECT count(*) FROM {0} a FULL JOIN {0} b USING (cost) GROUP BY cost"]:
            assert sql(query.format(relation)) == postgres.execute(query.format("shirts")).fetchall(), query

    postgres.execute("ALTER TABLE shirts ALTER note TYPE int USING note::int")
    wait_until(lambda: "shirts.note has changed its type" in (sql.status("last_note", "problem")[0] or ""), 30, "a warning")
    assert sql.current("last_note") == [("9",)]
    sql("SELECT max(note) FROM shirts")
    assert any("has changed its type" in notice for notice in sql.notices)
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="in its source"):
        sql("CREATE MATERIALIZED VIEW refused AS SELECT min(note) FROM shirts")
    sql("DROP TABLE shirts CASCADE")


def test_arrays_come_from_postgresql_and_go_to_it_and_to_cql(postgres, tables, sql):
    postgres.execute("""CREATE TABLE tagged (id int PRIMARY KEY, tags text[]); CREATE TABLE retagged (LIKE tagged INCLUDING ALL);
                        INSERT INTO tagged VALUES (1, '{b,"a c"}')""")
    tables.execute("CREATE TABLE shop.retagged (id int PRIMARY KEY, tags list<text>, size int)")
    sql("""CREATE TABLE inferred () WITH (database = 'shop', table = 'tagged');
           CREATE TABLE tagged (id int, tags text[]) WITH (database = 'shop');
           CREATE MATERIALIZED VIEW retagged WITH (database = 'shop', key = 'id') AS SELECT id, tags || id::text tags FROM tagged;
           CREATE MATERIALIZED VIEW listed WITH (cql_table = 'shop.retagged', key = 'id') AS TABLE retagged""")
    assert sql("TABLE inferred") == [(1, '{b,"a c"}')]
    expected = [(1, ["b", "a c", "1"])]
    wait_until(lambda: postgres.execute("TABLE retagged").fetchall() == expected, 60, "the array in PostgreSQL")
    wait_until(lambda: list(map(tuple, tables.execute("SELECT id, tags FROM shop.retagged"))) == expected, 60, "the list in CQL")
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="does not take"):
        sql("CREATE MATERIALIZED VIEW sized WITH (cql_table = 'shop.retagged', key = 'id') AS SELECT id, tags size FROM retagged")
    sql("DROP TABLE inferred, tagged CASCADE")


def test_many_views_share_few_sessions(postgres, sql):
    for n in range(15):
        postgres.execute(f"CREATE TABLE from{n} (id int PRIMARY KEY); CREATE TABLE to{n} (id int PRIMARY KEY)")
        sql(f"""CREATE TABLE from{n} () WITH (database = 'shop');
                CREATE MATERIALIZED VIEW to{n} WITH (database = 'shop', key = 'id') AS TABLE from{n}""")
    postgres.execute("".join(f"INSERT INTO from{n} VALUES (1);" for n in range(15)))
    wait_until(lambda: all(postgres.execute(f"TABLE to{n}").fetchall() for n in range(15)), 60, "all rows")
    sessions = postgres.execute("SELECT count(*) FROM pg_stat_activity WHERE datname = 'shop' AND pid <> pg_backend_pid()")
    assert sessions.fetchone()[0] <= 3 * (2 + 8)
    sql("DROP TABLE {} CASCADE".format(", ".join(f"from{n}" for n in range(15))))


def test_a_table_without_a_primary_key_is_for_queries_only(postgres, sql):
    postgres.execute("CREATE TABLE heap AS SELECT n, repeat('x', 1000) AS pad FROM generate_series(1, 10000) n")
    with pytest.raises(psycopg.errors.UndefinedColumn):
        sql("CREATE TABLE heap (m int) WITH (database = 'shop')")
    with pytest.raises(psycopg.errors.UndefinedObject, match="does not exist"):
        sql("CREATE TABLE heap (n int) WITH (database = 'absent')")
    sql("CREATE TABLE heap (n bigint, pad text) WITH (database = 'shop')")
    assert sql("SELECT count(*), sum(length(pad)) FROM heap") == [(10000, 10_000_000)]
    assert len(sql("SELECT * FROM heap LIMIT 1")) == 1
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="needs a primary key"):
        sql("CREATE MATERIALIZED VIEW refused AS TABLE heap")


def test_a_view_writes_keys_messages_files_and_rows_of_a_database(cluster, postgres, sql):
    postgres.execute("CREATE TABLE totals (city text PRIMARY KEY, total bigint); CREATE TABLE journal (city text, amount int)")
    total = "SELECT city, sum(amount) AS total FROM sales GROUP BY 1"
    sql(f"""CREATE TABLE sales (city text, amount int);
            CREATE TABLE sold (city text, amount int) WITH (topic = 'sold');
            CREATE MATERIALIZED VIEW to_keys WITH (keys = 'total:', key = 'city') AS {total};
            CREATE MATERIALIZED VIEW to_table WITH (database = 'shop', table = 'totals', key = 'city') AS {total};
            CREATE MATERIALIZED VIEW to_queue WITH (queue = 'large') AS SELECT city FROM to_keys WHERE total > 10;
            CREATE MATERIALIZED VIEW to_files WITH (file = '/archive/sold') AS TABLE sold;
            CREATE MATERIALIZED VIEW journal WITH (database = 'shop') AS TABLE sold""")
    for change in ["INSERT INTO sales VALUES ('Oslo', 7), ('it''s', 20), (NULL, 1), ('Rome', 1)",
                   "INSERT INTO sales VALUES ('Oslo', 7)", "INSERT INTO sales VALUES ('Oslo', 1)",
                   "DELETE FROM sales WHERE city = 'it''s'"]:
        sql(change)
    for amount in 1, 1, 2:
        produce(cluster, "sold", [{"city": "Oslo", "amount": amount}])
    for view in "to_keys", "to_table", "to_queue", "to_files", "journal":
        sql(f"REFRESH MATERIALIZED VIEW {view}")
    assert hashes(keys.connect(cluster), "total:") == {"total:Oslo": {"city": "Oslo", "total": "15"},
                                                       "total:Rome": {"city": "Rome", "total": "1"}}
    assert "a row whose key has a null" in sql.status("to_keys", "problem")[0]
    assert postgres.execute("SELECT * FROM totals ORDER BY 1").fetchall() == [("Oslo", 15), ("Rome", 1)]
    assert postgres.execute("SELECT amount FROM journal ORDER BY 1").fetchall() == [(1,), (1,), (2,)]
    assert take_messages(cluster, "large") == [{"city": "it's"}, {"city": "Oslo"}]
    sql("CREATE TABLE archive (amount int) WITH (file = '/archive/sold', format = 'json')")
    assert sql("SELECT * FROM archive ORDER BY 1") == [(1,), (1,), (2,)]


def test_a_sink_gets_no_state_of_a_view_that_is_filled_or_compared(cluster, postgres, sql):
    postgres.execute("""CREATE TABLE bills (id int PRIMARY KEY); INSERT INTO bills SELECT generate_series(1, 5000);
                        CREATE TABLE payments (n int PRIMARY KEY, id int); INSERT INTO payments SELECT -id, id FROM bills""")
    sql("""CREATE TABLE bills () WITH (database = 'shop'); CREATE TABLE payments () WITH (database = 'shop');
           CREATE MATERIALIZED VIEW unpaid WITH (queue = 'unpaid') AS
             SELECT id FROM bills b WHERE NOT EXISTS (SELECT FROM payments p WHERE p.id = b.id);
           CREATE MATERIALIZED VIEW paid AS TABLE payments;
           CREATE MATERIALIZED VIEW paid_sum WITH (topic = 'paid_sum') AS SELECT sum(id) FROM paid""")
    assert take_messages(cluster, "unpaid") == []
    # A rewrite of the table is found only by a comparison, which takes several pages.
    postgres.execute("ALTER TABLE payments ALTER id TYPE int USING id + 5000 * (id % 1000 = 0)::int")
    sql("REFRESH MATERIALIZED VIEW unpaid; REFRESH MATERIALIZED VIEW paid_sum")
    assert take_messages(cluster, "unpaid") == [{"id": n} for n in range(1000, 5001, 1000)]
    before = sum(range(5001))
    sums = collections.Counter((row["sum"], row["_diff"]) for _, row in consume(cluster, "paid_sum"))
    assert sums == {(before, 1): 1, (before, -1): 1, (before + 25000, 1): 1}
    sql("DROP TABLE bills, payments CASCADE")


def test_a_sink_gets_no_mixture_of_the_rows_before_and_after_a_truncate(cluster, postgres, sql):
    postgres.execute("CREATE TABLE loads (n int PRIMARY KEY, load int); INSERT INTO loads VALUES (0, 0)")
    sql("""CREATE TABLE loads () WITH (database = 'shop');
           CREATE MATERIALIZED VIEW mixtures WITH (queue = 'mixtures') AS SELECT min(load), max(load), count(*) FROM loads""")
    for load in range(1, 5):
        postgres.execute(f"TRUNCATE loads; INSERT INTO loads SELECT {load} * 10000 + generate_series(1, 2000), {load}")
        wait_until(lambda: sql("TABLE mixtures") == [(load, load, 2000)], 30, "the new rows")
    sql("REFRESH MATERIALIZED VIEW mixtures")
    states = take_messages(cluster, "mixtures")
    assert states[-1]["max"] == 4 and all(state["min"] == state["max"] for state in states), states
    sql("DROP TABLE loads CASCADE")


def test_a_table_that_cuts_keys_keeps_its_rows_and_one_that_rounds_gets_a_warning(postgres, sql):
    postgres.execute("CREATE TABLE cut (k varchar(2) PRIMARY KEY, n float8)")
    sql("CREATE TABLE uncut (k text, n bigint); INSERT INTO uncut VALUES ('ab', 1), ('ab  ', 2)")
    sql("CREATE MATERIALIZED VIEW cut WITH (database = 'shop', key = 'k') AS TABLE uncut")
    notices = list(sql.notices)
    sql("DELETE FROM uncut WHERE n = 2; INSERT INTO uncut VALUES ('z', 3)")
    wait_until(lambda: postgres.execute("TABLE cut ORDER BY k").fetchall() == [("ab", 1), ("z", 3)], 20, "both rows")
    assert any("the values of n may be rounded" in notice for notice in notices)
    sql("DROP TABLE uncut CASCADE")


@pytest.mark.parametrize("source", ["plain", "topic", "keys", "file"])
def test_a_sink_gets_only_the_filled_state_of_each_kind_of_source(cluster, sql, tmp_path, source):
    name, count, pad = f"large_{source}", 6000, "x" * 500
    options = {"plain": "", "topic": f"WITH (topic = '{name}')", "keys": f"WITH (keys = '{name}:*')",
               "file": f"WITH (file = '/{name}.csv')"}
    if source == "file":
        (tmp_path / "rows").write_text("n,pad\n" + "".join(f"{n},{pad}\n" for n in range(count)))
        must(cluster, "fs", "put", tmp_path / "rows", f"/{name}.csv")
    sql(f"CREATE TABLE {name} (n int, pad text) {options[source]}")
    if source == "keys":
        keys.connect(cluster).eval(f"for n = 1, {count} do redis.call('hset', '{name}:' .. n, 'n', n) end", 0)
    if source in ("plain", "topic"):
        sql(f"INSERT INTO {name} SELECT n, '{pad}' FROM generate_series(1, {count}) n")
    sql(f"CREATE MATERIALIZED VIEW {name}_count WITH (queue = '{name}') AS SELECT count(*) FROM {name}")
    assert take_messages(cluster, name) == [{"count": count}]
    sql(f"DROP TABLE {name} CASCADE")


def test_a_view_waits_while_its_sink_refuses_rows(cluster, postgres, sql):
    postgres.execute("CREATE TABLE small (n int PRIMARY KEY CONSTRAINT below CHECK (n < 3))")
    queues.confirming(cluster).queue_declare("short", durable=True, arguments={"x-max-length": 2, "x-overflow": "reject-publish"})
    sql("""CREATE TABLE numbers (n int);
           CREATE MATERIALIZED VIEW small WITH (database = 'shop', key = 'n') AS TABLE numbers;
           CREATE MATERIALIZED VIEW short WITH (queue = 'short') AS TABLE numbers""")
    sql("INSERT INTO numbers VALUES (1), (2), (3)")
    for view, reason in ("small", "violates check constraint"), ("short", "is full"):
        wait_until(lambda: reason in (sql.status(view, "problem")[0] or ""), 30, reason)
    postgres.execute("ALTER TABLE small DROP CONSTRAINT below")
    taken = take_messages(cluster, "short")
    sql("REFRESH MATERIALIZED VIEW small; REFRESH MATERIALIZED VIEW short")
    assert taken + take_messages(cluster, "short") == [{"n": 1}, {"n": 2}, {"n": 3}]
    assert postgres.execute("SELECT count(*) FROM small").fetchone() == (3,)


@pytest.mark.parametrize("text, message", [
    ("WITH (keys = 'loop:', key = 'n') AS TABLE loop", "without an end"),
    ("WITH (keys = 'other:') AS TABLE loop", "names their prefix and columns"),
    ("WITH (database = 'shop', table = 'plain') AS TABLE loop", "names the columns"),
    ("WITH (database = 'shop', table = 'plain', key = 'n') AS TABLE loop", "no unique or exclusion constraint"),
    ("WITH (queue = 'q', topic = 't') AS TABLE loop", "unrecognized parameter")])
def test_a_sink_that_cannot_work_is_refused(postgres, sql, text, message):
    postgres.execute("CREATE TABLE IF NOT EXISTS plain (n int)")
    sql("CREATE TABLE IF NOT EXISTS loop (n int) WITH (keys = 'loo*')")
    with pytest.raises(psycopg.errors.InvalidParameterValue, match=message):
        sql("CREATE MATERIALIZED VIEW refused " + text)


def test_a_loop_is_refused_however_its_tables_are_named(postgres, sql):
    postgres.execute("""CREATE TABLE ring (n int PRIMARY KEY) PARTITION BY RANGE (n);
                        CREATE TABLE ring_part PARTITION OF ring DEFAULT; CREATE VIEW ring_view AS TABLE ring;
                        CREATE TABLE relay (n int PRIMARY KEY);
                        CREATE SCHEMA apart; CREATE TABLE apart.ring (n int PRIMARY KEY)""")
    sql("""CREATE TABLE ring () WITH (database = 'shop'); CREATE TABLE relay () WITH (database = 'shop');
           CREATE TABLE ring_keys (n int) WITH (keys = 'ring:*', keys_database = '03');
           CREATE MATERIALIZED VIEW onward WITH (database = 'shop', table = 'public.relay', key = 'n') AS TABLE ring;
           CREATE MATERIALIZED VIEW aside WITH (database = 'shop', table = 'apart.ring', key = 'n') AS TABLE ring""")
    loops = [(f"database = 'shop', table = '{table}'", source) for source in ("ring", "relay")
             for table in ("ring", "RING", 'shop."public".ring', "ring_part", "ring_view")]
    for sink, source in [*loops, ("keys = 'ring:', keys_database = 3", "ring_keys")]:
        with pytest.raises(psycopg.errors.InvalidParameterValue, match="without an end"):
            sql(f"CREATE MATERIALIZED VIEW refused WITH ({sink}, key = 'n') AS TABLE {source}")

    # A change of names closes a loop afterwards.
    postgres.execute("DROP TABLE apart.ring; CREATE VIEW apart.ring AS TABLE relay")
    sql("CREATE MATERIALIZED VIEW back WITH (database = 'shop', table = 'apart.ring', key = 'n') AS TABLE ring")
    postgres.execute("CREATE OR REPLACE VIEW apart.ring AS TABLE public.ring; INSERT INTO ring VALUES (1)")
    wait_until(lambda: "without an end" in (sql.status("back", "problem")[0] or ""), 30, "a warning")
    sql("DROP TABLE ring, relay, ring_keys CASCADE")


@pytest.mark.parametrize("columns", ["id, name", "name, id"])
def test_a_keyed_sink_keeps_the_row_that_is_left(cluster, sql, columns):
    name = "left_" + columns[:2]
    sql(f"""CREATE TABLE {name}_rows (id int, name text);
            CREATE MATERIALIZED VIEW {name} WITH (topic = '{name}', key = 'id') AS SELECT {columns} FROM {name}_rows""")
    for change, last in [("INSERT INTO {} VALUES (1, 'old')", "old"), ("INSERT INTO {} VALUES (1, 'new')", "new"),
                         ("DELETE FROM {} WHERE name = 'old'", "new"), ("DELETE FROM {}", None)]:
        sql(change.format(name + "_rows") + f"; COMMIT; REFRESH MATERIALIZED VIEW {name}")
        assert consume(cluster, name)[-1] == ({"id": 1}, last and {"id": 1, "name": last})


@pytest.mark.parametrize("ours, theirs, one, other", [
    ("numeric", "numeric", "1", "1.0"), ("text", "{citext}", "Ada", "ada"), ("float8", "float8", "0", "-0"),
    ("interval", "interval", "1 day", "24 hours"), ("jsonb", "jsonb", "[1]", "[1.0]"), ("text", "char(3)", "a", "a "),
    ("numeric", "numeric(5, 1)", "1.01", "1.02"), ("text", "int", "1", "01"), ("numeric[]", "numeric[]", "{1}", "{1.0}"),
    ("timestamp", "date", "2026-03-14 01:00", "2026-03-14 02:00")])
def test_keys_that_a_table_holds_equal_share_one_row(postgres, sql, citext, ours, theirs, one, other):
    postgres.execute(f"DROP TABLE IF EXISTS alike; CREATE TABLE alike (k {theirs.format(citext=citext)} PRIMARY KEY, n int)")
    sql("DROP TABLE IF EXISTS spelled CASCADE")
    sql(f"SET statement_timeout = '20 s'; CREATE TABLE spelled (k {ours}, n int)")
    sql(f"INSERT INTO spelled VALUES ('{one}', 1), ('{other}', 2)")
    sql("CREATE MATERIALIZED VIEW alike WITH (database = 'shop', key = 'k') AS TABLE spelled")
    for change, left in [("DELETE FROM spelled WHERE n = 1", [(2,)]), (f"UPDATE spelled SET k = '{one}', n = 3", [(3,)]),
                         (f"INSERT INTO spelled VALUES ('{other}', 4)", [(4,)]), ("DELETE FROM spelled WHERE n = 4", [(3,)]),
                         ("DELETE FROM spelled", [])]:
        sql(change + "; COMMIT; REFRESH MATERIALIZED VIEW alike")
        assert postgres.execute("SELECT n FROM alike").fetchall() == left, change


def test_keys_that_a_cql_table_holds_equal_share_one_row(tables, sql):
    tables.execute("CREATE TABLE shop.alike (at timestamp, price decimal, n int, PRIMARY KEY (at, price))")
    sql("""CREATE TABLE close (at timestamptz, price numeric, n int);
           CREATE MATERIALIZED VIEW close_copy WITH (cql_table = 'shop.alike', key = 'at, price') AS TABLE close""")
    for change in ["INSERT INTO close VALUES ('2026-03-14 00:00:00.0001', 1, 1), ('2026-03-14 00:00:00.0002', 1.0, 2)",
                   "DELETE FROM close WHERE n = 2"]:
        sql(change + "; COMMIT; REFRESH MATERIALIZED VIEW close_copy")
    assert sql("SELECT n FROM shop.alike") == [(1,)]


def test_a_view_warns_when_its_table_comes_to_hold_other_keys_equal(postgres, sql, citext):
    postgres.execute("CREATE TABLE logins (k text PRIMARY KEY CONSTRAINT filled CHECK (k <> 'ada'))")
    sql("CREATE TABLE typed_in (k text); CREATE MATERIALIZED VIEW logins WITH (database = 'shop', key = 'k') AS TABLE typed_in")
    sql("INSERT INTO typed_in VALUES ('Ada'), ('ada')")
    wait_until(lambda: sql.status("logins", "state") == ("waiting",), 30, "the table to refuse the rows")
    postgres.execute(f"ALTER TABLE logins DROP CONSTRAINT filled, ALTER k TYPE {citext}")
    wait_until(lambda: postgres.execute("SELECT count(*) FROM logins").fetchone() == (1,), 30, "one row for both keys")
    wait_until(lambda: sql.status("logins", "state") == ("running",), 30, "the view to go on")
    assert "holds other keys equal" in sql.status("logins", "problem")[0]


def test_a_hash_stays_while_another_row_has_its_name(cluster, sql):
    sql("""CREATE TABLE paths (a text, b text);
           CREATE MATERIALIZED VIEW joined WITH (keys = 'path:', key = 'a, b') AS TABLE paths""")
    for change in "INSERT INTO paths VALUES ('x:y', 'z'), ('x', 'y:z')", "DELETE FROM paths WHERE a = 'x'":
        sql(change + "; COMMIT; REFRESH MATERIALIZED VIEW joined")
    assert hashes(keys.connect(cluster), "path:") == {"path:x:y:z": {"a": "x:y", "b": "z"}}


def test_bytes_intervals_and_documents_reach_a_cql_sink(tables, sql):
    tables.execute("CREATE TABLE shop.odd (id blob PRIMARY KEY, span duration, document text, number int)")
    sql("CREATE TABLE odd (id bytea, span interval, document jsonb)")
    with pytest.raises(psycopg.errors.InvalidParameterValue, match="which the CQL type int does not take"):
        sql("CREATE MATERIALIZED VIEW refused WITH (cql_table = 'shop.odd', key = 'id') AS SELECT id, span AS number FROM odd")
    sql("CREATE MATERIALIZED VIEW odd_copy WITH (cql_table = 'shop.odd', key = 'id') AS TABLE odd")
    sql(r"""INSERT INTO odd VALUES ('\x00ff', '-1 day -2 hours', '{"a": [1]}'), ('\x01', '0', '"text"')""")
    sql("REFRESH MATERIALIZED VIEW odd_copy")
    assert sql("SELECT id, span, document FROM shop.odd ORDER BY 1") == [
        (b"\0\xff", -datetime.timedelta(days=1, hours=2), '{"a": [1]}'), (b"\1", datetime.timedelta(), "text")]
    sql(r"DELETE FROM odd WHERE id = '\x01'")
    sql("REFRESH MATERIALIZED VIEW odd_copy")
    assert sql("SELECT count(*) FROM shop.odd") == [(1,)]


def test_rows_of_other_services_need_the_readers_permissions(tmp_path):
    (tmp_path / "password").write_text("lovelace-1815")
    with Cluster(tmp_path / "data", 1, OTHER_PORT_OFFSET, authentication=True,
                 admin_password_file=tmp_path / "password") as locked:
        def as_admin(text):
            must(locked, "cql", "-e", text, "--user", "admin", "--password-file", tmp_path / "password")

        as_admin("""CREATE ROLE ada WITH PASSWORD = 'analytical' AND LOGIN = true; GRANT CREATE ON ALL RELATIONS TO ada;
                    GRANT SELECT ON ALL RELATIONS TO ada;
                    CREATE KEYSPACE hr WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};
                    CREATE TABLE hr.wages (id int PRIMARY KEY); INSERT INTO hr.wages (id) VALUES (1)""")
        login = {"user": "admin", "password": "lovelace-1815"}
        with (Sql(locked, **login) as admin, Sql(locked, user="ada", password="analytical") as ada,
              databases.connect(locked, dbname="postgres", **login) as postgres):
            postgres.execute("CREATE TABLE secrets (n int PRIMARY KEY)")
            queues.connect(locked, credentials=queues.pika.PlainCredentials(*login.values())).channel().queue_declare("mail")
            admin("""CREATE TABLE secrets () WITH (database = 'postgres'); CREATE TABLE tokens (n int) WITH (keys = 'token:*');
                     CREATE TABLE mail (n int) WITH (queue = 'mail')""")
            for source in "hr.wages", "secrets", "tokens", "mail":
                admin(f"TABLE {source}")
                for text in f"TABLE {source}", f"CREATE MATERIALIZED VIEW stolen AS TABLE {source}":
                    with pytest.raises(psycopg.Error, match="(?i)permission|may not|refused"):
                        ada(text)
            assert ada("TABLE asterism_queues") == []
            for sink in "keys = 'token:', key = 'n'", "queue = 'mail'", "database = 'postgres', table = 'secrets', key = 'n'":
                with pytest.raises(psycopg.Error, match="(?i)permission|may not|refused"):
                    ada(f"CREATE MATERIALIZED VIEW forged WITH ({sink}) AS SELECT 1 AS n")

            as_admin("GRANT SELECT ON TABLE hr.wages TO ada")
            ada("CREATE MATERIALIZED VIEW wages AS TABLE hr.wages")
            as_admin("REVOKE SELECT ON TABLE hr.wages FROM ada; INSERT INTO hr.wages (id) VALUES (2)")
            wait_until(lambda: "no SELECT permission" in (ada.status("wages", "problem")[0] or ""), 30, "the view to wait")
            assert ada("TABLE wages") == [(1,)]
            as_admin("GRANT SELECT ON TABLE hr.wages TO ada")
            follows(ada, "wages", [(1,), (2,)])
