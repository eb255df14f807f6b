"""The costliest requests of ZooKeeper hold no event loop. See test_stalls.py."""

import contextlib
import itertools
import struct

import pytest

from stalls import CROWD, alone_and_in_a_crowd, measure
from zookeeper import RawSession, jute

pytestmark = pytest.mark.long(seconds=30, alone=True, prints=True)

CREATE, GET_CHILDREN, MULTI, CLOSE, SET_WATCHES, COUNT_CHILDREN = 1, 8, 14, -11, 101, 104
PERSISTENT, EPHEMERAL = 0, 1
OPEN = jute([jute(31, "world", "anyone")])
OPERATIONS_MAX = 10_000


def multi_of(paths, mode=PERSISTENT):
    return b"".join(jute(CREATE, False, -1, path, 0, OPEN, mode) for path in paths) + jute(-1, True, -1)


def create_all(session, multi):
    code, results = session.call(MULTI, multi)
    assert code == 0 and results.startswith(jute(CREATE, False, 0))


def ask(cluster, operation, *fields):
    """The number with which the reply begins."""
    with RawSession(cluster, 0) as session:
        code, body = session.call(operation, *fields)
    assert code == 0
    return struct.unpack_from(">i", body)[0]


def test_the_largest_multis_and_their_children(watched):
    with RawSession(watched, 0) as session:
        create_all(session, multi_of(["/p"]))
    multis = [multi_of(f"/p/{client}-{i}" for i in range(OPERATIONS_MAX)) for client in range(1 + CROWD)]
    results = alone_and_in_a_crowd(watched, "a multi of 10,000 creations", lambda: ask(watched, MULTI, multis.pop()))
    assert set(results) == {CREATE}
    children = (1 + CROWD) * OPERATIONS_MAX
    listed = alone_and_in_a_crowd(watched, "getChildren of 210,000", lambda: ask(watched, GET_CHILDREN, "/p", False))
    assert set(listed) == {children}
    with RawSession(watched, 0) as session:
        assert session.call(COUNT_CHILDREN, "/p") == (0, jute(children))


def test_the_end_of_a_session_with_the_most_ephemerals(watched):
    with RawSession(watched, 0) as session:
        create_all(session, multi_of(["/e"]))
        for first in range(0, 100_000, OPERATIONS_MAX):
            create_all(session, multi_of((f"/e/{i}" for i in range(first, first + OPERATIONS_MAX)), EPHEMERAL))
        assert measure(watched, "the end of a session with 100,000 ephemerals", lambda: session.call(CLOSE)) == [(0, b"")]
    assert ask(watched, GET_CHILDREN, "/e", False) == 0


def test_the_most_watches(watched):
    """Four connections have all the watches that a node keeps."""
    parts = [jute((0,), [], [f"/w{i}" for i in range(first, first + 60_000)], []) for first in (0, 60_000)]
    with contextlib.ExitStack() as stack:
        sessions = [stack.enter_context(RawSession(watched, 0)) for _ in range(4)]
        turns = itertools.cycle(sessions)

        def watch():
            session = next(turns)
            return [session.call(SET_WATCHES, part)[0] for part in parts]

        assert measure(watched, "setWatches of 120,000 paths", watch, 4) == [[0, 0]] * 4
        create_all(sessions[0], multi_of(["/w119999"]))
        assert sessions[0].events == [(1, "/w119999")]
        assert measure(watched, "the end of a session with 120,000 watches", lambda: next(turns).call(CLOSE)[0], 4) == [0] * 4
