"""Random tables of PostgreSQL pass through views into PostgreSQL. Copies, filters and orders equal PostgreSQL's, or are refused.

Each seed has every type of pg_type as a column and as an array, and as a key where PostgreSQL allows that.
A longer search: SQL_FIRST_SEED=100 SQL_SEEDS=20 SQL_ROUNDS=6 pytest tests/streams/test_random_tables.py"""

import contextlib
import dataclasses
import itertools
import os
import random

import psycopg
import pytest

import databases
from cluster import Cluster, wait_until
from postgresql_values import BUILT_IN, DEFINITIONS, OTHERS, array_of, value_of
from views import Sql

pytestmark = pytest.mark.needs("databases")
FIRST_SEED = int(os.environ.get("SQL_FIRST_SEED", 1))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("SQL_SEEDS", 1)))
ROUNDS = int(os.environ.get("SQL_ROUNDS", 2))
ROWS, KEY_COLUMNS_MAX, TABLES_AT_ONCE = 12, 4, 6

# No statement about these may be refused, nor about their domains. Their arrays can be declared as such.
COMPARED = {"bool", "int2", "int4", "int8", "float4", "float8", "numeric", "text", "varchar", "bytea", "uuid", "date",
            "timestamp", "timestamptz", "interval", "jsonb"}
# These serve as a sink's key too. Any type is copied.
KEYS = COMPARED | {"mood", "money", "inet", "time", "extensions.citext", "char(20)", "numeric(6, 2)", 'text COLLATE "en-x-icu"'}


def quoted(text):
    return "NULL" if text is None else "'" + text.replace("'", "''") + "'"


@dataclasses.dataclass(eq=False)
class Column:
    kind: str  # a key of BUILT_IN or OTHERS
    is_array: bool = False
    is_declared_array: bool = False
    domain: str = ""
    name: str = ""

    def base_type(self):
        spelled, collate, collation = (f'pg_catalog."{self.kind}"' if self.kind in BUILT_IN else self.kind).partition(" COLLATE")
        return spelled + "[]" * self.is_array + collate + collation

    def type(self):
        return self.domain or self.base_type()

    def literal(self, choose):
        return quoted(array_of(choose, self.kind, self.is_declared_array) if self.is_array else value_of(choose, self.kind))

    def is_trimmed(self):
        """Only a cast lets it be copied, without the blanks at its end."""
        return self.kind == "bpchar" and not self.is_array

    def text(self):
        return f"{self.name}::text" if self.is_trimmed() else f"concat({self.name})"

    def is_common(self, kinds):
        return self.kind in kinds and (not self.is_array or self.is_declared_array)


class Table:
    """A source with its copy. The column n numbers the rows, so that answers about any type compare as integers."""

    def __init__(self, postgres, sql, choose, name, key, others):
        self.postgres, self.sql, self.choose, self.name, self.key, self.columns = postgres, sql, choose, name, key, key + others
        self.numbers, self.views = itertools.count(), {}
        for place, column in enumerate(self.columns):
            odd_names = [] if column in key else [f'"C{place}"', f'"{place} [x]: \'é\'"']
            column.name = choose.choice([f"c{place}", *odd_names])
            if choose.random() < 0.3:
                column.domain = f"{name}_{place}"
                postgres.execute(f"CREATE DOMAIN {column.domain}_base AS {column.base_type()};"
                                 f"CREATE DOMAIN {column.domain} AS {column.domain}_base")
        self.key_names = ", ".join(column.name for column in key)
        columns = ", ".join(f"{column.name} {column.type()}" for column in self.columns)
        postgres.execute(f"CREATE TABLE {name} (n int NOT NULL, {columns}, PRIMARY KEY ({self.key_names}));"
                         f"CREATE TABLE {name}_copy (LIKE {name} INCLUDING ALL)")
        self.insert(ROWS)

    def __repr__(self):
        return f"{self.name} ({', '.join(f'{each.name} {each.base_type()}' for each in self.columns)}) key ({self.key_names})"

    def values(self, columns):
        return ", ".join("NULL" if column not in self.key and self.choose.random() < 0.15 else column.literal(self.choose)
                         for column in columns)

    def insert(self, count):
        rows = ", ".join(f"({next(self.numbers)}, {self.values(self.columns)})" for _ in range(count))
        names = ", ".join(column.name for column in self.columns)
        self.postgres.execute(f"INSERT INTO {self.name} (n, {names}) VALUES {rows} ON CONFLICT DO NOTHING")

    def declare(self):
        """With the types that () yields, but for arrays that are declared as such, and json, which text keeps unchanged."""
        self.sql(f"CREATE TABLE {self.name} () WITH (database = 'shop')")
        found = self.sql("SELECT data_type FROM information_schema.columns WHERE table_name = %s ORDER BY ordinal_position",
                         self.name)
        types = [f"{column.kind}[]" if column.is_declared_array else "text" if column.kind == "json" else inferred
                 for column, (inferred,) in zip(self.columns, found[1:])]
        if self.has("json") or self.has("bpchar"):
            assert not self.create_copy(self.key_names, "*"), self
        self.sql(f"DROP TABLE {self.name}")
        columns = ", ".join(f"{column.name} {kind}" for column, kind in zip(self.columns, types))
        self.sql(f"CREATE TABLE {self.name} (n int, {columns}) WITH (database = 'shop')")

    def has(self, kind):
        return any(column.kind == kind and not column.is_array for column in self.columns)

    def create_copy(self, key, columns):
        """False if it is refused."""
        try:
            self.sql(f"CREATE MATERIALIZED VIEW {self.name}_copy WITH (database = 'shop', key = '{key}') "
                     f"AS SELECT {columns} FROM {self.name}")
        except psycopg.errors.FeatureNotSupported:
            return False
        except psycopg.errors.QueryCanceled:
            pytest.fail(f"{self}: {self.sql.status(f'{self.name}_copy', 'state, problem')}")
        return True

    def start(self):
        self.declare()
        columns = ", ".join(["n", *(f"{column.name}::text" if column.is_trimmed() else column.name for column in self.columns)])
        if not self.create_copy(self.key_names, columns):
            assert not all(column.is_common(KEYS) for column in self.key), self
            self.postgres.execute(f"ALTER TABLE {self.name}_copy DROP CONSTRAINT {self.name}_copy_pkey, ADD PRIMARY KEY (n)")
            assert self.create_copy("n", columns), self
        column = self.choose.choice(self.columns)
        query = self.choose.choice(self.queries(column))
        if self.judge(query) is not None:
            with self.may_refuse(column, query):
                self.sql(f"CREATE MATERIALIZED VIEW {self.name}_answer AS {query.replace('@', self.name, 1)}")
                self.views[f"{self.name}_answer"] = query

    def queries(self, column):
        """The first @ stands for the table."""
        name, choose = column.name, self.choose
        # The dialect groups jsonb by its text.
        groups = [] if column.kind == "jsonb" else [f"SELECT min(n), count(*) FROM @ GROUP BY {name}"]
        return groups + [f"SELECT n, rank() OVER (ORDER BY {name}) FROM @", f"SELECT n FROM @ ORDER BY {name} DESC, n LIMIT 4",
                         *(f"SELECT n FROM @ WHERE {name} {operator} {column.literal(choose)}" for operator in ("=", "<", ">="))]

    def judge(self, query):
        """PostgreSQL's answer, or None if it lacks the operator. An extension's operators count, wherever they are."""
        errors = psycopg.errors
        with contextlib.suppress(errors.UndefinedFunction, errors.AmbiguousFunction, errors.FeatureNotSupported,
                                 errors.InvalidTextRepresentation):
            return sorted(self.postgres.execute(query.replace("@", self.name, 1)).fetchall())
        return None

    @contextlib.contextmanager
    def may_refuse(self, column, query):
        try:
            yield
        except psycopg.errors.FeatureNotSupported as error:
            assert not column.is_common(COMPARED), (query, self, error)

    def check_queries(self):
        for column in self.columns:
            for query in self.queries(column):
                if (wanted := self.judge(query)) is None:
                    continue
                relation = self.name if self.choose.random() < 0.1 or column.is_trimmed() else f"{self.name}_copy"
                with self.may_refuse(column, query):
                    assert sorted(self.sql(query.replace("@", relation, 1))) == wanted, (query, relation, self)

    def differences(self):
        columns = ", ".join(f"{column.name} IS NULL, {column.text()}" for column in self.columns)
        source, copy = (set(self.postgres.execute(f"SELECT n, {columns} FROM {self.name}{end}")) for end in ("", "_copy"))
        found = [("source", source - copy), ("copy", copy - source)] if source != copy else []
        for view, query in self.views.items():
            if sorted(self.sql(f"TABLE {view}")) != self.judge(query):
                found.append((view, query))
        return found

    def has_complained(self):
        return self.sql.status(f"{self.name}_copy", "problem, errors") != (None, 0)

    def check_follows(self, may_complain=False):
        """It asks for no REFRESH, which would mend what a feed has missed."""
        try:
            wait_until(lambda: not self.differences() or (may_complain and self.has_complained()), 30, "the views")
        except AssertionError:
            pytest.fail(f"{self}: {self.differences()}; {self.sql.status(f'{self.name}_copy', 'state, problem, errors')}")

    def change_rows(self):
        def some_rows():
            return f"n % 4 = {self.choose.randrange(4)}"

        self.postgres.execute(f"DELETE FROM {self.name} WHERE {some_rows()}")
        self.insert(ROWS // 2)
        for column in self.key + self.choose.sample(self.columns, 2):
            with contextlib.suppress(psycopg.errors.UniqueViolation):
                self.postgres.execute(f"UPDATE {self.name} SET {column.name} = {self.values([column])} "
                                      f"WHERE n = (SELECT min(n) FROM {self.name} WHERE {some_rows()})")

    def change_schema(self):
        """In a way that the views must follow."""
        name = self.name
        self.postgres.execute(self.choose.choice([
            f"ALTER TABLE {name} ADD added{next(self.numbers)} float8 DEFAULT random()", f"TRUNCATE {name}",
            f"ALTER TABLE {name} REPLICA IDENTITY FULL", f"ALTER TABLE {name} ALTER n TYPE bigint", f"VACUUM FULL {name}",
            f"ALTER TABLE {name} DROP CONSTRAINT {name}_pkey, ADD PRIMARY KEY (n, {self.key_names}), "
            f"ADD UNIQUE ({self.key_names})",
            f"CREATE TABLE next (LIKE {name} INCLUDING ALL); INSERT INTO next SELECT * FROM {name} WHERE n % 2 = 0; "
            f"DROP TABLE {name}; ALTER TABLE next RENAME TO {name}; ALTER INDEX next_pkey RENAME TO {name}_pkey"]))

    def change_type(self):
        """The copy's column gets the new type too. The view then stays right, or complains."""
        self.views.clear()
        column = self.choose.choice(self.columns[len(self.key):])
        column.kind, column.is_array, column.domain = self.choose.choice(sorted(KEYS | {"json"})), False, ""
        for table, value in (f"{self.name}_copy", "NULL"), (self.name, column.literal(self.choose)):
            self.postgres.execute(f"ALTER TABLE {table} ALTER {column.name} TYPE {column.type()} USING {value}")
        # A sink does not notice what others change in its table, so all rows are written again.
        self.postgres.execute(f"UPDATE {self.name} SET n = n + 1000")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster") / "data", nodes=1) as running:
        databases.sql(running, DEFINITIONS)
        yield running


@pytest.fixture
def postgres(node):
    with databases.connect(node, prepare_threshold=None, options="-c search_path=public,extensions -c jit=off") as connection:
        yield connection


def all_columns(postgres, choose):
    built_in = dict(postgres.execute("""SELECT typname, typarray <> 0 FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace
                                        AND typtype IN ('b', 'r', 'm') AND typinput <> 'array_in'::regproc""").fetchall())
    assert built_in.keys() == BUILT_IN.keys()
    kinds = sorted(built_in) + list(OTHERS)
    return [Column(kind) for kind in kinds] + [
        Column(kind, True, kind in COMPARED and choose.random() < 0.5) for kind in kinds if built_in.get(kind, True)]


def can_be_key(postgres, column):
    with contextlib.suppress(psycopg.errors.UndefinedObject, psycopg.errors.UndefinedFunction):
        postgres.execute(f"SELECT k FROM (SELECT NULL::{column.base_type()}) t (k) ORDER BY k")
        return bool(BUILT_IN.get(column.kind, True))
    return False


def shuffled_keys(postgres, choose, columns):
    """The common types get keys of their own, which no other type causes to be refused."""
    chosen = [dataclasses.replace(column) for column in columns
              if (not column.is_array or choose.random() < 0.15) and can_be_key(postgres, column)]
    choose.shuffle(chosen)
    keys = []
    for is_common in True, False:
        left = [column for column in chosen if column.is_common(KEYS) == is_common]
        while left:
            keys.append([left.pop() for _ in range(min(len(left), choose.randint(1, KEY_COLUMNS_MAX)))])
    return keys


@pytest.mark.parametrize("seed", SEEDS)
def test_copies_filters_and_orders_equal_postgresqls_or_are_refused(node, postgres, seed):
    choose = random.Random(seed)
    columns = all_columns(postgres, choose)
    keys = shuffled_keys(postgres, choose, columns)
    choose.shuffle(columns)
    with Sql(node) as sql:
        sql("SET statement_timeout = '30 s'")
        for first in range(0, len(keys), TABLES_AT_ONCE):
            tables = [Table(postgres, sql, choose, f"t{seed}_{place}", keys[place], columns[place::len(keys)])
                      for place in range(first, min(first + TABLES_AT_ONCE, len(keys)))]
            for table in tables:
                table.start()
                table.check_follows()
                table.check_queries()
            for number in range(ROUNDS):
                for table in tables:
                    if number % 2 == 1:
                        table.change_schema()
                    table.change_rows()
                for table in tables:
                    table.check_follows()
            for table in tables:
                table.change_type()
            for table in tables:
                table.check_follows(may_complain=True)
            sql(f"DROP TABLE {', '.join(table.name for table in tables)} CASCADE")


@pytest.mark.parametrize("kind, value", [("numeric", "Infinity"), ("numeric", "1e1000"), ("int[]", "{{1},{2}}"),
                                         ("int[]", "[0:1]={1,2}"), ("jsonb", "[" * 101 + "]" * 101)], ids=lambda each: each[:12])
def test_a_value_beyond_the_limits_of_its_type_is_an_error_of_its_row(node, postgres, kind, value):
    postgres.execute(f"DROP TABLE IF EXISTS beyond; CREATE TABLE beyond AS SELECT '{value}'::{kind} AS v")
    with Sql(node) as sql:
        sql(f"DROP TABLE IF EXISTS beyond; CREATE TABLE beyond (v {kind}) WITH (database = 'shop')")
        assert sql("TABLE beyond") == [] and "left out: 1" in sql.notices[0]
