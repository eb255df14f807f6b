"""Random CQL from a seed: tables of all types and shapes, writes with few different timestamps, so that many collide, and
every form of SELECT, a quarter of it refused. Values in the statements are marked, so that they can be bound instead.

Left out is what Cassandra 5 answers differently from one moment to the next, and what is known to differ:
- a key twice in one map, empty keys, values of another type than the column's;
- trailing zeros of decimals in clustering keys, averages of decimals, min() and max() of timeuuid;
- ORDER BY with aggregates and groups; token() or a tuple beside another condition on the same column;
- columns with the name of one that was dropped, which in Cassandra hide what is written with timestamps before that."""

import random
import re

# Few values of each, so that keys meet again; none of them written in two ways.
VALUES = {
    "int": ["0", "1", "-1", "7", "2147483647", "-2147483648"],
    "bigint": ["0", "1", "-5", "9223372036854775807", "42"],
    "smallint": ["0", "1", "-3", "300"],
    "tinyint": ["0", "1", "-128", "12"],
    "varint": ["0", "-1", "255", "256", "-129", "100000000000000000000"],
    "text": ["'x'", "'a'", "'b'", "'ab'", "'é'", "'A'"],
    "ascii": ["'x'", "'xy'", "'Z'"],
    "blob": ["0x00", "0xff", "0x00ff"],
    "boolean": ["true", "false"],
    "double": ["0.0", "-0.0", "1.5", "-2.25", "1e300", "NaN", "Infinity", "3"],
    "float": ["0.0", "1.5", "-2.25", "NaN", "-Infinity", "3"],
    "decimal": ["0", "1", "-3.5", "99999", "100000"],
    "uuid": ["00000000-0000-0000-0000-000000000000", "123e4567-e89b-12d3-a456-426614174000",
             "f23e4567-e89b-42d3-a456-426614174000", "50554d6e-29bb-11e5-b345-feff819cdc9f"],
    "timeuuid": ["50554d6e-29bb-11e5-b345-feff819cdc9f", "d2177dd0-eaa2-11de-a572-001b779c76e3",
                 "d2177dd0-eaa2-11de-a572-001b779c76e8"],
    "timestamp": ["0", "'2020-01-01'", "'2020-01-01T10:00:00.123Z'", "-1", "'1960-05-05 05:05+0200'"],
    "date": ["'2020-01-01'", "'1960-05-05'", "'1970-01-01'", "2147483650"],
    "time": ["'10:00:00'", "'23:59:59.999999999'", "0", "'00:00:01.5'"],
    "inet": ["'127.0.0.1'", "'::1'", "'10.0.0.1'", "'2001:db8::1'"],
}
SCALARS = list(VALUES)
NUMBERS = ["int", "bigint", "smallint", "tinyint", "varint", "double", "float", "decimal"]


def arguments(kind):
    """map<int, text> gives int and text."""
    kind = kind.removeprefix("frozen<").removesuffix(">") if kind.startswith("frozen<") else kind
    return kind[kind.index("<") + 1:-1].split(", ")


def marked(kind, literal):
    return f"\1{kind}\2{literal}\3"


def replace_values(text, replacement):
    """Puts replacement(kind, literal) in place of each marked value, from left to right."""
    return re.sub("\1(.*?)\2(.*?)\3", lambda found: replacement(*found.groups()), text)


def any_type(choose):
    if choose.random() < 0.6:
        return choose.choice(SCALARS)
    one, other = choose.choices(SCALARS, k=2)
    return choose.choice([f"set<{one}>", f"list<{one}>", f"map<{one}, {other}>", f"frozen<list<{one}>>", f"frozen<set<{one}>>",
                          f"frozen<map<{one}, {other}>>", f"tuple<{one}, {other}>", "duration"])


class Table:
    def __init__(self, choose, number):
        self.name = f"t{number}"
        self.types = {}
        names = iter("abcdefghijklmnopqrstuvwxyz")

        def columns(count, kind):
            made = []
            for _ in range(count):
                made.append(next(names))
                self.types[made[-1]] = kind()
            return made

        self.partition = columns(choose.choice((1, 1, 1, 2)), lambda: choose.choice(SCALARS))
        self.clustering = columns(choose.choice((0, 1, 1, 2, 2, 3)), lambda: choose.choice(SCALARS))
        self.static = columns(choose.choice((0, 0, 1, 2)) if self.clustering else 0, lambda: any_type(choose))
        self.regular = columns(choose.choice((0, 1, 2, 3, 4)), lambda: any_type(choose))
        self.names = names
        self.order = [f"{column} {choose.choice(('ASC', 'ASC', 'DESC'))}" for column in self.clustering]

    def statement(self):
        columns = [f"{name} {kind}{' static' if name in self.static else ''}" for name, kind in self.types.items()]
        key = ", ".join([f"({', '.join(self.partition)})", *self.clustering])
        order = f" WITH CLUSTERING ORDER BY ({', '.join(self.order)})" if self.order else ""
        return f"CREATE TABLE {self.name} ({', '.join(columns)}, PRIMARY KEY ({key})){order}"


class RandomCql:
    def __init__(self, seed):
        self.choose = random.Random(seed)
        self.tables = [Table(self.choose, number) for number in range(4)]

    def often(self, probability):
        return self.choose.random() < probability

    def statement(self):
        table = self.choose.choice(self.tables)
        kind, = self.choose.choices(("write", "batch", "select", "add", "drop", "truncate"),
                                    (420, 50, 510, 10, 8, 2))
        if kind == "select":
            return self.select(table)
        if kind == "write":
            return self.write(table, f" USING TIMESTAMP {self.number('bigint', 1, 30)}")
        if kind == "add":
            return self.add_column(table)
        if kind == "drop" and table.static + table.regular:
            return self.drop_column(table)
        if kind in ("drop", "truncate"):
            return f"TRUNCATE {table.name}"
        inside = [self.write(self.choose.choice(self.tables), "") for _ in range(self.choose.randrange(1, 4))]
        return (f"BEGIN {self.choose.choice(('', 'UNLOGGED '))}BATCH "
                f"USING TIMESTAMP {self.number('bigint', 1, 30)} "
                f"{'; '.join(inside)}; APPLY BATCH")

    def add_column(self, table):
        column, kind = next(table.names), any_type(self.choose)
        table.regular.append(column)
        table.types[column] = kind
        return f"ALTER TABLE {table.name} ADD {column} {kind}"

    def drop_column(self, table):
        column = self.choose.choice(table.static + table.regular)
        (table.static if column in table.static else table.regular).remove(column)
        del table.types[column]
        return f"ALTER TABLE {table.name} DROP {column}"

    # Values.

    def value(self, kind):
        return marked(kind, self.literal(kind))

    def number(self, kind, begin, end):
        return marked(kind, self.choose.randrange(begin, end))

    def literal(self, kind):
        if kind in VALUES:
            return self.choose.choice(VALUES[kind])
        if kind == "duration":
            return self.choose.choice(["1d", "2mo3h", "-5ns", "P1Y2M"])
        shape = kind.removeprefix("frozen<").split("<")[0]
        parts = arguments(kind)
        if shape == "tuple":
            return f"({', '.join('null' if self.often(0.1) else self.literal(part) for part in parts)})"
        items = dict.fromkeys(self.literal(parts[0]) for _ in range(self.choose.randrange(4)))
        if shape == "map":
            return "{" + ", ".join(f"{key}: {self.literal(parts[1])}" for key in items) + "}"
        return ("[{}]" if shape == "list" else "{{{}}}").format(", ".join(items))

    def equal(self, table, columns):
        return [f"{column} = {self.value(table.types[column])}" for column in columns]

    # Writes.

    def write(self, table, using):
        kind, = self.choose.choices((self.insert, self.update, self.delete), (20, 15, 7))
        return kind(table, using)

    def insert(self, table, using):
        key = table.partition + table.clustering
        columns = key + [column for column in table.static + table.regular if self.often(0.6)]
        if table.static and self.often(0.1):
            columns = table.partition + table.static
        values = ["null" if column not in key and self.often(0.1) else self.value(table.types[column]) for column in columns]
        lifetime = " AND TTL 1000000" if using and self.often(0.05) else ""
        return f"INSERT INTO {table.name} ({', '.join(columns)}) VALUES ({', '.join(values)}){using}{lifetime}"

    def update(self, table, using):
        static_only = table.static and self.often(0.2)
        columns = table.static + ([] if static_only else table.regular)
        if not columns:
            return self.insert(table, using)
        changes = [self.change(column, table.types[column])
                   for column in self.choose.sample(columns, self.choose.randrange(1, min(3, len(columns)) + 1))]
        where = self.equal(table, table.partition + ([] if static_only else table.clustering))
        return f"UPDATE {table.name}{using} SET {', '.join(changes)} WHERE {' AND '.join(where)}"

    def change(self, column, kind):
        forms = [f"{column} = null"] + 3 * [f"{column} = {self.value(kind)}"]
        if kind.startswith("set"):
            forms += 2 * [f"{column} = {column} + {self.value(kind)}", f"{column} = {column} - {self.value(kind)}"]
        if kind.startswith("list"):
            forms += [f"{column} = {column} + {self.value(kind)}", f"{column} = {self.value(kind)} + {column}",
                      f"{column} = {column} - {self.value(kind)}",
                      f"{column}[{self.number('int', 0, 3)}] = {self.value(arguments(kind)[0])}"]
        if kind.startswith("map"):
            key, value = arguments(kind)
            forms += [f"{column} = {column} + {self.value(kind)}", f"{column} = {column} - {self.value(f'set<{key}>')}",
                      f"{column}[{self.value(key)}] = {self.value(value)}", f"{column} += {self.value(kind)}"]
        return self.choose.choice(forms)

    def delete(self, table, using):
        if self.often(0.1):
            return f"DELETE FROM {table.name}{using} WHERE {' AND '.join(self.where(table)) or 'a = 0'}"
        if table.static + table.regular and self.often(0.4):
            column = self.choose.choice(table.static + table.regular)
            kind = table.types[column]
            element = ""
            if kind.startswith(("map", "set", "list")) and self.often(0.5):
                element = f"[{self.number('int', 0, 2) if kind.startswith('list') else self.value(arguments(kind)[0])}]"
            where = self.equal(table, table.partition + ([] if column in table.static else table.clustering))
            return f"DELETE {column}{element} FROM {table.name}{using} WHERE {' AND '.join(where)}"
        depth = self.choose.randrange(len(table.clustering) + 1)
        where = self.equal(table, table.partition + table.clustering[:depth])
        if depth < len(table.clustering) and self.often(0.7):
            where += self.bounds(table, table.clustering[depth])
        return f"DELETE FROM {table.name}{using} WHERE {' AND '.join(where)}"

    # Conditions.

    def bounds(self, table, column):
        low, high = (self.value(table.types[column]) for _ in range(2))
        return self.choose.choice([[f"{column} > {low}"], [f"{column} >= {low}"], [f"{column} < {high}"],
                                   [f"{column} <= {high}"], [f"{column} >= {low}", f"{column} < {high}"],
                                   [f"{column} > {low}", f"{column} <= {high}"]])

    def one_of(self, table, column):
        values = dict.fromkeys(self.value(table.types[column]) for _ in range(self.choose.randrange(1, 4)))
        return f"{column} IN ({', '.join(values)})"

    def where(self, table):
        kind, = self.choose.choices(("keys", "some", "tokens", "all"), (55, 15, 10, 20))
        if kind == "tokens":
            key = ", ".join(self.value(table.types[column]) for column in table.partition)
            bound = self.choose.choice([self.number("bigint", -2**63, 2**63), f"token({key})"])
            return [f"token({', '.join(table.partition)}) {self.choose.choice(('>', '>=', '<', '<=', '='))} {bound}"]
        found = []
        if kind == "keys":
            found = self.equal(table, table.partition)
        elif kind == "some":
            found = [self.one_of(table, column) for column in table.partition]
        if table.clustering and self.often(0.7):
            found += self.clustering_conditions(table)
        elif self.often(0.3):
            found.append(self.filter(table))
        return found

    def clustering_conditions(self, table):
        depth = self.choose.randrange(len(table.clustering) + 1)
        found = [self.one_of(table, column) if self.often(0.2) else self.equal(table, [column])[0]
                 for column in table.clustering[:depth]]
        rest = table.clustering[depth:]
        if rest and self.often(0.6):
            if len(rest) == 1 or self.often(0.5):
                return found + self.bounds(table, rest[0])
            left = f"({', '.join(rest)})"
            low, high = (f"({', '.join(self.value(table.types[column]) for column in rest)})" for _ in range(2))
            found.append(self.choose.choice([f"{left} > {low}", f"{left} <= {high}", f"{left} = {low}",
                                             f"{left} IN ({low}, {high})", f"{left} >= {low} AND {left} < {high}"]))
        return found

    def filter(self, table):
        column = self.choose.choice(table.static + table.regular or table.partition)
        kind = table.types[column]
        if "<" in kind and not kind.startswith("tuple") and self.often(0.7):
            key, value = arguments(kind)[0], arguments(kind)[-1]
            return self.choose.choice([f"{column} CONTAINS {self.value(value)}", f"{column} CONTAINS KEY {self.value(key)}"])
        return f"{column} {self.choose.choice(('=', '<', '>', '>=', '<='))} {self.value(kind)}"

    # Reads.

    def term(self, table, column):
        kind = table.types[column]
        forms = [column, f"{column} AS z", "count(*)", f"count({column})", f"token({', '.join(table.partition)})"]
        forms += [f"writetime({column})", f"maxwritetime({column})", f"to_json({column})"]
        if kind in SCALARS:
            forms += [f"{kind}asblob({column})"]
            if kind != "timeuuid":
                forms += [f"min({column})", f"max({column})"]
            if kind not in ("text", "ascii", "blob"):
                forms.append(f"cast({column} AS text)")
            if kind in NUMBERS:
                forms += [f"sum({column})"] + ([f"avg({column})"] if kind != "decimal" else [])
        return self.choose.choice(forms)

    def selection(self, table):
        columns = list(table.types)
        kind, = self.choose.choices(("all", "some", "distinct", "terms"), (45, 30, 5, 20))
        if kind == "all":
            return "*"
        if kind == "some":
            return ", ".join(self.choose.sample(columns, self.choose.randrange(1, len(columns) + 1)))
        if kind == "distinct":
            return "DISTINCT " + ", ".join(table.partition + [column for column in table.static if self.often(0.5)])
        return ", ".join(self.term(table, self.choose.choice(columns)) for _ in range(self.choose.randrange(1, 4)))

    def select(self, table):
        where = self.where(table)
        selection = self.selection(table)
        text = f"SELECT {'JSON ' if self.often(0.1) else ''}{selection} FROM {table.name}"
        if where:
            text += f" WHERE {' AND '.join(where)}"
        grouped = self.often(0.08)
        if grouped:
            key = table.partition + table.clustering
            text += f" GROUP BY {', '.join(key[:self.choose.randrange(1, len(key) + 1)])}"
        if table.clustering and not grouped and "(" not in selection and self.often(0.2):
            columns = table.clustering[:self.choose.randrange(1, len(table.clustering) + 1)]
            text += " ORDER BY " + ", ".join(f"{column} {self.choose.choice(('ASC', 'DESC'))}" for column in columns)
        if self.often(0.1):
            text += f" PER PARTITION LIMIT {self.number('int', 1, 4)}"
        if self.often(0.2):
            text += f" LIMIT {self.number('int', 1, 6)}"
        return text + (" ALLOW FILTERING" if self.often(0.5) else "")
