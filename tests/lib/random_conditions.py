"""Random conditional writes, and random statements on counters.

Left out is what is known to differ: increments of a counter that was deleted, writetime(), rows that no INSERT made in
tables with static columns, elements of frozen maps, and the order of a map's values. An invalid comparison stands alone, as
Cassandra evaluates several conditions in no fixed order."""

from random_cql import SCALARS, RandomCql, Table, arguments


class Unstamped(RandomCql):
    """Writes whose timestamps the server chooses."""

    def term(self, table: Table, column: str) -> str:
        return self.choose.choice([column, f"count({column})", f"to_json({column})"])


class RandomConditions(Unstamped):
    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.tables = self.tables[:2]
        self.keys: dict[tuple[str, str], list[str]] = {}

    def key_value(self, table: Table, column: str) -> str:
        """Few, so that most conditions meet a row, and most batches stay within a partition."""
        values = self.keys.setdefault((table.name, column), [self.value(table.types[column]) for _ in range(2)])
        return values[self.often(0.05 if column in table.partition else 0.3)]

    def equal(self, table: Table, columns: list[str]) -> list[str]:
        return [f"{column} = {self.key_value(table, column)}" for column in columns]

    def insert(self, table: Table, using: str) -> str:
        only_static = bool(table.static) and self.often(0.2)
        key = table.partition + ([] if only_static else table.clustering)
        others = [column for column in table.static + ([] if only_static else table.regular) if self.often(0.6)]
        values = [self.key_value(table, column) for column in key] + [self.operand(table.types[column]) for column in others]
        return f"INSERT INTO {table.name} ({', '.join(key + others)}) VALUES ({', '.join(values)})"

    def statement(self) -> str:
        table = self.choose.choice(self.tables)
        kind, = self.choose.choices(("write", "batch", "select", "clear"), (65, 20, 13, 2))
        if kind == "select":
            return f"SELECT * FROM {table.name}"
        if kind == "clear":
            return f"TRUNCATE {table.name}"
        if kind == "write":
            return self.conditional(table, alone=True)
        inside = [self.conditional(table)]
        for _ in range(self.choose.randrange(3)):
            inside.append(self.conditional(table) if self.often(0.5) else self.unconditional(table))
        return f"BEGIN BATCH {'; '.join(inside)}; APPLY BATCH"

    @staticmethod
    def may_add_row(table: Table, write: str) -> bool:
        return bool(table.static) and write.startswith("UPDATE") and f" AND {table.clustering[0]} = " in write

    def unconditional(self, table: Table) -> str:
        write = self.write(table, "")
        return self.insert(table, "") if self.may_add_row(table, write) else write

    def conditional(self, table: Table, alone: bool = False) -> str:
        write = self.write(table, " USING TIMESTAMP 5" if self.often(0.01) else "")
        if write.startswith("INSERT"):
            return f"{write} IF NOT EXISTS"
        if self.often(0.25) or self.may_add_row(table, write):
            return f"{write} IF EXISTS"
        count = self.choose.choice((1, 1, 1, 2))
        return f"{write} IF {' AND '.join(self.condition(table, alone and count == 1) for _ in range(count))}"

    def change(self, column: str, kind: str) -> str:
        if kind in ("int", "bigint", "varint", "text") and self.often(0.2):
            return f"{column} = {column} + {self.value(kind)}"
        return super().change(column, kind)

    def operand(self, kind: str) -> str:
        return "null" if self.often(0.15) else self.value(kind)

    def condition(self, table: Table, alone: bool) -> str:
        subject = self.choose.choice(table.static + table.regular or table.partition)
        kind = table.types[subject]
        is_in_map = False
        if "<" in kind and not kind.startswith("tuple") and self.often(0.5):
            key, value = arguments(kind)[0], arguments(kind)[-1]
            if self.often(0.4) or kind.startswith("frozen<map"):
                return self.choose.choice([f"{subject} CONTAINS {self.value(value)}",
                                           f"{subject} CONTAINS KEY {self.value(key)}"])
            subject += f"[{self.number('int', 0, 3) if 'list' in kind else self.value(key)}]"
            is_in_map = kind.startswith("map")
            kind = value
        if self.often(0.15):
            return f"{subject} IN ({', '.join(self.operand(kind) for _ in range(self.choose.randrange(4)))})"
        operand = self.operand(kind)
        is_nothing = operand == "null" or "[]" in operand or "{}" in operand
        operators = 2 * ["=", "!="] + (["<", "<=", ">", ">="] if (alone or not is_nothing) and not is_in_map else [])
        return f"{subject} {self.choose.choice(operators)} {operand}"


class RandomCounters(Unstamped):
    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self.written = 0
        for table in self.tables:
            table.regular = table.regular or [next(table.names)]
            table.types.update(dict.fromkeys(table.static + table.regular, "counter"))

    def value(self, kind: str) -> str:
        return super().value("bigint" if kind == "counter" else kind)

    def term(self, table: Table, column: str) -> str:
        if table.types[column] == "counter" and self.often(0.5):
            return self.choose.choice([f"sum({column})", f"{column} + 1", f"{column} * 0.5", f"counter_as_blob({column})"])
        return super().term(table, column)

    def change(self, column: str, kind: str) -> str:
        value = self.value(kind)
        if self.often(0.05):
            return self.choose.choice([f"{column} = {value}", f"{column} = {value} + {column}", f"{column} += null"])
        return self.choose.choice([f"{column} = {column} + {value}", f"{column} = {column} - {value}", f"{column} += {value}",
                                   f"{column} = {column} -1", f"{column} -= {value}, {column} += 2"])

    def statement(self) -> str:
        table = self.choose.choice(self.tables)
        self.written += 1
        write = self.update if self.written < 330 else self.delete
        kind, = self.choose.choices(("write", "batch", "select", "refused"), (45, 10, 40, 5))
        if kind == "select":
            return self.select(table)
        if kind == "write":
            return write(table, "")
        if kind == "batch":
            inside = [write(self.choose.choice(self.tables), "") for _ in range(self.choose.randrange(1, 4))]
            return f"BEGIN {self.choose.choice(('COUNTER', 'COUNTER', 'UNLOGGED', ''))} BATCH {'; '.join(inside)}; APPLY BATCH"
        return self.choose.choice([
            self.insert(table, ""), self.update(table, " USING TTL 5"), write(table, " USING TIMESTAMP 5"),
            write(table, "") + " IF EXISTS", f"ALTER TABLE {table.name} ADD other {self.choose.choice(SCALARS)}",
            f"ALTER TABLE {table.name} WITH default_time_to_live = 5",
            "CREATE TABLE mixed (k int PRIMARY KEY, n counter, v int)"])
