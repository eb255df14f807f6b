"""Random SQL queries and writes whose results PostgreSQL defines: no expression fails, every LIMIT has a total order,
and sums of floats are exact in any order."""

import dataclasses
import itertools
import random

# Few values, so that joins match and groups have several rows.
VALUES = {
    "int": [-3, -1, 0, 1, 2, 3, 7],
    "bigint": [-1, 0, 1, 2, 3, 300, 5_000_000_000],
    "numeric": ["-2.5", "0", "0.00", "0.125", "1", "1.0", "1.50", "2", "99.99"],
    "float8": [-1.5, -0.0, 0.0, 0.1, 1.0, 2.0, 2.5, 1e-3, 1234.5678],
    "text": ["", "a", "A", "ab", "b", "a b ", "it's", "é", "10%", "x\t\\y"],
    "timestamp": ["1969-12-31 23:59:59.5", "2024-01-31 00:00:00", "2024-02-29 12:30:00", "2024-02-29 12:30:07.25",
                  "2024-03-01 00:00:00", "2025-12-31 23:59:59"],
    "boolean": [False, True],
}
TYPES = list(VALUES)
NUMBERS = ["int", "bigint", "numeric", "float8"]
# Equal values of these types may print differently: 1.0 and 1.00, 0 and -0.
TYPES_WITH_SPELLINGS = {"numeric", "float8"}
COLUMNS = {"k": "int", "i": "int", "b": "bigint", "n": "numeric", "f": "float8", "s": "text", "t": "timestamp", "o": "boolean"}

# By the type of the result. Each <type> becomes an expression, <any> one of the same random type throughout, and
# [a|b] one of its choices. Factors are reduced first, so that nothing overflows.
FORMS = {
    "int": ["(<int> [+|-] <int>)", "((<int> % 100) * (<int> % 100))", "(<int> [/|%] nullif(<int>, 0))", "(- <int>)", "abs(<int>)",
            "(<int> [&|#] <int>)", "[length|octet_length|ascii](<text>)", "strpos(<text>, <text>)", "(<boolean>)::int",
            "(<numeric> % 1000)::int", "(<bigint> % 1000)::int", "least(abs(<float8>), 1000)::int",
            "extract([year|month|day|dow|doy|hour|week|quarter] FROM <timestamp>)::int",
            "((<timestamp>)::date - (<timestamp>)::date)"],
    "bigint": ["(<bigint> [+|-] <int>)", "(<bigint> - <bigint>)", "((<bigint> % 100000) * (<int> % 100))", "(<int>)::bigint",
               "(<bigint> [/|%] nullif(<int>, 0))", "abs(<bigint>)"],
    "numeric": ["(<numeric> [+|-] <numeric>)", "(<numeric> [+|*] <int>)", "(<bigint> - <numeric>)",
                "round((<numeric> % 1000) * (<numeric> % 1000), 8)", "round(<numeric> / nullif(round(<numeric>, 2), 0), 6)",
                "((<int>)::numeric / nullif(<int>, 0))", "[round|trunc](<numeric>, [0|1|3|-1])",
                "[abs|ceil|floor|sign|round](<numeric>)", "(<numeric> % 1000)::numeric(8, 2)",
                "extract([epoch|second] FROM <timestamp>)"],
    "float8": ["(<float8> [+|-] <float8>)", "(<float8> [+|*] <int>)", "(<float8> - <numeric>)", "(<float8> * 0.5)",
               "(<float8> / nullif(round(<float8>), 0))", "[abs|ceil|floor|round|sign|trunc](<float8>)", "sqrt(abs(<float8>))",
               "(<bigint>)::float8", "(<numeric>)::float8", "(- <float8>)"],
    "text": ["(<text> || <text>)", "(<text> || <int>)", "[btrim|rtrim|reverse|md5](<text>)",
             "[upper|lower](replace(<text>, 'é', 'e'))", "[left|right](<text>, <int> % 4)", "substr(<text>, <int> % 4, 2)",
             "replace(<text>, 'a', left(<text>, 2))", "concat(<text>, <int>, <boolean>)", "concat_ws('-', <text>, <text>)",
             "split_part(<text>, ' ', 1)", "lpad(<text>, 3, '*')", "(<bigint>)::text", "round(<numeric>, 2)::text",
             "(<float8> + 0)::text", "(<timestamp>)::text", "to_char(<timestamp>, 'YYYY-MM-DD HH24:MI')"],
    "timestamp": ["(<timestamp> [+|-] interval '[1 month|1 day|90 minutes|1 year 0.5 seconds]')",
                  "(<timestamp> + (<int> % 100) * interval '7 hours')", "(<timestamp>)::date::timestamp",
                  "date_trunc('[year|month|week|day|hour|second]', <timestamp>)",
                  "date_bin(interval '[10 seconds|36 hours]', <timestamp>, timestamp '1900-01-01')"],
    "boolean": ["(<any> [=|<>|<|<=|>|>=] <any>)", "(<any> [<>|<=|>=] <any>)", "(<number> [=|<>|<|>=] <number>)",
                "(<boolean> [AND|OR|OR] <boolean>)", "(NOT <boolean>)", "(<any> IS [NULL|NOT NULL|NOT NULL])",
                "(<any> IS [|NOT ]DISTINCT FROM <any>)", "(<any> [|NOT ]BETWEEN <any> AND <any>)",
                "(<any> [|NOT ]IN (<any>, <any>, <any>))", "(<boolean> IS [TRUE|NOT TRUE|NOT FALSE])",
                "(<text> [LIKE|NOT LIKE|ILIKE] '[a%|%b%|_|%]')", "(<text> [~|!~] '[^a|b$|a.b]')",
                "(<timestamp> - <timestamp> < interval '30 days')"],
}
FORMS_OF_EVERY_TYPE = ["coalesce(<same>, <same>)", "nullif(<same>, <same>)", "[greatest|least](<same>, <same>)",
                       "CASE WHEN <boolean> THEN <same> [ELSE <same> |]END",
                       "CASE <int> WHEN 1 THEN <same> WHEN 2 THEN <same> ELSE <same> END"]
# The function, the form of its argument, and the type of its result.
EXACT_FLOAT = "(round(greatest(least(<float8>, 1e6), -1e6) * 8) / 8)"
AGGREGATES = [("count", "<any>", "bigint"), ("sum", "<int>", "bigint"), ("sum", "<bigint>", "numeric"),
              ("sum", "<numeric>", "numeric"), ("avg", "<int>", "numeric"), ("avg", "round(<numeric>, 3)", "numeric"),
              ("sum", EXACT_FLOAT, "float8"), ("avg", EXACT_FLOAT, "float8"),
              ("bool_and", "<boolean>", "boolean"), ("bool_or", "<boolean>", "boolean"),
              *(("[min|max]", f"<{kind}>", kind) for kind in TYPES if kind != "boolean")]
# What UPDATE assigns: these keep values small, however often they are applied.
ASSIGNMENTS = {"int": "<int> % 8", "bigint": "<bigint> % 1000", "numeric": "round(<numeric> % 100, [0|1|2])",
               "float8": "round(greatest(least(<float8>, 1000), -1000) * 10) / 10", "text": "left(<text>, 4)",
               "timestamp": "<timestamp>", "boolean": "<boolean>"}
# The most tables whose sizes multiply in a query.
DEGREE_MAX = 3


@dataclasses.dataclass
class Relation:
    text: str  # a name, or a query
    columns: dict  # the type of each name
    degree: int = 1  # how many tables' sizes multiply in its size
    # False where SQL leaves open which of several equal values shows, as when 1.0 and 1.00 form one group.
    has_defined_spelling: bool = True


def literal(value, kind):
    if value is None:
        return f"NULL::{kind}"
    if kind in ("int", "boolean"):
        return f"({value})" if value < 0 else str(value)
    return "'" + str(value).replace("'", "''") + f"'::{kind}"


class Generator:
    """A scope is a list of expressions that may be used, each with its type."""

    def __init__(self, seed, tables):
        self.random = random.Random(seed)
        self.tables = [Relation(name, COLUMNS) for name in tables]
        self.views = []
        self.aliases = (f"r{number}" for number in itertools.count())
        self.has_defined_spelling = True  # of the query that is being generated

    def chance(self, probability):
        return self.random.random() < probability

    def value(self, kind):
        return None if self.chance(0.12) else self.random.choice(VALUES[kind])

    def row(self):
        return {name: self.value(kind) for name, kind in COLUMNS.items()}

    # Expressions

    def fill(self, form, scope, depth, same=None):
        kinds = {kind: kind for kind in TYPES} | {"same": same, "any": self.random.choice(scope)[1]}
        text = ""
        while form:
            name = form[1:].partition(">")[0]
            if form[0] == "[":
                choices, _, rest = form[1:].partition("]")
                form = self.random.choice(choices.split("|")) + rest
            elif form[0] == "<" and (name in kinds or name == "number"):
                text += self.expression(kinds.get(name) or self.random.choice(NUMBERS), scope, depth)
                form = form[len(name) + 2:]
            else:
                text, form = text + form[0], form[1:]
        return text

    def expression(self, kind, scope, depth):
        if depth > 0 and self.chance(0.6):
            return self.fill(self.random.choice(FORMS_OF_EVERY_TYPE if self.chance(0.2) else FORMS[kind]), scope, depth - 1, kind)
        columns = [text for text, its_kind in scope if its_kind == kind]
        return self.random.choice(columns) if columns and self.chance(0.85) else literal(self.value(kind), kind)

    def condition(self, scope):
        return self.fill(self.random.choice(FORMS["boolean"]), scope, self.random.randint(0, 1))

    def outputs(self, scope, kinds=None):
        """A select list, as a scope."""
        kinds = kinds or [self.random.choice(scope)[1] if self.chance(0.7) else self.random.choice(TYPES)
                          for _ in range(self.random.randint(2, 4))]
        return [(self.expression(kind, scope, self.random.randint(0, 2)), kind) for kind in kinds]

    def aggregate(self, scope):
        function, argument, kind = self.random.choice(AGGREGATES)
        distinct = "DISTINCT " if self.chance(0.25) else ""
        if distinct or function == "[min|max]":
            self.merges([kind])
        call = self.fill(f"{function}({distinct}{argument})", scope, 1)
        if self.chance(0.15):
            call, kind = "count(*)", "bigint"
        return call + (f" FILTER (WHERE {self.condition(scope)})" if self.chance(0.25) else ""), kind

    def merges(self, kinds):
        """Notes that the query keeps one of several equal values of these types."""
        if TYPES_WITH_SPELLINGS & set(kinds):
            self.has_defined_spelling = False

    def order(self, names):
        """Rows that tie in this order are equal in all of `names`."""
        directions = ["", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"]
        return ", ".join(name + self.random.choice(directions) for name in self.random.sample(names, len(names)))

    # FROM and WHERE

    def source(self, depth, degree_max):
        """An item of FROM, its scope and its degree."""
        views = [view for view in self.views if view.degree <= degree_max]
        if depth > 0 and self.chance(0.35):
            relation = self.any_query(depth - 1, degree_max)
            text = f"({relation.text})"
        else:
            relation = self.random.choice(views if views and self.chance(0.25) else self.tables)
            text = relation.text
            self.has_defined_spelling &= relation.has_defined_spelling
        alias = next(self.aliases)
        return f"{text} {alias}", [(f"{alias}.{name}", kind) for name, kind in relation.columns.items()], relation.degree

    def equality(self, left, right):
        """Of a column from each scope. Numbers of different types meet too."""
        pairs = [(first, second) for first, first_kind in left for second, second_kind in right
                 if first_kind == second_kind or (first_kind in NUMBERS and second_kind in NUMBERS and self.chance(0.2))]
        if not pairs:
            return f"({left[0][0]} IS NULL) = ({right[0][0]} IS NULL)"
        return " = ".join(self.random.choice(pairs))

    def joined(self, depth, degree_max):
        text, scope, degree = self.source(depth, degree_max)
        while degree < degree_max and self.chance(0.4):
            other, other_scope, other_degree = self.source(depth, degree_max - degree)
            kind = self.random.choice(["JOIN", "JOIN", "LEFT JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN", "FULL JOIN"])
            conditions = [self.equality(scope, other_scope) for _ in range(2 if self.chance(0.1) else 1)]
            if self.chance(0.4):
                conditions.append(self.condition(self.random.choice([scope, other_scope, scope + other_scope])))
            if kind != "FULL JOIN" and degree + other_degree == 2 and self.chance(0.1):
                conditions = [self.condition(scope + other_scope)]  # PostgreSQL's full join needs an equality
            text += f" {kind} {other} ON {' AND '.join(conditions)}"
            scope, degree = scope + other_scope, degree + other_degree
        return text, scope, degree

    def subquery(self, scope):
        """A subquery that may refer to `scope`, as an expression and its type."""
        source, inner, _ = self.source(0, 1)
        conditions = [self.equality(inner, scope)] if self.chance(0.6) else []
        if self.chance(0.5):
            conditions.append(self.condition(inner + scope if self.chance(0.4) else inner))
        rest = f"FROM {source}" + (f" WHERE {' AND '.join(conditions)}" if conditions else "")
        if self.chance(0.35):
            call, kind = self.aggregate(inner)
            return f"(SELECT {call} {rest})", kind
        if self.chance(0.4):
            return f"({self.random.choice(['', 'NOT '])}EXISTS (SELECT 1 {rest}))", "boolean"
        column, kind = self.random.choice(inner)
        test = self.random.choice(["IN", "IN", "NOT IN", "> ANY", "<= ALL", "<> ALL"])
        return f"({self.expression(kind, scope, 1)} {test} (SELECT {column} {rest}))", "boolean"

    def filtered(self, depth, degree_max):
        """FROM and WHERE, their scope and their degree."""
        text, scope, degree = self.joined(depth, degree_max)
        conditions = [self.condition(scope)] if self.chance(0.4) else []
        if degree < DEGREE_MAX and self.chance(0.2):
            subquery, kind = self.subquery(scope)
            conditions.append(subquery if kind == "boolean" else f"{self.expression(kind, scope, 0)} <= {subquery}")
        where = " WHERE " + self.random.choice([" AND ", " OR "]).join(conditions) if conditions else ""
        return f"FROM {text}{where}", scope, degree

    # Queries

    def select(self, outputs, rest, degree):
        distinct = "DISTINCT " if self.chance(0.15) else ""
        if distinct:
            self.merges(kind for _, kind in outputs)
        items = ", ".join(f"{text} AS c{number}" for number, (text, _) in enumerate(outputs))
        columns = {f"c{number}": kind for number, (_, kind) in enumerate(outputs)}
        return Relation(f"SELECT {distinct}{items} {rest}", columns, degree)

    def projection(self, depth, degree_max, kinds=None):
        rest, scope, degree = self.filtered(depth, degree_max)
        outputs = self.outputs(scope, kinds)
        if not kinds and degree < DEGREE_MAX and self.chance(0.2):
            outputs.append(self.subquery(scope))
        return self.select(outputs, rest, degree)

    def grouping(self, depth, degree_max):
        rest, scope, degree = self.filtered(depth, degree_max)
        keys = []
        for column, kind in self.random.sample(scope, min(len(scope), self.random.choice([0, 1, 1, 1, 2]))):
            # With the column in it, a key is no constant, which GROUP BY would take for a position.
            keys.append((column if self.chance(0.7) else f"coalesce({self.expression(kind, scope, 1)}, {column})", kind))
        self.merges(kind for _, kind in keys)
        calls = [self.aggregate(scope) for _ in range(self.random.randint(1, 3))]
        if keys:
            rest += " GROUP BY " + ", ".join(text for text, _ in keys)
        if self.chance(0.3):
            rest += " HAVING " + (self.condition(keys + calls + [self.aggregate(scope)]) if self.chance(0.6) else "count(*) > 1")
        outputs = keys + calls + (self.outputs(keys + calls)[:1] if self.chance(0.3) else [])
        return self.select(outputs, rest, min(degree, max(len(keys), 1)))

    def set_operation(self, depth, degree_max):
        left = self.any_query(depth - 1, degree_max) if depth > 0 else self.projection(0, degree_max)
        right = self.projection(depth - 1, degree_max, list(left.columns.values()))
        operator = self.random.choice(["UNION ALL", "UNION ALL", "UNION", "UNION", "EXCEPT", "INTERSECT"])
        if operator != "UNION ALL":
            self.merges(left.columns.values())
        return Relation(f"({left.text}) {operator} ({right.text})", left.columns, max(left.degree, right.degree))

    def top(self, depth, degree_max):
        inner = self.any_query(depth - 1, degree_max) if depth > 0 else self.projection(0, degree_max)
        self.merges(inner.columns.values())
        names, alias, count = list(inner.columns), next(self.aliases), self.random.choice([1, 1, 2, 3, 8])
        source, partition = f"({inner.text}) {alias}", self.random.choice(names)
        if self.chance(0.4):
            offset = self.random.choice(["", "", " OFFSET 1", " OFFSET 4"])
            return Relation(f"SELECT * FROM {source} ORDER BY {self.order(names)} LIMIT {count}{offset}", inner.columns)
        if self.chance(0.2):
            return Relation(f"SELECT DISTINCT ON ({partition}) * FROM {source} ORDER BY {partition}, {self.order(names)}",
                            inner.columns, inner.degree)
        window = (f"PARTITION BY {partition} " if self.chance(0.8) else "") + f"ORDER BY {self.order(names)}"
        place = f"place_{alias}"
        columns = inner.columns | ({place: "bigint"} if self.chance(0.5) else {})
        test = self.random.choice(["<=", "<=", "<=", "=", ">"])
        return Relation(f"SELECT {', '.join(columns)} FROM (SELECT *, row_number() OVER ({window}) AS {place} FROM {source}) "
                        f"{alias} WHERE {place} {test} {count}", columns, inner.degree)

    def any_query(self, depth, degree_max):
        form = self.random.choices([self.projection, self.grouping, self.set_operation, self.top], [4, 4, 1, 2])[0]
        return form(depth, degree_max)

    def query(self):
        self.has_defined_spelling = True
        query = self.any_query(self.random.randint(0, 2), DEGREE_MAX)
        return dataclasses.replace(query, has_defined_spelling=self.has_defined_spelling)

    def unnamed_query(self):
        """A query without aliases, whose columns get their names by PostgreSQL's rules. Names may repeat, as in no view."""
        self.has_defined_spelling = True
        rest, scope, _ = self.filtered(0, 1)
        outputs = [self.aggregate(scope) for _ in range(3)] if self.chance(0.3) else self.outputs(scope) + [self.subquery(scope)]
        return Relation(f"SELECT {', '.join(text for text, _ in outputs)} {rest}", {}, 1, self.has_defined_spelling)

    # Writes

    def values(self, count):
        rows = [self.row() for _ in range(count)]
        rows += rows[:self.random.randint(0, 1)]  # a duplicate
        return [", ".join(literal(row[name], kind) for name, kind in COLUMNS.items()) for row in rows]

    def insert(self, table):
        return f"INSERT INTO {table} VALUES " + ", ".join(f"({row})" for row in self.values(self.random.randint(1, 4)))

    def upsert(self, table):
        """For a table whose first column is the primary key `id`."""
        rows = zip(self.random.sample(range(25), 7), self.values(self.random.randint(1, 6)))
        action = self.random.choice(["NOTHING", f"UPDATE SET k = excluded.k, s = excluded.s, i = ({table}.i + 1) % 8"])
        return f"INSERT INTO {table} VALUES {', '.join(f'({key}, {row})' for key, row in rows)} ON CONFLICT (id) DO {action}"

    def update(self, table):
        scope = list(COLUMNS.items())
        changes = [f"{name} = {self.fill(ASSIGNMENTS[kind], scope, 1)}" for name, kind in self.random.sample(scope, 2)]
        return f"UPDATE {table} SET {', '.join(changes)} WHERE {self.condition(scope)}"

    def delete(self, table):
        column = self.random.choice(["k", "i"])
        return (f"DELETE FROM {table} WHERE {column} IS NOT DISTINCT FROM {literal(self.value('int'), 'int')} "
                f"OR ({column} < 0 AND {self.condition(list(COLUMNS.items()))})")
