"""JSON, operators and functions, as the driver sees them."""

from decimal import Decimal

import pytest
from cassandra import FunctionFailure, InvalidRequest
from cassandra.query import BatchStatement


def test_json_with_markers_and_in_batches(session):
    session.execute("CREATE TABLE documents (k int PRIMARY KEY, price decimal, tags set<text>)")
    insert = session.prepare("INSERT INTO documents JSON ? DEFAULT UNSET USING TIMESTAMP ?")
    batch = BatchStatement()
    batch.add(insert, ('{"k": 1, "price": 0.12345678901234567890}', 5))
    batch.add(insert, ('{"k": 1, "tags": ["b", "a"]}', 6))
    session.execute(batch)
    rows = session.execute("SELECT JSON tags, writetime(price) FROM documents")
    assert rows.column_names == ["[json]"]
    assert rows.one()[0] == '{"tags": ["a", "b"], "writetime(price)": 5}'
    select = session.prepare("SELECT price, toJson(tags) FROM documents WHERE k = fromJson(?)")
    assert session.execute(select, ["1"]).one() == (Decimal("0.12345678901234567890"), '["a", "b"]')
    with pytest.raises(FunctionFailure):
        session.execute(select, ["{"])
    with pytest.raises(InvalidRequest, match="unrecognized column: other"):
        session.execute(insert, ('{"k": 1, "other": 2}', 7))


def test_operators(session):
    session.execute("CREATE TABLE sums (k int PRIMARY KEY, n bigint, day date)")
    session.execute(session.prepare("INSERT INTO sums (k, n, day) VALUES ((int) ? + 1, 6 * 7, '2020-01-31' + 1mo)"), [1])
    rows = session.execute("SELECT (n+k)/8.0, -k, cast(day - 1d AS text) AS eve FROM sums")
    assert rows.column_names == ["(n + k) / 8.0", "-k", "eve"]
    assert rows.one() == (5.5, -2, "2020-02-28")
    with pytest.raises(FunctionFailure, match="by zero") as failure:
        session.execute("SELECT n / 0 FROM sums")
    assert (failure.value.function, failure.value.arg_types) == ("_divide", ["bigint", "int"])


def test_stamps_and_slices_of_collections(session):
    session.execute("CREATE TABLE parts (k int PRIMARY KEY, m map<text, int>)")
    session.execute("INSERT INTO parts (k, m) VALUES (1, {'a': 1, 'c': 3}) USING TIMESTAMP 10")
    session.execute("UPDATE parts USING TIMESTAMP 20 SET m['b'] = 2 WHERE k = 1")
    select = session.prepare("SELECT m[?..], writetime(m), maxwritetime(m), writetime(m[?]), ttl(m['b']) FROM parts")
    assert session.execute(select, ("b", "c")).one() == ({"b": 2, "c": 3}, [10, 20, 10], 20, 10, None)


def test_native_functions(session):
    session.execute("CREATE TABLE readings (k text, at time, l list<int>, PRIMARY KEY (k, at))")
    for at in ("10:05:00", "10:55:00", "11:00:00"):
        session.execute("INSERT INTO readings (k, at, l) VALUES (cast(1234 AS text), %s, [abs(-1), 2])", [at])
    rows = session.execute("SELECT mask_inner(k, 1, 1), sum(collection_sum(l)) FROM readings GROUP BY k, floor(at, 1h)")
    assert list(rows) == [("1**4", 6), ("1**4", 3)]
    with pytest.raises(InvalidRequest, match="does not run functions in Java"):
        session.execute("CREATE FUNCTION f(x int) CALLED ON NULL INPUT RETURNS int LANGUAGE java AS 'return x;'")
