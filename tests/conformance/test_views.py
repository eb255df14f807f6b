"""Materialized views, as the driver sees them."""

import pytest

from cluster import OTHER_PORT_OFFSET, Cluster, command, wait_until
from cql import connect, execute_concurrent_with_args, keyspace

TABLE = "CREATE TABLE scores (player int, game text, points int, PRIMARY KEY (player, game))"
VIEW = """CREATE MATERIALIZED VIEW best AS SELECT * FROM scores WHERE game IS NOT NULL AND points > 0 AND player IS NOT NULL
PRIMARY KEY (game, points, player) WITH CLUSTERING ORDER BY (points DESC, player ASC)"""


def best(session):
    return [row.player for row in session.execute("SELECT player FROM best WHERE game = 'chess' LIMIT 3")]


def wait_for_build(driver, session):
    wait_until(lambda: all(session.execute("SELECT * FROM system.built_views", host=host)
                           for host in driver.metadata.all_hosts()), 20, "the build")


def test_a_view_follows_its_table(driver, session):
    session.execute(TABLE)
    insert = session.prepare("INSERT INTO scores (player, game, points) VALUES (?, 'chess', ?)")
    execute_concurrent_with_args(session, insert, [(player, player) for player in range(300)])
    session.execute(VIEW)
    wait_for_build(driver, session)
    assert best(session) == [299, 298, 297]
    session.execute("UPDATE scores SET points = 500 WHERE player = 0 AND game = 'chess' IF points = 0")
    session.execute("DELETE FROM scores WHERE player = 299")
    assert best(session) == [0, 298, 297]

    described = session.execute("DESCRIBE best").one().create_statement
    for create in (described, driver.metadata.keyspaces["views"].tables["scores"].views["best"].as_cql_query()):
        session.execute("DROP MATERIALIZED VIEW best")
        session.execute(create)
        wait_for_build(driver, session)
        assert best(session) == [0, 298, 297]
    session.execute("TRUNCATE scores")
    assert best(session) == []


@pytest.mark.parametrize("kind", ["snapshot", "backup"])
def test_views_are_restored(tmp_path, kind):
    with Cluster(tmp_path / "data", nodes=1, port_offset=OTHER_PORT_OFFSET) as cluster, connect(cluster) as driver:
        def run(*arguments):
            done = command(*arguments, "--data", cluster.data)
            assert done.returncode == 0, done.stderr

        keyspace(driver.connect(), "kept", factor=1)
        session = driver.connect("kept")
        for statement in (TABLE, VIEW, "INSERT INTO scores (player, game, points) VALUES (7, 'chess', 1)"):
            session.execute(statement)
        if kind == "snapshot":
            run("snapshot", "create", "saved")
            session.execute("DROP KEYSPACE kept")
            run("restore", cluster.data / "n1" / "data" / "snapshots" / "saved")
        else:
            run("backup", tmp_path / "saved")
            session.execute("INSERT INTO scores (player, game, points) VALUES (8, 'chess', 1)")
            run("restore", tmp_path / "saved", "--replace")
        assert best(session) == [7]
