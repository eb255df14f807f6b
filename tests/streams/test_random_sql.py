"""Random queries, as materialized views and as plain SELECTs, equal PostgreSQL's answers after each wave of random changes.

A longer search: SQL_FIRST_SEED=100 SQL_SEEDS=500 pytest tests/streams/test_random_sql.py"""

import collections
import dataclasses
import os

import psycopg
import pytest

from emergency import must
from postgresql import postgresql
from random_sql import COLUMNS, Generator
from views import Sql, encoded, producer

FIRST_SEED = int(os.environ.get("SQL_FIRST_SEED", 1))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SQL_SEEDS", 3)))
WAVES, FIRST_VIEWS, VIEWS_PER_WAVE = 6, 25, 5
# After this wave one table is empty.
EMPTYING_WAVE = 3
DEFINITION = ", ".join(f"{name} {kind}" for name, kind in COLUMNS.items())
PLAIN_TABLES = ["keyed", "bag", "copied"]
ZONES = ["UTC", "Europe/Berlin", "America/St_Johns"]
TABLES = PLAIN_TABLES + ["appended", "upserted"]


@pytest.fixture(scope="module")
def judge():
    with postgresql() as connection:
        yield connection


def answer(connection, text, has_defined_spelling):
    """The names and type oids of the columns, and the rows in any order. repr() tells 1.0 from 1.00, and 0 from -0."""
    cursor = connection.execute(text)
    rows = [tuple(tuple(value) if isinstance(value, list) else value for value in row) for row in cursor.fetchall()]
    return ([(column.name, column.type_code) for column in cursor.description],
            collections.Counter(map(repr, rows) if has_defined_spelling else rows))


class Trial:
    """The same tables and views in Asterism and in PostgreSQL, where topics are tables and views are not materialized."""

    def __init__(self, cluster, sql, judge, seed):
        self.cluster, self.sql, self.judge = cluster, sql, judge
        self.generator = Generator(seed, TABLES)
        self.random = self.generator.random
        self.topics = {table: f"{table}-{seed}" for table in ("appended", "upserted")}
        self.producer = producer(cluster)
        self.queries = {}  # by the name of the view
        self.answers = collections.defaultdict(list)  # the rows of each view after each wave
        self.history = []
        self.zone = ZONES[seed % len(ZONES)]

    def __enter__(self):
        self.both(f"SET TIME ZONE '{self.zone}'")
        self.both(f"CREATE TABLE keyed (id int PRIMARY KEY, {DEFINITION})")
        self.both(f"CREATE TABLE bag ({DEFINITION})")
        self.both(f"CREATE TABLE copied ({DEFINITION})")
        for table, topic in self.topics.items():
            must(self.cluster, "topic", "create", topic, "--partitions", 2)
            self.judge.execute(f"CREATE TABLE {table} (id int, {DEFINITION})")
            self.sql(f"CREATE TABLE {table} (id int, {DEFINITION}) WITH (topic = '{topic}', upsert = {table == 'upserted'})")
        return self

    def __exit__(self, failure, *_):
        if failure:
            print(*self.history, sep=";\n")
        for connection in self.judge, self.sql.connection:
            connection.rollback()
            connection.execute(f"DROP TABLE {', '.join(TABLES)} CASCADE")
            connection.execute("RESET TIME ZONE")
        for topic in self.topics.values():
            must(self.cluster, "topic", "delete", topic)

    def both(self, text):
        self.history.append(text)
        expected = self.judge.execute(text).statusmessage
        assert self.sql.connection.execute(text).statusmessage == expected, text

    def create_view(self):
        name, query = f"v{len(self.queries)}", self.generator.query()
        try:
            self.judge.execute(f"EXPLAIN {query.text}")
        except psycopg.errors.FeatureNotSupported:  # PostgreSQL has folded the equality of a full join away
            return self.create_view()
        self.history.append(f"CREATE MATERIALIZED VIEW {name} AS {query.text}")
        self.judge.execute(f"CREATE VIEW {name} AS {query.text}")
        self.sql(self.history[-1])
        self.queries[name] = query
        self.generator.views.append(dataclasses.replace(query, text=name))

    def write(self):
        table = self.random.choice(PLAIN_TABLES)
        insert = self.generator.upsert if table == "keyed" else self.generator.insert
        self.both(self.random.choice([insert, insert, self.generator.update, self.generator.delete])(table))

    def transaction(self):
        self.both("BEGIN")
        for _ in range(self.random.randint(2, 4)):
            self.write()
        self.both("COMMIT" if self.generator.chance(0.7) else "ROLLBACK")

    def copy(self):
        rows = [list(self.generator.row().values()) for _ in range(self.random.randint(2, 6))]
        self.history.append(f"-- COPY copied: {rows}")
        for connection in self.judge, self.sql.connection:
            with connection.cursor().copy("COPY copied FROM STDIN") as copy:
                for row in rows:
                    copy.write_row(row)

    def send_record(self, table):
        key = self.random.randrange(20)
        is_tombstone = table == "upserted" and self.generator.chance(0.25)
        row = None if is_tombstone else {"id": key} | self.generator.row()
        self.history.append(f"-- record of {table} with the key {key}: {row}")
        if table == "upserted":
            self.judge.execute("DELETE FROM upserted WHERE id = %s", [key])
        if row:
            self.judge.execute(f"INSERT INTO {table} VALUES ({', '.join(['%s'] * len(row))})", list(row.values()))
            if self.generator.chance(0.5):  # a missing member is null
                row = {name: value for name, value in row.items() if value is not None}
        self.producer.produce(self.topics[table], encoded(row), str(key))

    def change(self, wave):
        for table in ["appended"] * 4 + ["upserted"] * 10:
            self.send_record(table)
        self.both(self.generator.upsert("keyed"))
        self.both(self.generator.insert("bag"))
        self.copy()
        for _ in range(6):
            self.random.choice([self.write, self.write, self.transaction])()
        if wave == EMPTYING_WAVE:
            self.both(self.random.choice(["TRUNCATE ", "DELETE FROM "]) + self.random.choice(PLAIN_TABLES))
        assert self.producer.flush(60) == 0

    def compare(self, query, *texts):
        """Each of `texts` in Asterism answers as `query` does in PostgreSQL. Returns the rows."""
        columns, rows = answer(self.judge, query.text, query.has_defined_spelling)
        for text in texts:
            self.history.append(text)
            self.sql.notices.clear()
            our_columns, our_rows = answer(self.sql.connection, text, query.has_defined_spelling)
            assert our_columns == columns, text
            missing, surplus = rows - our_rows, our_rows - rows
            assert not missing and not surplus, f"{text}\nquery: {query.text}\nmissing: {missing}\nsurplus: {surplus}"
            assert not self.sql.notices, f"{text}\nquery: {query.text}"  # a notice tells of rows that failed
            self.history.pop()
        return rows

    def compare_all(self):
        for table in self.generator.tables:
            self.compare(dataclasses.replace(table, text=f"TABLE {table.text}"), f"TABLE {table.text}")
        for name, query in self.queries.items():
            self.sql(f"REFRESH MATERIALIZED VIEW {name}")
            self.answers[name].append(self.compare(query, f"TABLE {name}", query.text))
        for _ in range(5):
            query = self.generator.unnamed_query()
            self.compare(query, query.text)
        # A held snapshot counts every table as large, so its scans are divided, and filtered by the keys of joins.
        self.sql("BEGIN ISOLATION LEVEL REPEATABLE READ")
        for query in self.queries.values():
            self.compare(query, query.text)
        self.sql("COMMIT")


@pytest.mark.parametrize("seed", SEEDS)
def test_views_and_queries_answer_as_postgresql_does(cluster, judge, seed):
    with Sql(cluster, seed % len(cluster.nodes)) as sql, Trial(cluster, sql, judge, seed) as trial:
        for _ in range(FIRST_VIEWS):
            trial.create_view()
        trial.compare_all()
        for wave in range(WAVES):
            trial.change(wave)
            for _ in range(VIEWS_PER_WAVE):
                trial.create_view()
            trial.compare_all()

        views = list(trial.answers.values())
        with_rows = sum(bool(answers[-1]) for answers in views)
        with_retractions = sum(any(before - after for before, after in zip(answers, answers[1:])) for answers in views)
        assert with_rows >= 0.45 * len(views) and with_retractions >= 0.25 * len(views), "the comparisons prove too little"


def assert_same_rows_in_order(cluster, judge, definitions, queries):
    with Sql(cluster) as sql:
        sql(definitions)
        judge.execute(definitions)
        for query in queries:
            assert sql(query) == judge.execute(query).fetchall(), query


def test_the_order_of_a_subquery_lasts_as_in_postgresql(cluster, judge):
    assert_same_rows_in_order(cluster, judge, """
        CREATE TABLE scores (id int, team int, points int);
        INSERT INTO scores SELECT n, n / 4, n * 7 - n * 7 / 11 * 11 FROM generate_series(1, 10) n;
        CREATE VIEW ranking AS SELECT id FROM scores ORDER BY points DESC""", [
        "WITH s AS (SELECT * FROM scores ORDER BY points DESC) SELECT * FROM s LIMIT 3",
        "SELECT id + 1 FROM (SELECT * FROM (SELECT id FROM scores ORDER BY -points) a WHERE id > 2) b OFFSET 2",
        "SELECT id, row_number() OVER () FROM (SELECT id FROM scores ORDER BY points LIMIT 8) s",
        "SELECT DISTINCT ON (team) id FROM (SELECT * FROM scores ORDER BY team, points DESC) s",
        "SELECT (SELECT id FROM ranking WHERE id < o.id LIMIT 1) FROM scores o ORDER BY o.id",
        "SELECT * FROM ranking LIMIT 3", "SELECT * FROM ranking ORDER BY id LIMIT 3",
        "SELECT * FROM ranking JOIN scores USING (id) ORDER BY 1", "TABLE ranking UNION SELECT 0 ORDER BY 1"])


def test_jsonb_compares_as_in_postgresql(cluster, judge):
    prices = ['9', '50', '50.0', '100', '-3.5', '"60"', '"6"', '"é"', 'null', 'true', 'false', '[]', '[[]]', '[2]', '[10]',
              '[1, 1]', '[null]', '{}', '{"b": 1}', '{"aa": 1}', '{"aa": 1, "c": 1}', '{"b": 1, "d": 1}', '{"b": 0.5}']
    rows = ", ".join(f"""({number}, '{{"price": {price}}}')""" for number, price in enumerate(prices))
    assert_same_rows_in_order(cluster, judge, f"""
        CREATE TABLE offers (id int, payload jsonb); INSERT INTO offers VALUES {rows}, (99, '{{}}');
        CREATE MATERIALIZED VIEW dear AS SELECT id FROM offers WHERE payload->'price' > '50'""", [
        "SELECT id FROM offers WHERE payload->'price' > '50' ORDER BY id", "TABLE dear ORDER BY id",
        "SELECT id FROM offers ORDER BY payload->'price' DESC, id",
        "SELECT payload->'price' FROM offers WHERE id <> 2 UNION SELECT '7' ORDER BY 1",
        "SELECT DISTINCT payload FROM offers WHERE id <> 2 ORDER BY 1 LIMIT 9",
        "SELECT id, row_number() OVER (ORDER BY payload, id) FROM offers ORDER BY id",
        "SELECT a.id, b.id FROM offers a JOIN offers b USING (payload) ORDER BY 1, 2",
        """SELECT p BETWEEN '9' AND '50', p IN ('50', '9.0'), p IS DISTINCT FROM '50', nullif(p, '50'), greatest(p, '20', NULL),
                  least(p, '20') FROM (SELECT id, payload->'price' AS p FROM offers) s ORDER BY id"""])
