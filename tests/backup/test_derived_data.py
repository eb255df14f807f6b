"""What views and schedules have written agrees with their inputs after a restore, although they worked during the backup."""

import collections
import contextlib
import itertools
import threading

import shop
from cluster import OTHER_PORT_OFFSET, Cluster, wait_until
from views import Sql, consume, producer


@contextlib.contextmanager
def producing(cluster, topic, value_of):
    """About 500 records a second, until the end of the `with`."""
    stop, client = threading.Event(), producer(cluster)

    def work():
        for n in itertools.takewhile(lambda _: not stop.wait(0.002), itertools.count()):
            client.produce(topic, value_of(n))
            client.poll(0)

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()
        client.flush(30)


def numbers(cluster, topic):
    return collections.Counter(value["n"] for _, value in consume(cluster, topic))


def test_a_chain_of_views_and_topics(tmp_path):
    # The topics are saved in the order of their names, so the outputs lie both before and behind the source.
    with Cluster(tmp_path / "source") as cluster, Sql(cluster) as sql:
        for topic in "m-in", "a-first", "z-second":
            shop.run(cluster, "topic", "create", topic, "--partitions", 3)
        sql("CREATE TABLE source (n int) WITH (topic = 'm-in')")
        sql("CREATE MATERIALIZED VIEW first WITH (topic = 'a-first') AS SELECT n FROM source")
        sql("CREATE TABLE of_first (n int) WITH (topic = 'a-first')")
        sql("CREATE MATERIALIZED VIEW second WITH (topic = 'z-second') AS SELECT n FROM of_first")
        shop.write(cluster, "/between", shop.LARGE)
        with producing(cluster, "m-in", lambda n: f'{{"n": {n}}}'):
            wait_until(lambda: sql("SELECT count(*) FROM second")[0][0] > 100, 60, "output")
            for _ in range(3):
                shop.run(cluster, "backup", tmp_path / "backups")
    for number in 1, 2, 3:
        with Cluster(tmp_path / f"target{number}", 1) as cluster, Sql(cluster) as sql:
            shop.run(cluster, "restore", tmp_path / "backups", "--backup", number)
            source = numbers(cluster, "m-in")
            for view, topic in ("first", "a-first"), ("second", "z-second"):
                assert collections.Counter(n for n, in sql.current(view)) == source, view
                assert numbers(cluster, topic) == source, topic


def words(cluster):
    return collections.Counter(record[3].decode() for record in shop.records(cluster, "words", 1)[0])


def totals(cluster):
    return {row["word"]: int(row["times"]) for row in shop.cql(cluster, "SELECT word, times FROM k.words")}


def copied_lines(cluster):
    def names(path):
        listed = shop.webhdfs(cluster, "GET", path, "LISTSTATUS").json()["FileStatuses"]["FileStatus"]
        return [f"{path}/{entry['pathSuffix']}" for entry in listed if not entry["pathSuffix"].startswith("_")]

    parts = [part for run in names("/lines") for part in names(run)]
    return collections.Counter(line for part in parts for line in shop.read(cluster, part).decode().split())


def wait_for_schedules(cluster):
    expected = words(cluster)
    wait_until(lambda: totals(cluster) == expected and copied_lines(cluster) == expected, 60, "each word once", every=0.3)
    assert not any(schedule.get("error") for schedule in shop.run_json(cluster, "job", "schedules")[0]["schedules"])


def test_schedules_go_on_with_their_totals_and_positions(tmp_path):
    with Cluster(tmp_path / "source", 1) as source:
        shop.cql(source, "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1};"
                         "CREATE TABLE k.words (word text PRIMARY KEY, times int)")
        shop.run(source, "topic", "create", "words", "--partitions", 1)
        reading = ["-every", "1s", "-input", "topic:words"]
        with producing(source, "words", lambda n: f"w{n % 50}"):
            shop.run(source, "job", "run", "wordcount", *reading, "-output", "table:k.words(word,times)", "-numReduceTasks", 2)
            shop.run(source, "job", "run", "sort", *reading, "-output", "/lines")
            wait_until(lambda: sum(totals(source).values()) > 500, 60, "some runs", every=0.2)
            shop.run(source, "backup", tmp_path / "backups")
        assert "schedule 1, which writes" in shop.refused(source, "restore", tmp_path / "backups", "--service", "jobs")

        with Cluster(tmp_path / "target", 1, OTHER_PORT_OFFSET) as target:
            (restored,) = shop.run_json(target, "restore", tmp_path / "backups")
            assert "jobs" in restored["services"]
            shop.produce(target, "words", [b"w1", b"new"], 1)
            wait_for_schedules(target)

        wait_for_schedules(source)
        shop.run(source, "restore", tmp_path / "backups", "--replace")
        shop.produce(source, "words", [f"w{n}".encode() for n in range(50)], 1)
        wait_for_schedules(source)
