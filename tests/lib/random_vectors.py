"""Random CQL about vectors, from a seed. Debian's driver does not know the type, so it gives their bytes, and the names of
their classes. The differences that docs/services/tables/differences.md and docs/internals/tables.md list are left out."""

import itertools
import random

from random_cql import SCALARS, VALUES
from random_types import Definition

ELEMENTS = VALUES | {"frozen<set<int>>": ["{}", "{2, 1}", "{3}"], "frozen<map<int, text>>": ["{1: 'a'}", "{2: '', 0: 'b'}"],
                     "tuple<int, text>": ["(1, 'a')", "(null, 'b')"], "frozen<point>": ["{x: 1, v: [1]}", "{v: [2]}"],
                     "vector<int, 2>": ["[1, 2]", "[-1, 0]"], "vector<text, 1>": ["['a']", f"['{'b' * 200}']"]}
# Their sums and products are exact, so the order of additions does not matter.
COORDINATES = ["0", "0", "1", "-2", "0.5", "3.25"]
DECLARED = ["vector<int, 0>", "vector<int, 1>", "frozen<vector<int, 2>>", "vector<duration, 2>",
            "vector<none, 2>", "vector", "map<vector<int, 1>, vector<text, 2>>", "vector<frozen<point>, 2>"]


class RandomVectors:
    def __init__(self, seed: int) -> None:
        self.choose = random.Random(seed)
        self.keyspace = f"random_{seed}"
        self.numbers = itertools.count(1)
        self.kinds = {"k": self.choose.choice(SCALARS)} | {name: self.choose.choice(list(ELEMENTS)) for name in "cvws"}
        types = {name: f"vector<{kind}, 2>" for name, kind in self.kinds.items()}
        self.keys = [self.value("k") for _ in range(3)]
        self.tables = [Definition("CREATE TYPE point (x int, v vector<int, 1>)"), Definition(
            "CREATE TABLE t (k {k}, c {c}, v {v}, w {w}, s set<{s}>, f vector<float, 3>, PRIMARY KEY (k, c)) ".format(**types) +
            f"WITH CLUSTERING ORDER BY (c {self.choose.choice(('ASC', 'DESC'))})")]

    def often(self, chance: float) -> bool:
        return self.choose.random() < chance

    def value(self, column: str) -> str:
        if column == "f":
            return f"[{', '.join(self.choose.choices(COORDINATES, k=3))}]"
        return f"[{', '.join(self.choose.choices(ELEMENTS[self.kinds[column]][:3], k=2))}]"

    def statement(self) -> str:
        return self.choose.choices([self.write, self.read, self.define], [42, 52, 6])[0]()

    def define(self) -> str:
        kind = self.choose.choice(DECLARED)
        return self.choose.choice([
            f"CREATE TYPE spare{next(self.numbers)} (a {kind})", "DESCRIBE TYPE point",
            f"SELECT column_name, type FROM system_schema.columns WHERE keyspace_name = '{self.keyspace}'",
            f"SELECT field_types FROM system_schema.types WHERE keyspace_name = '{self.keyspace}'"])

    def write(self) -> str:
        using = f"USING TIMESTAMP {2 * next(self.numbers)}"
        row = f"WHERE k = {self.choose.choice(self.keys)} AND c = {self.value('c')}"
        if self.often(0.15):
            return f"DELETE {self.choose.choice(['', 'v', 'f', 'v[0]'])} FROM t {using} {row}"
        right = [f"{name} = {self.value(name)}" for name in "vwf"] + [
            f"s = s + {{{self.value('s')}, {self.value('s')}}}", f"s = s - {{{self.value('s')}}}",
            f"f = from_json('{self.value('f')}')", f"f = (vector<float, 3>) {self.value('f')}", "f = [1 + 1, 2, (float) 3]"]
        odd = ["f = []", "f = [1, 2]", "f = [1, 2, 3, 4]", "f = [1, null, 2]", "f = ['a', 1, 2]", "f = {1, 2, 3}", "f = 1",
               "f[0] = 1", "f = f + [1, 2, 3]", "f = from_json('[1]')", "f = from_json('[1, null, 2]')", "f = null",
               "f = (list<float>) [1, 2, 3]", "f = (vector<float, 2>) [1, 2]"]
        return f"UPDATE t {using} SET {self.choose.choice(right if self.often(0.8) else odd)} {row}"

    def similarity(self) -> str:
        literals = [literal for literal in (self.value("f"), self.value("f")) if literal != "[0, 0, 0]"]
        right, odd = ["f", *literals], ["null", "[1, 2]", "s", "1", "['a', 'b', 'c']", "f, f"]
        arguments = (self.choose.choice(right if self.often(0.85) else odd) for _ in range(2))
        return f"similarity_{self.choose.choice(['cosine', 'euclidean', 'dot_product'])}({', '.join(arguments)}) AS x"

    def read(self) -> str:
        selector = self.similarity() if self.often(0.3) else self.choose.choice([
            "*", "*", "*", "JSON *", "token(k)", "to_json(v)", "writetime(v), ttl(f)", "min(f), max(f), count(v)", "f[0]",
            "mask_default(f), mask_null(f)", "collection_count(f)", "collection_count(s)", "cast(f AS text)"])
        compared = self.choose.choice(["=", "<", ">", "<=", ">="])
        condition = self.choose.choice([
            "", "", "", f"AND c {compared} {self.value('c')}", f"AND c IN ({self.value('c')}, {self.value('c')})",
            f"AND v {compared} {self.value('v')}", f"AND s CONTAINS {self.value('s')}", "AND f CONTAINS 1", "ORDER BY c DESC"])
        return f"SELECT {selector} FROM t WHERE k = {self.choose.choice(self.keys)} {condition} ALLOW FILTERING"
