"""The first files of sqllogictest's random queries, as queries of plain tables and of Iceberg tables, and as materialized views.

ASTERISM_SQLLOGICTEST names sqllogictest's folder `test`. With ASTERISM_SQLLOGICTEST_SAMPLE=N, only N queries of each file run."""

import dataclasses
import hashlib
import os
import pathlib
import random

import psycopg
import pytest

from cluster import Cluster
from views import Sql

pytestmark = pytest.mark.extra(seconds=900, prints=True)

FILES = ["select", "aggregates", "groupby", "expr"]
VIEWS_PER_BATCH = 300
FAILURES_SHOWN = 20
# By file and line: the values that PostgreSQL gives, where the file expects others.
KNOWN_DIFFERENCES = {
    # NULLIF(53, … AVG(…)) is a numeric, so the division after it keeps its fraction: the result is 58.2…, not 0.
    ("expr", 46600): ["58"],
}


@dataclasses.dataclass
class Query:
    line: int
    text: str
    column_count: int
    expected: list  # the values of the sorted rows, or a line with their number and their hash


@dataclasses.dataclass
class Script:
    tables: list  # names
    definitions: list
    inserts: list
    queries: list


def records(path):
    """The records that apply to PostgreSQL, each as the number of its first line and its lines."""
    number = 1
    for block in path.read_text().split("\n\n"):
        lines = [line for line in block.splitlines() if line and not line.startswith("#")]
        conditions = [line.split()[:2] for line in lines if line.startswith(("skipif ", "onlyif "))]
        if lines and all((word == "onlyif") == (system == "postgresql") for word, system in conditions):
            yield number, lines[len(conditions):]
        number += block.count("\n") + 2


def read_script(name):
    """These files create and fill their tables first, and then only have queries for sorted rows of integers."""
    if "ASTERISM_SQLLOGICTEST" not in os.environ:
        pytest.skip("ASTERISM_SQLLOGICTEST is not set")
    script = Script([], [], [], [])
    for number, (head, *body) in records(pathlib.Path(os.environ["ASTERISM_SQLLOGICTEST"], "random", name, "slt_good_0.test")):
        if head.startswith("query "):
            _, types, order, *_ = head.split()
            assert set(types) == {"I"} and order == "rowsort", head
            end = body.index("----")
            script.queries.append(Query(number, " ".join(body[:end]), len(types),
                                        KNOWN_DIFFERENCES.get((name, number), body[end + 1:])))
        elif head == "statement ok" and body[0].startswith("CREATE TABLE "):
            script.tables.append(body[0].split()[2].partition("(")[0])
            script.definitions.append(" ".join(body))
        elif head == "statement ok":
            assert body[0].startswith("INSERT ") and not script.queries, body
            script.inserts.append(" ".join(body))
        else:
            assert head.startswith("hash-threshold "), head
    if sample := os.environ.get("ASTERISM_SQLLOGICTEST_SAMPLE"):
        script.queries = random.Random(0).sample(script.queries, min(int(sample), len(script.queries)))
    return script


def values_of(sql, text):
    """As sqllogictest writes them, without fractions. An error, or a notice of rows that failed, is the last value."""
    try:
        rows = sorted(["NULL" if value is None else str(int(value)) for value in row] for row in sql(text))
    except psycopg.Error as error:
        assert not sql.connection.closed, f"{text}: {error}"
        return [f"error {error.sqlstate}: {error}"]
    return [value for row in rows for value in row] + sql.notices


def matches(values, expected):
    digest = hashlib.md5("".join(value + "\n" for value in values).encode()).hexdigest()
    return expected in (values, [f"{len(values)} values hashing to {digest}"])


class Failures:
    """The first failure of each query."""

    def __init__(self):
        self.by_line = {}

    def add(self, query, what):
        self.by_line.setdefault(query.line, f"line {query.line}: {query.text}\n  {what}")

    def check(self, query, when, values, expected):
        if not matches(values, expected):
            self.add(query, f"{when}: {values[:12]}, expected {expected[:12]}")

    def report(self, title, count):
        print(f"\n{title}: {count - len(self.by_line):,} of {count:,} pass")
        if self.by_line:
            pytest.fail("\n".join(list(self.by_line.values())[:FAILURES_SHOWN]), pytrace=False)


@pytest.fixture(params=FILES)
def name(request):
    return request.param


@pytest.fixture
def script(name):
    return read_script(name)


@pytest.fixture
def sql(script, tmp_path):
    """A connection to a node with the script's tables, which are empty."""
    with Cluster(tmp_path / "data", 1) as cluster, Sql(cluster, prepare_threshold=None) as connection:
        for definition in script.definitions:
            connection(definition)
        yield connection


def test_queries(name, script, sql):
    failures = Failures()
    sql(";".join(script.inserts))
    for query in script.queries:
        failures.check(query, "answer", values_of(sql, query.text), query.expected)
    failures.report(f"{name}, as queries", len(script.queries))


def test_queries_of_columns(name, script, sql):
    failures = Failures()
    sql(f"DROP TABLE {', '.join(script.tables)}")
    for statement in *(f"{definition} WITH (format = 'iceberg')" for definition in script.definitions), *script.inserts:
        sql(statement)
    for query in script.queries:
        failures.check(query, "answer", values_of(sql, query.text), query.expected)
    failures.report(f"{name}, over tables of columns", len(script.queries))


def check_views(sql, script, queries, failures):
    """Creates the views on empty tables, which it then fills row by row, empties, and fills at once."""
    views = {}
    for query in queries:
        columns = ", ".join(f"c{number}" for number in range(query.column_count))  # the query's own names may repeat
        try:
            sql(f"CREATE MATERIALIZED VIEW v{query.line} ({columns}) AS {query.text}")
            views[f"v{query.line}"] = query
        except psycopg.Error as error:
            assert not sql.connection.closed, f"{query.text}: {error}"
            failures.add(query, f"CREATE: error {error.sqlstate}: {error}")
    at_first = {view: values_of(sql, f"TABLE {view}") for view in views}
    when_filled = {view: query.expected for view, query in views.items()}
    empty = "; ".join(f"DELETE FROM {table}" for table in script.tables)
    stages = [("filled", script.inserts, when_filled), ("emptied", [empty], at_first),
              ("filled again", [";".join(script.inserts)], when_filled)]
    for when, statements, expected in stages:
        for statement in statements:
            sql(statement)
        for view, query in views.items():
            failures.check(query, when, values_of(sql, f"TABLE {view}"), expected[view])
    if views:
        sql(f"DROP MATERIALIZED VIEW {', '.join(views)}")
    sql(empty)


def test_views(name, script, sql):
    failures = Failures()
    for first in range(0, len(script.queries), VIEWS_PER_BATCH):
        check_views(sql, script, script.queries[first:first + VIEWS_PER_BATCH], failures)
    failures.report(f"{name}, as views", len(script.queries))
