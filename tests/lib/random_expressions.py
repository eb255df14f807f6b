"""Random JSON, operators, functions and parts of collections from a seed, on a table with a column of each type. Some
arguments have the wrong type or value on purpose. The differences that docs/services/tables/differences.md
and docs/internals/tables.md list are left out."""

import json
import re

from random_cql import NUMBERS, SCALARS, RandomCql, Table, arguments, marked

DURATIONS = ["1d", "2mo", "1y3d", "90m", "-1d", "1ms", "5ns", "0s", "1mo1h"]
TIMES = ["timestamp", "date", "time", "timeuuid"]
# In place of random_cql's values: integers that a double holds exactly, more scales, texts that need escapes.
OWN_VALUES = {
    "bigint": ["0", "1", "-5", "4000000000000", "42"],
    "decimal": ["0", "1", "-3.5", "99999", "1.50", "0.007", "2E+3", "100"],
    "text": ["'x'", "'héllo'", "'a\"b\\'", "'tab\t\x1f/'", "''"],
    "timestamp": ["0", "'2020-01-31'", "'2020-02-29T10:20:30.123Z'", "'1960-05-05'"],
}
ODD_JSON = ["null", "true", "1.5", "30000000000", '"x"', '"12"', "[]", "{}", "[null]", '"[]"', "[1", '{"1": null}']


class TableOfAllTypes(Table):
    def __init__(self, choose):
        self.name = "t"
        self.partition, self.clustering, self.static, self.order = ["k"], ["at"], [], []
        self.types = {"k": "int", "at": "timestamp"} | {f"a_{kind}": kind for kind in SCALARS + ["duration"]}
        for number, form in enumerate(["set<{}>", "list<{}>", "map<{}, {}>", "frozen<list<{}>>", "frozen<set<{}>>",
                                       "frozen<map<{}, {}>>", "tuple<{}, {}>"]):
            self.types[f"c{number}"] = form.format(*choose.choices(SCALARS, k=2))
        self.regular = list(self.types)[2:]
        self.collections = [name for name, kind in self.types.items() if "<" in kind]


class RandomExpressions(RandomCql):
    def __init__(self, seed):
        super().__init__(seed)
        self.table = TableOfAllTypes(self.choose)
        self.tables = [self.table]
        self.timestamp = 0

    def any(self, *forms):
        return self.choose.choice(forms)

    def literal(self, kind):
        return self.any(*OWN_VALUES[kind]) if kind in OWN_VALUES else super().literal(kind)

    def statement(self):
        if self.timestamp >= 4 and self.often(0.75):
            return self.query()
        self.timestamp += 1
        using = f" USING TIMESTAMP {self.timestamp}"
        if self.timestamp <= 4 or self.often(0.2):
            values = ", ".join(self.value(self.table.types[column]) for column in self.table.regular)
            return f"INSERT INTO t (k, at, {', '.join(self.table.regular)}) VALUES (1, {self.row()}, {values}){using}"
        if self.often(0.4):
            return self.any(self.insert_json() + using, f"BEGIN BATCH{using} {self.insert_json()} APPLY BATCH")
        return f"UPDATE t{using} SET {self.assignment()} WHERE k = 3 - 2 AND at = {self.row()}"

    def row(self):
        return self.any(1_600_000_000_000, 1_600_000_060_000, 1_610_000_000_000)

    # Writes.

    def json_text(self, kind):
        if "<" not in kind:
            literal = self.literal(kind)
            is_bare = literal.lstrip("-").isdigit() and kind in NUMBERS or literal in ("true", "false", "-2.25", "-3.5")
            return literal if is_bare and self.often(0.8) else json.dumps(literal.strip("'"))
        parts = arguments(kind)
        if kind.startswith("tuple"):
            return f"[{', '.join(self.json_text(part) for part in parts)}]"
        count = self.choose.randrange(3)
        if len(parts) == 1:
            return f"[{', '.join(self.json_text(parts[0]) for _ in range(count))}]"
        keys = [json.dumps(self.literal(parts[0]).strip("'")) for _ in range(count)]
        return "{" + ", ".join(f"{key}: {self.json_text(parts[1])}" for key in keys) + "}"

    def json_value(self, column):
        kind = self.table.types[column]
        # Cassandra would take an odd text for a host's name, and look it up.
        return self.any(*ODD_JSON) if "inet" not in kind and self.often(0.15) else self.json_text(kind)

    def insert_json(self):
        members = [f'"at": {self.row()}', self.any('"other": 1', '"K": "1"', *10 * ['"k": 1'])]
        members += [f'"{column}": {self.json_value(column)}' for column in self.choose.sample(self.table.regular, 3)]
        text = marked("text", "'{" + ", ".join(members) + "}'")
        return f"INSERT INTO t JSON {text}{self.any('', ' DEFAULT NULL', *8 * [' DEFAULT UNSET'])}"

    def assignment(self):
        column, collection = self.any(*self.table.regular), self.any(*self.table.collections)
        text = marked("text", f"'{self.json_value(column)}'")
        kind = self.any("tinyint", "smallint", "int", "bigint", "float", "double", "decimal")
        left, right, symbol = self.any(*NUMBERS), self.any(*NUMBERS), self.any(*"+-*/%")
        time = self.any("timestamp", "date")
        return self.any(f"{column} = from_json({text})",
                        self.change(collection, self.table.types[collection]),
                        f"a_{kind} = {self.choose.randrange(-9, 99)} {symbol} ({self.choose.randrange(9)})",
                        f"a_text = to_json(({left}) {self.value(left)} {symbol} ({right}) {self.value(right)})",
                        f"a_int = {self.value('int')} {symbol} 2",
                        f"a_{kind} = abs({self.value(kind)})",
                        f"a_text = cast({self.literal(left)} AS text)",
                        f"a_text = (text) {self.value('text')} + 'é'",
                        f"a_{time} = ({time}) {self.value(time)} {self.any('+', '-')} {self.any(*DURATIONS)}")

    # Reads.

    def query(self):
        if self.often(0.04):
            return f"SELECT min(at), count_rows() FROM t GROUP BY k, floor(at, {self.any(*DURATIONS)})"
        if self.often(0.1):
            return "SELECT JSON * FROM t"
        if self.often(0.4):
            return f"SELECT {self.any(self.arithmetic, self.arithmetic, self.math)()} FROM t"
        selector = self.any(self.of_time, self.of_collection, self.part, self.of_text, self.of_any)()
        alias = " AS z" if re.search(r"\bnull", selector) else ""
        return f"SELECT {self.any('', '', 'JSON ')}{selector}{alias} FROM t"

    def column(self, kinds):
        return "a_" + self.any(*(["boolean", "blob"] if self.often(0.03) else kinds))

    def operand(self, depth):
        if depth > 0 and self.often(0.3):
            return self.any("{}", "({})", "-({})").format(self.arithmetic(depth - 1))
        kind, column = self.any(*NUMBERS), self.column(NUMBERS)
        return self.any(column, column, column, f"-{column}", self.literal(kind), f"({kind}) {self.value(kind)}")

    def arithmetic(self, depth=2):
        return f"{self.column(NUMBERS)} {self.any(*'+-*/%')} {self.operand(depth)}"

    def math(self):
        column = self.column(NUMBERS)
        kind = self.any(*NUMBERS)
        argument = f"({kind}) {self.choose.randrange(1, 101)}{self.any('', '.25', '7e-4') if kind == 'decimal' else ''}"
        other = self.any(*(name for name in NUMBERS + ["text"] if f"a_{name}" != column))
        call = f"{self.any('exp', 'log', 'log10')}({argument})"
        if kind == "double":
            call = f"cast({call} AS float)"
        return self.any(f"abs({column})", f"round({column})", call, f"cast({column} AS {other})")

    def of_time(self):
        column, duration = self.column(TIMES), self.any(*DURATIONS)
        return self.any(f"{column} {self.any('+', '-')} {duration}", f"{column} + a_duration", f"floor({column}, {duration})",
                        f"floor({column}, {duration}, '1950-03-01')",
                        f"{self.any('to_date', 'to_timestamp', 'to_unix_timestamp', 'min_timeuuid')}({column})")

    def of_collection(self):
        column = self.any(*self.table.collections)
        names = ["map_keys", "map_values", "collection_count", "collection_min", "collection_max", "collection_sum"]
        if "decimal" not in self.table.types[column]:
            names.append("collection_avg")
        return f"{self.any(*names)}({column})"

    def part(self):
        column = self.any(*self.table.collections)
        low, high = (self.value(arguments(self.table.types[column])[0]) for _ in range(2))
        part = column + self.any("", f"[{low}]", f"[{low} .. {high}]", f"[{low} ..]", f"[.. {high}]")
        return self.any(part, part, f"writetime({part})", f"maxwritetime({part})", f"ttl({part})")

    def of_text(self):
        column = self.column(["text", "ascii"])
        padding = self.any("", ", '#'", ", null")
        return self.any(f"{column} + {self.column(['text', 'ascii'])}", f"{column} {self.any(*'++-')} {self.literal('text')}",
                        f"mask_{self.any('inner', 'outer')}({column}, {self.number('int', -1, 3)}, {self.any(0, 1)}{padding})")

    def of_any(self):
        column = self.any(*self.table.types)
        kind = self.table.types[column]
        # The driver cannot bind the type that Cassandra names for a timeuuid here.
        replacement = self.literal(kind) if "timeuuid" in kind else self.value(kind)
        return self.any(f"to_json({column})", f'{column} AS "Name"', f"mask_null({column})", f"mask_default({column})",
                        f"mask_replace({column}, {replacement})", f"maxwritetime({column})",
                        f"mask_hash({column})", f"mask_hash({column}, '{self.any('MD5', 'SHA-512', 'SHA3-256', 'none')}')")
