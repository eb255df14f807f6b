"""The same random statements to Asterism and to Apache Cassandra 5, whose answers must be the same: rows with their order,
names and types, or the kind of error. Opt-in: ASTERISM_CASSANDRA is the address of one that runs, as 127.0.0.1:9042; its
keyspaces random_N are made anew. ASTERISM_SEED (1) and ASTERISM_SEEDS (20) say which statements."""

import os
from functools import cache

import pytest
from cassandra import ConsistencyLevel
from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, NoHostAvailable
from cassandra.policies import ConstantReconnectionPolicy, FallthroughRetryPolicy, WhiteListRoundRobinPolicy
from cassandra.query import SimpleStatement, tuple_factory

from cluster import wait_until
from random_conditions import RandomConditions, RandomCounters
from random_cql import RandomCql, replace_values
from random_expressions import RandomExpressions
from random_indexes import RandomIndexes
from random_types import RandomTypes
from random_vectors import RandomVectors
from random_views import RandomViews

FIRST, SEEDS = int(os.environ.get("ASTERISM_SEED", 1)), int(os.environ.get("ASTERISM_SEEDS", 20))
STATEMENTS = 400  # of each seed
# How Cassandra 5.0 fails in pages of groups; the first closes the connection. ServerError is an uncaught exception.
FAULTS_OF_CASSANDRA = ("ProtocolException", "ReadFailure", "ServerError")
# The type that Cassandra's functions over any type give for a timeuuid.
LEGACY_TIMEUUID = "'org.apache.cassandra.db.marshal.LegacyTimeUUIDType'"
pytestmark = [pytest.mark.extra(seconds=450),
              pytest.mark.skipif("ASTERISM_CASSANDRA" not in os.environ,
                                 reason="ASTERISM_CASSANDRA names no Cassandra to compare with")]


class Side:
    def __init__(self, address, port):
        profile = ExecutionProfile(WhiteListRoundRobinPolicy([address]), FallthroughRetryPolicy(), ConsistencyLevel.ONE,
                                   row_factory=tuple_factory, request_timeout=20)
        self.driver = Cluster([address], port=port, protocol_version=4, execution_profiles={EXEC_PROFILE_DEFAULT: profile},
                              reconnection_policy=ConstantReconnectionPolicy(0.1, max_attempts=None))
        self.session = self.driver.connect()

    def begin(self, keyspace):
        self.answer(f"DROP KEYSPACE IF EXISTS {keyspace}")
        self.answer(f"CREATE KEYSPACE {keyspace} WITH replication = {{'class': 'SimpleStrategy', 'replication_factor': 1}}")
        self.session.set_keyspace(keyspace)

    def answer(self, text, page=5000, values=None):
        """Names, types and rows, or an error's kind and text. With values it is prepared, and they are bound."""
        return wait_until(lambda: self._answer(text, page, values), 30, "a connection")

    def _answer(self, text, page, values):
        try:
            statement = SimpleStatement(text) if values is None else self.session.prepare(text).bind(values)
            statement.fetch_size = page
            rows = self.session.execute(statement)
            types = [kind.cql_parameterized_type() for kind in rows.column_types or []]
            return rows.column_names, types, [repr(row) for row in rows]  # NaN is not equal to itself
        except NoHostAvailable as error:
            # The driver reports in this way also a server's error at PREPARE.
            return ("ServerError", str(error)) if "Server error" in str(error) else None
        except Exception as error:
            return type(error).__name__, str(error)

    def has_built_indexes(self):
        keyspace = self.session.keyspace
        defined = self.answer(f"SELECT count(*) FROM system_schema.indexes WHERE keyspace_name = '{keyspace}'")
        return self.answer(f"""SELECT count(*) FROM system."IndexInfo" WHERE table_name = '{keyspace}'""") == defined

    @cache
    def value(self, kind, literal):
        """As the driver has it."""
        self.answer("SELECT key FROM system.local")  # waits for a connection
        return self.session.execute(f"SELECT ({kind}) {literal} FROM system.local").one()[0]


@pytest.fixture(scope="module")
def sides(cluster):
    address, _, port = os.environ["ASTERISM_CASSANDRA"].rpartition(":")
    both = Side(cluster.addresses()[0], cluster.port), Side(address, int(port))
    yield both
    for side in both:
        side.driver.shutdown()


def same(ours, theirs):
    if len(theirs) == 2:
        return theirs[0] in FAULTS_OF_CASSANDRA or ours[0] == theirs[0]
    return ours == theirs or any(LEGACY_TIMEUUID in kind for kind in theirs[1])


@pytest.mark.parametrize("seed", range(FIRST, FIRST + SEEDS))
@pytest.mark.parametrize("generator", [RandomCql, RandomExpressions, RandomTypes, RandomConditions, RandomCounters,
                                       RandomVectors, RandomIndexes, RandomViews])
def test_answers_are_the_same(sides, generator, seed):
    ours, theirs = sides
    cql = generator(seed)
    for side in sides:
        side.begin(f"random_{seed}")
        for table in cql.tables:
            assert len(side.answer(table.statement())) == 3, table.statement()
        wait_until(side.has_built_indexes, 30, "the builds of indexes")
    different = []
    for _ in range(STATEMENTS):
        values = [] if cql.often(0.4) else None

        def write(kind, literal):
            if values is None or cql.often(0.3):
                return str(literal)
            values.append(theirs.value(kind, literal))
            return "?"

        text, page = replace_values(cql.statement(), write), cql.choose.choice((2, 3, 5000))
        if text.startswith("DESCRIBE"):
            values = None  # Asterism does not prepare it
        answers = ours.answer(text, page, values), theirs.answer(text, page, values)
        if not same(*answers):
            different.append(f"{text}\n  with {values}, in pages of {page}\n  ours   {answers[0]}\n  theirs {answers[1]}")
    for side in sides:
        side.answer(f"DROP KEYSPACE random_{seed}")
    assert not different, "\n".join([*(table.statement() for table in cql.tables), *different[:5]])
