"""Random queries have the same answers over Parquet files, Iceberg tables and plain tables, and in PostgreSQL.

A longer search: SQL_FIRST_SEED=100 SQL_SEEDS=50 pytest tests/streams/test_random_parquet.py"""

import collections
import contextlib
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

pytestmark = pytest.mark.long(seconds=300)

FIRST_SEED = int(os.environ.get("SQL_FIRST_SEED", 1))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SQL_SEEDS", 1)))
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
        if rows:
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
    return re.sub(r"\b(left|right|edges|joined|few|none)_\d+\b", rf"{kind}_\g<0>", text)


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


class Joins(Scans):
    """Joins on integers of any two types, so that one input's keys filter the scan of another."""

    def __init__(self, seed, tables):
        super().__init__(seed)
        self.tables = tables

    def side(self, may_fail):
        table, key = self.choose(self.tables), self.choose(INTEGERS)
        rows = f"{table} WHERE {self.condition(0)}"
        failing = [f"(SELECT part, h, i / h AS i, b, s FROM {table})", f"(SELECT * FROM {table} WHERE 7 / i <> 3)",
                   f"(SELECT part, h, i, b::int AS b, s FROM {table})",
                   f"(SELECT part, h, i, 7 / min(b) AS b, min(s) AS s FROM {table} GROUP BY 1, 2, 3)"]
        return self.choose([table] * 3 + [f"(SELECT * FROM {rows})"] * 4 + failing * may_fail + [
            f"(SELECT part, h, max(i) AS i, count(*) AS b, min(s) AS s FROM {rows} GROUP BY 1, 2 HAVING count(*) < 3)",
            f"(SELECT part, h, i, b, s FROM {table} ORDER BY {key}, 1, 2, 3, 4, 5 LIMIT 9)",
            f"(SELECT part, h, i, coalesce(b, 1) AS b, s FROM {rows} UNION ALL VALUES (1, 3::smallint, 100, NULL::bigint, 'a'))",
            "(SELECT * FROM (VALUES (0, 1::smallint, -7, 5000000000, 'A'), (3, NULL, 100, -3, '')) v (part, h, i, b, s))"])

    def match(self, new, earlier):
        def test(name):
            column = self.choose(INTEGERS + ["s"])
            return f"{name}.{column} " + self.choose([f"{self.choose(['=', '<', '<>'])} {self.value(column)}", "IS NULL"])

        old = self.choose(earlier)
        keys = [f"{new}.{self.choose(INTEGERS)} {self.choose(['='] * 7 + ['IS NOT DISTINCT FROM'])} {old}.{self.choose(INTEGERS)}"
                for _ in range(self.choose([1, 1, 1, 2]))]
        either = f"({test(new)} AND {test(old)} OR {test(self.choose([new, old]))} AND {test(self.choose(earlier))})"
        return " AND ".join(keys + self.choose([[], [], [either], [f"{new}.s <> {old}.s"]]))

    def query(self, may_fail=False):
        names, joined = ["a"], f"{self.side(may_fail)} a"
        for name in "bc"[:self.random.randint(0, 2)]:
            kind = self.choose(["", "", "", "LEFT", "RIGHT", "FULL"])
            joined += f" {kind} JOIN {self.side(may_fail)} {name} ON {self.match(name, names)}"
            names.append(name)
        conditions = []
        for _ in range(self.random.randint(len(names) == 1, 2)):
            rows, value = f"FROM {self.side(may_fail)} x", f"{self.choose(names)}.{self.choose(INTEGERS)}"
            exists = f"EXISTS (SELECT {rows} WHERE {self.match('x', names)})"
            conditions.append(self.choose([
                exists, exists, f"NOT {exists}", f"({exists} OR {value} = 1)",
                f"{value} {self.choose(['', '', 'NOT '])}IN (SELECT {self.choose(INTEGERS)} {rows})",
                f"{value} >= (SELECT {self.choose(['count(*)', 'min(x.i)'])} {rows} WHERE {self.match('x', names)})"]))
        outputs = ", ".join(f"{name}.{self.choose(INTEGERS)}" for name in names)
        return f"SELECT {outputs}, count(*) FROM {joined} WHERE {' AND '.join(conditions or ['true'])} GROUP BY {outputs}"


@pytest.mark.parametrize("seed", SEEDS)
def test_joins_whose_keys_filter_scans(sql, judge, seed):
    """Small plain tables are not filtered, so they show which errors a query has."""
    counts = {f"joined_{seed}": 40, f"few_{seed}": 6, f"none_{seed}": 0}
    joins, filtered, failed = Joins(seed, [f"joined_{seed}"] * 8 + [f"few_{seed}"] * 4 + [f"none_{seed}"]), 0, 0
    for table, count in counts.items():
        load(sql, judge, table, ", ".join(f"{name} {kind}" for name, (kind, _, _) in list(EDGES.items())[1:]),
             [joins.row(number) for number in range(count)])
    for number in range(150):
        may_fail = number % 3 == 0
        query = joins.query(may_fail)
        expected = answer(sql.connection, query)
        if not may_fail:
            with contextlib.suppress(psycopg.errors.FeatureNotSupported):  # a full join without an equality
                assert answer(judge, query) == expected, query
        for kind in "files", "columns":
            got = answer(sql.connection, over_files(query, kind))
            # Of several errors, any may come first.
            assert got == expected or (isinstance(got, str) and isinstance(expected, str) and may_fail), query
        failed += isinstance(expected, str)
        if not isinstance(expected, str):
            filtered += "has_key_bit" in str(sql(f"EXPLAIN ANALYZE {over_files(query, 'columns')}"))
    assert filtered > 25 and failed > 5


@pytest.mark.parametrize("seed", [0])
def test_dates_compared_with_timestamps(sql, judge, seed):
    """The cast of a very late date fails, also where a later condition would drop its row."""
    days = ["'2024-02-28'", "'2024-02-29'", "'2024-03-01'", "'infinity'", "'-infinity'", "NULL", "'1969-12-31'", "'280000-01-01'"]
    for table, dates in ("edges_100", days), ("edges_101", days + ["'5874897-12-31'"]):
        load(sql, judge, table, "d date", [[str(number % FILES), date] for number, date in enumerate(dates)])
        for sign in "=", "<>", "<", "<=", ">", ">=":
            for time in "2024-02-29", "2024-02-29 00:00:01", "1969-12-31", "1969-12-31 12:00", "infinity":
                query = f"SELECT part, count(*) FROM {table} WHERE d::timestamp {sign} '{time}' AND part + 0 > -1 GROUP BY 1"
                for text in query, query.replace("part + 0 > -1", "coalesce(d, d) < '2025-01-01'"):
                    expected = answer(sql.connection, text)
                    assert expected == "22008" if table == "edges_101" else expected == answer(judge, text), text
                    for kind in "files", "columns":
                        assert answer(sql.connection, over_files(text, kind)) == expected, text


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
