"""Random writes of a table, and reads of its views. Views of table spare come and go.

Timestamps ascend: with older ones, Cassandra's views can differ from their table."""

import random

from random_types import Definition

KEYS = ["v, k, c", "(c, v), k", "c, k", "k, v, c", "(k, c), w"]
ODD_KEYS = ["v, k", "v, w, k, c", "m, k, c", "k, k, c", "nothing, k, c"]


class RandomViews:
    def __init__(self, seed: int) -> None:
        self.choose = random.Random(seed)
        self.keyspace = f"random_{seed}"
        order = self.choose.choice(("ASC", "DESC"))
        self.tables = [Definition(f"CREATE TABLE {name} (k int, c int, v int, w int, m map<int, int>, PRIMARY KEY (k, c)) "
                                  f"WITH CLUSTERING ORDER BY (c {order})") for name in ("t", "spare")]
        self.tables += [Definition(self.view(f"v{number}", "t", key)) for number, key in enumerate(KEYS)]

    def often(self, chance: float) -> bool:
        return self.choose.random() < chance

    def view(self, name: str, table: str, key: str) -> str:
        columns = [column for column in "kcvw" if column in key]
        filters = [f"{column} {self.choose.choice(['> 0', '= 1', 'IN (0, 2)'])}" if column == "c" and self.often(0.4)
                   else f"{column} IS NOT NULL" for column in columns]
        selected = "*" if len(columns) == 2 or self.often(0.5) else ", ".join([*columns, "m"])
        return (f"CREATE MATERIALIZED VIEW {name} AS SELECT {selected} FROM {table} "
                f"WHERE {' AND '.join(filters)} PRIMARY KEY ({key})")

    def definition(self) -> str:
        name, own = self.choose.choice(["x", "y"]), f"WHERE keyspace_name = '{self.keyspace}'"
        return self.choose.choice([
            *3 * [self.view(name, "spare", self.choose.choice(KEYS + ODD_KEYS))], self.view("z", "v0", KEYS[0]),
            self.view("z", "spare", KEYS[0]).replace("v IS NOT NULL", "w = 1"), self.view("t", "spare", KEYS[0]),
            f"DROP MATERIALIZED VIEW {name}", f"DROP MATERIALIZED VIEW IF EXISTS {name}", "DROP MATERIALIZED VIEW t",
            f"ALTER MATERIALIZED VIEW {name} WITH comment = 'c'", "ALTER MATERIALIZED VIEW v0 WITH default_time_to_live = 5",
            "DROP TABLE t", "DROP TABLE v0", "TRUNCATE v0", "ALTER TABLE v0 ADD z int", "ALTER TABLE t DROP w",
            "CREATE INDEX ON v0 (m)", "DELETE FROM v0 WHERE v = 1", "ALTER TABLE t ADD z int",
            f"SELECT view_name, base_table_name, include_all_columns, where_clause, comment FROM system_schema.views {own}",
            f"SELECT * FROM system_schema.columns {own}", f"SELECT table_name FROM system_schema.tables {own}"])

    def statement(self) -> str:
        if self.often(0.1):
            return self.definition()
        row = "WHERE k = # AND c = #"
        text = self.choose.choice([
            *6 * [f"SELECT * FROM v{self.choose.randrange(len(KEYS))}"], "SELECT k, c FROM v0 WHERE v = # LIMIT 2",
            *2 * ["INSERT INTO t (k, c, v) VALUES (#, #, #)", f"UPDATE t SET v = #, w = # {row}"],
            f"UPDATE t SET m[#] = # {row}", f"UPDATE t SET m = {{#: #}}, w = # {row}", f"DELETE v FROM t {row}",
            f"DELETE w, m FROM t {row}", f"DELETE FROM t {self.choose.choice([row, 'WHERE k = #', 'WHERE k = # AND c > #'])}"])
        return "".join(str(self.choose.randrange(3)) if character == "#" else character for character in text)
