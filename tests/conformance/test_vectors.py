"""Vectors through the driver. Debian's release of it does not know the type, and passes their bytes."""

import math
import random
import struct

import pytest
from cassandra import InvalidRequest

from cql import execute_concurrent_with_args


def packed(vector):
    return struct.pack(f">{len(vector)}f", *vector)


def test_nearest_neighbours_of_all_shards(driver, session):
    session.execute("CREATE TABLE items (k int PRIMARY KEY, v vector<float, 16>)")
    assert driver.metadata.keyspaces["vectors"].tables["items"].columns["v"].cql_type == "vector<float, 16>"
    assert "v vector<float, 16>" in session.execute("DESCRIBE TABLE items").one().create_statement
    choose = random.Random(1)
    target, *vectors = [[choose.uniform(-1, 1) for _ in range(16)] for _ in range(300)]
    insert = session.prepare("INSERT INTO items (k, v) VALUES (?, ?)")
    execute_concurrent_with_args(session, insert, list(enumerate(map(packed, vectors))))

    def score(k):
        product = sum(x * y for x, y in zip(vectors[k], target))
        return (1 + product / math.hypot(*vectors[k]) / math.hypot(*target)) / 2

    select = session.prepare("SELECT k, v, similarity_cosine(v, ?) FROM items ORDER BY v ANN OF ? LIMIT ?")
    best = sorted(range(len(vectors)), key=score, reverse=True)[:10]
    rows = list(session.execute(select, [packed(target), packed(target), 10]))
    assert rows == [(k, packed(vectors[k]), pytest.approx(score(k))) for k in best]
    with pytest.raises(InvalidRequest, match="Not enough bytes to read a vector<float, 16>"):
        session.execute(insert, [0, packed([1])])
