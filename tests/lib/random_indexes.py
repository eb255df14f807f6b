"""Random CQL about indexes, from a seed. Table t has its indexes from the start, because Cassandra refuses queries during a
build; those of table spare come and go. The differences that docs/services/tables/differences.md
and docs/internals/tables.md list are left out."""

import random

from random_cql import SCALARS, VALUES, marked
from random_types import Definition

TARGETS = ["p", "q", "c", "d", "s", "v", "w", "n", "l", "e", "keys(m)", "values(m)", "entries(m)", "full(f)", "u"]
CLASSES = ["", "", " USING 'sai'", " USING 'sai'", " USING 'legacy_local_table'", " USING 'nothing'"]
OPTIONS = ["{'case_sensitive': false}", "{'case_sensitive': 'maybe'}", "{'ascii': 'false'}", "{'colour': 'red'}"]
SPARE = """CREATE TABLE spare (k int, c text, "N" text, v int, m map<text, int>, f frozen<list<int>>, d duration,
    unindexed text, PRIMARY KEY (k, c))"""
SPARE_TARGETS = ["k", "c", '"N"', '"N"', "v", "m", "keys(m)", "entries(m)", "full(m)", "f", "full(f)", "d", "keys(v)",
                 "nothing", "v, c"]


class RandomIndexes:
    def __init__(self, seed: int) -> None:
        self.choose = random.Random(seed)
        self.keyspace = f"random_{seed}"
        scalars = [kind for kind in SCALARS if kind != "blob"]
        self.kinds = {"p": "int", "q": "int", "c": "int", "n": "text"}
        self.kinds |= {column: self.choose.choice(scalars) for column in "dsvwlem"}
        self.tables = [Definition(
            "CREATE TABLE t (p int, q int, c int, d {d}, s {s} static, v {v}, w {w}, n text, l list<{l}>, e set<{e}>, "
            "m map<int, {m}>, f frozen<list<int>>, u tuple<int, int>, PRIMARY KEY ((p, q), c, d)) "
            "WITH CLUSTERING ORDER BY (c {order}, d ASC)".format(order=self.choose.choice(("ASC", "DESC")), **self.kinds))]
        share_of_sai = (0, 1, 0.7)[seed % 3]
        for target in self.choose.sample(TARGETS, 10):
            using = " USING 'sai'" if self.often(share_of_sai) else ""
            if share_of_sai == 1 and target == "n":
                using += " WITH OPTIONS = {'case_sensitive': false, 'normalize': true, 'ascii': true}"
            self.tables.append(Definition(f"CREATE INDEX ON t ({target}){using}"))
        self.tables.append(Definition(SPARE))

    def often(self, chance: float) -> bool:
        return self.choose.random() < chance

    def literal(self, column: str) -> str:
        special = {"n": ["'é'", "'É'", "'b'"], "f": ["[0]", "[0, 1]"], "u": ["(0, 1)", "(1, 1)"]}
        return self.choose.choice(special.get(column) or VALUES[self.kinds[column]][:3])

    def value(self, column: str) -> str:
        return marked(self.kinds[column], self.literal(column)) if column in self.kinds else self.literal(column)

    def equal(self, columns: str) -> str:
        return " AND ".join(f"{column} = {self.value(column)}" for column in columns)

    def write(self) -> str:
        if self.often(0.1):
            return f"DELETE FROM t WHERE {self.equal(self.choose.choice(('pq', 'pqc', 'pqcd')))}"
        if self.often(0.15):
            return f"UPDATE t SET {self.equal('s')} WHERE {self.equal('pq')}"
        if self.often(0.1):
            return f"DELETE {self.choose.choice('vwlem')} FROM t WHERE {self.equal('pqcd')}"
        changes = [*map(self.equal, "vwnfu"), f"l = l + [{self.literal('l')}]", f"m[{self.value('c')}] = {self.value('m')}",
                   f"e = {{{self.literal('e')}, {self.literal('e')}}}"]
        return f"UPDATE t SET {', '.join(self.choose.sample(changes, 5))} WHERE {self.equal('pqcd')}"

    def restriction(self, column: str) -> str:
        if column in "lem":
            forms = [f"{column} CONTAINS {self.value(column)}" for _ in range(2)]
            if column == "m":
                forms += [f"m CONTAINS KEY {self.value('c')}", f"m[{self.value('c')}] = {self.value('m')}"]
            return " AND ".join(self.choose.sample(forms, 2 if self.often(0.2) else 1))
        if self.often(0.65):
            return self.equal(column)
        one, other = self.value(column), self.value(column)
        return self.choose.choice([f"{column} > {one}", f"{column} <= {one}", f"{column} >= {one} AND {column} < {other}",
                                   f"{column} IN ({one}, {other})"])

    def select(self) -> str:
        place: list[str] = self.choose.choice([[], [], [], [self.equal("pq")], ["token(p, q) > 0"]])
        columns = self.choose.sample("cdsvwnlemfu" + ("" if place else "pq"), self.choose.choice((1, 1, 1, 2, 2, 3)))
        where = " AND ".join(place + [self.restriction(column) for column in columns])
        selected, tail = self.choose.choice([("*", "")] * 5 + [
            ("*", " LIMIT 3"), ("*", " PER PARTITION LIMIT 1"), ("*", " ORDER BY c"), ("count(*)", ""),
            ("p, q, count(*)", " GROUP BY p, q")])
        if " IN " in where and "ORDER" in tail:
            tail = ""  # Cassandra refuses to page this also if IN names one key twice
        return f"SELECT {selected} FROM t WHERE {where}{tail}{' ALLOW FILTERING' if self.often(0.25) else ''}"

    def definition(self) -> str:
        name = self.choose.choice(["i", '"J"', "spare_v_idx", "spare_m_idx"])
        if self.often(0.45):
            return self.choose.choice([
                f"DROP INDEX {name}", f"DROP INDEX IF EXISTS {name}", f"DESCRIBE INDEX {name}", "ALTER TABLE spare DROP v",
                "ALTER TABLE spare RENAME c TO b",
                f"SELECT * FROM system_schema.indexes WHERE keyspace_name = '{self.keyspace}' AND table_name = 'spare'"])
        using, target = self.choose.choice(CLASSES), self.choose.choice(SPARE_TARGETS)
        if "nothing" in using:
            return f'CREATE CUSTOM INDEX ON spare ("N"){using}'
        if self.often(0.2):
            options = self.choose.choice(OPTIONS)
            # A second index would be a second fault of the statement, and either may be reported.
            column = "unindexed" if "colour" in options else '"N"'
            return f"CREATE INDEX ON spare ({column}){using} WITH OPTIONS = {options}"
        condition = "IF NOT EXISTS " if self.often(0.3) else ""
        return f"CREATE INDEX {condition}{name if self.often(0.5) else ''} ON spare ({target}){using}"

    def statement(self) -> str:
        return self.choose.choices([self.write, self.select, self.definition], [30, 62, 8])[0]()
