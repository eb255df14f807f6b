"""The costliest requests of CQL hold no event loop. See test_stalls.py."""

import json
import struct

import pytest

from cql import CL, Raw
from stalls import alone_and_in_a_crowd, measure

pytestmark = pytest.mark.long(seconds=60, alone=True, prints=True)

ERROR, RESULT, PREPARE, EXECUTE, BATCH = 0, 8, 9, 10, 13
OVERLOADED, WRITE_TIMEOUT = 0x1001, 0x1100
TERMS = 1_000_000


def long_text(text):
    return struct.pack(">I", len(text)) + text.encode()


class Tables:
    """Each request has a connection of its own to the first node."""

    def __init__(self, cluster):
        self.cluster = cluster

    def connect(self):
        return Raw(self.cluster.addresses()[0], self.cluster.port, timeout=120).startup()

    def send(self, opcode, body):
        with self.connect() as connection:
            connection.send(Raw.frame(opcode, body))
            return connection.receive()

    def query(self, text):
        with self.connect() as connection:
            return connection.query(text, level=CL.QUORUM)

    def run(self, text):
        """The body of the result."""
        answer = self.query(text)
        assert answer[1] == RESULT, Raw.error_of(answer)
        return answer[2]

    def number(self, text):
        """The last value of the result, which is an int or a small bigint."""
        return int.from_bytes(self.run(text)[-4:], "big")

    def prepare(self, text):
        """The statement's id, with its length."""
        answer = self.send(PREPARE, long_text(text))
        assert answer[1] == RESULT, Raw.error_of(answer)
        return answer[2][4:22]

    def crowd(self, name, request):
        """The body of the lone client's result. Some of a crowd may be refused, or time out."""
        alone, *others = alone_and_in_a_crowd(self.cluster, name, request)
        assert alone[1] == RESULT, Raw.error_of(alone)
        assert {Raw.error_of(answer)[0] for answer in others if answer[1] != RESULT} <= {OVERLOADED, WRITE_TIMEOUT}
        return alone[2]


@pytest.fixture
def tables(watched):
    tables = Tables(watched)
    tables.run("CREATE KEYSPACE s WITH replication = {'class': 'SimpleStrategy', 'replication_factor': %d}" % len(watched.nodes))
    tables.run("CREATE TABLE s.t (k int, c int, v int, b blob, f frozen<list<int>>, l list<int>, e set<int>, PRIMARY KEY (k, c))")
    return tables


def numbers(count):
    return ",".join(map(str, range(count)))


def test_the_longest_statements(tables):
    blob = f"INSERT INTO s.t (k, c, b) VALUES (0, 0, 0x{'ab' * ((8 << 20) - 100)})"
    tables.crowd("a statement of 16 MiB", lambda: tables.query(blob))
    assert tables.run("SELECT b FROM s.t WHERE k = 0").endswith(b"\xab" * ((8 << 20) - 100))
    terms = f"INSERT INTO s.t (k, c, f) VALUES (1, 0, [{numbers(TERMS)}])"
    tables.crowd("a million terms", lambda: tables.query(terms))
    measure(tables.cluster, "PREPARE of a million terms", lambda: tables.prepare(terms))
    assert tables.number("SELECT f FROM s.t WHERE k = 1") == TERMS - 1
    columns = f"SELECT {','.join(['key'] * 100_000)} FROM system.local"
    assert tables.crowd("100,000 selected columns", lambda: tables.query(columns)).count(b"\0\0\0\5local") == 100_000


def test_combinations_of_in(tables):
    update = f"UPDATE s.t SET v = 1 WHERE k IN ({numbers(10_000)}) AND c = 0"
    tables.crowd("UPDATE of 10,000 partitions", lambda: tables.query(update))
    select = f"SELECT count(*) FROM s.t WHERE k IN ({numbers(10_000)})"
    assert tables.crowd("SELECT of 10,000 partitions", lambda: tables.query(select)).endswith(struct.pack(">q", 10_000))


def test_the_largest_batches(tables):
    count = 65_535
    inserts = [f"INSERT INTO s.t (k, c, v) VALUES ({i % 100}, {i}, 1)" for i in range(count)]
    text = f"BEGIN BATCH {'; '.join(inserts)} APPLY BATCH"
    measure(tables.cluster, "a batch of 65,535 statements in one text", lambda: tables.run(text))
    texts = struct.pack(">BH", 1, count) + b"".join(b"\0" + long_text(each) + b"\0\0" for each in inserts)
    ending = struct.pack(">HB", CL.QUORUM, 0)
    assert measure(tables.cluster, "a batch of 65,535 texts", lambda: tables.send(BATCH, texts + ending))[0][1] == RESULT
    insert = tables.prepare("INSERT INTO s.t (k, c, v) VALUES (?, ?, 2)")
    values = (struct.pack(">Hiiii", 2, 4, i % 100, 4, i) for i in range(count))
    bound = struct.pack(">BH", 1, count) + b"".join(b"\1" + insert + each for each in values)
    tables.crowd("a batch of 65,535 prepared statements", lambda: tables.send(BATCH, bound + ending))
    assert tables.number("SELECT sum(v) FROM s.t") == 2 * count


def test_the_largest_set(tables):
    count = 400_000
    insert = tables.prepare("INSERT INTO s.t (k, c, e) VALUES (0, 0, ?)")
    items = struct.pack(">i", count) + b"".join(struct.pack(">ii", 4, i * 7919 % count) for i in range(count))
    bound = insert + struct.pack(">HBHi", CL.QUORUM, 1, 1, len(items)) + items
    assert measure(tables.cluster, "a set of 400,000 elements", lambda: tables.send(EXECUTE, bound))[0][1] == RESULT
    read = measure(tables.cluster, "SELECT of that set", lambda: tables.number("SELECT e FROM s.t WHERE k = 0"))
    assert read == [count - 1]


def test_removal_from_a_long_list(tables):
    tables.run(f"UPDATE s.t SET l = [{numbers(10_000)}] WHERE k = 1 AND c = 0")
    removal = f"UPDATE s.t SET l = l - [{numbers(9_999)}] WHERE k = 1 AND c = 0"
    measure(tables.cluster, "10,000 elements removed from a list", lambda: tables.run(removal))
    assert tables.run("SELECT l FROM s.t WHERE k = 1").endswith(struct.pack(">iii", 1, 4, 9_999))


def test_many_range_deletions(tables):
    count = 10_000
    tables.run("INSERT INTO s.t (k, c, v) VALUES (0, 2, 7)")
    with tables.connect() as connection:
        for first in range(0, 3 * count, 3):
            deletion = f"DELETE FROM s.t WHERE k = 0 AND c >= {first} AND c < {first + 2}"
            assert connection.query(deletion, level=CL.QUORUM)[1] == RESULT
    read = tables.crowd("SELECT behind 10,000 range deletions", lambda: tables.query("SELECT v FROM s.t WHERE k = 0"))
    assert read.endswith(struct.pack(">i", 7))


def test_the_largest_json(tables):
    count = 2_000_000
    insert = "INSERT INTO s.t JSON '%s'" % json.dumps({"k": 0, "c": 0, "f": [1_000_000] * (count - 1) + [7]}, separators=",:")
    measure(tables.cluster, "INSERT JSON of 16 MB", lambda: tables.run(insert))
    [printed] = measure(tables.cluster, "SELECT JSON of that row", lambda: tables.run("SELECT JSON f FROM s.t WHERE k = 0"))
    assert printed.endswith(b"1000000, 7]}") and printed.count(b"1000000") == count - 1


def test_the_nearest_of_long_vectors(tables):
    dimensions, rows = 4096, 2000
    tables.run(f"CREATE TABLE s.vectors (k int PRIMARY KEY, v vector<float, {dimensions}>)")
    tables.run("CREATE INDEX ON s.vectors (v) USING 'sai' WITH OPTIONS = {'similarity_function': 'euclidean'}")
    insert = tables.prepare("INSERT INTO s.vectors (k, v) VALUES (?, ?)")
    for k in range(rows):
        values = struct.pack(">HBHiii", CL.QUORUM, 1, 2, 4, k, 4 * dimensions) + struct.pack(">f", k) * dimensions
        assert tables.send(EXECUTE, insert + values)[1] == RESULT
    nearest = f"SELECT k FROM s.vectors ORDER BY v ANN OF [{','.join(['0'] * dimensions)}] LIMIT 1000"
    assert tables.crowd("ANN OF for 1,000 of 2,000 long vectors", lambda: tables.query(nearest)).endswith(struct.pack(">i", 999))


def test_the_widest_tables(tables):
    create = f"CREATE TABLE s.wide (k int PRIMARY KEY, {', '.join(f'c{i} int' for i in range(20_000))})"
    measure(tables.cluster, "CREATE TABLE with 20,000 columns", lambda: tables.run(create))
    measure(tables.cluster, "ALTER TABLE of that table", lambda: tables.run("ALTER TABLE s.wide ADD last int"))
    assert b"c19999 int" in tables.crowd("DESCRIBE of that table", lambda: tables.query("DESCRIBE TABLE s.wide"))
    columns = "SELECT count(*) FROM system_schema.columns WHERE keyspace_name = 's' AND table_name = 'wide'"
    assert tables.crowd("its columns in system_schema", lambda: tables.query(columns)).endswith(struct.pack(">q", 20_002))
