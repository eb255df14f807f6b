"""Random statements and TPC-H's queries get the same answers from a database with shards and from a plain one."""

import collections
import os
import random

import psycopg
import pytest

import tpch_workload as tpch
from cluster import Cluster
from databases import connect, must

pytestmark = pytest.mark.long(seconds=30)

SEEDS = range(int(os.environ.get("ASTERISM_SHARD_SEEDS", 3)))
SCHEMA = """DROP SCHEMA public CASCADE; CREATE SCHEMA public;
    CREATE TABLE a (k int PRIMARY KEY, v int, s text); CREATE TABLE b (v int, k bigint, s text);
    CREATE TABLE r (k int PRIMARY KEY, v int, s text); CREATE TABLE l (k int, v int, s text)"""
DISTRIBUTION = "SELECT create_distributed_table('a', 'k'), create_distributed_table('b', 'k'), create_reference_table('r')"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("shard_answers") / "data", 1) as running:
        must(running, "db", "create", "shop", "--shards", "3")
        yield running


class Statements:
    """Few values, so that conditions often hold; and many comparisons of keys, on which the routing depends."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.names = 0
        self.key = 0

    def choose(self, *choices):
        chosen = self.random.choice(choices)
        return chosen() if callable(chosen) else chosen

    def number(self):
        return self.choose(self.key, self.key, self.key, lambda: self.random.randint(-3, 12))

    def column(self, names):
        return f"{self.random.choice(names)}.{self.choose('k', 'k', 'k', 'v')}"

    def condition(self, names, depth, outer=()):
        visible = [*names, *outer]
        simple = [lambda: f"{self.column(names)} = {self.number()}", lambda: f"{self.number()} = {self.column(names)}",
                  *[lambda: f"{self.column(names)} = {self.column(visible)}"] * 2,
                  lambda: f"{self.column(names)} IN ({self.number()}, {self.number()})",
                  lambda: f"{self.column(names)} {self.choose('<', '<>', 'IS NOT DISTINCT FROM')} {self.number()}",
                  lambda: f"{self.column(names)} {self.choose('IS NULL', 'NOT IN (1, 2)')}"]

        def inner():
            return self.condition(names, depth - 1, outer)

        nested = [lambda: f"{inner()} AND {inner()}"] * 5 + [
            lambda: f"({inner()} OR {inner()})", lambda: f"NOT ({inner()})",
            lambda: f"{self.choose('', 'NOT')} EXISTS ({self.select(depth - 1, visible)})",
            lambda: f"{self.column(names)} {self.choose('', 'NOT')} IN (SELECT k FROM ({self.select(depth - 1)}) q)"]
        return self.choose(*simple, *(nested if depth > 0 else []))

    def source(self, depth):
        """Its text, and the names of its tables."""
        if depth > 0 and self.random.random() < 0.45:
            (left, left_names), (right, right_names) = self.source(depth - 1), self.source(0)
            names = left_names + right_names
            kind = self.choose("", "", "LEFT", "LEFT", "RIGHT", "FULL")
            on = f"ON {self.column(left_names)} = {self.column(right_names)}"
            if len(names) == 2 and self.random.random() < 0.3:
                return f"{left} {kind} JOIN {right} USING (k)", names
            return f"{left} {kind} JOIN {right} {on}{self.choose('', lambda: ' AND ' + self.condition(names, 0))}", names
        self.names += 1
        name = f"t{self.names}"
        if depth > 0 and self.random.random() < 0.15:
            return f"({self.select(depth - 1)}) {name}", [name]
        return f"{self.choose('a', 'a', 'b', 'b', 'public.b', 'r', 'r', 'a', 'l')} {name}", [name]

    def select(self, depth, outer=()):
        """It has the columns k, v and s."""
        source, names = self.source(depth)
        where = self.choose("", *[lambda: "WHERE " + self.condition(names, depth, outer)] * 5)
        name = self.random.choice(names)
        return self.choose(
            *[f"SELECT {self.column(names)} AS k, {self.column(names)} AS v, {name}.s FROM {source} {where}"] * 3,
            f"SELECT {name}.k, count(*) AS v, max({name}.s) AS s FROM {source} {where} GROUP BY 1")

    def read(self):
        table = self.choose("a", "b")
        where = self.choose("", lambda: "WHERE " + self.condition([table], 0))
        return self.choose(
            *[lambda: self.select(2)] * 6, lambda: f"{self.select(1)} {self.choose('UNION', 'EXCEPT ALL')} {self.select(1)}",
            lambda: f"WITH a AS ({self.select(1)}) {self.select(1)}",
            lambda: f"SELECT k, rank() OVER (ORDER BY v) FROM ({self.select(1)}) q",
            f"SELECT count(*), count(v) AS n, sum(v), sum(k) + 1, min(s), max(v), avg(v) FROM {table} {where}",
            f"SELECT s, count(*), sum(v) FILTER (WHERE k > 2), count(DISTINCT v) FROM {table} {where} GROUP BY s",
            f"SELECT v, count(*) AS n, sum(k) FROM {table} {where} GROUP BY v HAVING count(*) > 1 ORDER BY n DESC, v",
            f"SELECT v, k, s FROM {table} {where} ORDER BY v DESC NULLS LAST, 2, s LIMIT 4 OFFSET {self.choose(0, 2)}",
            f"SELECT sum(v) FILTER (WHERE k > 2), -sum(k), min(s), count(*) FROM {table} {where} HAVING max(v) > 3",
            "SELECT a.*, count(b.v) FROM ONLY a LEFT JOIN b ON b.v = a.k GROUP BY a.k ORDER BY count(*), a.k LIMIT 4",
            f"SELECT k AS v, v AS k FROM {table} {where} ORDER BY v, k LIMIT 3")

    def row(self):
        return f"({self.choose(self.number, self.number, '2 + 3', 'NULL')}, {self.number()}, '{self.choose(*'xyz')}')"

    def write(self):
        table = self.choose("a", "a", "b", "b", "b", "r", "l")
        source, names = self.source(0)
        rows = ", ".join(self.row() for _ in range(self.choose(1, 1, 4)))
        return self.choose(
            *[f"INSERT INTO {table} (k, v, s) VALUES {rows} ON CONFLICT DO NOTHING"] * 4,
            f"INSERT INTO {table} (k, v, s) VALUES {self.row()}, {self.row()} RETURNING k, s",
            lambda: f"INSERT INTO b (k, v, s) SELECT k, v % 9, s FROM {table} WHERE k = {self.number()} AND v = 1",
            lambda: f"INSERT INTO b (k, v, s) SELECT k, v % 9, s FROM ({self.select(1)}) q ORDER BY 1, 2, 3 LIMIT 2",
            lambda: f"UPDATE {table} t SET v = (v + 1) % 9 WHERE {self.condition(['t'], 1)} RETURNING k, v",
            lambda: f"DELETE FROM {table} t USING {source} WHERE t.v = 3 AND {self.condition(['t', *names], 1)}")

    def next(self):
        self.key = self.random.randint(-3, 12)
        writes = self.random.random() < 0.3
        return writes, self.write() if writes else self.read()


def answer(connection, text):
    try:
        cursor = connection.execute(text)
    except psycopg.DatabaseError as error:
        return "refused" if error.sqlstate == "0A000" and "with shards" in str(error) else "error"
    rows = cursor.fetchall() if cursor.description else []
    columns = [(each.name, each.type_code) for each in cursor.description or []]
    return cursor.statusmessage, columns, rows if " ORDER BY " in text and " OVER " not in text else collections.Counter(rows)


@pytest.mark.parametrize("seed", SEEDS)
def test_answers_are_equal_or_refused(cluster, seed):
    statements, outcomes = Statements(seed), collections.Counter()
    with connect(cluster) as sharded, connect(cluster, dbname="plain") as plain:
        for connection in (sharded, plain):
            connection.execute(SCHEMA)
        sharded.execute(DISTRIBUTION)
        for _ in range(700):
            writes, text = statements.next()
            got = answer(sharded, text)
            outcomes["write" if writes else "read", got if isinstance(got, str) else "equal"] += 1
            assert writes or got != "refused", text
            assert got == "refused" or got == answer(plain, text), text
        for table in "abrl":
            assert answer(sharded, f"TABLE {table}") == answer(plain, f"TABLE {table}")
    print(dict(outcomes))
    assert outcomes["read", "equal"] > 400 and outcomes["write", "equal"] > 120


def test_the_queries_of_tpch(cluster):
    keys = {"orders": "o_orderkey", "lineitem": "l_orderkey", "part": "p_partkey", "partsupp": "ps_partkey",
            "customer": "c_custkey"}
    rows = tpch.Generator(scale=0.001).rows()
    with connect(cluster) as sharded, connect(cluster, dbname="plain") as plain:
        for connection in (sharded, plain):
            connection.execute("DROP SCHEMA public CASCADE; CREATE SCHEMA public")
            tpch.load(connection, rows)
            connection.execute("; ".join(tpch.INDEXES))
        for table, key in keys.items():
            sharded.execute("SELECT create_distributed_table(%s, %s)", [table, key])
        sharded.execute("SELECT create_reference_table('nation'), create_reference_table('region'); ANALYZE")
        for number, query in tpch.QUERIES.items():
            # repr() tells 1.0 from 1.00.
            assert repr(sharded.execute(query).fetchall()) == repr(plain.execute(query).fetchall()), number
