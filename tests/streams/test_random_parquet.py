"""Random queries have the same answers over Parquet files, Iceberg tables and plain tables, and in PostgreSQL.

A longer search: SQL_FIRST_SEED=100 SQL_SEEDS=50 pytest tests/streams/test_random_parquet.py"""

import collections
import os
import random
import re

import psycopg
import pytest

import tpch_workload as tpch
from postgresql import postgresql
from random_sql import COLUMNS, Generator, literal
from test_tpch import CHANGES
from views import Sql

FIRST_SEED = int(os.environ.get("SQL_FIRST_SEED", 1))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SQL_SEEDS", 3)))
ZONES = ["UTC", "Europe/Berlin", "America/St_Johns"]
FILES = 4

# By column: its type, its usual values, and its extreme ones. The first is also in the names of the folders.
EDGES = {
    "part": ("int", range(FILES), []),
    "h": ("smallint", [-2, 0, 1, 3], [-32768, 32767]),
    "i": ("int", [-7, -1, 0, 1, 2, 100], [-2 ** 31, 2 ** 31 - 1]),
    "b": ("bigint", [-3, 0, 1, 5_000_000_000], [-2 ** 63, 2 ** 63 - 1]),
    "m": ("numeric(9, 2)", ["-0.01", "0", "1.5", "100"], ["9999999.99", "-9999999.99"]),
    "n": ("numeric(18, 4)", ["-2.5", "0.0001", "1.5"], ["99999999999999.9999"]),
    "w": ("numeric(38, 10)", ["-1", "0.0000000001", "1.5"], ["9" * 28 + "." + "9" * 10, "-" + "9" * 28]),
    "r": ("real", ["-0.1", "0.1", "1.5"], ["NaN", "-Infinity", "3.4e38"]),
    "f": ("float8", ["-0.1", "0", "0.1", "1.5"], ["NaN", "Infinity", "5e-324"]),
    "s": ("text", ["", "a", "A", "a ", "é", "it's", "10%", "a\\b"], ["𝄞", "ÿ" * 200 + "a", "ÿ" * 200 + "b", "\uffff"]),
    "d": ("date", ["1969-12-31", "2024-02-29", "2024-03-31"], ["infinity", "-infinity", "0044-03-15 BC", "5874897-12-31"]),
    "t": ("timestamp", ["1969-12-31 23:59:59.999999", "2024-03-31 02:30"], ["infinity", "-infinity", "4000-01-01 BC"]),
    "z": ("timestamptz", ["2024-03-31 00:30+00", "2024-03-31 01:30+00", "2024-10-27 02:30"], ["infinity", "1880-01-01"]),
    "o": ("boolean", ["true", "false"], []),
}
PATTERNS = ["_", "a%", "%ÿ_", "%é%", "a_b", "%\\%"]
INTEGERS, DECIMALS = ["part", "h", "i", "b"], ["m", "n", "w"]


@pytest.fixture(scope="module")
def judge():
    with postgresql() as connection:
        yield connection


@pytest.fixture
def sql(cluster, judge, seed):
    with Sql(cluster, seed % 3) as connection:
        for each in judge, connection.connection:
            each.execute(f"SET TIME ZONE '{ZONES[seed % len(ZONES)]}'")
        yield connection


def load(sql, judge, table, definition, rows):
    """Makes the table in both, and as files_TABLE and columns_TABLE. Its first column divides the rows among the files."""
    for connection in judge, sql.connection:
        connection.execute(f"CREATE TABLE {table} (part int, {definition})")
        connection.execute(f"INSERT INTO {table} VALUES " + ", ".join(f"({', '.join(row)})" for row in rows))
    stored = ", ".join(column.name for column in judge.execute(f"TABLE {table}").description[1:])
    sql(f"CREATE TABLE columns_{table} (part int, {definition}) WITH (format = 'iceberg')")
    for part in range(FILES):
        sql(f"INSERT INTO columns_{table} SELECT * FROM {table} WHERE part = {part}")
        sql(f"COPY (SELECT {stored} FROM {table} WHERE part = {part}) TO '/{table}/part={part}/1.parquet'")
    sql(f"CREATE TABLE files_{table} (part int, {definition}) WITH (file = '/{table}', format = 'parquet')")


def answer(connection, text, has_defined_spelling=True):
    """The types of the columns, and the rows in any order, as texts if their spelling is defined. Or else an error's code."""
    try:
        cursor = connection.execute(text)
    except psycopg.DataError as error:
        return error.sqlstate
    result = cursor.pgresult
    if has_defined_spelling:
        rows = (tuple(result.get_value(row, column) for column in range(result.nfields)) for row in range(result.ntuples))
    else:
        rows = (tuple(tuple(value) if isinstance(value, list) else value for value in row) for row in cursor.fetchall())
    return [column.type_code for column in cursor.description], collections.Counter(rows)


def over_files(text, kind="files"):
    return re.sub(r"\b(left|right|edges)_\d+\b", rf"{kind}_\g<0>", text)


@pytest.mark.parametrize("seed", SEEDS)
def test_queries_of_every_shape(sql, judge, seed):
    tables = [f"left_{seed}", f"right_{seed}"]
    generator = Generator(seed, tables)
    definition = ", ".join(f"{name} {kind.replace('numeric', 'numeric(8, 3)')}" for name, kind in COLUMNS.items())
    for table in tables:
        load(sql, judge, table, definition,
             [[str(number % FILES), *(literal(value, COLUMNS[name]) for name, value in generator.row().items())]
              for number in range(14)])
    for _ in range(100):
        query = generator.query()
        try:
            expected = answer(judge, query.text, query.has_defined_spelling)
        except psycopg.errors.FeatureNotSupported:  # PostgreSQL has folded the equality of a full join away
            continue
        assert answer(sql.connection, query.text, query.has_defined_spelling) == expected, query.text
        for kind in "files", "columns":
            assert answer(sql.connection, over_files(query.text, kind), query.has_defined_spelling) == expected, query.text


class Scans:
    """Queries of one table, mostly of the forms that DuckDB computes. Their arithmetic may overflow."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.choose = self.random.choice

    def value(self, name, extremes=0.3):
        kind, usual, extreme = EDGES[name]
        value = self.choose(extreme if extreme and self.random.random() < extremes else usual)
        return "'" + str(value).replace("'", "''") + f"'::{kind}"

    def row(self, number):
        """Only the first file has no extremes, so that its statistics and the others' differ."""
        part = number % FILES
        return [str(part)] + ["NULL" if self.random.random() < 0.15 else self.value(name, 0.1 * part) for name in list(EDGES)[1:]]

    def number(self, depth):
        name = self.choose(INTEGERS + DECIMALS)
        if depth == 0 or self.random.random() < 0.4:
            return self.choose([name, name, name, self.value(name, 0.05)])
        return self.choose([f"({self.number(depth - 1)} {self.choose('+-*')} {self.number(depth - 1)})"] * 3 + [
            f"({self.choose(INTEGERS)} {self.choose('/%')} {self.choose([1, 2, 7, 70000])})",
            f"coalesce({name}, {self.value(name)})",
            f"CASE WHEN {self.condition(0)} THEN {name} ELSE {self.choose([0, self.value(name)])} END"])

    def condition(self, depth):
        if depth > 0 and self.random.random() < 0.5:
            left, right = self.condition(depth - 1), self.condition(depth - 1)
            return f"({self.choose(['', 'NOT '])}{left} {self.choose(['AND', 'OR'])} {right})"
        name, sign = self.choose(list(EDGES)), self.choose(["=", "<>", "<", "<=", ">", ">=", "IS DISTINCT FROM"])
        return "(" + self.choose([f"{name} {sign} {self.value(name)}"] * 5 + [
            f"{name} IS NULL", f"{name} {self.choose(['', 'NOT '])}IN ({self.value(name)}, {self.value(name)})",
            f"{self.choose(INTEGERS + DECIMALS)} {sign} {self.choose(INTEGERS + DECIMALS + ['1.5', '0.00000000001', '1e30'])}",
            f"m * n {sign} w + {self.choose(['1', 'b', 'w * w'])}", f"r {sign} {self.choose(['f', '0.1'])}",
            f"i % 3 {sign} -1", f"z {sign} '2024-03-31 02:30'", f"z::date {sign} '2024-03-31'",
            f"s {self.choose(['', 'NOT '])}LIKE '{self.choose(PATTERNS)}'"]) + ")"

    def aggregate(self):
        ordered = self.choose([name for name in EDGES if name != "o"])
        call = self.choose(["count(*)", f"count({self.choose(list(EDGES))})", f"min({ordered})", f"max({ordered})",
                            f"bool_{self.choose(['and', 'or'])}({self.condition(1)})", f"max({self.number(2)})::numeric(999, 50)",
                            f"sum({self.number(2)})", f"sum({self.number(1)})", f"avg({self.number(0)})"])
        # PostgreSQL computes no argument of a row that FILTER leaves out, so that must not overflow.
        has_filter = self.random.random() < 0.2 and not re.search(r" [-+*] |999, 50", call)
        return f"{call} FILTER (WHERE {self.condition(0)})" if has_filter else call

    def query(self, table):
        rest = f"FROM {table}" + self.choose(["", f" WHERE {self.condition(0)}", f" WHERE {self.condition(2)}"])
        keys = self.random.sample(list(EDGES) + ["i % 2", "h + i", "s > 'a'"], self.random.randint(0, 2))
        if self.random.random() < 0.25:
            first = f" ORDER BY {', '.join(reversed(EDGES))} LIMIT 5 OFFSET 2"
            return f"SELECT {', '.join(EDGES)} {rest}{self.choose(['', first])}"
        outputs = keys + [self.aggregate() for _ in range(self.random.randint(1, 2))]
        return f"SELECT {', '.join(outputs)} {rest}" + (f" GROUP BY {', '.join(keys)}" if keys else "")


@pytest.mark.parametrize("seed", SEEDS)
def test_scans_of_extreme_values(sql, judge, seed):
    scans, table, count = Scans(seed), f"edges_{seed}", 300
    load(sql, judge, table, ", ".join(f"{name} {kind}" for name, (kind, _, _) in list(EDGES.items())[1:]),
         [scans.row(number) for number in range(60)])
    done_by_duckdb = 0
    for _ in range(count):
        query = scans.query(table)
        expected = answer(judge, query)
        assert answer(sql.connection, query) == expected, query
        for kind in "files", "columns":
            assert answer(sql.connection, over_files(query, kind)) == expected, query
        if not isinstance(expected, str):
            done_by_duckdb += bool(re.search(r"aggregated=[1-9]", str(sql(f"EXPLAIN ANALYZE {over_files(query)}"))))
    assert done_by_duckdb > count / 4

    for _ in range(15):
        name, condition = scans.choose(list(EDGES)), f"{scans.condition(1)} AND {scans.condition(0)}"
        change = scans.choose([f"DELETE FROM {table}"] + [f"UPDATE {table} SET {name} = {scans.value(name)}"] * 4)
        for text in f"{change} WHERE {condition} RETURNING *", f"TABLE {table}", scans.query(table):
            assert answer(sql.connection, over_files(text, "columns")) == answer(judge, text), text


@pytest.mark.parametrize("seed", [0])
def test_tpch(sql, judge, seed):
    rows = tpch.Generator(scale=0.001).rows()
    for connection in sql.connection, judge:
        tpch.load(connection, rows)
    judge.execute("; ".join(tpch.INDEXES + ["ANALYZE"]))
    sql("CREATE SCHEMA columns")
    for table in rows:
        sql(f"CREATE TABLE columns.{table} WITH (format = 'iceberg') AS TABLE {table}")
        sql(f"COPY {table} TO '/tpch/{table}.parquet'")
        sql(f"DROP TABLE {table}")
        sql(f"CREATE TABLE {table} () WITH (file = '/tpch/{table}.parquet')")

    def compare_answers():
        for number, query in tpch.QUERIES.items():
            assert list(map(repr, sql(query))) == list(map(repr, judge.execute(query))), number
    compare_answers()
    sql("SET search_path = columns")
    compare_answers()
    for change in CHANGES.split(";"):
        assert sql.connection.execute(change).rowcount == judge.execute(change).rowcount
    compare_answers()
