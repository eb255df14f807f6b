"""Random CQL about user-defined types, from a seed: the types change while rows are written and read. The differences
that docs/services/tables/differences.md and docs/internals/tables.md list are left out."""

import itertools
import random

from random_cql import VALUES, marked, replace_values

FIELD_TYPES = ["int", "bigint", "varint", "text", "blob", "boolean", "uuid", "date", "inet"]
# Statements about types and tables that hold no rows. Each @ is replaced by one of NAMES, each # by one of KINDS.
DEFINITIONS = """
CREATE TYPE @ (a #, b int,)
CREATE TYPE IF NOT EXISTS @ (a #)
CREATE TYPE fresh (a int, a text)
CREATE TYPE int (a int)
CREATE TYPE enum (a int)
CREATE TYPE @ ()
CREATE TYPE nowhere.@ (a int)
CREATE TYPE system.@ (a int)
ALTER TYPE @ ADD c #
ALTER TYPE IF EXISTS @ ADD IF NOT EXISTS b #
ALTER TYPE @ RENAME a TO b AND b TO a
ALTER TYPE @ RENAME IF EXISTS c TO d
ALTER TYPE @ RENAME a TO b
ALTER TYPE @ ALTER a TYPE blob
ALTER TYPE id ADD more int
DROP TYPE @
DROP TYPE IF EXISTS @
DROP TYPE leaf
DESCRIBE TYPE leaf
DESCRIBE TYPE @
DESCRIBE TYPES
CREATE TABLE spare (k int PRIMARY KEY, v #)
CREATE TABLE spare (k # PRIMARY KEY)
ALTER TABLE spare ADD w #
DROP TABLE spare""".strip().splitlines()
NAMES = ["x", "y", '"zZ"']
KINDS = ["int", "set<int>", "@", "frozen<@>", "list<@>", "list<frozen<@>>", "frozen<nowhere.@>"]


class Definition(str):
    def statement(self):
        return str(self)


class RandomTypes:
    def __init__(self, seed):
        self.choose = random.Random(seed)
        self.keyspace = f"random_{seed}"
        self.numbers = itertools.count(1)
        self.types = {"id": {"a": "boolean", "b": "boolean"},
                      "leaf": {"a": self.choose.choice(FIELD_TYPES), '"B"': self.choose.choice(FIELD_TYPES)},
                      "tree": {"a": self.choose.choice(FIELD_TYPES), "leaf": "frozen<leaf>", "more": "frozen<set<int>>"}}
        self.keys = [self.value("leaf") for _ in range(5)]
        self.tables = [Definition(f"CREATE TYPE {name} ({', '.join(map(' '.join, fields.items()))})")
                       for name, fields in self.types.items()]
        self.tables.append(Definition(
            "CREATE TABLE t (k frozen<id>, c frozen<leaf>, u tree, f frozen<tree>, s set<frozen<leaf>>, "
            "m map<frozen<leaf>, frozen<tree>>, l list<frozen<leaf>>, PRIMARY KEY (k, c)) "
            f"WITH CLUSTERING ORDER BY (c {self.choose.choice(('ASC', 'DESC'))})"))

    def often(self, chance):
        return self.choose.random() < chance

    def value(self, kind):
        if self.often(0.1) and kind not in self.types:
            return "null"
        if kind in VALUES:
            return marked(kind, self.choose.choice(VALUES[kind][:3]))
        if kind == "frozen<set<int>>":
            return self.choose.choice(["{}", "{2, 1}"])
        fields = list(self.types[kind.removeprefix("frozen<").removesuffix(">")].items())
        given = self.choose.sample(fields, self.choose.randint(1, len(fields)))
        return "{" + ", ".join(f"{name}: {self.value(kind)}" for name, kind in given) + "}"

    def key(self):
        """Mostly a value from before any field was added."""
        return self.choose.choice(self.keys) if self.often(0.8) else self.value("leaf")

    def element(self):
        """Cassandra takes no bind markers within collection literals."""
        return replace_values(self.key(), lambda _, literal: literal)

    def partition(self):
        return self.choose.choice(["k = {a: true}", "k = {b: null, a: true}", "k = {b: false}"])

    def field(self):
        return self.choose.choice(list(self.types["tree"]))

    def statement(self):
        return self.choose.choices([self.write, self.read, self.define, self.add_field], [40, 45, 14, 1])[0]()

    def add_field(self):
        name, field = self.choose.choice(["leaf", "tree"]), f"f{next(self.numbers)}"
        self.types[name][field] = self.choose.choice(FIELD_TYPES)
        return f"ALTER TYPE {name} ADD {field} {self.types[name][field]}"

    def define(self):
        if self.often(0.1):
            return f"SELECT * FROM system_schema.types WHERE keyspace_name = '{self.keyspace}'"
        text = self.choose.choice(DEFINITIONS).replace("#", self.choose.choice(KINDS))
        return "".join(self.choose.choice(NAMES) if letter == "@" else letter for letter in text)

    def write(self):
        using, row = f"USING TIMESTAMP {2 * next(self.numbers)}", f"WHERE {self.partition()} AND c = {self.key()}"
        field, tree, key = self.field(), self.value("tree"), self.element()
        if self.often(0.2):
            part = self.choose.choice([f"u.{field}", f"u.{field}", "u", "f", f"m[{key}]", "", "f.a", "u.none", "s.a", "u[1]"])
            return f"DELETE {part} FROM t {using} {row}"
        if self.often(0.1):
            value = self.choose.choice(['{"MORE": [3, 1]}', '{"leaf": {}}', "{}", '{"none": 1}', "[1]", '"{}"', "null"])
            return f"""INSERT INTO t JSON '{{"k": {{"a": true}}, "c": {{}}, "u": {value}, "f": {value}}}' {using}"""
        right = [f"u = {tree}", f"f = {tree}", f"u = (tree) {tree}", f"u.{field} = {self.value(self.types['tree'][field])}",
                 f"s = s + {{{key}, {self.element()}}}", f"s = s - {{{key}}}", f"m[{key}] = {tree}", f"m = m - {{{key}}}",
                 f"l = l + [{key}]", f"l = l - [{key}]" if len(self.types["leaf"]) == 2 else f"l = [{key}] + l"]
        odd = ["u = {none: 1}", "u = {}", "f = {more: 1}", "f.a = null", "u.none = 1", "s.a = 1", f"u = u + {tree}",
               f"u = {tree}, u.a = null", "u.more = {1}, u.more = {2}", f"f = (leaf) {key}", f"s = {key}", "u = 1",
               "f = (null, null, {1})", "f = {more: {1}, more: {2}}"]
        return f"UPDATE t {using} SET {self.choose.choice(right if self.often(0.85) else odd)} {row}"

    def read(self):
        field, compared = self.field(), self.choose.choice(["=", "<", ">", "<=", ">="])
        selector = self.choose.choice([
            "*", "*", "*", "JSON *", "token(k)", f"u.{field}, f.{field}", 'c.a, u.leaf."B"', "to_json(u), to_json(m)",
            f"writetime(u.{field}), ttl(u.{field})", f"writetime(f.{field})", "writetime(u.leaf.a)",
            "collection_count(writetime(u))",  # the driver cannot read the nulls in that list
            "maxwritetime(u), writetime(f)", f"m[{self.key()}].{field} AS v", "min(f), max(f), count(u)", "u.none", "s.a",
            "mask_default(f), mask_null(u)", "map_keys(m), collection_max(s)", f"(leaf) {self.key()} AS v", "writetime(c.a)"])
        condition = self.choose.choice([
            "", "", "", f"AND c {compared} {self.key()}", f"AND c IN ({self.key()}, {self.key()})",
            f"AND f {compared} {self.value('tree')}", f"AND u = {self.value('tree')}", f"AND s CONTAINS {self.key()}",
            f"AND m CONTAINS KEY {self.key()}"])
        return f"SELECT {selector} FROM t WHERE {self.partition()} {condition} ALLOW FILTERING"
